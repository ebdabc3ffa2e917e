{{- if include "lockstep.hasServer" . }}
{{- $job := .Values.snapshots }}
{{- if $job.enabled }}
{{- if not .Values.server.caConfigMap.enabled }}
{{- fail "snapshots.enabled requires server.caConfigMap.enabled: the job verifies the server with that CA" }}
{{- end }}
{{- $name := printf "%s-snapshot" (include "lockstep.name" . | trunc 43 | trimSuffix "-") }}
{{- $security := .Values.server.statefulSet.securityContext }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{- include "lockstep.labels" . | nindent 4 }}
  {{- include "lockstep.field" (list $ "annotations" $job.serviceAccount.annotations) | nindent 2 }}
automountServiceAccountToken: false
{{- if not (or $job.location $job.storage.existingClaim) }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}
  labels: {{- include "lockstep.snapshotSelector" . | nindent 4 }}
  annotations: { helm.sh/resource-policy: keep }
spec:
  accessModes: [{{ $job.storage.accessMode }}]
  {{- with $job.storage.storageClass }}
  storageClassName: {{ . }}
  {{- end }}
  resources: { requests: { storage: {{ $job.storage.size }} } }
{{- end }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}
  labels: {{- include "lockstep.labels" . | nindent 4 }}
spec:
  schedule: {{ $job.schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: 7200
      template:
        metadata:
          labels: {{- include "lockstep.snapshotSelector" . | nindent 12 }}
        spec:
          restartPolicy: Never
          serviceAccountName: {{ $name }}
          {{- include "lockstep.imagePullSecrets" . | nindent 10 }}
          {{- include "lockstep.field" (list $ "securityContext" $security.pod) | nindent 10 }}
          {{- include "lockstep.field" (list $ "nodeSelector" $job.nodeSelector) | nindent 10 }}
          {{- include "lockstep.field" (list $ "tolerations" $job.tolerations) | nindent 10 }}
          containers:
            - name: snapshot
              image: {{ include "lockstep.image" . | quote }}
              imagePullPolicy: {{ .Values.server.image.pullPolicy }}
              command:
                - /bin/sh
                - -euc
                - |
                  lockstep login --no-print --method=kubernetes --path="$AUTH_PATH" role="$ROLE" jwt=@/run/login/token
                  trap 'lockstep token revoke --self || true' EXIT
                  lockstep snapshot backup "$@"
                - snapshot
              args: {{ concat (list (printf "--last=%d" (int $job.keep))) $job.extraArgs (list ($job.location | default "/snapshots")) | toJson }}
              env:
                {{- $defaults := dict
                  "AUTH_PATH" $job.authPath
                  "HOME" "/tmp"
                  "LOCKSTEP_ADDR" (printf "https://%s:%d" (include "lockstep.serviceHost" .) (int .Values.server.service.port))
                  "LOCKSTEP_CACERT" "/run/login/ca.crt"
                  "ROLE" $job.role
                }}
                {{- include "lockstep.env" (list $job $defaults) | trim | nindent 16 }}
              {{- include "lockstep.field" (list $ "securityContext" $security.container) | nindent 14 }}
              resources: {{- toYaml $job.resources | nindent 16 }}
              volumeMounts:
                - { name: login, mountPath: /run/login, readOnly: true }
                - { name: tmp, mountPath: /tmp }
                {{- if not $job.location }}
                - { name: snapshots, mountPath: /snapshots }
                {{- end }}
          volumes:
            - name: login
              projected:
                sources:
                  - serviceAccountToken: { path: token, audience: lockstep-snapshot, expirationSeconds: 600 }
                  - configMap: { name: {{ include "lockstep.name" . }}-ca }
            - name: tmp
              emptyDir: { medium: Memory }
            {{- if not $job.location }}
            - name: snapshots
              persistentVolumeClaim: { claimName: {{ $job.storage.existingClaim | default $name }} }
            {{- end }}
{{- end }}
{{- end }}
