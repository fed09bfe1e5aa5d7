code: MOM701
id: spec-false
title: A temporal specification does not hold
severity: error
since: "0.1.0"
reported_by:
  - rules/bridged/specifications.py
  - rules/routed/specifications.py
verdict:
  fault: violated specification
  refutes: [specifications]
  by_reason:
    copy-violates-spec:
      withdrawn_by: [blocked-routes]
    no-copy-satisfies-spec:
      withdrawn_by: [more-routes, wider-filters]
    copies-violate-spec:
      withdrawn_by: [more-routes, wider-filters, blocked-routes]
      monotone: false
    spec-false-when-tolerated:
      withdrawn_by: [more-routes, wider-filters, blocked-routes]
      monotone: false
    tie-violates-spec:
      fault: specification that depends on a tie
      faults: specifications that depend on a tie
      refutes: []
      doubts: [specifications]
why: >-
  A formula under `specs` is false for some message or failover. The finding shows the states of the first
  counterexample, ordered by failure scenario, source and destination. A specification describes either a message's path
  (`src`, `dest`, `loc`, `colour`, `topic`) or the clients' connections during failover. It must hold for every pair of
  brokers, even pairs that no topic uses, over each uplink and after a failover. It must also hold in each
  tolerated failure, and on each of several equally short paths.
  In a bridged topology, each copy of a message is one path, `topic`
  is compared with filters, and there is no `dest`. A syntax error or an undeclared name is reported as MOM102.
remedy: >-
  If the formula is right, correct the route, filter or `takeover` entry that the trace reveals. If it is too broad,
  name the source and destination: `src = 1 & dest = 2 -> AF loc = 2`. Operator precedence follows NuSMV, so `G p -> q`
  means `(G p) -> q`.
mend: >-
  No automatic fix: momlint cannot know whether the formula is right. Fixing the routes that other rules report may make
  it true.
bad: |
  ==> meter.conf <==
  listener 1883
  allow_anonymous true
  connection hub
  address hub:1883
  topic reading/# out 1

  ==> hub.conf <==
  listener 1883
  allow_anonymous true
  connection billing
  address billing:1883
  topic reading/# out 1

  ==> billing.conf <==
  listener 1883
  allow_anonymous true

  ==> topology.yaml <==
  momlint: 1
  deployment: .
  topics:
    "reading/#": {publishers: [meter], subscribers: [billing]}
  specs:
    - {name: not-through-hub, ctl: "src = meter -> AG loc != hub"}
good: |
  ==> meter.conf <==
  listener 1883
  allow_anonymous true
  connection billing
  address billing:1883
  topic reading/# out 1
