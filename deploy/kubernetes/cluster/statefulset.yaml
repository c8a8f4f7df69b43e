apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: coord
spec:
  serviceName: coord-silos
  replicas: 3
  # The pods are coord-1 to coord-3: their numbers are the silos' ids. Kubernetes 1.31 or newer.
  ordinals:
    start: 1
  # All pods start at once, because a new ensemble begins only when all its first members run.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  minReadySeconds: 10
  template:
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
        fsGroup: 1654
        seccompProfile:
          type: RuntimeDefault
      # No two silos on one machine.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: coord
      containers:
        - name: silo
          image: coord
          args: [up]
          # Your settings. A silo does not start until they say who is served: see kustomization.yaml.
          envFrom:
            - configMapRef: {name: coord-settings, optional: true}
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - {name: Coord__MemberAddress, value: $(POD).coord-silos.$(NAMESPACE).svc}
            # The first members. Further pods join them.
            - name: Coord__Cluster
              value: >-
                coord-1.coord-silos.$(NAMESPACE).svc,
                coord-2.coord-silos.$(NAMESPACE).svc,
                coord-3.coord-silos.$(NAMESPACE).svc
            - {name: Coord__JoinIfUnlisted, value: "true"}
            - {name: Coord__ReplaceLostMember, value: "true"}
            - name: Coord__SiloAddress
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            - {name: Coord__SiloPort, value: "11111"}
            - {name: Coord__GrainClientPort, value: "30000"}
            - {name: Coord__AdminHosts, value: "*"}
            - {name: Coord__PeerTls__CertificateFile, value: /certificates/tls.crt}
            - {name: Coord__PeerTls__KeyFile, value: /certificates/tls.key}
            - {name: Coord__PeerTls__CaFile, value: /certificates/ca.crt}
          ports:
            - {name: client, containerPort: 2181}
            - {name: admin, containerPort: 8080}
            - {name: silo, containerPort: 11111}
            - {name: grains, containerPort: 30000}
            - {name: link, containerPort: 2888}
          startupProbe:
            httpGet: {path: /livez, port: admin}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: admin}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # The service skips this silo while it has no leader.
          readinessProbe:
            # If the whole group is full, clients must still reach it to delete znodes.
            httpGet: {path: "/readyz?exclude=space", port: admin}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources:
            requests: {cpu: 500m, memory: 512Mi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: certificates, mountPath: /certificates, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: certificates
          secret: {secretName: coord-certificates, defaultMode: 0440}
        - name: tmp
          emptyDir: {medium: Memory, sizeLimit: 64Mi}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
