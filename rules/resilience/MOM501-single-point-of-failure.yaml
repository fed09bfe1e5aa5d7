code: MOM501
id: single-point-of-failure
title: A link, broker or shared-risk group is a single point of failure
severity: note
since: "0.1.0"
yields_to:
  MOM502: [element]
reported_by:
  - rules/bridged/failures/lost_routes.py
  - rules/routed/failures.py
traits:
  runs_per_service_level: true
  is_skipped_in_replays: true
verdict:
  fault: fault-tolerance violation
  unaffected: No requirement covers the failure.
  withdrawn_by: [more-routes, wider-filters]
why: >-
  If this element fails, a publisher has no path to a subscriber, regardless of the routing tables. This may be
  intended, as in a tree, so momlint reports one note per element with the affected topics. A shared-risk group, such
  as two links in one duct, is reported if it disconnects pairs that no single member does. Clients on the failed
  broker itself are not counted. If `tolerate` covers the failure, momlint reports the error MOM502 instead.
  The rule applies to routed topologies, such as the Qpid Dispatch routers below. For bridges, it checks `publications`
  and `subscriptions`. It checks their `topics` only if each entry names one topic and its brokers. A wildcard, or a key
  such as `arrives_as`, `durable` or `never`, turns these notes off for all entries. So do `deployment` and a choice
  between links or addresses. Declare `failures.tolerate` to check the failures of such a file.
remedy: >-
  Add a redundant path if the affected topics need one. For a group, move one of its links out of the shared risk. To
  accept the risk, add `# momlint: ignore[MOM501]` to the line.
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
  listener {
    port: 55672
    role: inter-router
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
  connector {
    host: south
    port: 55672
    role: inter-router
  }
good: |
  ==> west.conf <==
  router {
    id: west
    mode: interior
  }
  connector {
    host: south
    port: 55672
    role: inter-router
  }
  connector {
    host: north
    port: 55672
    role: inter-router
  }
