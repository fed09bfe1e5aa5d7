code: MOM503
id: empty-scenario
title: A failure scenario leaves no required route to check
severity: warning
since: "0.3.0"
reported_by:
  - rules/failures.py
  - rules/routed/failures.py
traits:
  runs_per_service_level: true
  must_hold_in_every_slice: true
  symptoms: [loss]
  is_about_one_colour: true
verdict:
  fault: empty failure scenario
  doubts: [fault-tolerance]
  withdrawn_by: [more-routes]
why: >-
  A scenario exempts the routes that it disconnects, and those whose publisher or subscriber is on a failed broker. If
  it exempts them all, no message needs to arrive, so the scenario proves nothing. The same holds for a `tolerate` whose
  failures each stop one end of every route, or cut off an `unprotected` end.
  Declared subscriptions count as routes. A file that has only `never`
  requires no route, and gets no finding. In a routed topology, a scenario that `tolerate` covers is judged together
  with the other tolerated failures. The requirement fails if the scenario cuts a route between working brokers, as
  for MOM506.
remedy: >-
  If the clients of the failed broker move to another one, say so with `failures.takeover`. Their routes are then
  required at that broker. If the scenario cuts the only path, add a standby address or a second link. To accept the
  outage, suppress the finding on the line of the scenario.
mend: >-
  No automatic fix: momlint cannot know where the clients go.
bad: |
  ==> meter.conf <==
  listener 1883
  allow_anonymous true
  connection up
  address primary:1883 spare:1883
  topic reading/# out 1

  ==> primary.conf <==
  listener 1883
  allow_anonymous true

  ==> spare.conf <==
  listener 1883
  allow_anonymous true

  ==> topology.yaml <==
  momlint: 1
  deployment: .
  topics:
    "reading/#": {publishers: [meter], subscribers: [primary]}
  failures:
    colours: {primary-down: [primary]}
good: |
  ==> topology.yaml <==
  momlint: 1
  deployment: .
  topics:
    "reading/#": {publishers: [meter], subscribers: [primary]}
  failures:
    colours: {primary-down: [primary]}
    takeover: {primary: spare}
