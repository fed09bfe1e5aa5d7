code: MOM302
id: forwarding-loop
title: Routes form a forwarding loop
severity: error
since: "0.1.0"
yields_to:
  MOM303: [row]
  MOM403: [row]
  MOM404: [row]
reported_by:
  - rules/routed/deliveries.py
traits:
  has_route_fix: true
verdict:
  fault: forwarding loop
  refutes: [delivery, loop-freedom]
why: >-
  The brokers forward the message in a cycle. It never arrives, and it uses bandwidth until a broker discards it.
remedy: >-
  Correct the reported route, which moves the message no closer to its destination.
mend: >-
  Sets the next hop to one on a shortest path, changing as few routes as possible.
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
      2: {1: [3]}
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
