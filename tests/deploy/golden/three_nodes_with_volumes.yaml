---
# Source: nats/templates/pod-disruption-budget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/component: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/version: VERSION
    helm.sh/chart: nats-VERSION
  name: nats
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: nats
      app.kubernetes.io/instance: nats
      app.kubernetes.io/name: nats
---
# Source: nats/templates/system-secret.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/component: password
    app.kubernetes.io/instance: nats
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/version: VERSION
    helm.sh/chart: nats-VERSION
  name: nats-password
---
# Source: nats/templates/box.yaml
apiVersion: v1
kind: Secret
metadata:
  labels:
    app.kubernetes.io/component: nats-box
    app.kubernetes.io/instance: nats
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/version: VERSION
    helm.sh/chart: nats-VERSION
  name: nats-box-contexts
stringData:
  default.json: '{"url":"nats://nats:4222"}'
  sys.json: '{"password":"$SYS_PASSWORD","url":"nats://nats:4222","user":"sys"}'
type: Opaque
---
# Source: nats/templates/live-config.yaml
apiVersion: v1
kind: Secret
metadata:
  labels:
    app.kubernetes.io/component: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/version: VERSION
    helm.sh/chart: nats-VERSION
  name: nats-live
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
type: Opaque
---
# Source: nats/templates/system-secret.yaml
apiVersion: v1
kind: Secret
metadata:
  labels:
    app.kubernetes.io/component: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/version: VERSION
    helm.sh/chart: nats-VERSION
  name: nats-system
type: Opaque
---
# Source: nats/templates/monitoring.yaml
apiVersion: v1
data:
  rubus-messaging-nats.json: |
    DASHBOARD
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/component: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/version: VERSION
    grafana_dashboard: "1"
    helm.sh/chart: nats-VERSION
  name: nats-dashboard
---
# Source: nats/templates/volumes.yaml
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
  labels:
    app.kubernetes.io/component: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/version: VERSION
    helm.sh/chart: nats-VERSION
  name: data-nats-disk-0
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: 5Gi
  storageClassName: seaweedfs
---
# Source: nats/templates/volumes.yaml
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
  labels:
    app.kubernetes.io/component: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/version: VERSION
    helm.sh/chart: nats-VERSION
  name: data-nats-disk-1
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: 5Gi
  storageClassName: seaweedfs
---
# Source: nats/templates/volumes.yaml
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
  labels:
    app.kubernetes.io/component: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/version: VERSION
    helm.sh/chart: nats-VERSION
  name: data-nats-disk-2
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: 5Gi
  storageClassName: seaweedfs
---
# Source: nats/templates/system-secret.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/component: password
    app.kubernetes.io/instance: nats
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/version: VERSION
    helm.sh/chart: nats-VERSION
  name: nats-password
rules:
- apiGroups:
  - ""
  resourceNames:
  - nats-system
  resources:
  - secrets
  verbs:
  - get
  - patch
---
# Source: nats/templates/system-secret.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/component: password
    app.kubernetes.io/instance: nats
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/version: VERSION
    helm.sh/chart: nats-VERSION
  name: nats-password
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: nats-password
subjects:
- kind: ServiceAccount
  name: nats-password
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
    app.kubernetes.io/version: VERSION
    helm.sh/chart: nats-VERSION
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
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/version: VERSION
    helm.sh/chart: nats-VERSION
  name: nats-headless
spec:
  clusterIP: None
  ports:
  - appProtocol: tcp
    name: nats
    port: 4222
    protocol: TCP
    targetPort: nats
  - appProtocol: tcp
    name: cluster
    port: 6222
    protocol: TCP
    targetPort: cluster
  - appProtocol: http
    name: monitor
    port: 8222
    protocol: TCP
    targetPort: monitor
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/name: nats
    app.kubernetes.io/part-of: rubus
