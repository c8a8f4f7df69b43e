# A node can be drained only while all other silos are ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: coord
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: coord}
