---
# Source: nats/templates/pod-disruption-budget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: nats
  labels:
    helm.sh/chart: nats-0.1.0
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/component: nats
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: nats
      app.kubernetes.io/instance: nats
      app.kubernetes.io/component: nats

---
# Source: nats/templates/box.yaml
apiVersion: v1
kind: Secret
metadata:
  name: nats-box-contexts
  labels:
    helm.sh/chart: nats-0.1.0
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/component: nats-box
type: Opaque
stringData:
  default.json: "{\"url\":\"nats://nats:4222\"}"
  sys.json: "{\"password\":\"$SYS_PASSWORD\",\"url\":\"nats://nats:4222\",\"user\":\"sys\"}"

---
# Source: nats/templates/live-config.yaml
# What running servers take when it changes, a minute or two after an upgrade. A secret, because users
# have passwords.
apiVersion: v1
kind: Secret
metadata:
  name: nats-live
  labels:
    helm.sh/chart: nats-0.1.0
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/component: nats
type: Opaque
stringData:
  live.conf: |
    accounts {
      "$SYS" {
        users: [
          {
            password: $SYS_PASSWORD
            user: "sys"
          }
        ]
      }
    }
    authorization {
      users: [
        {
          password: "anybody"
          user: "anybody"
        }
      ]
    }
    no_auth_user: "anybody"

---
# Source: nats/templates/system-secret.yaml
apiVersion: v1
kind: Secret
metadata:
  name: nats-system
  labels:
    helm.sh/chart: nats-0.1.0
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/component: nats
type: Opaque
data:
  password: NEW

---
# Source: nats/templates/monitoring.yaml
# Grafana's sidecar looks for this label in all namespaces.
apiVersion: v1
kind: ConfigMap
metadata:
  name: nats-dashboard
  labels:
    helm.sh/chart: nats-0.1.0
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/component: nats
    grafana_dashboard: "1"
data:
  rubus-messaging-nats.json: |
    DASHBOARD

---
# Source: nats/templates/volumes.yaml
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-nats-disk-0
  labels:
    helm.sh/chart: nats-0.1.0
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/component: nats
  annotations:
    helm.sh/resource-policy: keep
spec:
  accessModes: [ReadWriteOnce]
  storageClassName: "seaweedfs"
  resources:
    requests:
      storage: "5Gi"

---
# Source: nats/templates/volumes.yaml
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-nats-disk-1
  labels:
    helm.sh/chart: nats-0.1.0
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/component: nats
  annotations:
    helm.sh/resource-policy: keep
spec:
  accessModes: [ReadWriteOnce]
  storageClassName: "seaweedfs"
  resources:
    requests:
      storage: "5Gi"

---
# Source: nats/templates/volumes.yaml
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-nats-disk-2
  labels:
    helm.sh/chart: nats-0.1.0
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/component: nats
  annotations:
    helm.sh/resource-policy: keep
spec:
  accessModes: [ReadWriteOnce]
  storageClassName: "seaweedfs"
  resources:
    requests:
      storage: "5Gi"

---
# Source: nats/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: nats-0.1.0
  name: nats
spec:
  ports:
  - appProtocol: tcp
    name: nats
    port: 4222
    protocol: TCP
    targetPort: nats
  selector:
    app.kubernetes.io/component: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/name: nats

---
# Source: nats/templates/services.yaml
# How servers find each other, ready or not.
apiVersion: v1
kind: Service
metadata:
  name: nats-headless
  labels:
    helm.sh/chart: nats-0.1.0
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/component: nats
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/component: nats
    # Not those of the old chart: its streams would answer for ours until they are gone.
    app.kubernetes.io/part-of: rubus
  ports:
  - name: nats
    port: 4222
    targetPort: nats
    protocol: TCP
    appProtocol: tcp
  - name: cluster
    port: 6222
    targetPort: cluster
    protocol: TCP
    appProtocol: tcp
  - name: monitor
    port: 8222
    targetPort: monitor
    protocol: TCP
    appProtocol: http

