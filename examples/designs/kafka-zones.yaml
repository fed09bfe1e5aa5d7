# An active and a passive Kafka cluster. The orders survive the loss of a zone, or of a whole region.
momlint: 1
routing: {product: kafka}
brokers:
  "{region}-{z}{n}":                            # east-a1 to west-c2: a broker for each combination
    for_each: {region: [east, west], z: [a, b, c], n: 1..2}
    cluster: "{region}"                         # links and topics name the cluster
    site: "{region}"
    zone: "{region}-{z}"
    rack: "{z}"                                 # broker.rack puts one copy in each zone
links:
  - {from: east, to: west, topics: [orders]}    # MirrorMaker fills the standby
topics:                                         # what must arrive
  orders:
    publishers: [east]
    subscribers: [east]
    arrives_as: "*orders"                       # at the standby, the earlier records are in east.orders
    replicas: 3
    min_insync_replicas: 2
    durable: true                               # a record that is sent during an outage arrives later
failures:
  tolerate: [{zones: 1}, {sites: 1}]            # any one zone, or any one region
  takeover: {east: [west]}                      # the clients of east move to west
