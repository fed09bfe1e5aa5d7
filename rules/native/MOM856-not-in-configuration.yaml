code: MOM856
id: not-in-configuration
title: The brokers' configuration does not confirm a link or setting
severity: warning
since: "0.6.0"
reported_by:
  - deployments/designs/compose.py
  - deployments/designs/link_settings.py
  - deployments/designs/links.py
  - deployments/designs/written_bases.py
  - deployments/designs/written_links.py
  - run/inputs.py
traits:
  compares_with_design: true
verdict:
  fault: unconfirmed link or setting
  faults: unconfirmed links or settings
  doubts: [links, delivery]
  obstacle: the brokers' configuration does not confirm the topology file
  by_reason:
    written-setting-not-in-files:
      doubts: [links, delivery, forbidden-delivery, loop-freedom, duplicate-freedom]
    design-link-not-compared:
      uncertain: true
      doubts: [design-conformance]
    written-files-not-compared:
      doubts: [design-conformance]
    unusable-list:
      doubts: [design-conformance]
    design-is-missing:
      unaffected: The files are checked alone.
why: >-
  The topology file adds a link between two brokers whose configuration has none, or overrides their `transit` or
  `guard`. momlint checks the network as it is written, so a proof would not be about the running brokers. With
  `design: true`, the rule reports a setting that momlint cannot compare. It also reports a folder of
  `momlint render` whose design is missing, or that cannot be compared with it.
remedy: >-
  Add the link to the configuration, or remove it from the topology file. If the link is made at run time, or something
  else enforces the setting, add `assumed: true` to the link or the broker. The verdict then names it.
mend: >-
  No automatic fix: the files do not show what happens at run time.
bad: |
  ==> mill.conf <==
  listener 1883
  allow_anonymous true
  connection up
  address office:1883
  topic flour/# out 1

  ==> office.conf <==
  listener 1883
  allow_anonymous true

  ==> topology.yaml <==
  momlint: 1
  deployment: .
  links:
    - {from: office, to: mill, topics: [{filter: "orders/#"}]}
  topics:
    "orders/#": {publishers: [office], subscribers: [mill]}
good: |
  ==> mill.conf <==
  listener 1883
  allow_anonymous true
  connection up
  address office:1883
  topic flour/# out 1
  topic orders/# in 1
