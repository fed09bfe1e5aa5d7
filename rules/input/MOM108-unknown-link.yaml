code: MOM108
id: unknown-link
title: A failure scenario refers to a link that is not declared
severity: error
since: "0.1.0"
reported_by:
  - model/topology/resolution/scenarios.py
  - model/topology/resolution/unknown_names.py
traits:
  reports_undeclared_name: true
  invalidates_correction: true
verdict:
  fault: input error
  doubts: all
why: >-
  The failure scenario describes a failure that cannot happen, and the intended failure has no recovery routes.
remedy: >-
  Refer to a declared link by its `id` or as `a--b`.
mend: >-
  No automatic fix: momlint cannot know whether the name is wrong or the link is missing.
bad: |
  momlint: 1
  brokers: {1: , 2: , 3: }
  links:
    - {between: [1, 2]}
    - {between: [2, 3]}
  failures:
    colours:
      1: []
      2: [1--3]
good: |
  momlint: 1
  brokers: {1: , 2: , 3: }
  links:
    - {between: [1, 2]}
    - {between: [2, 3]}
    - {between: [1, 3]}
  failures:
    colours:
      1: []
      2: [1--3]
