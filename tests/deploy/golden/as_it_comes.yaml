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
  name: nats-mem
spec:
  podManagementPolicy: Parallel
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: nats
      app.kubernetes.io/instance: nats
      app.kubernetes.io/name: nats
      app.kubernetes.io/part-of: rubus
      rubus/store: memory
  serviceName: nats-headless
  template:
    metadata:
      annotations:
        rubus/config: |
          http_port: 8222
          ignore_unknown_credentials: true
          lame_duck_duration: "40s"
          lame_duck_grace_period: "20s"
          pid_file: "/var/run/nats/nats.pid"
          port: 4222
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
        rubus/store: memory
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
        - containerPort: 8222
          name: monitor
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
            memory: 256Mi
          requests:
            cpu: 50m
            memory: 64Mi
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
            rubus/store: memory
        maxSkew: 1
        nodeTaintsPolicy: Honor
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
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
