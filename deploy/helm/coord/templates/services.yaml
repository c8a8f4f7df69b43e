# For clients: any ready silo.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "coord.name" . }}
  labels: {{- include "coord.labels" . | nindent 4 }}
spec:
  selector: {{- include "coord.selector" . | nindent 4 }}
  ports:
    - {name: client, port: 2181, targetPort: client}
    {{- with .Values.namespacePorts }}
    {{- if ne $.Values.host "orleans" }}
    {{- fail "namespacePorts needs host=orleans. The standalone host carries no namespaces." }}
    {{- end }}
    {{- if or (lt (int .last) (int .first)) (ge (sub .last .first) 1000) }}
    {{- fail "namespacePorts needs first <= last, and at most 1000 ports." }}
    {{- end }}
    {{- /* A Service has no ranges. */}}
    {{- range untilStep (int .first) (int (add1 .last)) 1 }}
    {{- if has . (list 2181 2888 8080 11111 30000) }}
    {{- fail (printf "namespacePorts contains %d, which the silos use themselves. Choose another range." .) }}
    {{- end }}
    - {name: namespace-{{ . }}, port: {{ . }}}
    {{- end }}
    {{- end }}
---
# For silos and metrics: a name for each pod, even before it is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "coord.name" . }}-silos
  labels:
    {{- include "coord.labels" . | nindent 4 }}
    app.kubernetes.io/component: silos
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "coord.selector" . | nindent 4 }}
  ports:
    - {name: admin, port: 8080, targetPort: admin}
    - {name: link, port: 2888, targetPort: link}
    {{- if eq .Values.host "orleans" }}
    - {name: silo, port: 11111, targetPort: silo}
    - {name: grains, port: 30000, targetPort: grains}
    {{- end }}
