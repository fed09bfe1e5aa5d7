code: MOM404
id: ambiguous-entry
title: A broker has two routes for the same destination and failure scenario
severity: error
since: "0.1.0"
yields_to:
  MOM411: [planned-tables]
reported_by:
  - rules/routed/recovery.py
traits:
  has_route_fix: true
verdict:
  fault: recovery table error
  doubts: [delivery]
why: >-
  The result depends on the software that reads the table. momlint uses the first route, but a broker may use the
  last.
remedy: >-
  List the destination in only one of the routes.
mend: >-
  Removes the longer or duplicate route, or only its conflicting destination or failure scenario.
bad: |
  momlint: 1
  brokers: {1: , 2: , 3: }
  links:
    - {between: [1, 2]}
    - {between: [1, 3]}
    - {between: [2, 3]}
  topics:
    weather: {publishers: [1], subscribers: [3]}
  routing:
    protocol: tables
    tables:
      1:
        3: [3]
        2: [2, 3]
good: |
  momlint: 1
  brokers: {1: , 2: , 3: }
  links:
    - {between: [1, 2]}
    - {between: [1, 3]}
    - {between: [2, 3]}
  topics:
    weather: {publishers: [1], subscribers: [3]}
  routing:
    protocol: tables
    tables:
      1:
        3: [3]
        2: [2]
