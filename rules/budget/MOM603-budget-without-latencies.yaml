code: MOM603
id: budget-without-latencies
title: A route with a latency limit may take a link without a latency
severity: warning
since: "0.4.0"
reported_by:
  - rules/bridged/deliveries/requirements.py
  - rules/failures.py
  - rules/routed/missing_settings.py
traits:
  budget_measures: [latency]
verdict:
  fault: budget without latencies
  faults: budgets without latencies
  doubts: [budgets]
why: >-
  momlint adds up the latencies of a route's links. If one of them has no `latency_ms`, the sum is unknown, and so
  `max_latency_ms` is not proved. The rule covers every path that the route may take: in a failure that the limit
  applies to, over another uplink, or in a tie between equally short paths. Other links need no latency.
  A route or gateway that NATS servers discover has an unknown latency too.
remedy: >-
  Give each link that the finding names a `latency_ms`. Write `latency_ms: 0` for a link whose latency is
  negligible. Add a discovered link to `links`.
mend: >-
  No automatic fix: the latencies depend on your network.
bad: |
  momlint: 1
  brokers: [oslo, bern]
  links: [[oslo, bern]]
  topics:
    prices: {publishers: [oslo], subscribers: [bern], max_latency_ms: 20}
good: |
  momlint: 1
  brokers: [oslo, bern]
  links: [{between: [oslo, bern], latency_ms: 12}]
  topics:
    prices: {publishers: [oslo], subscribers: [bern], max_latency_ms: 20}
