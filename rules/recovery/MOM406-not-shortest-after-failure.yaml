code: MOM406
id: not-shortest-after-failure
title: A recovery route is longer than the shortest remaining path
severity: warning
since: "0.1.0"
yields_to:
  MOM302: [row]
  MOM303: [row]
  MOM305: [row]
  MOM306: [row]
  MOM403: [row]
  MOM404: [row]
  MOM409: [row]
  MOM411: [planned-tables]
reported_by:
  - rules/routed/recovery.py
traits:
  has_route_fix: true
  reports_detour: true
verdict:
  fault: recovery table error
  unaffected: The message still arrives.
why: >-
  The message arrives, but recovery tables should keep traffic on shortest paths after a failure. If the longer path
  is intended, express the preference in the link costs.
remedy: >-
  Use a next hop on a shortest remaining path, as `momlint plan` does.
mend: >-
  Moves the failure scenario to a route on a shortest remaining path, and adds that route if necessary.
bad: |
  momlint: 1
  brokers: {1: , 2: , 3: , 4: }
  links:
    - {between: [1, 2]}
    - {between: [1, 3]}
    - {between: [1, 4], cost: 2}
    - {between: [2, 3]}
    - {between: [2, 4]}
  failures:
    colours:
      1: []
      2: [1--2]
    recovery:
      1:
        - {to: 2, via: 2, colours: [1]}
        - {to: 2, via: 4, colours: [2]}
        - {to: 3, via: 3, colours: [1, 2]}
        - {to: 4, via: 2, colours: [1]}
        - {to: 4, via: 4, colours: [2]}
      2:
        - {to: 1, via: 1, colours: [1]}
        - {to: 1, via: 3, colours: [2]}
        - {to: 3, via: 3, colours: [1, 2]}
        - {to: 4, via: 4, colours: [1, 2]}
      3:
        - {to: 1, via: 1, colours: [1, 2]}
        - {to: 2, via: 2, colours: [1, 2]}
        - {to: 4, via: 2, colours: [1, 2]}
      4:
        - {to: 1, via: 1, colours: [1, 2]}
        - {to: 2, via: 2, colours: [1, 2]}
        - {to: 3, via: 2, colours: [1, 2]}
good: |
  momlint: 1
  brokers: {1: , 2: , 3: , 4: }
  links:
    - {between: [1, 2]}
    - {between: [1, 3]}
    - {between: [1, 4], cost: 2}
    - {between: [2, 3]}
    - {between: [2, 4]}
  failures:
    colours:
      1: []
      2: [1--2]
    recovery:
      1:
        - {to: 2, via: 2, colours: [1]}
        - {to: 2, via: 3, colours: [2]}
        - {to: 3, via: 3, colours: [1, 2]}
        - {to: 4, via: 2, colours: [1]}
        - {to: 4, via: 4, colours: [2]}
      2:
        - {to: 1, via: 1, colours: [1]}
        - {to: 1, via: 3, colours: [2]}
        - {to: 3, via: 3, colours: [1, 2]}
        - {to: 4, via: 4, colours: [1, 2]}
      3:
        - {to: 1, via: 1, colours: [1, 2]}
        - {to: 2, via: 2, colours: [1, 2]}
        - {to: 4, via: 2, colours: [1, 2]}
      4:
        - {to: 1, via: 1, colours: [1, 2]}
        - {to: 2, via: 2, colours: [1, 2]}
        - {to: 3, via: 2, colours: [1, 2]}