---
# Source: nats/templates/box.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/component: nats-box
    app.kubernetes.io/instance: nats
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/version: VERSION
    helm.sh/chart: nats-VERSION
  name: nats-box
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: nats-box
      app.kubernetes.io/instance: nats
      app.kubernetes.io/name: nats
  template:
    metadata:
      annotations:
        checksum/contexts: 868569523adf9ca82b80253dfbd4e7d7ba0ef55005cc91c8291c4e6086f17ad1
      labels:
        app.kubernetes.io/component: nats-box
        app.kubernetes.io/instance: nats
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: nats
    spec:
      automountServiceAccountToken: false
      containers:
      - args:
        - sh
        - -ec
        - trap 'exit 0' INT TERM; sleep infinity & wait
        command:
        - sh
        - -ec
        - |
          #!/bin/sh
          # Installs the CLI contexts, then runs the arguments.
          umask 077
          mkdir -p "$XDG_CONFIG_HOME/nats/context"
          # Escaped for JSON, then for sed.
          password=$(printf %s "$SYS_PASSWORD" | sed 's/["\\]/\\&/g; s/[|&\\]/\\&/g')
          for file in /etc/nats-contexts/*.json; do
            [ -f "$file" ] || continue
            sed "s|[$]SYS_PASSWORD|$password|" "$file" >"$XDG_CONFIG_HOME/nats/context/${file##*/}"
          done
          printf %s "$DEFAULT_CONTEXT" >"$XDG_CONFIG_HOME/nats/context.txt"
          exec "$@"
        - box
        env:
        - name: DEFAULT_CONTEXT
          value: default
        - name: HOME
          value: /home/box
        - name: NKEYS_PATH
          value: /home/box/.nkeys
        - name: XDG_CONFIG_HOME
          value: /home/box/.config
        - name: XDG_DATA_HOME
          value: /home/box/.local
        - name: SYS_PASSWORD
          valueFrom:
            secretKeyRef:
              key: password
              name: nats-system
        image: natsio/nats-box:0.19.7
        name: nats-box
        resources:
          requests:
            cpu: 10m
            memory: 32Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        volumeMounts:
        - mountPath: /etc/nats-contexts
          name: contexts
        - mountPath: /home/box
          name: scratch-0
        - mountPath: /tmp
          name: scratch-1
        workingDir: /home/box
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 5
      volumes:
      - name: contexts
        secret:
          secretName: nats-box-contexts
      - emptyDir: {}
        name: scratch-0
      - emptyDir: {}
        name: scratch-1
---
# Source: nats/templates/stateful-set.yaml
# Notice: container.image: nats:2.11.10-alpine names nats-server, so the chart uses localhost/rubus:VERSION. For a mirror, set container.image.repository to a name that contains "rubus".
apiVersion: apps/v1
kind: StatefulSet
metadata:
  labels:
    app.kubernetes.io/component: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/version: VERSION
    helm.sh/chart: nats-VERSION
  name: nats-disk
spec:
  podManagementPolicy: Parallel
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/component: nats
      app.kubernetes.io/instance: nats
      app.kubernetes.io/name: nats
      app.kubernetes.io/part-of: rubus
      rubus/store: disk
  serviceName: nats-headless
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
          ignore_unknown_credentials: true
          jetstream {
            max_file_store: 4026531840
            max_memory_store: 0
            store_dir: "/data"
          }
          lame_duck_duration: "40s"
          lame_duck_grace_period: "20s"
          pid_file: "/var/run/nats/nats.pid"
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
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: nats
        app.kubernetes.io/part-of: rubus
        rubus/store: disk
    spec:
      automountServiceAccountToken: false
      containers:
      - args:
        - --config
        - /etc/nats-config/nats.conf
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
        image: localhost/rubus:VERSION
        lifecycle:
          preStop:
            exec:
              command:
              - nats-server
              - --signal=ldm=/var/run/nats/nats.pid
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /healthz?js-server-only=true
            port: monitor
          periodSeconds: 10
          successThreshold: 1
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
          successThreshold: 1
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
          successThreshold: 1
          timeoutSeconds: 5
        volumeMounts:
        - mountPath: /etc/nats-config
          name: config
        - mountPath: /var/run/nats
          name: pid
        - mountPath: /data
          name: data
        - mountPath: /tmp
          name: rubus-tmp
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
        nodeTaintsPolicy: Honor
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
                path: nats.conf
          - secret:
              name: nats-live
      - emptyDir: {}
        name: pid
      - emptyDir: {}
        name: rubus-tmp
  updateStrategy:
    type: RollingUpdate
  volumeClaimTemplates:
  - metadata:
      annotations:
        helm.sh/resource-policy: keep
        meta.helm.sh/release-name: nats
        meta.helm.sh/release-namespace: messaging
      labels:
        app.kubernetes.io/managed-by: Helm
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 5Gi
      storageClassName: seaweedfs
---
# Source: nats/templates/system-secret.yaml
apiVersion: batch/v1
kind: Job
metadata:
  annotations:
    argocd.argoproj.io/hook: Sync
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
  labels:
    app.kubernetes.io/component: password
    app.kubernetes.io/instance: nats
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/version: VERSION
    helm.sh/chart: nats-VERSION
  name: nats-password-4bd5e3
