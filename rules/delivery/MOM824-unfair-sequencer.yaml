code: MOM824
id: unfair-sequencer
title: The sequencer is unnecessarily far from a publisher
severity: note
since: "0.1.0"
reported_by:
  - rules/protocols/sites/rules.py
verdict:
  fault: ordering or failover error
  unaffected: The events still arrive in order.
why: >-
  Every event waits for a number from the sequencer, so nearby publishers have an advantage. Moving the sequencer to
  another site would shorten the distance to the farthest publisher. Distances are in milliseconds if every link has a
  latency, and in links otherwise.
remedy: >-
  Set `sequencer` to the suggested site, or ignore this rule if the placement is deliberate.
mend: >-
  No automatic fix: the placement of the sequencer is a design decision.
bad: |
  momlint: 1
  sites:
    s1: {brokers: [b1]}
    s2: {parent: s1, brokers: [b2]}
    s3: {parent: s2, brokers: [b3]}
  delivery: {routing: flooding, order: total, sequencer: s1}
  clients:
    p1: {site: s1, publishes: [A]}
    p2: {site: s3, publishes: [A], subscribes: [A]}
good: |
  momlint: 1
  sites:
    s1: {brokers: [b1]}
    s2: {parent: s1, brokers: [b2]}
    s3: {parent: s2, brokers: [b3]}
  delivery: {routing: flooding, order: total, sequencer: s2}
  clients:
    p1: {site: s1, publishes: [A]}
    p2: {site: s3, publishes: [A], subscribes: [A]}
