code: MOM506
id: scenario-cuts-off-broker
title: A failure scenario cuts off a working publisher or subscriber
severity: error
since: "0.4.0"
reported_by:
  - rules/failures.py
  - rules/routed/failures.py
traits:
  runs_per_service_level: true
  symptoms: [loss]
  explains_accepting_cut: true
  reports_only_cuts: true
  is_about_one_colour: true
verdict:
  fault: scenario without a path
  faults: scenarios without a path
  doubts: [fault-tolerance]
  accepted_as: accepted-exemptions
  withdrawn_by: [more-routes]
why: >-
  Both ends of a required route are up in the scenario, but no chain of working links joins them. No routing can deliver
  its messages. A route whose own broker is down is exempt. MOM502 reports the scenario instead if `tolerate`
  covers it, and MOM503 if it leaves no route at all. The rule skips the scenarios that `momlint plan` added.
  A scenario requires delivery while it lasts, even for a `durable` topic. To require only that messages wait while one
  link is down, use `durable` without a scenario.
remedy: >-
  Add a link or a standby address around the failure. If you expect the cut, ignore this rule for the scenario, or
  lower its severity. The verdict can then be `Proved`, and it names the exempt routes.
mend: >-
  No automatic fix: momlint cannot know which links you can add.
bad: |
  momlint: 1
  brokers: [oslo, bern, riga]
  links: [[oslo, bern], [bern, riga], [riga, oslo]]
  topics:
    prices: {publishers: [oslo], subscribers: [bern, riga]}
  colours:
    green: []
    red: [oslo--bern, bern--riga]
good: |
  momlint: 1
  brokers: [oslo, bern, riga]
  links: [[oslo, bern], [bern, riga], [riga, oslo]]
  topics:
    prices: {publishers: [oslo], subscribers: [bern, riga]}
  colours:
    green: []
    red: [oslo--bern]
