# Applications can reach the client port, and Prometheus the admin port. Only silos can reach the other ports. Give a
# namespace of applications the label coord-client=true, and that of Prometheus coord-monitoring=true.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: coord
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: coord}
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector: {matchLabels: {coord-client: "true"}}
      ports: [{port: client}, {port: grains}]
    - from:
        - namespaceSelector: {matchLabels: {coord-monitoring: "true"}}
      ports: [{port: admin}]
    - from:
        - podSelector: {matchLabels: {app.kubernetes.io/name: coord}}
