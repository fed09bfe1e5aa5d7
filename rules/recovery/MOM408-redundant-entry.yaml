code: MOM408
id: redundant-entry
title: A route is never used
severity: note
since: "0.1.0"
yields_to:
  MOM304: [hop]
  MOM411: [planned-tables]
reported_by:
  - rules/routed/recovery.py
traits:
  is_skipped_in_replays: true
  has_route_fix: true
  marks_unnecessary_text: true
verdict:
  fault: recovery table error
  unaffected: No required route uses the entry.
why: >-
  Some entries use broker memory but are never needed: routes to unreachable destinations, and routes without a failure
  scenario. A route with a pattern may match unreachable destinations, and is not reported.
remedy: >-
  Remove the unused route.
mend: >-
  Removes the route, or a scenario from it, if it cannot deliver or if other routes to the same destination are being
  fixed. Other unused entries are harmless and remain.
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
        - {to: 1, via: 2, colours: [1]}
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
