{{- if (.Values.serviceAccount).create }}
# The silos never call Kubernetes. The account only carries a cloud's role for the backup.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ (.Values.serviceAccount).name | default (include "coord.name" .) }}
  labels: {{- include "coord.labels" . | nindent 4 }}
  {{- with (.Values.serviceAccount).annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- else if (.Values.serviceAccount).annotations }}
{{- fail "serviceAccount.annotations needs serviceAccount.create=true: the chart does not change an existing account." }}
{{- end }}
