fullnameOverride: edge
config:
  leafnodes:
    enabled: true
    merge:
      remotes:
        - url: nats-leaf://hub:4222
