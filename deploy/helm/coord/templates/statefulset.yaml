{{- if and (eq .Values.host "standalone") (ne (int .Values.replicas) (int .Values.voters)) }}
{{- fail "With host=standalone every silo votes: give replicas and voters the same value. To add silos later, see docs/service/members.md." }}
{{- end }}
{{- if and (eq (int .Values.voters) 1) (gt (int .Values.replicas) 1) }}
{{- fail "With voters=1 there can be only one silo: if it lost its volume, it would begin a second tree beside the others. Set voters=3 and at least three replicas. A release that has begun with voters=1 keeps its data: after the upgrade, delete its first pod, so that it restarts with the new list." }}
{{- end }}
{{- if lt (int .Values.replicas) (int .Values.voters) }}
{{- fail "replicas is less than voters: the group would begin without some of its voters." }}
{{- end }}
{{- if (.Values.database).secret }}
{{- fail "The silos no longer use a database. Remove database.secret, and follow the step for Voters in CHANGELOG.md." }}
{{- end }}
{{- /* Many clusters accept a network policy and do not enforce it, so the policy alone is no choice. */}}
{{- $access := print (include "coord.setting" (list .Values "AllowAnonymous")) (include "coord.setting" (list .Values "RequireAuth")) }}
{{- if not (or $access .Values.clientCertificates.secret) }}
{{- fail "A client without a login can read and delete the znodes, so say where such clients may come from. Set settings.AllowAnonymous to the clients' networks, or to any if your cluster enforces network policies. Or require a login, with clientCertificates or settings.RequireAuth." }}
{{- end }}
{{- /* New pods with other first voters would start a second, empty ensemble behind the same service. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "coord.name" .) }}
{{- $isRunning := gt (int .status.replicas) 0 }}
{{- range (first .spec.template.spec.containers).env }}
{{- /* Silos that meet in a database and silos that meet in their own tree would be two Orleans clusters. */}}
{{- if and (eq .name "Coord__Voters") $isRunning }}
{{- fail (printf "These silos find each other in a database, which needs a full stop to give up. Run `kubectl scale statefulset %s --replicas=0`, wait until the pods are gone, and upgrade again. The volumes keep the data." (include "coord.name" $)) }}
{{- end }}
{{- $host := get (dict "Coord__Cluster" "orleans" "Coord__Voters" "orleans" "Coord__Members" "standalone") .name }}
{{- $voters := .value | default "" | splitList "," | len }}
{{- $mayGrow := and (eq $voters 1) (eq .name "Coord__Cluster") }}
{{- if and $host (or (ne $host $.Values.host) (and (not $mayGrow) (ne $voters (int $.Values.voters)))) }}
{{- fail (printf "This ensemble began with host=%s and voters=%d. Keep both values. To change its voters, see docs/service/members.md." $host $voters) }}
{{- end }}
{{- end }}
{{- if and (lt (int $.Values.replicas) (int .spec.replicas)) (not $.Values.confirmScaleDown) }}
{{- fail (printf "This would delete silos: %d run, but replicas is %d. They may be voters, or hold members of namespaces. Run `coord member remove` for each, which moves those first. Then set confirmScaleDown=true." (int .spec.replicas) (int $.Values.replicas)) }}
{{- end }}
{{- /* A removed member serves nobody, so a pod that is ready has not been removed. */}}
{{- range $i := untilStep (int $.Values.replicas) (int .spec.replicas) 1 }}
{{- $pod := printf "%s-%d" (include "coord.name" $) (add1 $i) }}
{{- range ((lookup "v1" "Pod" $.Release.Namespace $pod).status).conditions }}
{{- if and (eq .type "Ready") (eq .status "True") }}
{{- fail (printf "This would delete %s, which is still a member, and may hold members of namespaces. `coord member list` shows its id. Run `coord member remove ID` first, which moves them or names those that cannot move." $pod) }}
{{- end }}
{{- end }}
{{- end }}
{{- /* Kubernetes keeps a deleted pod's volume for the next pod with its number. It also does for `kubectl scale`, so no policy may delete it. */}}
{{- $present := max (int .spec.replicas) (int $.Values.voters) | int }}
{{- range $i := untilStep $present (int $.Values.replicas) 1 }}
{{- $claim := printf "data-%s-%d" (include "coord.name" $) (add1 $i) }}
{{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim }}
{{- fail (printf "A new pod would get %s, the volume of an earlier silo, and a removed member never serves again. If that one was removed, run `kubectl delete pvc %s` first. If it was only stopped, start it with `kubectl scale`." $claim $claim) }}
{{- end }}
{{- end }}
{{- /* Kubernetes stops the pod with the highest number even while another one is down. */}}
{{- $ready := int .status.readyReplicas }}
{{- $staying := min (int .spec.replicas) (int $.Values.replicas) }}
{{- if and (gt $ready 0) (lt $ready $staying) (ne $.Values.updateStrategy "OnDelete") }}
{{- fail (printf "Only %d of %d silos are ready, so a rolling update could cost the majority. Wait for them. Or set updateStrategy=OnDelete, and delete the pods one by one, the broken ones first." $ready $staying) }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "coord.name" . }}
  labels: {{- include "coord.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "coord.name" . }}-silos
  replicas: {{ .Values.replicas }}
  # The pods' numbers are the first members' ids, which start at 1. A member that has replaced itself has another.
  ordinals:
    start: 1
  # All pods start at once, because a new ensemble begins only when all its first members run.
  podManagementPolicy: Parallel
  updateStrategy:
    type: {{ .Values.updateStrategy | default "RollingUpdate" }}
  minReadySeconds: 10
  selector:
    matchLabels: {{- include "coord.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "coord.labels" . | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      terminationGracePeriodSeconds: 60
      {{- if or (.Values.serviceAccount).create (.Values.serviceAccount).name }}
      serviceAccountName: {{ (.Values.serviceAccount).name | default (include "coord.name" .) }}
      {{- end }}
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
        fsGroup: 1654
        seccompProfile: {type: RuntimeDefault}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "coord.selector" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "coord.selector" . | nindent 20 }}
          {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: silo
          image: {{ include "coord.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [up]
          env:
            {{- if eq .Values.host "orleans" }}
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - {name: Coord__MemberAddress, value: "$(POD).{{ include "coord.name" . }}-silos.{{ .Release.Namespace }}.svc"}
            - {name: Coord__Cluster, value: {{ include "coord.cluster" . | quote }}}
            - {name: Coord__JoinIfUnlisted, value: "true"}
            {{- $given := keys (.Values.settings | default dict) | join " " | lower | splitList " " }}
            {{- if not (has "replacelostmember" $given) }}
            - {name: Coord__ReplaceLostMember, value: "true"}
            {{- end }}
            - name: Coord__SiloAddress
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            - {name: Coord__ClusterId, value: {{ include "coord.name" . }}}
            - {name: Coord__SiloPort, value: "11111"}
            - {name: Coord__GrainClientPort, value: "30000"}
            {{- else }}
            - name: Coord__ReplicaId
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
            - {name: Coord__EnsembleName, value: {{ include "coord.name" . }}}
            - {name: Coord__Members, value: {{ include "coord.members" . | quote }}}
            {{- end }}
            - {name: Coord__AdminHosts, value: "*"}
            - {name: Coord__PeerTls__CertificateFile, value: /certificates/tls.crt}
            - {name: Coord__PeerTls__KeyFile, value: /certificates/tls.key}
            - {name: Coord__PeerTls__CaFile, value: /certificates/ca.crt}
            {{- if .Values.clientCertificates.secret }}
            - {name: Coord__ClientTls__Only, value: "true"}
            - {name: Coord__ClientTls__Certificate, value: /client-certificates/tls.crt}
            - {name: Coord__ClientTls__Key, value: /client-certificates/tls.key}
            - {name: Coord__ClientTls__Authorities, value: /client-certificates/ca.crt}
            {{- else if and (eq (include "coord.adminScheme" .) "HTTPS") (not (include "coord.setting" (list .Values "ClientTls:Certificate"))) }}
            - {name: Coord__ClientTls__Certificate, value: /certificates/tls.crt}
            - {name: Coord__ClientTls__Key, value: /certificates/tls.key}
            {{- end }}
            {{- if and (.Values.backup).volume (not (include "coord.setting" (list .Values "Backup:To"))) }}
            - {name: Coord__Backup__To, value: /backup}
            {{- end }}
            {{- range $name, $value := .Values.settings }}
            {{- /* Helm reads the numbers of a file as floats, and would print large ones with an exponent. */}}
            {{- $isWhole := and (kindIs "float64" $value) (eq (floor $value) $value) }}
            - {name: {{ printf "Coord__%s" (replace ":" "__" $name) | quote }}, value: {{ ternary (int64 $value) $value $isWhole | toString | quote }}}
            {{- end }}
          {{- with (.Values.backup).credentialsSecret }}
          envFrom:
            - secretRef: {name: {{ . }}}
          {{- end }}
          ports:
            - {name: client, containerPort: 2181}
            - {name: admin, containerPort: 8080}
            - {name: link, containerPort: 2888}
            {{- if eq .Values.host "orleans" }}
            - {name: silo, containerPort: 11111}
            - {name: grains, containerPort: 30000}
            {{- end }}
          startupProbe:
            httpGet: {path: /livez, port: admin, scheme: {{ include "coord.adminScheme" . }}}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: admin, scheme: {{ include "coord.adminScheme" . }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # The service skips this silo while it has no leader.
          readinessProbe:
            # If the whole group is full, clients must still reach it to delete znodes.
            httpGet: {path: "/readyz?exclude=space", port: admin, scheme: {{ include "coord.adminScheme" . }}}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources: {{- toYaml .Values.resources | nindent 12 }}
          {{- include "coord.confined" . | nindent 10 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: certificates, mountPath: /certificates, readOnly: true}
            {{- if .Values.clientCertificates.secret }}
            - {name: client-certificates, mountPath: /client-certificates, readOnly: true}
            {{- end }}
            {{- if (.Values.backup).volume }}
            - {name: backup, mountPath: /backup}
            {{- end }}
      volumes:
        {{- with (.Values.backup).volume }}
        - name: backup
          {{- toYaml . | nindent 10 }}
        {{- end }}
        - name: tmp
          emptyDir: {medium: Memory, sizeLimit: 64Mi}
        - name: certificates
          secret: {secretName: {{ .Values.certificates.secret }}, defaultMode: 0440}
        {{- if .Values.clientCertificates.secret }}
        - name: client-certificates
          secret: {secretName: {{ .Values.clientCertificates.secret }}, defaultMode: 0440}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
