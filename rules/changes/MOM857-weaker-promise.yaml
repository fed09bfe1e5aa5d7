code: MOM857
id: weaker-promise
title: A topology promises less than it did in the base
severity: note
since: "0.6.0"
reported_by:
  - comparison/promises/check.py
verdict:
  fault: weaker promise
  unaffected: The proofs cover what the topology requires now.
why: >-
  A topology that requires less is still proved. A mistyped tag, a deleted row or a renamed include can therefore drop
  routes unnoticed. The rule also reports a looser budget, a lower `tolerate`, a dropped scenario or check, a new exception,
  a deleted `durable`, and an `arrives_as` or a specification that may require less. It reports a new setting or
  baseline entry that hides a lost proof, such as `fail-on = "never"`. The
  note is at the edited line or cell. A removed or narrowed `never` is an error if the topic now arrives there,
  because a leak cannot be taken back. Only `check --base` runs this rule.
remedy: >-
  Restore the requirement if the edit was a mistake. Otherwise do nothing. The note disappears once the base has the
  change. It fails the run only if the `severity` setting makes it an error. To accept a leak, add
  `# momlint: ignore[MOM857]` to the marked line in the same change.
mend: >-
  No automatic fix: only the author knows whether the change is meant to promise less.
base: |
  momlint: 1
  brokers: [oslo, bern, riga]
  links: [[oslo, bern], [bern, riga], [riga, oslo]]
  topics:
    prices: {publishers: [oslo], subscribers: [bern, riga]}
bad: |
  momlint: 1
  brokers: [oslo, bern, riga]
  links: [[oslo, bern], [bern, riga], [riga, oslo]]
  topics:
    prices: {publishers: [oslo], subscribers: [bern]}
good: |
  momlint: 1
  brokers: [oslo, bern, riga]
  links: [[oslo, bern], [bern, riga], [riga, oslo]]
  topics:
    prices: {publishers: [oslo], subscribers: [riga, bern]}
