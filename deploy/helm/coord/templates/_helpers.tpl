{{- /* What every object is named: the release, with the chart's name if the release does not have it. */}}
{{- define "coord.name" -}}
{{- contains "coord" .Release.Name | ternary .Release.Name (printf "%s-coord" .Release.Name) | trunc 50 | trimSuffix "-" -}}
{{- end }}

{{- define "coord.selector" -}}
app.kubernetes.io/name: coord
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "coord.labels" -}}
{{ include "coord.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{- define "coord.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{- /* Each member with where it listens for the others and, after a semicolon, for clients. */}}
{{- define "coord.members" -}}
{{- $name := include "coord.name" . -}}
{{- $domain := printf "%s-silos.%s.svc" $name .Release.Namespace -}}
{{- range $i := until (int .Values.voters) }}
{{- $host := printf "%s-%d.%s" $name (add1 $i) $domain -}}
{{- if $i }},{{ end }}{{ add1 $i }}={{ $host }}:2888;{{ $host }}:2181
{{- end -}}
{{- end }}

{{- /* A value of `settings`, found as the silo finds it: in any letter case, with `:` or `__`. Takes the values and a name. */}}
{{- define "coord.setting" -}}
{{- $wanted := lower (index . 1) -}}
{{- range $name, $value := (index . 0).settings }}
{{- if eq (lower (replace "__" ":" $name)) $wanted }}{{ $value }}{{ end }}
{{- end -}}
{{- end }}

{{- /* What the admin port speaks: with clients by TLS only, it has TLS too. */}}
{{- define "coord.adminScheme" -}}
{{- $tls := eq (include "coord.setting" (list .Values "AdminTls") | lower) "true" -}}
{{- $only := eq (include "coord.setting" (list .Values "ClientTls:Only") | lower) "true" -}}
{{- or $tls $only (ne .Values.clientCertificates.secret "") | ternary "HTTPS" "HTTP" -}}
{{- end }}

{{- /* The first members, by their names. */}}
{{- define "coord.cluster" -}}
{{- $name := include "coord.name" . -}}
{{- range $i := until (int .Values.voters) }}
{{- if $i }},{{ end }}{{ $name }}-{{ add1 $i }}.{{ $name }}-silos.{{ $.Release.Namespace }}.svc
{{- end -}}
{{- end }}

{{- define "coord.confined" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}
