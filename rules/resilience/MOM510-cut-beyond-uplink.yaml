code: MOM510
id: cut-beyond-uplink
title: A failure cuts the route of an unprotected broker beyond its uplink
severity: warning
since: "0.6.0"
verdict:
  fault: cut beyond an uplink
  faults: cuts beyond an uplink
  doubts: [fault-tolerance]
  withdrawn_by: [more-routes]
why: >-
  `failures.unprotected` accepts that a site loses its uplink or its hub. In this tolerated failure the site keeps both,
  and the network behind them has no path. No route between protected brokers shows that, so momlint withholds the
  proof. The rule reports one failure at a time. It does not follow clients that fail over, and it may miss a
  combination of failures, or a failure in a large bridged topology.
remedy: >-
  Add a path that avoids the failed elements. If the hub may be cut off together with its sites, list it too.
mend: >-
  No automatic fix: momlint cannot know where another link is possible.
bad: |
  momlint: 1
  brokers: [office, east, west, kiosk]
  links: [[office, east], [east, west], [kiosk, east]]
  topics:
    sales: {publishers: [kiosk], subscribers: [office]}
  failures:
    tolerate: single-link
    unprotected: [kiosk]
good: |
  momlint: 1
  brokers: [office, east, west, kiosk]
  links: [[office, east], [office, west], [east, west], [kiosk, east]]
  topics:
    sales: {publishers: [kiosk], subscribers: [office]}
  failures:
    tolerate: single-link
    unprotected: [kiosk]
