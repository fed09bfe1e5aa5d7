code: MOM308
id: unsafe-uplink
title: A working uplink loses messages or exceeds a budget
severity: error
since: "0.6.0"
yields_to:
  MOM302: [row]
  MOM303: [row, entry]
  MOM403: [row]
  MOM405: [entry]
  MOM502: [fixed-routes]
  MOM601: [budget]
  MOM602: [budget]
reported_by:
  - rules/routed/routes.py
  - rules/routed/uplinks.py
traits:
  runs_per_service_level: true
  finds_loops_across_levels: true
  names_all_violating_topics: true
  symptoms: [loss, delay]
verdict:
  fault: unsafe uplink
  refutes: [delivery]
  withdrawn_by: [more-routes, wider-filters]
  by_reason:
    uplink-loses-message-after-failure:
      refutes: [fault-tolerance]
    uplink-exceeds-budget:
      refutes: [budgets]
    uplink-tie-exceeds-budget:
      refutes: []
      doubts: [budgets]
    uplink-tie-loses-message:
      refutes: []
      doubts: [delivery]
why: >-
  With `uplinks: one`, a broker with `transit: false` keeps its uplink until that link or its hub fails. It does not
  notice a failure behind the hub, and it does not return to a better uplink. Qpid edge routers and Zenoh clients behave
  so. Delivery and budgets must therefore hold over each working uplink. Between the hubs, a message follows the routes
  for the hub of its destination. The rule also reports a loss or an exceeded budget on only one of several equally
  short paths between the hubs.
remedy: >-
  Link the hubs of the broker to each other, so that each of them reaches the rest of the network. In a table, name the
  hubs and not the edge. For a budget, shorten the path over the slowest uplink, or raise the budget.
mend: >-
  No automatic fix: a new link needs a real connection.
bad: |
  momlint: 1
  brokers: {office: , east: , west: , mill: {transit: false}}
  links: [[office, east], [office, west], [mill, east], [mill, west]]
  routing: {product: zenoh}
  topics:
    flour: {publishers: [office], subscribers: [mill]}
  failures: {tolerate: single-link}
good: |
  momlint: 1
  brokers: {office: , east: , west: , mill: {transit: false}}
  links: [[office, east], [office, west], [mill, east], [mill, west], [east, west]]
  routing: {product: zenoh}
  topics:
    flour: {publishers: [office], subscribers: [mill]}
  failures: {tolerate: single-link}
