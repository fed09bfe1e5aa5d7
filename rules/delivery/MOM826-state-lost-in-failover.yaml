code: MOM826
id: state-lost-in-failover
title: A standby takes over without the state it needs
severity: error
since: "0.1.0"
reported_by:
  - rules/protocols/sites/rules.py
traits:
  failover_fault: number
  failover_safeguards: [counters, subscriptions]
verdict:
  fault: ordering or failover error
  refutes: [ordering]
why: >-
  A standby has only the state that the active broker replicated to it. Without counters, it reuses a sequence number or
  waits for one that has already been processed. Without subscriptions, it stops delivering to subscribers. The check is
  bounded and lets a broker fail at any step. The finding shows the trace.
remedy: >-
  Add `counters` and `subscriptions` to `replicate`, or remove `replicate` to replicate all state.
mend: >-
  No automatic fix: replication depends on the broker software.
bad: |
  momlint: 1
  sites:
    s1: {brokers: [b1, b11]}
    s2: {parent: s1, brokers: [b2, b22]}
  delivery: {routing: flooding, order: fifo, replicate: [subscriptions, seen]}
  clients:
    news: {site: s2, publishes: [A]}
    reader: {site: s1, subscribes: [A]}
  failures: {tolerate: {brokers: 1}}
good: |
  momlint: 1
  sites:
    s1: {brokers: [b1, b11]}
    s2: {parent: s1, brokers: [b2, b22]}
  delivery: {routing: flooding, order: fifo}
  clients:
    news: {site: s2, publishes: [A]}
    reader: {site: s1, subscribes: [A]}
  failures: {tolerate: {brokers: 1}}
