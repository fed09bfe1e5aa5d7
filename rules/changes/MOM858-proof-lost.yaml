code: MOM858
id: proof-lost
title: A change loses a proof
severity: error
since: "0.8.0"
file: topology.yaml
verdict:
  fault: lost proof
  unaffected: The verdict already has the state of each requirement.
why: >-
  A requirement or a property held in the base, is still stated, and no longer holds. The warnings and gaps that withhold
  the proof then become errors, and keep their own codes. This rule has a finding only if there is no such warning or gap.
  Only `check --base` runs this rule.
remedy: >-
  Restore what the check needs, or remove the requirement. To accept one loss, suppress its finding in the same change.
  Ignoring this rule turns the whole comparison of proofs off, and its severity applies to every finding that it raises.
mend: >-
  No automatic fix: the files do not show whether the loss is intended.
base: |
  momlint: 1
  brokers: [shop, depot]
  links: [[shop, depot]]
  topics:
    orders: {publishers: [shop], subscribers: [depot]}
bad: |
  momlint: 1
  brokers: [shop, depot]
  links: [[shop, depot]]
  topics:
    orders: {publishers: [shop], subscribers: []}
good: |
  momlint: 1
  brokers: [shop, depot]
  links: [[shop, depot]]
  topics:
    orders: {publishers: [shop], subscribers: [depot, shop]}
