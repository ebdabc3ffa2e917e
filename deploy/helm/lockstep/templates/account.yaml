{{- if .Values.server.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "lockstep.account" . }}
  labels: {{- include "lockstep.labels" . | nindent 4 }}
  {{- include "lockstep.field" (list $ "annotations" .Values.server.serviceAccount.annotations) | nindent 2 }}
{{- end }}
{{- if .Values.server.authDelegator.enabled }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ include "lockstep.name" . }}-{{ .Release.Namespace }}
  labels: {{- include "lockstep.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:auth-delegator" }
subjects:
  - { kind: ServiceAccount, name: {{ include "lockstep.account" . }}, namespace: {{ .Release.Namespace }} }
{{- end }}
