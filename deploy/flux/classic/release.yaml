apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: nats
  namespace: nats
spec:
  interval: 1h
  chart:
    spec:
      chart: nats
      version: ">=0.1.0 <1.0.0"
      sourceRef: {kind: HelmRepository, name: rubus}
  # A failed change is tried again as it is. Going back instead would put revision upon revision into
  # the history, and the last good one out of reach.
  install: {strategy: {name: RetryOnFailure}}
  upgrade: {strategy: {name: RetryOnFailure}}
  driftDetection:
    mode: enabled
  values:
    config:
      cluster: {enabled: true, replicas: 3}
      jetstream:
        enabled: true
        fileStore:
          pvc: {size: 5Gi, storageClassName: local-path}
    promExporter:
      enabled: true
      # Enable this once the Prometheus Operator's CRDs are installed.
      podMonitor: {enabled: false}
