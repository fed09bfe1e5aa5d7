code: MOM827
id: event-lost-in-failover
title: A failover loses an event
severity: error
since: "0.1.0"
reported_by:
  - rules/protocols/sites/rules.py
traits:
  failover_fault: lost
  failover_safeguards: [acknowledge, retransmit]
verdict:
  fault: ordering or failover error
  refutes: [delivery]
why: >-
  If a broker acknowledges an event and crashes before forwarding it, the event is lost and the sender does not know.
  Without retransmission, all events in transit to a failed broker are lost. The check is bounded and lets a broker fail
  at any step. The finding shows the trace.
remedy: >-
  Use `acknowledge: after-forwarding` and `retransmit: true`. Both are the default.
mend: >-
  No automatic fix: acknowledgement and retransmission depend on the broker software.
bad: |
  momlint: 1
  sites:
    s1: {brokers: [b1, b11]}
    s2: {parent: s1, brokers: [b2, b22]}
  delivery: {routing: flooding, order: fifo, acknowledge: before-forwarding}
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
