momlint: 1
routing: {product: kafka}
brokers:
  "{c}-{z}": {for_each: {c: [east, west], z: [a, b, c]}, cluster: "{c}", zone: "{c}-{z}", rack: "{z}"}
links:
  - {from: east, to: west, kind: identity, topics: [orders]}
topics:
  "{topic}": {for_each: topics.csv, publishers: [east], subscribers: [west], replicas: "{replicas}", min_insync_replicas: 3}
failures: {tolerate: {brokers: 1}}
