# Three brokers per site. The active broker acknowledges events on receipt and replicates only subscriptions.
# If it fails, an event is lost and the standby waits for sequence numbers that were already used.
momlint: 1
name: take-over
sites:
  s1: {brokers: [broker1, broker11, broker111]}
  s2: {parent: s1, brokers: [broker2, broker22, broker222]}
delivery:
  routing: flooding
  order: fifo
  acknowledge: before-forwarding
  replicate: [subscriptions]
clients:
  publisher1: {site: s2, publishes: [A]}
  subscriber1: {site: s1, subscribes: [A]}
failures: {tolerate: {brokers: 1}}
