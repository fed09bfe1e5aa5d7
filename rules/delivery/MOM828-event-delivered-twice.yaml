code: MOM828
id: event-delivered-twice
title: A subscriber receives an event twice
severity: error
since: "0.1.0"
reported_by:
  - rules/protocols/sites/rules.py
traits:
  failover_fault: twice
verdict:
  fault: ordering or failover error
  refutes: [duplicate-freedom]
why: >-
  A broker delivers an event and fails before acknowledging it. The sender retransmits the event, and the standby does
  not recognise the duplicate. Replicating `seen` prevents this, and so does ordering with replicated counters. The
  check is bounded and lets a broker fail at any step. The finding shows the trace.
remedy: >-
  Add `seen` to `replicate`, or remove `replicate` to replicate all state.
mend: >-
  No automatic fix: replication depends on the broker software.
bad: |
  momlint: 1
  sites:
    s1: {brokers: [b1, b11]}
    s2: {parent: s1, brokers: [b2, b22]}
  delivery: {routing: flooding, order: none, replicate: [subscriptions, counters]}
  clients:
    news: {site: s2, publishes: [A]}
    reader: {site: s1, subscribes: [A]}
  failures: {tolerate: {brokers: 1}}
good: |
  momlint: 1
  sites:
    s1: {brokers: [b1, b11]}
    s2: {parent: s1, brokers: [b2, b22]}
  delivery: {routing: flooding, order: none}
  clients:
    news: {site: s2, publishes: [A]}
    reader: {site: s1, subscribes: [A]}
  failures: {tolerate: {brokers: 1}}
