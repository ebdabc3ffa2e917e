{{- /* (list $ VALUE): a value given as YAML, or as a templated string, as Vault's chart allows. */ -}}
{{- define "lockstep.yaml" -}}
{{- with index . 1 -}}
{{- if kindIs "string" . }}{{ tpl . (first $) | trim }}{{ else }}{{ toYaml . }}{{ end -}}
{{- end -}}
{{- end -}}
{{- /* (list $ KEY VALUE): the same below a key; nothing if the value is empty. */ -}}
{{- define "lockstep.field" -}}
{{- with index . 2 -}}
{{ index $ 1 }}: {{- include "lockstep.yaml" (list (first $) .) | nindent 2 }}
{{- end -}}
{{- end -}}
{{- /* A node's configuration. start.sh replaces @POD@ with the pod's name. */ -}}
{{- define "lockstep.config" -}}
{{- $server := .Values.server -}}
{{- $pod := printf "@POD@.%s-internal.%s.svc" (include "lockstep.name" .) .Release.Namespace -}}
{{- $tls := empty $server.tlsSecretName | ternary dict (dict "tls_cert_file" "/run/tls/tls.crt" "tls_key_file" "/run/tls/tls.key") -}}
{{- /* A node's certificate names its advertised hosts. gRPC advertises the Service, so that clients can verify that name too. */ -}}
{{- $config := dict
  "node" (dict "name" "@POD@")
  "data_dir" "/var/lib/lockstep"
  "http" (merge (dict "address" "0.0.0.0:8200" "advertise" (printf "%s:8200" $pod)) $tls)
  "grpc" (merge (dict "address" "0.0.0.0:8202" "advertise" (printf "%s:8202" (include "lockstep.serviceHost" .))) $tls)
  "peer" (dict "address" "0.0.0.0:8201" "advertise" (printf "%s:8201" $pod))
  "auto_join" (dict "nodes" (include "lockstep.nodes" . | fromJsonArray) "secret_file" "/run/auto-join/secret")
  "audit" (list (dict "type" "file" "path" "/var/log/lockstep/audit.log" "rotate" $server.auditRotation))
-}}
{{- with $server.seal }}{{ $_ := set $config "seal" . }}{{ end -}}
{{- with $server.metricsTokenSha256 }}{{ $_ := set $config "metrics_token_sha256" . }}{{ end -}}
{{- mergeOverwrite $config $server.extraConfig | toPrettyJson -}}
{{- end -}}
