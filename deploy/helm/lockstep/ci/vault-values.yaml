# Test input, in the forms that Vault's chart accepts. Each name that starts with "my" must appear in the rendered objects.
fullnameOverride: my-name
global: { enabled: true, tlsDisable: false, imagePullSecrets: [my-pull, { name: my-registry }] }
injector: { enabled: false }
csi: { enabled: false }
ui: { enabled: true, serviceType: LoadBalancer, externalPort: 443, annotations: { a: my-ui } }
server:
  image: { repository: my-image, tag: my-tag }
  standalone: { enabled: false }
  ha: { enabled: true, replicas: 5, raft: { enabled: true, setNodeId: true }, disruptionBudget: { maxUnavailable: 1 } }
  updateStrategyType: RollingUpdate
  seal: [{ type: awskms, kms_key_id: my-key }]
  declared: { auth: { my-login: { type: userpass } } }
  autoJoinSecretName: my-auto-join
  tlsSecretName: my-tls
  extraConfig: { plugin_directory: /my-plugins }
  resources: { requests: { memory: 1Gi } }
  dataStorage: { enabled: true, size: 20Gi, storageClass: my-class, labels: { a: my-data } }
  auditStorage: { enabled: true, storageClass: null, annotations: { a: my-audit } }
  extraEnvironmentVars: { A: my-variable }
  extraSecretEnvironmentVars: [{ envName: B, secretName: my-secret, secretKey: my-field }]
  extraVolumes: [{ type: configMap, name: my-map }]
  volumes: [{ name: more, secret: { secretName: my-volume } }]
  volumeMounts: [{ name: more, mountPath: /my-mount }]
  extraContainers: [{ name: my-sidecar, image: busybox }]
  extraInitContainers: [{ name: my-init, image: busybox }]
  readinessProbe: { enabled: true, path: /my-ready }
  livenessProbe: { enabled: true, path: /my-live, initialDelaySeconds: 30 }
  service: { enabled: true, type: NodePort, nodePort: 30200, annotations: { a: my-service } }
  serviceAccount: { create: true, name: my-account, annotations: { a: my-role } }
  ingress:
    enabled: true
    ingressClassName: my-controller
    annotations: |
      a: my-ingress
    hosts: [{ host: my-host.example.com, paths: [] }]
    tls: [{ secretName: my-certificate }]
  networkPolicy: { enabled: true, egress: [{ ports: [{ port: my-egress }] }] }
  affinity:
    podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: my-rack }] }
  topologySpreadConstraints: [{ maxSkew: 1, topologyKey: my-zone, whenUnsatisfiable: DoNotSchedule }]
  tolerations: |
    - { key: my-taint, value: {{ .Release.Name | quote }} }
  nodeSelector: { a: my-pool }
  priorityClassName: my-priority
  annotations: { a: my-pod }
  extraLabels: { a: my-label }
  statefulSet: { annotations: { a: my-set }, securityContext: { pod: { seLinuxOptions: { type: my-context } } } }
serverTelemetry:
  prometheusRules: { enabled: true, selectors: { release: my-prometheus }, rules: [{ alert: my-alert, expr: up == 0 }] }
