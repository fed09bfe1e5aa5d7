# An active and a passive Kafka cluster. The orders survive the loss of a zone, or of a whole region.
momlint: 1
routing: {product: kafka}
brokers:
  "{region}-{z}1":                              # east-a1 to west-c1: a server for each combination
    for_each: {region: [east, west], z: [a, b, c]}
    roles: [broker, controller]                 # three controllers in each cluster
    cluster: "{region}"                         # links and topics name the cluster
    site: "{region}"
    zone: "{region}-{z}"
    rack: "{z}"                                 # broker.rack puts one copy in each zone
  "{region}-{z}2":                              # a second broker in each zone
    for_each: {region: [east, west], z: [a, b, c]}
    roles: [broker]
    cluster: "{region}"
    site: "{region}"
    zone: "{region}-{z}"
    rack: "{z}"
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
