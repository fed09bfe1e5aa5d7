code: MOM301
id: unreachable-subscriber
title: No path leads from a publisher to a subscriber
severity: error
since: "0.1.0"
yields_to:
  MOM304: [hop]
reported_by:
  - rules/routed/deliveries.py
traits:
  names_all_violating_topics: true
  symptoms: [loss]
  reports_only_cuts: true
verdict:
  fault: unreachable subscriber
  refutes: [delivery]
why: >-
  No chain of links leads from the publisher's broker to the subscriber's broker, so no routing table can deliver the
  message. If the topology has no topics, momlint checks every pair of brokers.
remedy: >-
  Declare the missing link, or move the publisher or the subscriber. A link declared with `from` and `to` is one-way.
  If a gateway on the path has `transit: false`, remove that setting.
mend: >-
  In a topology file, makes the edit that the help advises, such as a two-way link or a corrected selector. A config
  edit cannot create a physical link or move a client.
bad: |
  ==> north.conf <==
  router {
    id: north
    mode: interior
  }
  listener {
    port: 55672
    role: inter-router
  }

  ==> south.conf <==
  router {
    id: south
    mode: interior
  }

  ==> topology.yaml <==
  momlint: 1
  brokers:
    north: {config: north.conf}
    south: {config: south.conf}
  topics:
    orders: {publishers: [south], subscribers: [north]}
good: |
  ==> south.conf <==
  router {
    id: south
    mode: interior
  }
  connector {
    host: north
    port: 55672
    role: inter-router
  }
