code: MOM822
id: ordering-starvation
title: A subscriber waits forever for a filtered-out event
severity: error
since: "0.1.0"
reported_by:
  - rules/protocols/sites/rules.py
verdict:
  fault: ordering or failover error
  refutes: [ordering]
why: >-
  With filtering, an event travels only towards sites that subscribe to its topic. If sequence numbers count all events
  of a publisher or of the sequencer, other sites see a gap. They hold back all later events and wait forever. The
  finding shows a shortest trace, which has two events.
remedy: >-
  Number only the events that a site receives. Use `numbering: link` with `order: fifo`, or `numbering: subscriber` with
  `order: total`. Alternatively, send every event to every site with `routing: flooding`.
mend: >-
  No automatic fix: the choice of ordering and routing is a design decision.
bad: |
  momlint: 1
  sites:
    s1: {brokers: [b1]}
    s2: {parent: s1, brokers: [b2]}
    s3: {parent: s1, brokers: [b3]}
  delivery: {routing: filtering, order: fifo, numbering: publisher}
  clients:
    news: {site: s1, publishes: [A, B]}
    reader: {site: s2, subscribes: [A]}
    other: {site: s3, subscribes: [A, B]}
good: |
  momlint: 1
  sites:
    s1: {brokers: [b1]}
    s2: {parent: s1, brokers: [b2]}
    s3: {parent: s1, brokers: [b3]}
  delivery: {routing: filtering, order: fifo, numbering: link}
  clients:
    news: {site: s1, publishes: [A, B]}
    reader: {site: s2, subscribes: [A]}
    other: {site: s3, subscribes: [A, B]}
