{{- if include "lockstep.hasServer" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "lockstep.name" . }}
  labels: {{- include "lockstep.labels" . | nindent 4 }}
data:
  node.json: |
    {{- include "lockstep.config" . | nindent 4 }}
  start.sh: |
    set -eu
    # For fsGroup, the kubelet may open a volume's files to the group. A node would leave its audit file readable.
    find /var/lib/lockstep /var/log/lockstep -mindepth 1 -name lost+found -prune -o -user "$(id -u)" -perm /077 -exec chmod go= {} +
    sed "s/@POD@/$POD_NAME/g" /etc/lockstep/node.json > /tmp/node.json
    {{- if .Values.server.maintenance }}
    echo 'server.maintenance is set, so the server does not start'
    # PID 1 ignores signals that it does not handle.
    trap 'kill $!; exit 0' TERM
    sleep infinity &
    wait
    {{- else }}
    exec lockstep server --config /tmp/node.json {{- if .Values.server.declared }} -f /etc/lockstep/cluster.yaml {{- end }}
    {{- end }}
  {{- with .Values.server.declared }}
  cluster.yaml: |
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- if not .Values.server.autoJoinSecretName }}
{{- $name := printf "%s-auto-join" (include "lockstep.name" .) }}
{{- /* An upgrade copies the secret from its former name. */}}
{{- $former := lookup "v1" "Secret" .Release.Namespace (printf "%s-gather" (include "lockstep.name" .)) }}
{{- $known := lookup "v1" "Secret" .Release.Namespace $name | default $former }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "lockstep.labels" . | nindent 4 }}
  annotations: { helm.sh/resource-policy: keep }
data:
  secret: {{ if $known }}{{ index $known.data "secret" }}{{ else }}{{ randAlphaNum 43 | b64enc }}{{ end }}
{{- end }}
{{- end }}
