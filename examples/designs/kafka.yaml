# Three Kafka clusters, and two flows of MirrorMaker 2.
momlint: 1
routing: {product: kafka}
brokers: [east, west, lake]
links:
  - {from: east, to: west, topics: ["orders*"]}              # MirrorMaker adds the name of the source
  - {from: east, to: lake, kind: identity}                   # this flow keeps the names
topics:
  orders: {publishers: [east], subscribers: [west], arrives_as: east.orders}
  clicks: {publishers: [east], subscribers: [lake]}
