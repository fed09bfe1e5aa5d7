momlint: 1
routing: {product: kafka, replication_policy: identity}
brokers:
  primary: {bootstrap_servers: "a:9092", brokers: 3, zones: [a, b, c]}
  dr: {bootstrap_servers: "b:9092", brokers: 3, zones: [a, b, c]}
mirrors:
  - {source: primary, target: dr, topics: "orders.*"}
producers:
  checkout: {cluster: primary, acks: all}
consumers:
  billing: {cluster: primary, group: billing}
topics:
  orders: {partitions: 12, replication.factor: 3, min.insync.replicas: 2, retention: 7d, producers: [checkout], consumers: [billing]}
  refunds: {partitions: 6, replication.factor: 3, min.insync.replicas: 2, retention: 7d, producers: [checkout], consumers: [billing], ordered: true}
  audit: {partitions: 6, replication.factor: 3, cleanup.policy: compact, publishers: [checkout], subscribers: [billing], exactly_once: true}
failures:
  survive: [zone, region]
  failover: {primary: dr}
  rpo: 5s
