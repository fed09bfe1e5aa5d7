code: MOM407
id: mixed-scenario-loop
title: Messages can loop while brokers switch routing tables
severity: note
since: "0.1.0"
yields_to:
  MOM411: [planned-tables]
reported_by:
  - rules/routed/recovery.py
traits:
  is_skipped_in_replays: true
verdict:
  fault: transient loop
  unaffected: A proof covers only the time after all brokers have switched.
why: >-
  When a failure starts or ends, each broker switches to the new failure scenario's routes as soon as it is notified.
  Delivery is guaranteed only after all brokers have switched. Until then, a message can loop between brokers that use
  the old and the new routes. Correct tables can have such loops, so momlint reports one note per topology. MOM302
  reports loops within one scenario.
remedy: >-
  Run `momlint check --explain-transients` to list the affected destinations and a loop-free update order for each
  scenario. If no such order exists, use a hop limit to drop looping messages until all brokers have switched. Brokers
  that compute their own routes follow no order that you can choose, so their topology needs no change.
mend: >-
  No automatic fix: the loop depends on the order in which you update the brokers, and the routes may be correct.
bad: |
  momlint: 1
  brokers: {1: , 2: , 3: , 4: }
  links:
    - {between: [1, 2]}
    - {between: [2, 3]}
    - {between: [3, 4]}
    - {between: [4, 1]}
  failures:
    colours:
      1: []
      2: [1--2]
good: |
  momlint: 1
  brokers: {1: , 2: , 3: }
  links:
    - {between: [1, 2]}
    - {between: [2, 3]}
    - {between: [3, 1]}
  failures:
    colours:
      1: []
      2: [1--2]