---
# Source: nats/templates/box.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: nats-box
  labels:
    helm.sh/chart: nats-0.1.0
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/component: nats-box
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: nats
      app.kubernetes.io/instance: nats
      app.kubernetes.io/component: nats-box
  template:
    metadata:
      annotations:
        checksum/contexts: 25c6f38417cfec62f3e226a9f6791e7d1ce60e78bf116ee501d6217da184c292
      labels:
        app.kubernetes.io/name: nats
        app.kubernetes.io/instance: nats
        app.kubernetes.io/component: nats-box
    spec:
      terminationGracePeriodSeconds: 5
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: nats-box
        image: natsio/nats-box:0.19.7
        command:
        - sh
        - -ec
        - |
          umask 077
          mkdir -p "$XDG_CONFIG_HOME/nats/context"
          for file in /etc/nats-contexts/*.json; do
            sed "s|[$]SYS_PASSWORD|$SYS_PASSWORD|" "$file" >"$XDG_CONFIG_HOME/nats/context/${file##*/}"
          done
          printf %s "$DEFAULT_CONTEXT" >"$XDG_CONFIG_HOME/nats/context.txt"
          trap 'exit 0' INT TERM
          sleep infinity &
          wait
        env:
        - {name: HOME, value: /home/box}
        - {name: XDG_CONFIG_HOME, value: /home/box/.config}
        - {name: XDG_DATA_HOME, value: /home/box/.local}
        - {name: NKEYS_PATH, value: /home/box/.nkeys}
        - name: DEFAULT_CONTEXT
          value: "default"
        - name: SYS_PASSWORD
          valueFrom:
            secretKeyRef:
              name: nats-system
              key: password
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        resources:
          requests:
            cpu: 10m
            memory: 32Mi
        volumeMounts:
        - name: contexts
          mountPath: /etc/nats-contexts
          readOnly: true
        - name: home
          mountPath: /home/box
      volumes:
      - name: contexts
        secret:
          secretName: nats-box-contexts
      - name: home
        emptyDir: {}

---
# Source: nats/templates/stateful-set.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: nats-disk
  labels:
    helm.sh/chart: nats-0.1.0
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/component: nats
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: nats
      app.kubernetes.io/instance: nats
      app.kubernetes.io/component: nats
      app.kubernetes.io/part-of: rubus
      rubus/store: disk
  replicas: 3
  serviceName: nats-headless
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  template:
    metadata:
      annotations:
        rubus/config: |
          cluster {
            jetstream_peers: 3
            name: "nats"
            no_advertise: true
            port: 6222
            routes: [
              "nats://nats-disk-0.nats-headless:6222"
              "nats://nats-disk-1.nats-headless:6222"
              "nats://nats-disk-2.nats-headless:6222"
              "nats://nats-headless:6222"
            ]
          }
          http_port: 8222
          jetstream {
            max_file_store: 4026531840
            max_memory_store: 0
            store_dir: "/data"
          }
          lame_duck_duration: "40s"
          lame_duck_grace_period: "20s"
          port: 4222
          prometheus {
            port: 7777
          }
          reload_on_change: true
          server_name: $SERVER_NAME
          include live.conf
        rubus/read-at-start: '{"no_auth_user":"anybody"}'
      labels:
        app.kubernetes.io/component: nats
        app.kubernetes.io/instance: nats
        app.kubernetes.io/name: nats
        app.kubernetes.io/part-of: rubus
        rubus/store: disk
    spec:
      automountServiceAccountToken: false
      containers:
      - args:
        - --config
        - /etc/rubus/rubus.conf
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: SERVER_NAME
          value: $(POD_NAME)
        - name: SYS_PASSWORD
          valueFrom:
            secretKeyRef:
              key: password
              name: nats-system
        image: localhost/rubus:0.1.0
        lifecycle:
          preStop:
            exec:
              command:
              - nats-server
              - --signal
              - ldm=1
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /healthz?js-server-only=true
            port: monitor
          periodSeconds: 10
          timeoutSeconds: 10
        name: nats
        ports:
        - containerPort: 4222
          name: nats
          protocol: TCP
        - containerPort: 6222
          name: cluster
          protocol: TCP
        - containerPort: 8222
          name: monitor
          protocol: TCP
        - containerPort: 7777
          name: prom-metrics
          protocol: TCP
        readinessProbe:
          failureThreshold: 2
          httpGet:
            path: /healthz?js-enabled-only=true
            port: monitor
          periodSeconds: 5
          timeoutSeconds: 5
        resources:
          limits:
            cpu: 200m
            memory: 256Mi
          requests:
            cpu: 100m
            memory: 128Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 3600
          httpGet:
            path: /healthz?js-caught-up-only=true
            port: monitor
          periodSeconds: 1
          timeoutSeconds: 5
        volumeMounts:
        - mountPath: /etc/rubus
          name: config
          readOnly: true
        - mountPath: /data
          name: data
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 60
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: nats
            app.kubernetes.io/instance: nats
            app.kubernetes.io/name: nats
            app.kubernetes.io/part-of: rubus
            rubus/store: disk
        maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: DoNotSchedule
      volumes:
      - name: config
        projected:
          sources:
          - downwardAPI:
              items:
              - fieldRef:
                  fieldPath: metadata.annotations['rubus/config']
                path: rubus.conf
          - secret:
              name: nats-live
  # For a volume that was lost and for replicas that somebody adds by hand; all others are made in
  # volumes.yaml, where they can grow. What is made here must look as if it were made there, or Helm
  # would not take it over. Kubernetes lets nobody change this, so a set keeps what it has.
  volumeClaimTemplates:
  - metadata:
      name: data
      labels:
        app.kubernetes.io/managed-by: Helm
      annotations:
        helm.sh/resource-policy: keep
        meta.helm.sh/release-name: nats
        meta.helm.sh/release-namespace: messaging
    spec:
      accessModes: [ReadWriteOnce]
      storageClassName: "seaweedfs"
      resources:
        requests:
          storage: "5Gi"

