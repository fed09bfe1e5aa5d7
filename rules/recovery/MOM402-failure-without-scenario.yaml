code: MOM402
id: failure-without-scenario
title: A tolerated failure has no scenario
severity: error
since: "0.1.0"
yields_to:
  MOM401: [merged-failure]
  MOM411: [planned-tables]
reported_by:
  - rules/routed/recovery.py
traits:
  has_editor_fix: true
verdict:
  fault: scenario error
  refutes: [fault-tolerance]
why: >-
  `tolerate` requires the network to survive the failure, but no scenario in `failures.colours` describes it. When it
  occurs, the brokers have no routes to switch to. With recovery tables, normal operation needs a failure scenario too.
  Without recovery tables, the rule applies only if routes do not heal and something fails in a declared scenario.
remedy: >-
  Run `momlint plan` to generate the missing scenarios and their routes, or lower `tolerate`.
mend: >-
  Adds the scenario and its routes. If many scenarios are missing, regenerate all tables with `momlint plan --in-place`.
bad: |
  momlint: 1
  brokers: {1: , 2: , 3: }
  links:
    - {between: [1, 2]}
    - {between: [1, 3]}
    - {between: [2, 3]}
  failures:
    tolerate: single-link
    colours:
      1: []
      2: [1--2]
      3: [1--3]
    recovery:
      1:
        - {to: 2, via: 2, colours: [1, 3]}
        - {to: 3, via: 3, colours: [1, 2]}
        - {to: 2, via: 3, colours: [2]}
        - {to: 3, via: 2, colours: [3]}
      2:
        - {to: 1, via: 1, colours: [1, 3]}
        - {to: 1, via: 3, colours: [2]}
        - {to: 3, via: 3, colours: [1, 2, 3]}
      3:
        - {to: 1, via: 1, colours: [1, 2]}
        - {to: 2, via: 2, colours: [1, 2, 3]}
        - {to: 1, via: 2, colours: [3]}
good: |
  momlint: 1
  brokers: {1: , 2: , 3: }
  links:
    - {between: [1, 2]}
    - {between: [1, 3]}
    - {between: [2, 3]}
  failures:
    tolerate: single-link
    colours:
      1: []
      2: [1--2]
      3: [1--3]
      4: [2--3]
    recovery:
      1:
        - {to: 2, via: 2, colours: [1, 3, 4]}
        - {to: 3, via: 3, colours: [1, 2, 4]}
        - {to: 2, via: 3, colours: [2]}
        - {to: 3, via: 2, colours: [3]}
      2:
        - {to: 1, via: 1, colours: [1, 3, 4]}
        - {to: 1, via: 3, colours: [2]}
        - {to: 3, via: 3, colours: [1, 2, 3]}
        - {to: 3, via: 1, colours: [4]}
      3:
        - {to: 1, via: 1, colours: [1, 2, 4]}
        - {to: 2, via: 2, colours: [1, 2, 3]}
        - {to: 1, via: 2, colours: [3]}
        - {to: 2, via: 1, colours: [4]}
