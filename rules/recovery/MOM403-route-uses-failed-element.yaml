code: MOM403
id: route-uses-failed-element
title: A recovery route uses a failed link or broker
severity: error
since: "0.1.0"
yields_to:
  MOM302: [row]
  MOM303: [row]
  MOM404: [row]
  MOM411: [planned-tables]
reported_by:
  - rules/routed/recovery.py
traits:
  has_route_fix: true
verdict:
  fault: recovery table error
  unaffected: The delivery check decides whether a required route depends on this entry.
why: >-
  The route applies in a failure scenario in which its link or next hop is down, so messages on it are lost.
remedy: >-
  Remove the scenario from the route. Add a route with a different next hop for that destination and scenario.
mend: >-
  Moves the scenario to a route on a shortest remaining path, and adds that route if necessary.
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
        - {to: 2, via: 2, colours: [1, 2, 3, 4]}
        - {to: 3, via: 3, colours: [1, 2, 4]}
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