spec:
  backoffLimit: 1000
  template:
    metadata:
      annotations:
        linkerd.io/inject: disabled
      labels:
        app.kubernetes.io/component: password
        app.kubernetes.io/instance: nats
        app.kubernetes.io/name: nats
        rubus/job: password
        sidecar.istio.io/inject: "false"
    spec:
      containers:
      - args:
        - generate_password
        - secrets/nats-system
        command:
        - sh
        - -ec
        - |
          #!/bin/sh
          # The steps of the chart's Jobs that use the Kubernetes API. Usage: job.sh FUNCTION [ARGUMENT]...
          account=/var/run/secrets/kubernetes.io/serviceaccount
          host=$KUBERNETES_SERVICE_HOST
          case $host in *:*) host="[$host]" ;; esac

          request() {  # RESOURCE/NAME [curl option]...
            case $1 in statefulsets/*) api=apis/apps/v1 ;; *) api=api/v1 ;; esac
            path=$api/namespaces/$(cat $account/namespace)/$1
            shift
            curl -sS --max-time 30 --cacert $account/ca.crt -H "Authorization: Bearer $(cat $account/token)" \
              "$@" "https://$host:$KUBERNETES_SERVICE_PORT/$path"
          }

          update() {  # RESOURCE/NAME; the merge patch is on standard input
            request "$1" --fail -X PATCH -H 'Content-Type: application/merge-patch+json' -d @- >/dev/null
          }

          generate_password() {  # secrets/NAME
            secret=$(request "$1" --fail)
            [ -z "$(printf %s "$secret" | jq -r '.data.password // empty')" ] || return 0
            # A leading letter keeps the server from reading a number.
            password=s$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')
            [ ${#password} -eq 33 ]
            # With the resource version, the update fails if another Job was faster.
            printf '{"metadata":{"resourceVersion":%s},"stringData":{"password":"%s"}}' \
              "$(printf %s "$secret" | jq .metadata.resourceVersion)" "$password" | update "$1"
          }

          wait_until_deleted() {  # RESOURCE/NAME...
            for object; do
              echo "Waiting until $object is deleted"
              until [ "$(request "$object" -o /dev/null -w '%{http_code}')" = 404 ]; do sleep 1; done
            done
          }

          finish_import() {  # configmaps/NAME
            echo '{"data":{"finished":"true"}}' | update "$1"
          }

          "$@"
        - password
        image: natsio/nats-box:0.19.7
        name: password
        resources:
          limits:
            memory: 64Mi
          requests:
            cpu: 10m
            memory: 16Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        workingDir: /
      enableServiceLinks: false
      restartPolicy: OnFailure
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: nats-password
  ttlSecondsAfterFinished: 600
---
# Source: nats/templates/monitoring.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  labels:
    app.kubernetes.io/component: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/version: VERSION
    helm.sh/chart: nats-VERSION
  name: nats
spec:
  podMetricsEndpoints:
  - interval: 30s
    port: prom-metrics
  selector:
    matchLabels:
      app.kubernetes.io/component: nats
      app.kubernetes.io/instance: nats
      app.kubernetes.io/name: nats
---
# Source: nats/templates/monitoring.yaml
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  labels:
    app.kubernetes.io/component: nats
    app.kubernetes.io/instance: nats
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: nats
    app.kubernetes.io/version: VERSION
    helm.sh/chart: nats-VERSION
  name: nats
spec:
  groups:
  - interval: 2s
    name: rubus-disk
    rules:
    - alert: NatsDiskHung
      annotations:
        summary: 'The disk of {{ $labels.server_id }} has hung for {{ $value | humanizeDuration
          }}: check its storage.'
      expr: rubus_disk_hung_seconds{job="messaging/nats"} > 0
      labels:
        severity: critical
  - name: rubus
    rules:
    - alert: NatsServerMissing
      annotations:
        summary: Only {{ $value }} of 3 NATS servers are up.
      expr: (sum(up{job="messaging/nats"}) or vector(0)) < 3
      for: 5m
      labels:
        severity: warning
    - alert: NatsMajorityMissing
      annotations:
        summary: At least half of 3 NATS servers are down; streams have no quorum.
      expr: (sum(up{job="messaging/nats"}) or vector(0)) * 2 <= 3
      for: 1m
      labels:
        severity: critical
    - alert: NatsMeshIncomplete
      annotations:
        summary: '{{ $labels.server_id }} has routes to only {{ $value }} servers
          although more are up: check port 6222 between them.'
      expr: |
        (count by (server_id) (count by (server_id, remote_name) (rubus_route_round_trip_seconds{job="messaging/nats"}))
          or sum by (server_id) (nats_varz_routes{job="messaging/nats"} * 0))
        < scalar(sum(up{job="messaging/nats"})) - 1
      for: 5m
      labels:
        severity: warning
    - alert: NatsSlowConsumers
      annotations:
        summary: '{{ $labels.server_id }} disconnected slow consumers.'
      expr: increase(nats_varz_slow_consumers{job="messaging/nats"}[10m]) > 0
      labels:
        severity: warning
    - alert: NatsUnhealthy
      annotations:
        summary: '{{ $labels.server_id }} is unhealthy: /healthz?details=true on its
          monitoring port says why.'
      expr: nats_healthz_status{job="messaging/nats"} > 0
      for: 5m
      labels:
        severity: warning
    - alert: NatsConfigurationRefused
      annotations:
        summary: '{{ $labels.server_id }} refused its new configuration and may not
          start with it; its log says why.'
      expr: rubus_config_refused{job="messaging/nats"} > 0
      for: 10m
      labels:
        severity: warning
    - alert: NatsStorageNearlyFull
      annotations:
        summary: '{{ $labels.server_id }} has used more than 85 % of its {{ $labels.store
          }} store.'
      expr: |
        label_replace(nats_varz_jetstream_stats_storage{job="messaging/nats"}
          / (nats_varz_jetstream_config_max_storage{job="messaging/nats"} > 0), "store", "file", "", "") > 0.85
        or label_replace(nats_varz_jetstream_stats_memory{job="messaging/nats"}
          / (nats_varz_jetstream_config_max_memory{job="messaging/nats"} > 0), "store", "memory", "", "") > 0.85
      for: 5m
      labels:
        severity: warning
    - alert: NatsMemoryShort
      annotations:
        summary: '{{ $labels.server_id }} is short of memory: {{ $value | humanize1024
          }}B are held by {{ $labels.kind }}{{ with $labels.stream_name }} {{ $labels.account
          }} > {{ . }}{{ end }}.'
      expr: |
        rubus_memory_user_bytes{job="messaging/nats"}
        >= on (server_id) group_left max by (server_id) (rubus_memory_user_bytes{job="messaging/nats"}) / 4
        and on (server_id) rubus_memory_short{job="messaging/nats"} > 0
      for: 1m
      labels:
        severity: warning
    - alert: NatsDiskFull
      annotations:
        summary: 'The disk of {{ $labels.server_id }} is full: free space, or purge
          or delete streams.'
      expr: rubus_jetstream_disk_full{job="messaging/nats"} > 0
      labels:
        severity: critical
    - alert: NatsStreamsLost
      annotations:
        summary: '{{ $labels.server_id }} cannot serve {{ $value }} streams; its log
          says why.'
      expr: rubus_jetstream_lost_streams{job="messaging/nats"} > 0
      labels:
        severity: critical
    - alert: NatsReplicasMissing
      annotations:
        summary: '{{ $value }} streams have too few replicas.'
      expr: max by (job, namespace) (rubus_jetstream_under_replicated_streams{job="messaging/nats"})
        > 0
      for: 10m
      labels:
        severity: warning
    - alert: NatsDiskSlow
      annotations:
        summary: '{{ $labels.server_id }} takes {{ $value | humanizeDuration }} per
          flush: check its disk.'
      expr: |
        rate(rubus_jetstream_flush_seconds_total{job="messaging/nats"}[10m])
        / (rate(rubus_jetstream_flushes_total{job="messaging/nats"}[10m]) > 0) > 0.1
      for: 10m
      labels:
        severity: warning
    - alert: NatsMqttDegraded
      annotations:
        summary: '{{ $labels.server_id }} cannot store MQTT state: only clean sessions
          and QoS 0 work.'
      expr: rubus_mqtt_degraded{job="messaging/nats"} > 0
      for: 1m
      labels:
        severity: critical
    - alert: NatsDeadLettersStuck
      annotations:
        summary: '{{ $labels.stream_name }} > {{ $labels.consumer_name }} cannot store
          its dead letters: see `rubus stream info`.'
      expr: rubus_consumer_dead_letters_failing{job="messaging/nats"} > 0
      for: 5m
      labels:
        severity: warning
    - alert: NatsDeadLettersLost
      annotations:
        summary: '{{ $labels.stream_name }} removed dead letters of {{ $labels.consumer_name
          }} before they were stored.'
      expr: increase(rubus_consumer_dead_letters_lost_total{job="messaging/nats"}[1h])
        > 0
      labels:
        severity: warning
    - alert: NatsConsumerKeysBlocked
      annotations:
        summary: 'Blocked keys hold up all others in {{ $labels.stream_name }} > {{
          $labels.consumer_name }}: see `rubus stream info`.'
      expr: rubus_consumer_look_ahead_full{job="messaging/nats"} > 0
      for: 15m
      labels:
        severity: warning
    - alert: NatsMessagesPossiblyLost
      annotations:
        summary: A stream with replicated durability may have lost messages; the log
          of {{ $labels.server_id }} names it.
      expr: |
        rubus_raft_declared_losses_total{job="messaging/nats"} > 0
        unless rubus_raft_declared_losses_total{job="messaging/nats"} == rubus_raft_declared_losses_total{job="messaging/nats"} offset 1h
      labels:
        severity: warning
