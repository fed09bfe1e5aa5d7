# Two federated RabbitMQ clusters. Their quorum queues survive the loss of a zone.
momlint: 1
routing: {product: rabbitmq}
brokers:
  # RabbitMQ places a queue without regard to zones. With one node in each, no two copies can share one.
  "{region}-{z}":
    for_each: {region: [eu, us], z: [a, b, c]}
    cluster: "{region}"
    zone: "{region}-{z}"
links:
  - {between: [eu, us], kind: federation}
topics:
  "orders.#":
    publishers: [eu, us]
    subscribers: [eu, us]
    replicas: 3                 # a write needs two of the three copies
failures:
  tolerate: {zones: 1}
