# Three brokers per site, for `crash.txt` and `no-crash.txt`. The names come from the SESDAD script
# (docs/sources.md). This example adds the tree, the standby names and the latencies.
momlint: 1
name: crash
sites:
  s0: {brokers: [broker0, broker00, broker000]}
  s3: {parent: s0, brokers: [broker3, broker33, broker333], latency_ms: 5}
  s4: {parent: s0, brokers: [broker4, broker44, broker444], latency_ms: 5}
delivery:
  routing: filtering
  order: fifo
  numbering: link
clients:
  publisher00: {site: s0, publishes: [/p00-0, /p00-1]}
  publisher3: {site: s3, publishes: [/p00-1]}
  subscriber0: {site: s0, subscribes: [/p00-0]}
  subscriber3: {site: s3, subscribes: [/p00-0, /p00-1]}
  subscriber4: {site: s4, subscribes: [/p00-0, /p00-1]}
failures: {tolerate: {brokers: 2}}
