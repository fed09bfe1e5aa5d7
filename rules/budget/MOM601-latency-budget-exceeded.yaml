code: MOM601
id: latency-budget-exceeded
title: A topic's worst-case latency exceeds its budget
severity: error
since: "0.1.0"
reported_by:
  - rules/bridged/deliveries/requirements.py
  - rules/routed/budgets.py
traits:
  runs_per_service_level: true
  names_all_violating_topics: true
  budget_measures: [latency]
  symptoms: [delay]
  hides_no_other_topic: true
verdict:
  fault: exceeded budget
  refutes: [budgets]
why: >-
  Latency is the sum of `latency_ms` over the path's links and `processing_ms` over its brokers, including both ends. A
  failure can lengthen the path. `max_latency_ms` applies in every failure scenario and every failure that `tolerate`
  covers, and the finding shows the slowest case. `{normal: 45, failure: 200}` gives normal operation a tighter budget.
  A subscriber on the publisher's broker waits only for that broker. Sums are exact, so 0.1 ms plus 0.2 ms meets a budget
  of 0.3 ms. In a bridged topology, the earliest copy counts, and the finding shows the first scenario over the budget.
remedy: >-
  Raise `max_latency_ms`, move the publisher and subscriber closer together, or lower the `cost` of faster links.
  A routed topology follows costs unless you set `routing: {metric: latency}`.
mend: >-
  No automatic fix: latency budgets and link costs are design decisions.
bad: |
  momlint: 1
  brokers: {1: , 2: {processing_ms: 2}, 3: }
  links:
    - {between: [1, 2], latency_ms: 5}
    - {between: [2, 3], latency_ms: 5}
  topics:
    weather: {publishers: [1], subscribers: [3], max_latency_ms: 11}
good: |
  momlint: 1
  brokers: {1: , 2: {processing_ms: 2}, 3: }
  links:
    - {between: [1, 2], latency_ms: 5}
    - {between: [2, 3], latency_ms: 5}
  topics:
    weather: {publishers: [1], subscribers: [3], max_latency_ms: 12}
