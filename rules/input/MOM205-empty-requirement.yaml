code: MOM205
id: empty-requirement
title: A requirement selects nothing to check
severity: warning
since: "0.6.0"
reported_by:
  - model/topology/empty_requirements.py
  - model/topology/short_forms/empty_entries.py
  - rules/labels.py
  - rules/premises.py
traits:
  must_hold_in_every_slice: true
verdict:
  fault: empty requirement
  doubts: all
  by_reason:
    impossible-premise:
      doubts: [specifications]
    unmet-premise:
      doubts: [specifications]
why: >-
  A topic, budget, `tolerate` item or `takeover` entry that selects nothing holds in every network. So does a key
  without a value, a specification whose premise no message meets, and a custom rule with a misspelt tag. Each would
  pass even if the property that you mean were broken, so momlint withholds the proof. A list of filters that only
  denies passes nothing, although the deny lists of products pass all other topics. `durable` checks nothing if its route
  crosses no link, and the entry has no `max_outage`, no tolerated restart and no tolerated loss of a replica.
  A design that is safer than it says gets only a note, and keeps its proof. That covers an item of `unprotected` that
  exempts no route, and the `takeover` of a cluster that survives every declared failure.
remedy: >-
  Correct the selectors, so that the entry has a route between two brokers, a forbidden broker, a failure or a
  failover target. Give each key a value, and end a list of denials with a filter for the other topics. Remove an entry
  that you do not need.
mend: >-
  No automatic fix: momlint cannot know what the entry should select.
bad: |
  momlint: 1
  brokers: [hub-a, hub-b, shop]
  links: [[hub-a, hub-b], [shop, "hub-*"]]
  topics:
    prices: {publishers: [hub-a], subscribers: [shop]}
  failures:
    tolerate: {brokers: 1, among: ["hub-*"]}
    takeover: {"hub-{i}": ["hub-{i}"]}
good: |
  momlint: 1
  brokers: [hub-a, hub-b, shop]
  links: [[hub-a, hub-b], [shop, "hub-*"]]
  topics:
    prices: {publishers: [hub-a], subscribers: [shop]}
  failures:
    tolerate: {brokers: 1, among: ["hub-*"]}
    takeover: {"hub-{i}": ["hub-*"]}
