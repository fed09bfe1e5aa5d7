code: MOM103
id: duplicate-key
title: A key or a name is declared twice
severity: error
since: "0.1.0"
reported_by:
  - model/topology/resolution/context.py
  - model/topology/short_forms/broker_ranges.py
  - model/topology/short_forms/list_selectors.py
  - model/topology/short_forms/members.py
  - model/topology/short_forms/shapes.py
  - rules/interface.py
  - source/yaml_parser.py
traits:
  invalidates_correction: true
verdict:
  fault: input error
  doubts: all
why: >-
  Most YAML parsers silently keep only the last of two equal keys, so one of the declarations has no effect.
remedy: >-
  Remove or rename one declaration. momlint uses the first. Combine two merge keys as `<<: [*a, *b]`.
mend: >-
  No automatic fix: momlint cannot know which declaration is correct.
bad: |
  momlint: 1
  brokers: {1: , 2: }
  links:
    - {between: [1, 2]}
  topics:
    weather: {publishers: [1], subscribers: [2]}
    weather: {publishers: [2], subscribers: [1]}
good: |
  momlint: 1
  brokers: {1: , 2: }
  links:
    - {between: [1, 2]}
  topics:
    weather: {publishers: [1], subscribers: [2]}
    storms: {publishers: [2], subscribers: [1]}
