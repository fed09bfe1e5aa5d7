code: MOM511
id: relay-without-location
title: A route depends on a broker without a zone or site
severity: warning
since: "0.12.0"
reported_by:
  - rules/failures.py
  - rules/routed/missing_settings.py
verdict:
  fault: relay without a location
  faults: relays without a location
  doubts: [fault-tolerance]
why: >-
  `zones` and `sites` in `tolerate` fail the brokers with one label together. A broker without that label would never
  fail, although it runs somewhere. If it relays a required message, or takes over the clients of another broker, the
  route is not proved. A broker that only publishes or subscribes needs no label. Nor does a bridged relay without
  which the requirements hold.
remedy: >-
  Give the broker its `zone` or `site`. If it shares none with another broker, give it a name of its own.
mend: >-
  No automatic fix: momlint cannot know where the broker runs.
bad: |
  momlint: 1
  brokers: {office: {site: leeds}, east: {site: york}, west: {}, shop: {site: hull}}
  links: [[office, east], [office, west], [east, shop], [west, shop]]
  topics:
    prices: {publishers: [office], subscribers: [shop]}
  failures:
    tolerate: {sites: 1}
good: |
  momlint: 1
  brokers: {office: {site: leeds}, east: {site: york}, west: {site: bath}, shop: {site: hull}}
  links: [[office, east], [office, west], [east, shop], [west, shop]]
  topics:
    prices: {publishers: [office], subscribers: [shop]}
  failures:
    tolerate: {sites: 1}
