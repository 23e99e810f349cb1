# The pipeline of docs/tutorial.md, which also shows the Secret "passwords".
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: nats
  namespace: nats
spec:
  interval: 1h
  chartRef: {kind: OCIRepository, name: rubus}
  # Retry a failed change instead of rolling it back.
  install: {strategy: {name: RetryOnFailure}}
  upgrade: {strategy: {name: RetryOnFailure}}
  driftDetection: {mode: enabled}
  valuesFrom:
  - {kind: Secret, name: passwords}
  values:
    config:
      cluster: {enabled: true, replicas: 3}
      jetstream: {enabled: true, fileStore: {pvc: {size: 5Gi, storageClassName: local-path}}}
      mqtt: {enabled: true}
      merge:
        authorization:
          users:
          - &admin
            user: admin
            password: {$tplYaml: '{{ required "passwords.admin" .Values.passwords.admin | quote }}'}
          - user: worker
            password: &worker {$tplYaml: '{{ required "passwords.worker" .Values.passwords.worker | quote }}'}
            permissions:
              publish: [$JS.API.CONSUMER.MSG.NEXT.SENSORS.workers, $JS.ACK.>]
              subscribe: _INBOX.>
          - user: telegraf
            password: &telegraf {$tplYaml: '{{ required "passwords.telegraf" .Values.passwords.telegraf | quote }}'}
            permissions: {publish: {deny: ">"}, subscribe: sensors.>}
          - $tplYamlSpread: |
              {{- range $name, $password := .Values.sensors }}
              - user: {{ quote $name }}
                password: {{ required (print "sensors." $name) $password | quote }}
                permissions: {publish: sensors.{{ $name }}, subscribe: {deny: ">"}}
              {{- end }}
    apply:
      declarations:
        $G:
          streams:
          - name: SENSORS
            subjects: [sensors.>]
            max_age: 30d
            max_bytes: 2GiB
            num_replicas: 3
            consumers:
            - durable_name: workers
              max_deliver: 5
              metadata: {rubus.order_by: subject, rubus.dead_letter: dead.sensors}
          - {name: DEAD, subjects: [dead.>], max_age: 30d, max_bytes: 256MiB, num_replicas: 3}
    container:
      resources: {requests: {cpu: 200m, memory: 256Mi}, limits: {cpu: 200m, memory: 256Mi}}
    natsBox: {contexts: {default: {merge: *admin}}}
    console: {enabled: true}
    promExporter: {enabled: true}
    backup: {enabled: true}
    extraResources:
    # Only the MQTT port is reachable from outside the cluster.
    - apiVersion: v1
      kind: Service
      metadata: {name: nats-mqtt}
      spec:
        type: LoadBalancer
        selector:
          app.kubernetes.io/name: nats
          app.kubernetes.io/instance: nats
          app.kubernetes.io/component: nats
        ports: [{name: mqtt, port: 1883, targetPort: mqtt}]
    # For the environment of the workers and of Telegraf.
    - apiVersion: v1
      kind: Secret
      metadata: {name: logins}
      stringData: {worker: *worker, telegraf: *telegraf}
    # The worker of docs/workers.md. An image of your own replaces the script and the init container.
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: workers}
      spec:
        replicas: 2
        selector: {matchLabels: {app: workers}}
        template:
          metadata: {labels: {app: workers}}
          spec:
            automountServiceAccountToken: false
            terminationGracePeriodSeconds: 2
            securityContext:
              runAsNonRoot: true
              runAsUser: 65532
              fsGroup: 65532
              seccompProfile: {type: RuntimeDefault}
            volumes: [{name: packages, emptyDir: {}}]
            initContainers:
            - name: packages
              image: python:3.15-alpine
              command: [pip, install, --no-cache-dir, --target, /packages, nats-py==2.17.0]
              env: [{name: TMPDIR, value: /packages}]
              volumeMounts: &packages [{name: packages, mountPath: /packages}]
              securityContext: &restricted
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
            containers:
            - name: worker
              image: python:3.15-alpine
              env:
              - {name: PYTHONPATH, value: /packages}
              - {name: PASSWORD, valueFrom: {secretKeyRef: {name: logins, key: worker}}}
              - {name: NATS_URL, value: "nats://worker:$(PASSWORD)@nats:4222"}
              resources: {requests: {cpu: 10m, memory: 24Mi}, limits: {memory: 96Mi}}
              volumeMounts: *packages
              securityContext: *restricted
              args: [SENSORS, workers]
              command:
              - python
              - -c
              - |
                import asyncio, json, os, sys
                import nats

                async def main():
                    client = await nats.connect(os.environ["NATS_URL"], max_reconnect_attempts=-1)
                    consumer = await client.jetstream().pull_subscribe_bind(sys.argv[2], sys.argv[1])
                    while True:
                        try:
                            message, = await consumer.fetch(1, timeout=5)
                        except TimeoutError:
                            continue
                        except nats.errors.Error as error:  # for example, the stream has no leader
                            print("retrying:", error, file=sys.stderr)
                            await asyncio.sleep(1)
                            continue
                        try:
                            celsius = float(json.loads(message.data)["celsius"])
                        except (ValueError, KeyError, TypeError):
                            await message.term()  # no retry will help: a dead letter
                            continue
                        print(message.subject, celsius, flush=True)
                        await message.ack()       # frees this subject for the next reading

                asyncio.run(main())
