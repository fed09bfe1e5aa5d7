namespace: prod
resources:
  - ../base
patches:
  - path: hub.yaml
