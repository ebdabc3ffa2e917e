{{- $driver := .Values.csiDriver | default dict }}
{{- $hasServer := include "lockstep.hasServer" . }}
{{- if not (or $hasServer $driver.enabled) }}
{{- fail "server.enabled and csiDriver.enabled are both false, so there is nothing to install" }}
{{- end }}
{{- if $driver.enabled }}
{{- if not $driver.name }}
{{- fail "the defaults of csiDriver are missing; upgrade with --reset-then-reuse-values instead of --reuse-values" }}
{{- end }}
{{- $address := $driver.address }}
{{- $ca := $driver.caConfigMapName }}
{{- if not $address }}
{{- if not $hasServer }}{{ fail "csiDriver.address is required if server.enabled is false" }}{{ end }}
{{- $address = printf "https://%s:%d" (include "lockstep.serviceHost" .) (int .Values.server.service.port) }}
{{- if not (or $ca .Values.server.caConfigMap.enabled) }}
{{- fail "csiDriver.enabled requires server.caConfigMap.enabled or csiDriver.caConfigMapName: the driver verifies the server with that CA" }}
{{- end }}
{{- $ca = $ca | default (printf "%s-ca" (include "lockstep.name" .)) }}
{{- end }}
{{- $kubelet := clean $driver.kubeletDirectory }}
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: {{ $driver.name }}
  labels: {{- include "lockstep.labels" . | nindent 4 }}
spec:
  attachRequired: false
  volumeLifecycleModes: [Ephemeral]
  # The driver gives the files to the pod's fsGroup itself, because it replaces them while the pod runs.
  fsGroupPolicy: File
  podInfoOnMount: true
  requiresRepublish: true
  # A Lockstep token and its leases end soon after the pod's token that logged in. The kubelet replaces that token daily at the latest.
  tokenRequests:
    - { audience: {{ $driver.audience | quote }}, expirationSeconds: 86400 }
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ include "lockstep.name" . }}-csi
  labels: {{- include "lockstep.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "lockstep.csiSelector" . | nindent 6 }}
  # A node must not run two drivers at once.
  updateStrategy: { type: RollingUpdate, rollingUpdate: { maxSurge: 0, maxUnavailable: 10% } }
  template:
    metadata:
      labels: {{- include "lockstep.csiSelector" . | nindent 8 }}
      {{- include "lockstep.field" (list $ "annotations" $driver.annotations) | nindent 6 }}
    spec:
      # The driver has no credential of its own, for Kubernetes or for Lockstep.
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- include "lockstep.imagePullSecrets" . | nindent 6 }}
      {{- include "lockstep.field" (list $ "nodeSelector" $driver.nodeSelector) | nindent 6 }}
      {{- include "lockstep.field" (list $ "tolerations" $driver.tolerations) | nindent 6 }}
      {{- include "lockstep.field" (list $ "priorityClassName" $driver.priorityClassName) | nindent 6 }}
      containers:
        - name: driver
          image: {{ include "lockstep.image" . | quote }}
          imagePullPolicy: {{ .Values.server.image.pullPolicy }}
          command:
            - lockstep
            - csi-driver
            - --name={{ $driver.name }}
            - --node-name=$(NODE_NAME)
            - --kubelet-directory={{ $kubelet }}
            - --auth-path={{ $driver.authPath }}
            - --audience={{ $driver.audience }}
            {{- with $driver.spiffe }}
            - --spiffe={{ . }}
            {{- end }}
          {{- with $driver.metricsPort }}
            - --metrics-port={{ . }}
          ports: [{ name: metrics, containerPort: {{ . }} }]
          {{- end }}
          env:
            - { name: NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            {{- $defaults := dict "LOCKSTEP_ADDR" $address }}
            {{- if $ca }}{{ $_ := set $defaults "LOCKSTEP_CACERT" "/run/lockstep-ca/ca.crt" }}{{ end }}
            {{- include "lockstep.env" (list $driver $defaults) | trim | nindent 12 }}
          {{- $check := "process.exitCode = 1; setTimeout(process.exit, 10000); require('http2').connect('http://localhost', { createConnection: () => require('net').connect(process.argv[1]) }).on('remoteSettings', () => process.exit(0))" }}
          {{- $probe := list "node" "-e" $check (printf "%s/plugins_registry/%s.sock" $kubelet $driver.name) | toJson }}
          # The probes need only a response from the driver, so an outage of Lockstep causes no restart. They use its socket,
          # because any pod could occupy the connections of a port.
          startupProbe: { exec: { command: {{ $probe }} }, periodSeconds: 5, timeoutSeconds: 15, failureThreshold: 120 }
          livenessProbe: { exec: { command: {{ $probe }} }, periodSeconds: 30, timeoutSeconds: 15, failureThreshold: 3 }
          # Kubernetes allows bidirectional mount propagation only in a privileged container.
          securityContext: { privileged: true, runAsUser: 0, runAsGroup: 0, readOnlyRootFilesystem: true }
          resources: {{- toYaml $driver.resources | nindent 12 }}
          volumeMounts:
            - { name: pods, mountPath: {{ $kubelet }}/pods, mountPropagation: Bidirectional }
            - { name: state, mountPath: {{ $kubelet }}/plugins/{{ $driver.name }}, mountPropagation: Bidirectional }
            - { name: registry, mountPath: {{ $kubelet }}/plugins_registry }
            {{- if $ca }}
            - { name: ca, mountPath: /run/lockstep-ca, readOnly: true }
            {{- end }}
      volumes:
        - { name: pods, hostPath: { path: {{ $kubelet }}/pods, type: Directory } }
        - { name: state, hostPath: { path: {{ $kubelet }}/plugins/{{ $driver.name }}, type: DirectoryOrCreate } }
        - { name: registry, hostPath: { path: {{ $kubelet }}/plugins_registry, type: Directory } }
        {{- if $ca }}
        # With `items`, the pod waits until the ConfigMap has the key.
        - { name: ca, configMap: { name: {{ $ca }}, items: [{ key: ca.crt, path: ca.crt }] } }
        {{- end }}
{{- end }}
