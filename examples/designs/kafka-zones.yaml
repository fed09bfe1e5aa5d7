# An active and a passive Kafka cluster. The orders survive the loss of a zone, or of a whole region.
momlint: 1
routing: {product: kafka}
brokers:
  "{region}-{z}{n}":
    for_each: {region: [east, west], z: [a, b, c], n: 1..2}
    cluster: "{region}"
    site: "{region}"
    zone: "{region}-{z}"
    rack: "{z}"                                 # broker.rack puts one copy in each zone
links:
  - {from: east, to: west, topics: [orders]}    # MirrorMaker fills the standby
topics:
  orders:
    publishers: [east]
    subscribers: [east]
    arrives_as: "*orders"                       # at the standby, the earlier records are in east.orders
    replicas: 3
    min_insync_replicas: 2
    durable: true
failures:
  tolerate: [{zones: 1}, {sites: 1}]
  takeover: {east: [west]}
