{{- if include "lockstep.hasServer" . }}
{{- if .Values.server.caConfigMap.enabled }}
{{- $name := printf "%s-ca" (include "lockstep.name" .) }}
# The leader writes the key ca.crt. The chart creates the object, because RBAC cannot restrict `create` to one name.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "lockstep.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels: {{- include "lockstep.labels" . | nindent 4 }}
rules:
  - { apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}], verbs: [patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels: {{- include "lockstep.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ include "lockstep.account" . }}, namespace: {{ .Release.Namespace | quote }} }
{{- end }}
{{- end }}
