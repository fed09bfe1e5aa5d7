code: MOM602
id: hop-budget-exceeded
title: A message takes more hops than its topic allows
severity: error
since: "0.1.0"
reported_by:
  - rules/bridged/deliveries/requirements.py
  - rules/content.py
  - rules/routed/budgets.py
traits:
  runs_per_service_level: true
  names_all_violating_topics: true
  budget_measures: [hops]
  symptoms: [delay]
  hides_no_other_topic: true
  route_status: late
verdict:
  fault: exceeded budget
  refutes: [budgets]
  withdrawn_by: [more-routes, wider-filters]
why: >-
  `max_hops` is either an application requirement or a limit at which brokers drop the message. It applies in every
  failure scenario and every failure that `tolerate` covers.
remedy: >-
  Raise `max_hops`, or move the publisher and subscriber closer together.
mend: >-
  No automatic fix: the hop budget is a design decision.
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
    "reading/#": {publishers: [meter], subscribers: [billing], max_hops: 1}
good: |
  ==> meter.conf <==
  listener 1883
  allow_anonymous true
  connection billing
  address billing:1883
  topic reading/# out 1
