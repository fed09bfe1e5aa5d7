# Two publishers and six subscribers on a tree of six sites, for `two-publishers.txt`.
# The clients come from the SESDAD script (docs/sources.md).
# This example adds their sites, the tree and the latencies.
momlint: 1
name: six sites, two publishers
sites:
  s1: {brokers: [broker1]}
  s2: {parent: s1, brokers: [broker2], latency_ms: 5}
  s3: {parent: s1, brokers: [broker3], latency_ms: 5}
  s4: {parent: s2, brokers: [broker4], latency_ms: 5}
  s5: {parent: s2, brokers: [broker5], latency_ms: 5}
  s6: {parent: s3, brokers: [broker6], latency_ms: 5}
delivery:
  routing: filtering
  order: fifo
  numbering: link
clients:
  publisher1: {site: s4, publishes: [evento-A, evento-B, evento-C]}
  publisher2: {site: s2, publishes: [evento-A, evento-B, evento-C]}
  subscriber1: {site: s5, subscribes: [evento-B]}
  subscriber2: {site: s3, subscribes: [evento-A, evento-B]}
  subscriber3: {site: s6, subscribes: [evento-A, evento-B, evento-C]}
  subscriber11: {site: s5, subscribes: [evento-B]}
  subscriber22: {site: s3, subscribes: [evento-A, evento-B]}
  subscriber33: {site: s6, subscribes: [evento-A, evento-B, evento-C]}
