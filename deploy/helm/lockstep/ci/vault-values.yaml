# Test input, in the forms that Vault's chart accepts. Each name that starts with "my" must appear in the rendered objects.
fullnameOverride: my-name
global: { enabled: true, tlsDisable: false, imagePullSecrets: [my-pull, { name: my-registry }] }
injector: { enabled: false, replicas: 2 }
csi: { enabled: false }
ui:
  enabled: true
  serviceType: LoadBalancer
  externalPort: 443
  targetPort: 8200
  serviceNodePort: 30443
  activeVaultPodOnly: false
  externalTrafficPolicy: Local
  loadBalancerClass: example.com/my-balancer
  loadBalancerSourceRanges: [192.0.2.0/24]
  serviceIPFamilyPolicy: PreferDualStack
  annotations: { a: my-ui }
snapshots:
  enabled: true
  location: s3://my-bucket/lockstep
  role: my-backup
  extraArgs: [--region=my-region]
  extraSecretEnvironmentVars: [{ envName: AWS_SECRET_ACCESS_KEY, secretName: my-credentials, secretKey: key }]
server:
  enabled: '-'
  image: { repository: my-image, tag: my-tag }
  standalone: { enabled: false, config: ui = true }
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
  readinessProbe: { enabled: true, path: /my-ready, port: 8200, failureThreshold: 2 }
  livenessProbe: { enabled: true, execCommand: [/my-live], initialDelaySeconds: 30 }
  preStop: [/my-stop]
  postStart: [/my-start]
  extraPorts: [{ name: my-port, containerPort: 8300 }]
  hostAliases: [{ ip: 192.0.2.1, hostnames: [my-alias] }]
  shareProcessNamespace: true
  persistentVolumeClaimRetentionPolicy: { whenDeleted: Retain, whenScaled: Delete }
  extraCertificateNames: [my-balancer.example.com]
  clusterDomain: my-domain
  service: { enabled: true, type: NodePort, nodePort: 30200, externalTrafficPolicy: Local, annotations: { a: my-service } }
  serviceAccount: { create: true, name: my-account, annotations: { a: my-role }, extraLabels: { a: my-team } }
  ingress:
    enabled: true
    ingressClassName: my-controller
    annotations: |
      a: my-ingress
    labels: { a: my-traffic }
    extraPaths: [{ path: /my-path, pathType: Exact, backend: { service: { name: other, port: { number: 80 } } } }]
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
