# Client-facing Service. Routes only to ready pods.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "lockstep.name" . }}
  labels: {{- include "lockstep.labels" . | nindent 4 }}
  {{- include "lockstep.field" (list $ "annotations" .Values.server.service.annotations) | nindent 2 }}
spec:
  type: {{ .Values.server.service.type }}
  selector: {{- include "lockstep.selector" . | nindent 4 }}
  ports:
    - name: http
      port: {{ .Values.server.service.port }}
      targetPort: http
      {{- with .Values.server.service.nodePort }}
      nodePort: {{ . }}
      {{- end }}
    - { name: grpc, port: 8202, targetPort: grpc }
---
# Headless Service for traffic between nodes. Includes sealed pods.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "lockstep.name" . }}-internal
  labels: {{- include "lockstep.labels" . | nindent 4 }}
    app.kubernetes.io/component: internal
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "lockstep.selector" . | nindent 4 }}
  ports:
    - { name: http, port: 8200 }
    - { name: peer, port: 8201 }
    - { name: grpc, port: 8202 }
{{- if .Values.ui.enabled }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "lockstep.name" $ }}-ui
  labels: {{- include "lockstep.labels" $ | nindent 4 }}
  {{- include "lockstep.field" (list $ "annotations" .Values.ui.annotations) | nindent 2 }}
spec:
  type: {{ .Values.ui.serviceType }}
  selector: {{- include "lockstep.selector" . | nindent 4 }}
  ports:
    - { name: http, port: {{ .Values.ui.externalPort }}, targetPort: http }
{{- end }}
{{- $budget := .Values.server.ha.disruptionBudget }}
{{- if $budget.enabled }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "lockstep.name" . }}
  labels: {{- include "lockstep.labels" . | nindent 4 }}
spec:
  maxUnavailable: {{ kindIs "invalid" $budget.maxUnavailable | ternary (div (sub (int .Values.server.ha.replicas) 1) 2) $budget.maxUnavailable }}
  selector:
    matchLabels: {{- include "lockstep.selector" . | nindent 6 }}
{{- end }}
