code: MOM307
id: tie-loses-message
title: An equally short next hop loses a message
severity: warning
since: "0.6.0"
yields_to:
  MOM302: [row]
  MOM303: [row]
  MOM304: [row]
  MOM502: [fixed-routes]
reported_by:
  - rules/routed/routes.py
traits:
  runs_per_service_level: true
  finds_loops_across_levels: true
verdict:
  fault: route that depends on a tie
  faults: routes that depend on a tie
  doubts: [delivery]
why: >-
  If several next hops have the lowest cost, momlint follows the one that comes first in `brokers`. A real broker may
  choose any of them. Another one can lead to a static route that returns or drops the message. With
  `after_failure: keep`, it can also lead to a failed link or broker. Delivery is proved only if every choice arrives,
  in every failure scenario and every failure that `tolerate` covers.
remedy: >-
  Correct or remove the static route, or let the brokers reroute after a failure. You can also break the tie with the
  `cost` of a link, and configure the brokers in the same way.
mend: >-
  No automatic fix: routes and link costs must match the configuration of the brokers.
bad: |
  momlint: 1
  brokers: [oslo, bern, lima, riga]
  links: [[oslo, bern], [oslo, lima], [bern, riga], [lima, riga]]
  routing:
    tables:
      lima: {oslo: [riga]}
  topics:
    prices: {publishers: [oslo], subscribers: [riga]}
good: |
  momlint: 1
  brokers: [oslo, bern, lima, riga]
  links: [[oslo, bern], [oslo, lima], [bern, riga], [lima, riga]]
  routing:
    tables:
      lima: {riga: [riga]}
  topics:
    prices: {publishers: [oslo], subscribers: [riga]}
