code: MOM823
id: sequencer-out-of-reach
title: A publisher cannot reach the sequencer
severity: error
since: "0.1.0"
reported_by:
  - rules/protocols/sites/rules.py
verdict:
  fault: ordering or failover error
  refutes: [ordering]
why: >-
  With total order, every event needs a number from the sequencer before it is sent. A tree has only one path to the
  sequencer, and a failure listed in `tolerate` can take down a link or a whole site on that path. The disconnected
  publishers then cannot publish, even to their own site.
remedy: >-
  Give each site on the path one more broker than it may lose, move the sequencer closer to the publishers, or reduce
  `tolerate`.
mend: >-
  No automatic fix: adding a broker or moving the sequencer changes your deployment.
bad: |
  momlint: 1
  sites:
    s1: {brokers: [b1, b11]}
    s2: {parent: s1, brokers: [b2, b21]}
  delivery: {routing: flooding, order: total, sequencer: s1}
  clients:
    p1: {site: s2, publishes: [A]}
    p2: {site: s1, publishes: [A]}
    reader: {site: s2, subscribes: [A]}
  failures: {tolerate: {links: 1}}
good: |
  momlint: 1
  sites:
    s1: {brokers: [b1, b11]}
    s2: {parent: s1, brokers: [b2, b21]}
  delivery: {routing: flooding, order: total, sequencer: s1}
  clients:
    p1: {site: s2, publishes: [A]}
    p2: {site: s1, publishes: [A]}
    reader: {site: s2, subscribes: [A]}
  failures: {tolerate: {brokers: 1}}
