apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- namespace.yaml
- publisher.yaml
- aggregator.yaml
configMapGenerator:
- name: sensors
  namespace: sensors
  files: [sensors.py]
