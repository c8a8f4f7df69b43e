# For clients: any ready silo.
apiVersion: v1
kind: Service
metadata:
  name: coord
spec:
  ports:
    - {name: client, port: 2181, targetPort: client}
---
# For silos and metrics: a name for each pod, even before it is ready.
apiVersion: v1
kind: Service
metadata:
  name: coord-silos
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  ports:
    - {name: silo, port: 11111, targetPort: silo}
    - {name: link, port: 2888, targetPort: link}
    - {name: grains, port: 30000, targetPort: grains}
    - {name: admin, port: 8080, targetPort: admin}
