apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "lockstep.name" . }}
  labels: {{- include "lockstep.labels" . | nindent 4 }}
  {{- include "lockstep.field" (list $ "annotations" .Values.server.statefulSet.annotations) | nindent 2 }}
spec:
  serviceName: {{ include "lockstep.name" . }}-internal
  replicas: {{ .Values.server.ha.replicas }}
  podManagementPolicy: Parallel
  updateStrategy: { type: {{ .Values.server.updateStrategyType }} }
  selector:
    matchLabels: {{- include "lockstep.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "lockstep.selector" . | nindent 8 }}
        {{- include "lockstep.yaml" (list $ .Values.server.extraLabels) | nindent 8 }}
      annotations:
        checksum/config: {{ include "lockstep.config" . | sha256sum }}
        {{- include "lockstep.yaml" (list $ .Values.server.annotations) | nindent 8 }}
    spec:
      serviceAccountName: {{ include "lockstep.account" . }}
      terminationGracePeriodSeconds: {{ .Values.server.terminationGracePeriodSeconds }}
      {{- with .Values.global.imagePullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - {{ kindIs "string" . | ternary (dict "name" .) . | toJson }}
        {{- end }}
      {{- end }}
      {{- include "lockstep.field" (list $ "securityContext" .Values.server.statefulSet.securityContext.pod) | nindent 6 }}
      {{- include "lockstep.field" (list $ "affinity" .Values.server.affinity) | nindent 6 }}
      {{- include "lockstep.field" (list $ "topologySpreadConstraints" .Values.server.topologySpreadConstraints) | nindent 6 }}
      {{- include "lockstep.field" (list $ "nodeSelector" .Values.server.nodeSelector) | nindent 6 }}
      {{- include "lockstep.field" (list $ "tolerations" .Values.server.tolerations) | nindent 6 }}
      {{- include "lockstep.field" (list $ "priorityClassName" .Values.server.priorityClassName) | nindent 6 }}
      {{- include "lockstep.field" (list $ "initContainers" .Values.server.extraInitContainers) | nindent 6 }}
      containers:
        - name: lockstep
          image: "{{ .Values.server.image.repository }}:{{ .Values.server.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.server.image.pullPolicy }}
          command: ["/bin/sh", "/etc/lockstep/start.sh"]
          ports:
            - { name: http, containerPort: 8200 }
            - { name: peer, containerPort: 8201 }
            - { name: grpc, containerPort: 8202 }
          env:
            - { name: LOCKSTEP_ADDR, value: "https://127.0.0.1:8200" }
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: LOCKSTEP_TLS_SERVER_NAME, value: {{ include "lockstep.serviceHost" . }} }
            - { name: LOCKSTEP_CACERT, value: {{ empty .Values.server.tlsSecretName | ternary "/var/lib/lockstep/identity/ca.pem" "/run/tls/ca.crt" }} }
            # `lockstep login` saves its token here.
            - { name: HOME, value: /tmp }
            {{- range $name, $value := .Values.server.extraEnvironmentVars }}
            - { name: {{ $name }}, value: {{ $value | quote }} }
            {{- end }}
            {{- range .Values.server.extraSecretEnvironmentVars }}
            - name: {{ .envName }}
              valueFrom: { secretKeyRef: { name: {{ .secretName }}, key: {{ .secretKey }} } }
            {{- end }}
          {{- include "lockstep.field" (list $ "securityContext" .Values.server.statefulSet.securityContext.container) | nindent 10 }}
          {{- range $name, $probe := pick .Values.server "readinessProbe" "livenessProbe" }}
          {{- if $probe.enabled }}
          {{ $name }}:
            {{- if $probe.path }}
            httpGet: { path: {{ $probe.path | quote }}, port: http, scheme: HTTPS }
            {{- else }}
            tcpSocket: { port: http }
            {{- end }}
            {{- omit $probe "enabled" "path" | toYaml | nindent 12 }}
          {{- end }}
          {{- end }}
          lifecycle:
            preStop: { exec: { command: [sleep, {{ .Values.server.preStopSleepSeconds | quote }}] } }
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
          secret: { secretName: {{ .Values.server.autoJoinSecretName | default .Values.server.gatherSecretName | default (printf "%s-auto-join" (include "lockstep.name" .)) }}, defaultMode: 0400 }
        {{- range .Values.server.extraVolumes }}
        - name: userconfig-{{ .name }}
          {{- if eq .type "secret" }}
          secret: { secretName: {{ .name }}, defaultMode: 0400 }
          {{- else }}
          configMap: { name: {{ .name }} }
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
