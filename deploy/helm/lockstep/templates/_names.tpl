{{- define "lockstep.name" -}}
{{- .Values.fullnameOverride | default .Release.Name | trunc 50 | trimSuffix "-" -}}
{{- end -}}
{{- define "lockstep.selector" -}}
app.kubernetes.io/name: lockstep
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}
{{- define "lockstep.labels" -}}
{{ include "lockstep.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end -}}
{{- /* URLs of all pods' HTTP listeners, as a list in JSON. */ -}}
{{- define "lockstep.nodes" -}}
{{- $name := include "lockstep.name" . -}}
{{- $namespace := .Release.Namespace -}}
{{- $nodes := list -}}
{{- range until (int .Values.server.ha.replicas) -}}
{{- $nodes = append $nodes (printf "https://%s-%d.%s-internal.%s.svc:8200" $name . $name $namespace) -}}
{{- end -}}
{{- $nodes | toJson -}}
{{- end }}
{{- define "lockstep.account" -}}
{{- $account := .Values.server.serviceAccount -}}
{{- $account.name | default (ternary (include "lockstep.name" .) "default" $account.create) -}}
{{- end -}}
{{- define "lockstep.serviceHost" -}}
{{ include "lockstep.name" . }}.{{ .Release.Namespace }}.svc
{{- end -}}
