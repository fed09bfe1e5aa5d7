fullnameOverride: hub
config:
  cluster:
    enabled: true
  leafnodes:
    enabled: true
