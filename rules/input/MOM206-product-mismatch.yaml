code: MOM206
id: product-mismatch
title: The product cannot run the topology as written
severity: error
since: "0.6.0"
reported_by:
  - model/topology/resolution/competing_readers.py
  - model/topology/resolution/link_kinds.py
  - model/topology/resolution/routing.py
  - model/topology/resolution/streams.py
  - readers/products/nats/designs.py
  - rules/bridged/loops/leaf_nodes.py
traits:
  prevents_link: true
verdict:
  fault: product mismatch
  faults: product mismatches
  doubts: all
why: >-
  A proof holds only for brokers that forward as the topology says. Kafka, Mosquitto, NATS and RabbitMQ relay messages
  and compute no routes. Qpid and Zenoh route them. NATS also closes any leaf connection that completes a cycle,
  whatever its filters are. A Qpid network has at most 128 interior routers. The `kind` of a link must be one that the
  product has, and fit the link's ends. A contradiction in a broker's `kind` puts every requirement in
  doubt. JetStream refuses a stream whose subject overlaps that of another stream, or its own API. Entries whose subjects
  overlap therefore share one stream, and must agree on `replicas` and `placement`. RabbitMQ's default exchange puts a
  message into one queue, so only one link or subscriber can read a topic `amq.default.QUEUE` at each broker.
remedy: >-
  Name the product in `routing.product`, and omit `routing.protocol`. For NATS, give the links of a cluster
  `kind: route` and those between clusters `kind: gateway`, and remove leaf connections until they form a tree.
  Give the entries of one stream the same keys, and start each stream's subject with a word of your own.
mend: >-
  No automatic fix: momlint cannot know which product or links you will run.
bad: |
  momlint: 1
  brokers: [mill, silo, office]
  links: [[mill, silo], [silo, office], [office, mill]]
  routing: {product: nats}
good: |
  momlint: 1
  brokers: [mill, silo, office]
  links: [[mill, silo], [silo, office]]
  routing: {product: nats}
