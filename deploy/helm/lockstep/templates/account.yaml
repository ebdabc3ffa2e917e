{{- if include "lockstep.hasServer" . }}
{{- if .Values.server.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "lockstep.account" . }}
  labels: {{- include "lockstep.labels" . | nindent 4 }}
    {{- include "lockstep.yaml" (list $ .Values.server.serviceAccount.extraLabels) | nindent 4 }}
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
  - { kind: ServiceAccount, name: {{ include "lockstep.account" . }}, namespace: {{ .Release.Namespace | quote }} }
{{- $reader := printf "%s-%s-reader" (include "lockstep.name" .) .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $reader }}
  labels: {{- include "lockstep.labels" . | nindent 4 }}
rules:
  - { apiGroups: [""], resources: [namespaces], verbs: [get] }
  {{- if .Values.server.authDelegator.readServiceAccounts }}
  - { apiGroups: [""], resources: [serviceaccounts], verbs: [get] }
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $reader }}
  labels: {{- include "lockstep.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $reader }} }
subjects:
  - { kind: ServiceAccount, name: {{ include "lockstep.account" . }}, namespace: {{ .Release.Namespace | quote }} }
{{- end }}
{{- end }}
