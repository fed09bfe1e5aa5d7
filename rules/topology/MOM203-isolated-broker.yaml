code: MOM203
id: isolated-broker
title: A broker has no links
severity: warning
since: "0.1.0"
yields_to:
  MOM304: [broker]
reported_by:
  - rules/structure.py
traits:
  explains_accepting_cut: true
verdict:
  fault: topology error
  unaffected: The delivery check decides whether a required route needs the broker.
why: >-
  The broker cannot exchange messages with any other broker. Either a link is missing, or the broker does not belong
  in this topology.
remedy: >-
  Add a link, or remove the broker.
mend: >-
  No automatic fix: a config edit cannot create a physical link.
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
  connector {
    host: north
    port: 55672
    role: inter-router
  }

  ==> west.conf <==
  router {
    id: west
    mode: interior
  }

  ==> topology.yaml <==
  momlint: 1
  brokers:
    north: {config: north.conf}
    south: {config: south.conf}
    west: {config: west.conf}
good: |
  ==> west.conf <==
  router {
    id: west
    mode: interior
  }
  connector {
    host: north
    port: 55672
    role: inter-router
  }
