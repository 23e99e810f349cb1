# Keys follow the upstream "nats" chart; see docs/kubernetes.md. Unknown or misplaced keys are
# rejected. In config.merge, a string "<< $NAME >>" is written to the configuration unquoted.

global:
  image:
    registry:              # prefix for every image except the default Rubus image
    pullPolicy:
    pullSecretNames: []
  labels: {}               # added to every object

nameOverride:
fullnameOverride:

# Secret with the CA certificate for all tls blocks below.
tlsCA:
  enabled: false
  secretName:
  dir: /etc/nats-ca-cert
  key: ca.crt

# Server configuration.
config:
  cluster:
    enabled: false
    port: 6222
    replicas: 3
    # To scale down with volumes, remove the departing servers from JetStream, then set this to the
    # new replica count. Until then the upgrade fails and prints the commands to run.
    lowerReplicasTo:
    routeURLs:             # route credentials; set both or neither
      user:
      password:
    tls:
      enabled: false
      secretName:
      dir: /etc/nats-certs/cluster
      cert: tls.crt
      key: tls.key

  jetstream:
    enabled: false
    fileStore:
      enabled: true
      dir: /data
      pvc:
        enabled: true
        size: 10Gi         # an upgrade can increase this
        storageClassName:  # empty uses the default class; prefer local volumes
      # Defaults to 75% of the volume. Compaction needs the rest.
      maxSize:
    memoryStore:
      enabled: false
      maxSize: 1Gi         # must be below the container's memory limit
    # Set to true to confirm disabling volumes. The claims are kept, but their streams go offline.
    leaveStreamsBehind: false

  nats:
    port: 4222
    tls:
      enabled: false
      secretName:
      dir: /etc/nats-certs/nats
      cert: tls.crt
      key: tls.key

  leafnodes:
    enabled: false
    port: 7422
    tls:
      enabled: false
      secretName:
      dir: /etc/nats-certs/leafnodes
      cert: tls.crt
      key: tls.key

  monitor:
    enabled: true
    port: 8222

  serverNamePrefix: ""

  # Additional server directives (docs/configuration.md). Servers reload users, accounts, limits and
  # logging within two minutes. Other changes, and adding the first user, cause a rolling restart.
  merge: {}

# Server container.
container:
  image:
    repository: nats       # "nats" selects the Rubus image and ignores the tag
    tag:
    digest:
    registry:
    pullPolicy:
    fullImageName:
  env: {}                  # NAME: text, or NAME: {valueFrom: ...}
  # Default: requests of 50m CPU and 64Mi, and a memory limit of 256Mi (512Mi with JetStream).
  # A server that reaches a CPU limit is throttled for up to 100 ms at a time.
  resources: {}

# Prometheus metrics, served by Rubus without a sidecar.
promExporter:
  enabled: false
  port: 7777
  podMonitor:
    enabled: false
    interval: 30s
    # Labels that Prometheus selects on. If empty, the chart looks them up in the cluster.
    # kube-prometheus-stack expects `release: NAME-OF-ITS-RELEASE`.
    labels: {}
  # Alert rules and the Grafana dashboard are installed only with the podMonitor.
  rules:
    enabled: true
  dashboard:
    enabled: true

# Network access.
service:
  enabled: true
  ports:
    nats: {enabled: true}
    leafnodes: {enabled: true}
    cluster: {enabled: false}
    monitor: {enabled: false}
  merge: {}                # merged into the Service, such as spec.type

networkPolicy:
  enabled: false
  # Lists of NetworkPolicy peers; empty allows all. Traffic between servers is always allowed.
  clientsFrom: []
  monitoringFrom: []

# Scheduling.
podTemplate:
  # Maps a topologyKey to a constraint. Default: spread over nodes, strictly if volumes are enabled.
  topologySpreadConstraints: {}
  merge: {}                # merged into the pod, such as spec.nodeSelector

podDisruptionBudget:
  enabled: true

# A pod with the `nats` CLI.
natsBox:
  enabled: true
  # CLI contexts; the chart adds `sys` for the system account. `merge` takes context fields.
  contexts:
    default:
      merge: {}
  defaultContextName: default
  container:
    image:
      repository: natsio/nats-box
      tag: 0.19.7
      digest:
      registry:
      pullPolicy:
      fullImageName:
    env: {}
    resources: {}          # default: requests of 10m CPU and 32Mi, no limits
