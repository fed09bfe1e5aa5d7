# A binary tree of seven sites with three brokers each, of which any two may fail. The tree and the failover
# states come from SESDAD (docs/sources.md). This example adds clients and latencies. Filtering with total order
# needs one counter per subscriber; `seven-sites-starving.yaml` shows a shared counter.
momlint: 1
name: seven sites
sites:
  s1: {brokers: [broker1, broker11, broker111]}
  s2: {parent: s1, brokers: [broker2, broker22, broker222], latency_ms: 5}
  s3: {parent: s1, brokers: [broker3, broker33, broker333], latency_ms: 5}
  s4: {parent: s2, brokers: [broker4, broker44, broker444], latency_ms: 10}
  s5: {parent: s2, brokers: [broker5, broker55, broker555], latency_ms: 10}
  s6: {parent: s3, brokers: [broker6, broker66, broker666], latency_ms: 10}
  s7: {parent: s3, brokers: [broker7, broker77, broker777], latency_ms: 10}
delivery:
  routing: filtering
  order: total
  numbering: subscriber
  sequencer: s1
clients:
  publisher1: {site: s4, publishes: [A, B]}
  publisher2: {site: s7, publishes: [A]}
  subscriber1: {site: s5, subscribes: [A]}
  subscriber2: {site: s6, subscribes: [A, B]}
failures: {tolerate: {brokers: 2}}
