code: MOM303
id: black-hole
title: A message is dropped before it reaches its destination
severity: error
since: "0.1.0"
yields_to:
  MOM302: [row]
  MOM401: [repeated-colour]
  MOM403: [row]
  MOM404: [row]
  MOM405: [colour, entry]
  MOM411: [planned-tables]
reported_by:
  - rules/routed/deliveries.py
traits:
  runs_per_service_level: true
  has_route_fix: true
verdict:
  fault: black hole
  refutes: [delivery]
why: >-
  A broker on the path has no next hop for the destination, or a static route uses a failed link or broker. The
  message is lost silently.
remedy: >-
  If the finding points to a route, give that route a working next hop that is closer to the destination. Otherwise,
  add a route at the broker that drops the message.
mend: >-
  Sets the next hop to one on a shortest path, or adds the missing route.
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
      1: {2: [3]}
      2: {4: [3]}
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
