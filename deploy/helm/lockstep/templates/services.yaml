{{- if include "lockstep.hasServer" . }}
# Client-facing Service. Routes only to ready pods.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "lockstep.name" . }}
  labels: {{- include "lockstep.labels" . | nindent 4 }}
  {{- include "lockstep.field" (list $ "annotations" .Values.server.service.annotations) | nindent 2 }}
spec:
  {{- include "lockstep.serviceOptions" .Values.server.service | indent 2 }}
  selector: {{- include "lockstep.selector" . | nindent 4 }}
  ports:
    - name: http
      port: {{ .Values.server.service.port }}
      targetPort: http
      {{- with and (ne .Values.server.service.type "ClusterIP") .Values.server.service.nodePort }}
      nodePort: {{ . }}
      {{- end }}
    - { name: grpc, port: 8202, targetPort: grpc }
---
# Headless Service for traffic between nodes. Includes pods that are not ready, because they need their peers to become ready.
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
  {{- $ui := .Values.ui }}
  {{- include "lockstep.serviceOptions" (merge (dict "type" $ui.serviceType "ipFamilyPolicy" $ui.serviceIPFamilyPolicy "ipFamilies" $ui.serviceIPFamilies) $ui) | indent 2 }}
  selector: {{- include "lockstep.selector" . | nindent 4 }}
  ports:
    - name: http
      port: {{ $ui.externalPort }}
      targetPort: http
      {{- with and (ne $ui.serviceType "ClusterIP") $ui.serviceNodePort }}
      nodePort: {{ . }}
      {{- end }}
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
  {{- /* One or two pods tolerate no failure, but a budget of zero would block every drain. */}}
  maxUnavailable: {{ kindIs "invalid" $budget.maxUnavailable | ternary (max 1 (div (sub (int (include "lockstep.replicas" .)) 1) 2)) $budget.maxUnavailable }}
  selector:
    matchLabels: {{- include "lockstep.selector" . | nindent 6 }}
{{- end }}
{{- end }}
