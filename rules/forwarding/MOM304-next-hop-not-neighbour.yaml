code: MOM304
id: next-hop-not-neighbour
title: A route's next hop is not linked to the broker
severity: error
since: "0.1.0"
yields_to:
  MOM404: [row]
  MOM411: [planned-tables]
reported_by:
  - rules/routed/deliveries.py
traits:
  has_route_fix: true
verdict:
  fault: routing error
  unaffected: The delivery check decides whether a required route depends on this entry.
why: >-
  The broker cannot forward the message, because the link was removed or the route names the wrong broker. The rule
  also reports routes through a broker with `transit: false`. It checks all routes, even those that no topic uses.
remedy: >-
  Declare the link, or use a neighbour as the next hop.
mend: >-
  Sets the next hop to a neighbour on a shortest path. It never adds a link.
bad: |
  momlint: 1
  brokers: {1: , 2: , 3: , 4: }
  links:
    - {between: [1, 2]}
    - {between: [2, 3]}
    - {between: [2, 4]}
  topics:
    weather: {publishers: [1], subscribers: [3]}
  routing:
    protocol: tables
    tables:
      1: {3: [3]}
      2: {3: [3]}
good: |
  momlint: 1
  brokers: {1: , 2: , 3: , 4: }
  links:
    - {between: [1, 2]}
    - {between: [2, 3]}
    - {between: [2, 4]}
  topics:
    weather: {publishers: [1], subscribers: [3]}
  routing:
    protocol: tables
    tables:
      1: {2: [3]}
      2: {3: [3]}
