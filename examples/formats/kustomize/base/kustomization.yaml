resources:
  - edge.yaml
  - hub.yaml
