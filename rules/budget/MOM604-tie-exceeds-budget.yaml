code: MOM604
id: tie-exceeds-budget
title: An equally short path exceeds a budget
severity: warning
since: "0.5.0"
yields_to:
  MOM308: [budget]
  MOM601: [budget]
  MOM602: [budget]
reported_by:
  - rules/routed/budgets.py
traits:
  runs_per_service_level: true
  budget_measures: [latency, hops]
  symptoms: [delay]
verdict:
  fault: budget that depends on a tie
  faults: budgets that depend on a tie
  doubts: [budgets]
why: >-
  If several paths or parallel links have the lowest cost, momlint follows the one that comes first in the file. A real
  broker may choose any of them. `max_latency_ms` and `max_hops` are therefore proved only if all those paths meet them,
  in every failure scenario and every failure that `tolerate` covers.
remedy: >-
  Raise the `cost` of a link on the longer path, and configure the brokers in the same way. If they route by latency,
  set `routing: {metric: latency}`. You can also raise the budget.
mend: >-
  No automatic fix: link costs must match the configuration of the brokers.
bad: |
  momlint: 1
  brokers: [oslo, bern, lima, riga]
  links:
    - {between: [oslo, bern], latency_ms: 5}
    - {between: [bern, riga], latency_ms: 5}
    - {between: [oslo, lima], latency_ms: 90}
    - {between: [lima, riga], latency_ms: 90}
  topics:
    prices: {publishers: [oslo], subscribers: [riga], max_latency_ms: 20}
good: |
  momlint: 1
  brokers: [oslo, bern, lima, riga]
  links:
    - {between: [oslo, bern], latency_ms: 5}
    - {between: [bern, riga], latency_ms: 5}
    - {between: [oslo, lima], latency_ms: 90, cost: 5}
    - {between: [lima, riga], latency_ms: 90}
  topics:
    prices: {publishers: [oslo], subscribers: [riga], max_latency_ms: 20}
