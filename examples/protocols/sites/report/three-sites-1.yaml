# One publisher and three subscribers on a tree of three sites, for `one-publisher.txt`.
# The clients come from the SESDAD script (docs/sources.md).
# This example adds their sites, the tree and the latencies.
momlint: 1
name: three sites, one publisher
sites:
  s1: {brokers: [broker1]}
  s2: {parent: s1, brokers: [broker2], latency_ms: 5}
  s3: {parent: s1, brokers: [broker3], latency_ms: 5}
delivery:
  routing: filtering
  order: fifo
  numbering: link
clients:
  publisher1: {site: s1, publishes: [evento-A, evento-C]}
  subscriber1: {site: s1, subscribes: [evento-B]}
  subscriber2: {site: s2, subscribes: [evento-A, evento-B]}
  subscriber3: {site: s3, subscribes: [evento-A, evento-B, evento-C]}
