# Defaults from values.yaml that earlier charts lack. `helm upgrade --reuse-values` omits them.
config:
  websocket: {port: 8080, tls: {dir: /etc/nats-certs/websocket}, ingress: {path: /, pathType: Exact}}
  mqtt: {port: 1883, tls: {dir: /etc/nats-certs/mqtt}}
  resolver: {dir: /data/resolver, pvc: {enabled: true, size: 1Gi}}
service:
  ports: {websocket: {enabled: true}, mqtt: {enabled: true}}
