{{- if include "lockstep.hasServer" . }}
{{- $ingress := .Values.server.ingress }}
{{- if $ingress.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ include "lockstep.name" $ }}
  labels: {{- include "lockstep.labels" $ | nindent 4 }}
    {{- include "lockstep.yaml" (list $ $ingress.labels) | nindent 4 }}
  {{- include "lockstep.field" (list $ "annotations" $ingress.annotations) | nindent 2 }}
spec:
  {{- include "lockstep.field" (list $ "ingressClassName" $ingress.ingressClassName) | nindent 2 }}
  {{- include "lockstep.field" (list $ "tls" $ingress.tls) | nindent 2 }}
  rules:
    {{- range $ingress.hosts }}
    - host: {{ .host | quote }}
      http:
        paths:
          {{- include "lockstep.yaml" (list $ $ingress.extraPaths) | nindent 10 }}
          {{- range .paths | default (list "/") }}
          - path: {{ . | quote }}
            pathType: {{ $ingress.pathType }}
            backend: { service: { name: {{ include "lockstep.name" $ }}, port: { name: http } } }
          {{- end }}
    {{- else }}
    {{- fail "server.ingress.hosts must name a host" }}
    {{- end }}
{{- end }}
{{- $policy := .Values.server.networkPolicy }}
{{- if $policy.enabled }}
{{- $pods := dict "matchLabels" (include "lockstep.selector" . | fromYaml) | toJson }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "lockstep.name" $ }}
  labels: {{- include "lockstep.labels" $ | nindent 4 }}
spec:
  podSelector: {{ $pods }}
  ingress:
    - from: [{ podSelector: {{ $pods }} }]
    {{- if .Values.snapshots.enabled }}
    - from: [{ podSelector: { matchLabels: {{ include "lockstep.snapshotSelector" . | fromYaml | toJson }} } }]
      ports: [{ port: 8200 }]
    {{- end }}
    {{- if (.Values.csiDriver).enabled }}
    - from: [{ podSelector: { matchLabels: {{ include "lockstep.csiSelector" . | fromYaml | toJson }} } }]
      ports: [{ port: 8200 }]
    {{- end }}
    {{- include "lockstep.yaml" (list $ $policy.ingress) | nindent 4 }}
  {{- with $policy.egress }}
  egress:
    - to: [{ podSelector: {{ $pods }} }]
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
{{- end }}
