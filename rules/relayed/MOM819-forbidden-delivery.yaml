code: MOM819
id: forbidden-delivery
title: A message reaches a broker that it must never reach
severity: error
since: "0.3.0"
reported_by:
  - rules/bridged/deliveries/never.py
  - rules/bridged/deliveries/requirements.py
  - rules/content.py
traits:
  symptoms: [excess]
  hides_no_other_topic: true
  route_status: leaks
verdict:
  fault: forbidden delivery
  faults: forbidden deliveries
  refutes: [forbidden-delivery]
  withdrawn_by: [blocked-routes]
  by_reason:
    after-failover:  # No checked failure moves the link.
      refutes: []
      doubts: [forbidden-delivery]
why: >-
  `never` keeps a topic inside a site or away from a third party. A wide link filter forwards such messages silently,
  and a remapping can hide them under another name. `never` binds every declared publisher of its topics, also one
  that only another entry names. It can also name a client, whose user must then be unable to
  read the topic under any name that reaches its broker. The rule also reports a leak that arises only when a link
  moves to its standby address, even if no failure scenario or `tolerate` covers that failure.
remedy: >-
  Narrow the filter of the marked link, narrow the client's grants, or remove the entry from `never`. The marked link is
  the last one on the path that no required route needs for the topic.
mend: >-
  No automatic fix: momlint cannot know which other topics the link must keep forwarding.
bad: |
  ==> line.conf <==
  listener 1883
  allow_anonymous true
  connection cloud
  address cloud:1883
  topic # out

  ==> cloud.conf <==
  listener 1883
  allow_anonymous true

  ==> topology.yaml <==
  momlint: 1
  deployment: .
  topics:
    "telemetry/#": {publishers: [line], subscribers: [cloud]}
    "recipe/#": {publishers: [line], never: [cloud]}
good: |
  ==> line.conf <==
  listener 1883
  allow_anonymous true
  connection cloud
  address cloud:1883
  topic telemetry/# out
