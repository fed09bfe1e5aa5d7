code: MOM409
id: bad-takeover
title: A failed broker's clients cannot fail over
severity: error
since: "0.1.0"
reported_by:
  - rules/failures.py
  - rules/routed/failover.py
traits:
  runs_per_service_level: true
  finds_loops_across_levels: true
  violates_survives: true
  survives_help: name a standby that does not fail with it under `failures.takeover`, or relax the rule
  symptoms: [loss]
  has_editor_fix: true
  harmed_broker_key: broker
verdict:
  fault: failover error
  refutes: [fault-tolerance]
why: >-
  While a broker is down, its publishers and subscribers move to the first live failover target in `takeover`.
  With `{publishers: 2, subscribers: 3}`, they have separate targets.
  Failover fails if the broker has no target, is its own target, or fails together with all its targets. Failover is
  not transitive. It also fails if messages cannot travel between the target and the topic's other clients. If a
  configured route loses them, the finding points to that route.
  Clients that lose their zone or their whole declared cluster always need a target. Otherwise, in a bridged topology,
  this rule reports only a broker that fails together with all its targets.
  If the broker files contain a cluster, it looks for that only in the named scenarios, and not in the failures of
  `tolerate`.
remedy: >-
  Give a failover target to each broker that has clients and may fail. The target must fail independently and must
  reach the other clients without the failed broker. If only some brokers may fail, select them with `among` in
  `tolerate`. `unprotected` accepts the loss of a zone or a cluster.
mend: >-
  If a broker has no working failover target, adds the nearest broker that passes verification to `takeover`.
bad: |
  momlint: 1
  brokers: {1: , 2: , 3: }
  links:
    - {between: [1, 2]}
    - {between: [2, 3]}
    - {between: [3, 1]}
  topics:
    weather: {publishers: [1], subscribers: [3]}
  failures:
    colours:
      normal: []
      both: [1, 2]
    takeover: {1: 2, 2: 3}
good: |
  momlint: 1
  brokers: {1: , 2: , 3: }
  links:
    - {between: [1, 2]}
    - {between: [2, 3]}
    - {between: [3, 1]}
  topics:
    weather: {publishers: [1], subscribers: [3]}
  failures:
    colours:
      normal: []
      both: [1, 2]
    takeover: {1: 3, 2: 3}
