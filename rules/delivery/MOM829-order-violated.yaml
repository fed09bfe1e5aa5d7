code: MOM829
id: order-violated
title: A failover breaks the required event order
severity: error
since: "0.1.0"
reported_by:
  - rules/protocols/sites/rules.py
traits:
  failover_fault: order
verdict:
  fault: ordering or failover error
  refutes: [ordering]
why: >-
  With `fifo`, a subscriber receives each publisher's events in publication order. With `total`, all subscribers receive
  their common events in the same order. A standby that restarts its counters reuses sequence numbers, which can break
  that order. The check is bounded and lets a broker fail at any step. The finding shows the trace.
remedy: >-
  Add `counters` to `replicate`, or remove `replicate` to replicate all state.
mend: >-
  No automatic fix: replication depends on the broker software.
bad: |
  momlint: 1
  sites:
    s1: {brokers: [b1, b11]}
    s2: {parent: s1, brokers: [b2, b22]}
  delivery: {routing: flooding, order: total, replicate: [subscriptions, seen]}
  clients:
    news: {site: s1, publishes: [A]}
    near: {site: s1, subscribes: [A]}
    far: {site: s2, subscribes: [A]}
  failures: {tolerate: {brokers: 1}}
good: |
  momlint: 1
  sites:
    s1: {brokers: [b1, b11]}
    s2: {parent: s1, brokers: [b2, b22]}
  delivery: {routing: flooding, order: total}
  clients:
    news: {site: s1, publishes: [A]}
    near: {site: s1, subscribes: [A]}
    far: {site: s2, subscribes: [A]}
  failures: {tolerate: {brokers: 1}}
