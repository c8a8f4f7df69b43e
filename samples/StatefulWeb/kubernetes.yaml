# Three members with volumes, and further silos that keep no data. docs/orleans/kubernetes.md explains it.
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  selector: {app: web}
  ports: [{name: http, port: 80, targetPort: http}]
---
# A name for each member.
apiVersion: v1
kind: Service
metadata: {name: web-members}
spec:
  clusterIP: None
  # No member is ready before it has found a majority by these names.
  publishNotReadyAddresses: true
  selector: {app: web, role: member}
  ports: [{name: members, port: 2888}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: web}
data:
  # The first members. Never change this list, nor the StatefulSet's replicas: scale the Deployment.
  Cluster__Members: web-0.web-members,web-1.web-members,web-2.web-members
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: web}
spec:
  serviceName: web-members
  replicas: 3
  # All pods start at once, because a new cluster begins only when all its members run.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: web, role: member}
  template:
    metadata:
      labels: {app: web, role: member}
    spec:
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, runAsUser: 1654, fsGroup: 1654, seccompProfile: {type: RuntimeDefault}}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: web, role: member}
      containers:
        - name: web
          image: statefulweb:1
          envFrom: [{configMapRef: {name: web}}]
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: Cluster__Address, value: $(POD).web-members}
            - {name: Cluster__DataDirectory, value: /data/coord}
            - {name: Cluster__Key, valueFrom: {secretKeyRef: {name: web, key: key}}}
          ports: [{name: http, containerPort: 8080}]
          # The web server starts once the silo has joined, which waits for a majority.
          startupProbe: {httpGet: {path: /live, port: http}, periodSeconds: 2, failureThreshold: 300}
          livenessProbe: {httpGet: {path: /live, port: http}, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /ready, port: http}, periodSeconds: 2, timeoutSeconds: 5}
          resources: {requests: {cpu: 100m, memory: 512Mi}, limits: {memory: 1Gi}}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
---
# A node can be drained only while the other members are ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: web, role: member}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web-further}
spec:
  replicas: 1
  selector:
    matchLabels: {app: web, role: further}
  template:
    metadata:
      labels: {app: web, role: further}
    spec:
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, runAsUser: 1654, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: web
          image: statefulweb:1
          envFrom: [{configMapRef: {name: web}}]
          env:
            - {name: Cluster__Key, valueFrom: {secretKeyRef: {name: web, key: key}}}
          ports: [{name: http, containerPort: 8080}]
          startupProbe: {httpGet: {path: /live, port: http}, periodSeconds: 2, failureThreshold: 300}
          livenessProbe: {httpGet: {path: /live, port: http}, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /ready, port: http}, periodSeconds: 2, timeoutSeconds: 5}
          resources: {requests: {cpu: 100m, memory: 256Mi}, limits: {memory: 1Gi}}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
