{{- /* A CronJob's name has at most 52 characters, so templates/snapshots.yaml shortens this further. */ -}}
{{- define "lockstep.name" -}}
{{- .Values.fullnameOverride | default .Release.Name | trunc 50 | trimSuffix "-" -}}
{{- end -}}
{{- define "lockstep.appName" }}lockstep{{ end -}}
{{- define "lockstep.selector" -}}
app.kubernetes.io/name: {{ include "lockstep.appName" . }}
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
{{- /* The names that clients use, as a list in JSON. A wildcard host of the Ingress is left out. */ -}}
{{- define "lockstep.certificateNames" -}}
{{- $name := include "lockstep.name" . -}}
{{- $server := .Values.server -}}
{{- $suffix := printf "%s.svc" .Release.Namespace -}}
{{- $names := list "localhost" "127.0.0.1" -}}
{{- range concat (list $name (printf "@POD@.%s-internal" $name)) (ternary (list (printf "%s-ui" $name)) list .Values.ui.enabled) -}}
{{- $names = concat $names (list . (printf "%s.%s" . $.Release.Namespace) (printf "%s.%s" . $suffix) (printf "%s.%s.%s" . $suffix $server.clusterDomain)) -}}
{{- end -}}
{{- range ternary $server.ingress.hosts list $server.ingress.enabled -}}
{{- if not (contains "*" .host) }}{{ $names = append $names .host }}{{ end -}}
{{- end -}}
{{- if eq $server.service.type "LoadBalancer" }}{{ $names = append $names $server.service.loadBalancerIP }}{{ end -}}
{{- if and .Values.ui.enabled (eq .Values.ui.serviceType "LoadBalancer") }}{{ $names = append $names .Values.ui.loadBalancerIP }}{{ end -}}
{{- concat $names ($server.extraCertificateNames | default list) | compact | uniq | toJson -}}
{{- end -}}
{{- /* The snapshot job's pods must not match the selector of the Services. */ -}}
{{- define "lockstep.snapshotSelector" -}}
app.kubernetes.io/name: lockstep-snapshot
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}
{{- /* Not empty unless server.enabled is false. `helm upgrade --reuse-values` from an earlier chart leaves that value unset. */ -}}
{{- define "lockstep.hasServer" }}{{ if ne (toString .Values.server.enabled) "false" }}true{{ end }}{{ end -}}
{{- define "lockstep.csiSelector" -}}
app.kubernetes.io/name: lockstep-csi
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}
