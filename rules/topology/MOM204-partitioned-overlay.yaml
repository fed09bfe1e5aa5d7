code: MOM204
id: partitioned-overlay
title: The broker network is partitioned
severity: warning
since: "0.1.0"
reported_by:
  - rules/structure.py
verdict:
  fault: topology error
  unaffected: The delivery check decides whether a required route crosses between the parts.
why: >-
  The network consists of parts that cannot exchange messages, regardless of the routing tables. MOM301 reports the
  topics that need to cross between parts.
remedy: >-
  Add a link between the parts, or describe them as separate topologies.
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

  ==> east.conf <==
  router {
    id: east
    mode: interior
  }
  listener {
    port: 55672
    role: inter-router
  }

  ==> west.conf <==
  router {
    id: west
    mode: interior
  }
  connector {
    host: east
    port: 55672
    role: inter-router
  }

  ==> topology.yaml <==
  momlint: 1
  brokers:
    north: {config: north.conf}
    south: {config: south.conf}
    east: {config: east.conf}
    west: {config: west.conf}
good: |
  ==> west.conf <==
  router {
    id: west
    mode: interior
  }
  connector {
    host: east
    port: 55672
    role: inter-router
  }
  connector {
    host: north
    port: 55672
    role: inter-router
  }
