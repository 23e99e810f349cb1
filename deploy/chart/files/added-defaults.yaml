# Defaults from values.yaml that earlier charts lack. `helm upgrade --reuse-values` omits them.
config:
  websocket: {port: 8080, tls: {dir: /etc/nats-certs/websocket}, ingress: {path: /, pathType: Exact}}
  mqtt: {port: 1883, tls: {dir: /etc/nats-certs/mqtt}, files: {dir: /etc/nats-mqtt}}
  mqtts: {port: 8883, tls: {enabled: true, dir: /etc/nats-certs/mqtts}}
  resolver: {dir: /data/resolver, pvc: {enabled: true, size: 1Gi}}
backup:
  schedule: 17 2 * * *
  alertAfterHours: 26
  deadlineHours: 12
  pvc: {size: 10Gi}
  rclone: {image: {repository: rclone/rclone, tag: 1.73.3}}
service:
  ports: {websocket: {enabled: true}, mqtt: {enabled: true}, mqtts: {enabled: true}}
