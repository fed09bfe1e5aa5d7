# Depots send scans to a JetStream cluster. Its stream survives the loss of a zone.
momlint: 1
routing: {product: nats}
brokers:
  "hub-{z}{n}":                               # hub-a1 to hub-c2: a server for each combination
    for_each: {z: [a, b, c], n: 1..2}
    cluster: hub                              # links and topics name the cluster
    zone: "{z}"
    rack: "{z}"                               # unique_tag allows one copy in each zone
  "depot-{n}": {for_each: {n: 1..3}}          # a broker without a zone stays up
links:
  - {between: ["depot-*", hub], kind: leaf}   # each depot is a leaf node of the cluster
topics:                                       # what must arrive
  "scans.>":
    publishers: ["depot-*"]
    subscribers: [hub]
    replicas: 3                               # without this key, the subject has no stream
    placement: hub                            # one stream listens to a subject, in this cluster
failures:
  tolerate: {zones: 1}                        # any one zone
