code: MOM306
id: latent-fault
title: An unused route loops or drops messages
severity: warning
since: "0.1.0"
yields_to:
  MOM302: [hop]
  MOM303: [hop, broker]
  MOM307: [row]
  MOM308: [row, entry]
  MOM403: [row, hop]
  MOM404: [row, hop]
  MOM405: [hop, broker]
  MOM409: [row]
  MOM411: [planned-tables]
reported_by:
  - rules/routed/routes.py
traits:
  has_route_fix: true
verdict:
  fault: routing error
  unaffected: No required route uses the entry.
why: >-
  No message is lost yet, but the first topic that uses the route will lose its messages. If routes lead to a broker
  that has no route to the destination, the finding points to that broker's table.
remedy: >-
  Correct or remove the faulty route. If a route is missing, add it and keep the routes that lead to that broker.
mend: >-
  Sets the next hop to one on a shortest path, removes the route, or adds the missing route.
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
      2: {3: [3]}
      4: {2: [1]}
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
      4: {2: [3]}
