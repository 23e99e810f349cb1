# On every node: how it is, every five seconds.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: publisher
  namespace: sensors
spec:
  selector:
    matchLabels: {app: publisher}
  template:
    metadata:
      labels: {app: publisher}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
      - name: publish
        image: python:3.15-alpine
        command: [python, /app/sensors.py, publish]
        env:
        - {name: PYTHONPATH, value: /packages}
        - name: NODE
          valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
        resources:
          requests: {cpu: 10m, memory: 24Mi}
          limits: {memory: 96Mi}
        securityContext: &nothing
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        volumeMounts: &files
        - {name: app, mountPath: /app, readOnly: true}
        - {name: packages, mountPath: /packages}
      initContainers:
      - name: packages
        image: python:3.15-alpine
        command: [pip, install, --no-cache-dir, --target, /packages,
                  nats-py==2.17.0, paho-mqtt==2.2.0]
        env: [{name: TMPDIR, value: /packages}]
        securityContext: *nothing
        volumeMounts: *files
      volumes:
      - name: app
        configMap: {name: sensors}
      - name: packages
        emptyDir: {}
