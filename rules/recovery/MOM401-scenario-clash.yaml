code: MOM401
id: scenario-clash
title: A failure has two scenarios, or a scenario merges separate failures
severity: error
since: "0.1.0"
reported_by:
  - rules/routed/recovery.py
verdict:
  fault: scenario error
  doubts: [delivery]
why: >-
  A failure scenario, declared under `failures.colours`, selects the brokers' recovery routes. If one failure has two
  scenarios, brokers can react to it with different tables. If one scenario covers two failures, its routes must avoid
  both even when only one has occurred. Routes that heal without recovery tables may have such a scenario.
remedy: >-
  Give each failure exactly one scenario of its own. A combination counts as one failure if `tolerate` covers it.
mend: >-
  No automatic fix: momlint cannot know which scenario name your brokers use.
bad: |
  momlint: 1
  brokers: {1: , 2: , 3: }
  links:
    - {between: [1, 2]}
    - {between: [1, 3]}
    - {between: [2, 3]}
  failures:
    tolerate: single-link
    colours:
      1: []
      2: [1--2]
      3: [1--3]
      4: [2--3]
      5: [2--3]
    recovery:
      1:
        - {to: 2, via: 2, colours: [1, 3, 4, 5]}
        - {to: 3, via: 3, colours: [1, 2, 4, 5]}
        - {to: 2, via: 3, colours: [2]}
        - {to: 3, via: 2, colours: [3]}
      2:
        - {to: 1, via: 1, colours: [1, 3, 4, 5]}
        - {to: 1, via: 3, colours: [2]}
        - {to: 3, via: 3, colours: [1, 2, 3]}
        - {to: 3, via: 1, colours: [4, 5]}
      3:
        - {to: 1, via: 1, colours: [1, 2, 4, 5]}
        - {to: 2, via: 2, colours: [1, 2, 3]}
        - {to: 1, via: 2, colours: [3]}
        - {to: 2, via: 1, colours: [4, 5]}
good: |
  momlint: 1
  brokers: {1: , 2: , 3: }
  links:
    - {between: [1, 2]}
    - {between: [1, 3]}
    - {between: [2, 3]}
  failures:
    tolerate: single-link
    colours:
      1: []
      2: [1--2]
      3: [1--3]
      4: [2--3]
    recovery:
      1:
        - {to: 2, via: 2, colours: [1, 3, 4]}
        - {to: 3, via: 3, colours: [1, 2, 4]}
        - {to: 2, via: 3, colours: [2]}
        - {to: 3, via: 2, colours: [3]}
      2:
        - {to: 1, via: 1, colours: [1, 3, 4]}
        - {to: 1, via: 3, colours: [2]}
        - {to: 3, via: 3, colours: [1, 2, 3]}
        - {to: 3, via: 1, colours: [4]}
      3:
        - {to: 1, via: 1, colours: [1, 2, 4]}
        - {to: 2, via: 2, colours: [1, 2, 3]}
        - {to: 1, via: 2, colours: [3]}
        - {to: 2, via: 1, colours: [4]}
