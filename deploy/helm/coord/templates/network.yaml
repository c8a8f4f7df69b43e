{{- if .Values.networkPolicy.enabled }}
# Applications can reach the ports for clients, and Prometheus the admin port. Only silos can reach the others.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "coord.name" . }}
  labels: {{- include "coord.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "coord.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector:
            matchLabels: {{- toYaml .Values.networkPolicy.clients | nindent 14 }}
      ports:
        - {port: client}
        {{- if eq .Values.host "orleans" }}
        - {port: grains}
        {{- end }}
        {{- with .Values.namespacePorts }}
        - {port: {{ .first }}, endPort: {{ .last }}}
        {{- end }}
    - from:
        - namespaceSelector:
            matchLabels: {{- toYaml .Values.networkPolicy.monitoring | nindent 14 }}
      ports: [{port: admin}]
    - from:
        - podSelector:
            matchLabels: {{- include "coord.selector" . | nindent 14 }}
{{- end }}