---
# Source: nats/templates/monitoring.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: nats
  labels:
    helm.sh/chart: nats-0.1.0
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/component: nats
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: nats
      app.kubernetes.io/instance: nats
      app.kubernetes.io/component: nats
  podMetricsEndpoints:
  - port: prom-metrics
    interval: 30s

---
# Source: nats/templates/monitoring.yaml
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: nats
  labels:
    helm.sh/chart: nats-0.1.0
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/component: nats
spec:
  # The job and the number of servers are put in by templates/monitoring.yaml. The tests of these rules say when each
  # one must speak and when it must not: tests/deploy/rules_test.yaml.
  groups:
  - name: rubus
    rules:
    - alert: NatsServerMissing
      expr: (sum(up{job="messaging/nats"}) or vector(0)) < 3
      for: 5m
      labels:
        severity: warning
      annotations:
        summary: Only {{ $value }} of 3 NATS servers are up.
    - alert: NatsMajorityMissing
      expr: (sum(up{job="messaging/nats"}) or vector(0)) * 2 <= 3
      for: 1m
      labels:
        severity: critical
      annotations:
        summary: At least half of 3 NATS servers are down; streams have no quorum.
    - alert: NatsMeshIncomplete
      expr: |
        (count by (server_id) (count by (server_id, remote_name) (rubus_route_round_trip_seconds{job="messaging/nats"}))
          or sum by (server_id) (nats_varz_routes{job="messaging/nats"} * 0))
        < scalar(sum(up{job="messaging/nats"})) - 1
      for: 5m
      labels:
        severity: warning
      annotations:
        summary: "{{ $labels.server_id }} has routes to only {{ $value }} servers although more are up: check port 6222 between them."
    - alert: NatsSlowConsumers
      expr: increase(nats_varz_slow_consumers{job="messaging/nats"}[10m]) > 0
      labels:
        severity: warning
      annotations:
        summary: "{{ $labels.server_id }} disconnected slow consumers."
    - alert: NatsUnhealthy
      expr: nats_healthz_status{job="messaging/nats"} > 0
      for: 5m
      labels:
        severity: warning
      annotations:
        summary: "{{ $labels.server_id }} is unhealthy: /healthz?details=true on its monitoring port says why."
    - alert: NatsConfigurationRefused
      # A rollout takes as long as this: its servers refuse, until their turn, what needs a restart.
      expr: rubus_config_refused{job="messaging/nats"} > 0
      for: 10m
      labels:
        severity: warning
      annotations:
        summary: "{{ $labels.server_id }} refused its new configuration and may not start with it; its log says why."
    - alert: NatsStorageNearlyFull
      expr: |
        nats_server_total_message_bytes{job="messaging/nats"}
        > 0.85 * (nats_server_max_storage{job="messaging/nats"} + nats_server_max_memory{job="messaging/nats"})
      for: 5m
      labels:
        severity: warning
      annotations:
        summary: "{{ $labels.server_id }} has used more than 85 % of its JetStream storage."
    - alert: NatsDiskFull
      expr: rubus_jetstream_disk_full{job="messaging/nats"} > 0
      labels:
        severity: critical
      annotations:
        summary: "The disk of {{ $labels.server_id }} is full: free space, or purge or delete streams."
    - alert: NatsStreamsLost
      expr: rubus_jetstream_lost_streams{job="messaging/nats"} > 0
      labels:
        severity: critical
      annotations:
        summary: "{{ $labels.server_id }} could not recover {{ $value }} streams; its log says why."
    - alert: NatsDiskSlow
      expr: |
        rate(rubus_jetstream_flush_seconds_total{job="messaging/nats"}[10m])
        / (rate(rubus_jetstream_flushes_total{job="messaging/nats"}[10m]) > 0) > 0.1
      for: 10m
      labels:
        severity: warning
      annotations:
        summary: "{{ $labels.server_id }} takes {{ $value | humanizeDuration }} per flush: check its disk."
