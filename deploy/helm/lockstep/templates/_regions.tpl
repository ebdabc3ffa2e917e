{{- /* The number of pods of this release. */ -}}
{{- define "lockstep.replicas" -}}
{{- $server := .Values.server -}}
{{- dig ($server.region | default "") "replicas" $server.ha.replicas ($server.regions | default dict) -}}
{{- end -}}
{{- /* The keys of a node's configuration that server.regions sets, in JSON. */ -}}
{{- define "lockstep.regionConfig" -}}
{{- $server := .Values.server -}}
{{- $names := keys $server.regions | sortAlpha -}}
{{- $primary := $server.initialPrimaryRegion | default "" -}}
{{- if not (has $server.region $names) }}{{ fail (printf "server.region must be one of %s" (join ", " $names)) }}{{ end -}}
{{- if and (or $primary (eq (len $names) 2)) (not (has $primary $names)) -}}
{{- fail (printf "server.initialPrimaryRegion must be one of %s" (join ", " $names)) -}}
{{- end -}}
{{- if not $server.autoJoinSecretName -}}
{{- fail "server.autoJoinSecretName is required, because all regions need the same secret" -}}
{{- end -}}
{{- $own := get $server.regions $server.region -}}
{{- if ne $own.release (include "lockstep.name" .) -}}
{{- fail (printf "server.regions.%s.release must be this release's name, %s" $server.region (include "lockstep.name" .)) -}}
{{- end -}}
{{- $seals := kindIs "map" $server.seal | ternary (list $server.seal) ($server.seal | default list) -}}
{{- $nodes := list -}}
{{- $releases := list -}}
{{- /* The first node bootstraps the cluster, so it must be in the primary region. */ -}}
{{- range $name := prepend $names $primary | compact | uniq -}}
{{- $region := get $server.regions $name -}}
{{- if has $region.release $releases }}{{ fail "each entry of server.regions needs another release name, because nodes are named after their pods" }}{{ end -}}
{{- $releases = append $releases $region.release -}}
{{- with $region.seal }}{{ $seals = append $seals (merge dict . (dict "name" (regexReplaceAll "[._]" (lower $name) "-"))) }}{{ end -}}
{{- range until (int ($region.replicas | default $server.ha.replicas)) -}}
{{- $nodes = append $nodes (printf "https://%s-%d.%s:8200" $region.release . $region.domain) -}}
{{- end -}}
{{- end -}}
{{- $config := dict
  "region" $server.region
  "http" (dict "advertise" (printf "@POD@.%s:8200" $own.domain))
  "peer" (dict "advertise" (printf "@POD@.%s:8201" $own.domain))
  "auto_join" (dict "nodes" $nodes)
-}}
{{- with $primary }}{{ $_ := set $config "initial_primary_region" . }}{{ end -}}
{{- with $seals }}{{ $_ := set $config "seal" . }}{{ end -}}
{{- toJson $config -}}
{{- end -}}
