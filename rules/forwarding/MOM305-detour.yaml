code: MOM305
id: detour
title: A route is longer than the shortest path
severity: warning
since: "0.1.0"
yields_to:
  MOM302: [row]
  MOM303: [row]
  MOM306: [row]
  MOM307: [row]
  MOM308: [row]
  MOM403: [row]
  MOM404: [row]
  MOM409: [row]
  MOM411: [planned-tables]
reported_by:
  - rules/routed/routes.py
traits:
  has_route_fix: true
  reports_detour: true
verdict:
  fault: routing error
  unaffected: The message still arrives.
why: >-
  The message arrives, but by a longer path than necessary. If that is intended, express the preference in the link
  costs.
remedy: >-
  Use a next hop on a shortest path, or set link costs that make the preferred path the shortest.
mend: >-
  Sets the next hop to one on a shortest path. To keep deliberately longer paths, use `--ignore MOM305,MOM406`.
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
      1: {2: [3]}
      2: {3: [3]}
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
      1: {3: [3]}
      2: {3: [3]}
