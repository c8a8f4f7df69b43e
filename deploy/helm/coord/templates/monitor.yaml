{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "coord.name" . }}
  labels: {{- include "coord.labels" . | nindent 4 }}
spec:
  # The alert rules of deploy/grafana name the job. They tell releases apart by the labels namespace and service.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      {{- include "coord.selector" . | nindent 6 }}
      app.kubernetes.io/component: silos
  endpoints:
    - port: admin
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval }}
      {{- if eq (include "coord.adminScheme" .) "HTTPS" }}
      scheme: https
      tlsConfig:
        {{- with .Values.serviceMonitor.tlsConfig }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        ca: {secret: {name: {{ .Values.clientCertificates.secret | default .Values.certificates.secret }}, key: ca.crt}}
        serverName: {{ include "coord.name" . }}.{{ .Release.Namespace }}
        {{- end }}
      {{- end }}
{{- end }}
