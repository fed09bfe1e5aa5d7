code: MOM405
id: missing-entry
title: A reachable destination has no recovery route
severity: error
since: "0.1.0"
yields_to:
  MOM401: [repeated-colour]
  MOM411: [planned-tables]
reported_by:
  - rules/routed/recovery.py
traits:
  runs_per_service_level: true
  has_route_fix: true
verdict:
  fault: recovery table error
  refutes: [delivery]
why: >-
  In this failure scenario, the broker has no route to the destination and drops the message, although a path exists.
  The rule reports only routes that a topic needs. If the topology has no topics, all routes are needed.
remedy: >-
  Add the scenario to the route with the correct next hop, or run `momlint plan` to generate the tables.
mend: >-
  Adds the scenario to a route on a shortest path, or adds a new route.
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
      3:
        - {to: 1, via: 1, colours: [1, 2, 4]}
        - {to: 2, via: 2, colours: [1, 2, 3]}
        - {to: 1, via: 2, colours: [3]}
        - {to: 2, via: 1, colours: [4]}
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
