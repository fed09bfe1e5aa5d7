code: MOM201
id: topic-without-subscriber
title: A topic has no subscribers
severity: warning
since: "0.1.0"
reported_by:
  - rules/bridged/deliveries/undelivered.py
  - rules/structure.py
verdict:
  fault: publication without a subscriber
  faults: publications without a subscriber
  unaffected: The topic requires no delivery.
  by_reason:
    publication-unheard:
      refutes: [delivery]
      withdrawn_by: [more-routes, wider-filters]
why: >-
  Messages published on the topic are never received. Either the topic wastes bandwidth, or its subscribers are
  missing from the file. In a bridged topology, this rule reports an entry of `publications` that reaches no
  subscription.
remedy: >-
  List the subscribing brokers under `subscribers`, or remove the topic. For a publication, correct the filters of the
  links on its path.
mend: >-
  No automatic fix: momlint cannot know which clients subscribe.
bad: |
  ==> meter.conf <==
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
  publications:
    - {at: meter, filter: "reading/#"}
    - {at: meter, filter: "alarm/#"}
  subscriptions:
    - {at: billing, filter: "reading/#"}
good: |
  ==> meter.conf <==
  listener 1883
  allow_anonymous true
  connection billing
  address billing:1883
  topic reading/# out 1
  topic alarm/# out 1

  ==> topology.yaml <==
  momlint: 1
  deployment: .
  publications:
    - {at: meter, filter: "reading/#"}
    - {at: meter, filter: "alarm/#"}
  subscriptions:
    - {at: billing, filter: "reading/#"}
    - {at: billing, filter: "alarm/#"}
