# Three publishers and nine subscribers on a tree of three sites, for `three-publishers.txt`.
# The clients come from the SESDAD script (docs/sources.md).
# This example adds their sites, the tree and the latencies.
momlint: 1
name: three sites, three publishers
sites:
  s1: {brokers: [broker1]}
  s2: {parent: s1, brokers: [broker2], latency_ms: 5}
  s3: {parent: s1, brokers: [broker3], latency_ms: 5}
delivery:
  routing: filtering
  order: fifo
  numbering: link
clients:
  publisher1: {site: s1, publishes: [evento-A, evento-B, evento-C]}
  publisher2: {site: s2, publishes: [evento-A, evento-B, evento-C]}
  publisher3: {site: s3, publishes: [evento-A, evento-B, evento-C]}
  subscriber1: {site: s1, subscribes: [evento-B]}
  subscriber2: {site: s2, subscribes: [evento-A, evento-B]}
  subscriber3: {site: s3, subscribes: [evento-A, evento-B, evento-C]}
  subscriber11: {site: s1, subscribes: [evento-B]}
  subscriber22: {site: s2, subscribes: [evento-A, evento-B]}
  subscriber33: {site: s3, subscribes: [evento-A, evento-B, evento-C]}
  subscriber111: {site: s1, subscribes: [evento-B]}
  subscriber222: {site: s2, subscribes: [evento-A, evento-B]}
  subscriber333: {site: s3, subscribes: [evento-A, evento-B, evento-C]}
