# Two federated RabbitMQ clusters. Their quorum queues survive the loss of a zone.
momlint: 1
routing: {product: rabbitmq}
brokers:
  # RabbitMQ places a queue without regard to zones. With one node in each, no two copies can share one.
  "{region}-{z}":                           # eu-a to us-c: a node for each combination
    for_each: {region: [eu, us], z: [a, b, c]}
    cluster: "{region}"                     # links and topics name the cluster
    zone: "{region}-{z}"
links:
  - {between: [eu, us], kind: federation}   # each cluster is an upstream of the other
topics:                                     # what must arrive, by binding key
  "orders.#":
    publishers: [eu, us]
    subscribers: [eu, us]
    replicas: 3                             # a write needs two of the three copies
failures:
  tolerate: {zones: 1}                      # any one zone
