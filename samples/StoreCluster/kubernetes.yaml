# A plain Deployment: no volumes, no lasting names, no order. Put your Redis into `redis`. For the log in PostgreSQL,
# add `db`.
apiVersion: apps/v1
kind: Deployment
metadata: {name: silos}
spec:
  replicas: 3
  selector:
    matchLabels: {app: silos}
  template:
    metadata:
      labels: {app: silos}
    spec:
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, runAsUser: 1654, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: silo
          image: storecluster:1
          env:
            - {name: redis, value: "redis:6379"}
            - {name: address, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
          ports: [{name: http, containerPort: 8080}]
          readinessProbe: {httpGet: {path: /ready, port: http}, periodSeconds: 2, timeoutSeconds: 5}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
