{{- if include "lockstep.hasServer" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "lockstep.name" . }}
  labels: {{- include "lockstep.labels" . | nindent 4 }}
  {{- include "lockstep.field" (list $ "annotations" .Values.server.statefulSet.annotations) | nindent 2 }}
spec:
  serviceName: {{ include "lockstep.name" . }}-internal
  replicas: {{ include "lockstep.replicas" . }}
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.server.statefulSet.minReadySeconds }}
  updateStrategy:
    type: {{ .Values.server.updateStrategyType }}
    {{- if eq .Values.server.updateStrategyType "RollingUpdate" }}
    # Without a partition, a pod that is deleted by hand may return with the previous template.
    rollingUpdate: { partition: 0 }
    {{- end }}
  {{- include "lockstep.field" (list $ "persistentVolumeClaimRetentionPolicy" .Values.server.persistentVolumeClaimRetentionPolicy) | nindent 2 }}
  selector:
    matchLabels: {{- include "lockstep.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "lockstep.selector" . | nindent 8 }}
        {{- /* Scheduling rules written for Vault's chart select this label. */}}
        {{- merge dict (.Values.server.extraLabels | default dict) (dict "component" "server") | toYaml | nindent 8 }}
      annotations:
        checksum/config: {{ include "lockstep.config" . | sha256sum }}
        {{- include "lockstep.yaml" (list $ .Values.server.annotations) | nindent 8 }}
    spec:
      serviceAccountName: {{ include "lockstep.account" . }}
      terminationGracePeriodSeconds: {{ .Values.server.terminationGracePeriodSeconds }}
      {{- include "lockstep.imagePullSecrets" . | nindent 6 }}
      {{- include "lockstep.field" (list $ "hostAliases" .Values.server.hostAliases) | nindent 6 }}
      {{- include "lockstep.field" (list $ "shareProcessNamespace" .Values.server.shareProcessNamespace) | nindent 6 }}
      {{- include "lockstep.field" (list $ "securityContext" .Values.server.statefulSet.securityContext.pod) | nindent 6 }}
      {{- include "lockstep.schedulingField" (list $ "affinity") | nindent 6 }}
      {{- include "lockstep.schedulingField" (list $ "topologySpreadConstraints") | nindent 6 }}
      {{- include "lockstep.field" (list $ "nodeSelector" .Values.server.nodeSelector) | nindent 6 }}
      {{- include "lockstep.field" (list $ "tolerations" .Values.server.tolerations) | nindent 6 }}
      {{- include "lockstep.field" (list $ "priorityClassName" .Values.server.priorityClassName) | nindent 6 }}
      {{- include "lockstep.field" (list $ "initContainers" .Values.server.extraInitContainers) | nindent 6 }}
      containers:
        - name: lockstep
          image: {{ include "lockstep.image" . | quote }}
          imagePullPolicy: {{ .Values.server.image.pullPolicy }}
          command: ["/bin/sh", "/etc/lockstep/start.sh"]
          ports:
            - { name: http, containerPort: 8200 }
            - { name: peer, containerPort: 8201 }
            - { name: grpc, containerPort: 8202 }
            {{- include "lockstep.yaml" (list $ .Values.server.extraPorts) | nindent 12 }}
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            {{- /* `lockstep login` saves its token in HOME. */}}
            {{- $defaults := dict
              "HOME" "/tmp"
              "LOCKSTEP_ADDR" "https://127.0.0.1:8200"
              "LOCKSTEP_CACERT" (empty .Values.server.tlsSecretName | ternary "/var/lib/lockstep/identity/ca.pem" "/run/tls/ca.crt")
              "LOCKSTEP_TLS_SERVER_NAME" (include "lockstep.serviceHost" .)
            }}
            {{- include "lockstep.env" (list .Values.server $defaults) | trim | nindent 12 }}
          {{- include "lockstep.field" (list $ "securityContext" .Values.server.statefulSet.securityContext.container) | nindent 10 }}
          {{- if .Values.server.readinessProbe.enabled }}
          readinessProbe: {{- include "lockstep.probe" (list .Values.server.readinessProbe 474) | nindent 12 }}
          {{- end }}
          {{- if and .Values.server.livenessProbe.enabled (not .Values.server.maintenance) }}
          livenessProbe: {{- include "lockstep.probe" (list .Values.server.livenessProbe 200) | nindent 12 }}
          {{- end }}
          lifecycle:
            preStop: { exec: { command: {{ .Values.server.preStop | default (list "sleep" (toString .Values.server.preStopSleepSeconds)) | toJson }} } }
            {{- with .Values.server.postStart }}
            postStart: { exec: { command: {{ toJson . }} } }
            {{- end }}
          resources: {{- toYaml .Values.server.resources | nindent 12 }}
          volumeMounts:
            - { name: config, mountPath: /etc/lockstep }
            - { name: data, mountPath: /var/lib/lockstep }
            - { name: audit, mountPath: /var/log/lockstep }
            - { name: tmp, mountPath: /tmp }
            - { name: auto-join, mountPath: /run/auto-join }
            {{- range .Values.server.extraVolumes }}
            - { name: userconfig-{{ .name }}, mountPath: "{{ .path | default "/vault/userconfig" }}/{{ .name }}", readOnly: true }
            {{- end }}
            {{- if .Values.server.tlsSecretName }}
            - { name: tls, mountPath: /run/tls, readOnly: true }
            {{- end }}
            {{- include "lockstep.yaml" (list $ .Values.server.volumeMounts) | nindent 12 }}
        {{- include "lockstep.yaml" (list $ .Values.server.extraContainers) | nindent 8 }}
      volumes:
        - name: config
          configMap: { name: {{ include "lockstep.name" . }} }
        - name: auto-join
          secret: { secretName: {{ .Values.server.autoJoinSecretName | default (printf "%s-auto-join" (include "lockstep.name" .)) }}, defaultMode: 0400 }
        {{- range .Values.server.extraVolumes }}
        - name: userconfig-{{ .name }}
          {{- if eq .type "secret" }}
          secret: { secretName: {{ .name }}, defaultMode: {{ .defaultMode | default "0400" }} }
          {{- else }}
          configMap: { name: {{ .name }}, defaultMode: {{ .defaultMode | default "0644" }} }
          {{- end }}
        {{- end }}
        - name: tmp
          emptyDir: { medium: Memory }
        {{- with .Values.server.tlsSecretName }}
        - name: tls
          secret: { secretName: {{ . }}, defaultMode: 0400 }
        {{- end }}
        {{- include "lockstep.yaml" (list $ .Values.server.volumes) | nindent 8 }}
  volumeClaimTemplates:
    {{- range $name, $storage := dict "data" .Values.server.dataStorage "audit" .Values.server.auditStorage }}
    - metadata:
        name: {{ $name }}
        {{- include "lockstep.field" (list $ "annotations" $storage.annotations) | nindent 8 }}
        {{- include "lockstep.field" (list $ "labels" $storage.labels) | nindent 8 }}
      spec:
        accessModes: [{{ $storage.accessMode }}]
        {{- with $storage.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources: { requests: { storage: {{ $storage.size }} } }
    {{- end }}
{{- end }}
