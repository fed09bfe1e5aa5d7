# Depots send scans to a JetStream cluster. Its stream survives the loss of a zone.
momlint: 1
routing: {product: nats}
brokers:
  "hub-{z}{n}":
    for_each: {z: [a, b, c], n: 1..2}
    cluster: hub
    zone: "{z}"
    rack: "{z}"                               # unique_tag allows one copy in each zone
  "depot-{n}": {for_each: {n: 1..3}}          # a broker without a zone stays up
links:
  - {between: ["depot-*", hub], kind: leaf}
topics:
  "scans.>":
    publishers: ["depot-*"]
    subscribers: [hub]
    replicas: 3                               # without this key, the subject has no stream
failures:
  tolerate: {zones: 1}
