code: MOM202
id: topic-without-publisher
title: A topic has no publishers
severity: warning
since: "0.1.0"
reported_by:
  - rules/structure.py
verdict:
  fault: topology error
  unaffected: The topic requires no delivery.
why: >-
  The topic's subscribers never receive a message. Either the topic is unused, or its publishers are missing from the
  file.
remedy: >-
  List the publishing brokers under `publishers`, or remove the topic.
mend: >-
  No automatic fix: momlint cannot know which clients publish.
bad: |
  momlint: 1
  brokers: {1: , 2: , 3: }
  links:
    - {between: [1, 2]}
    - {between: [2, 3]}
  topics:
    weather: {publishers: [], subscribers: [3]}
good: |
  momlint: 1
  brokers: {1: , 2: , 3: }
  links:
    - {between: [1, 2]}
    - {between: [2, 3]}
  topics:
    weather: {publishers: [1], subscribers: [3]}
