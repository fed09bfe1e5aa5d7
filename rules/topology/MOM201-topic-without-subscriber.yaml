code: MOM201
id: topic-without-subscriber
title: A topic has no subscribers
severity: warning
since: "0.1.0"
why: >-
  Messages published on the topic are never received. Either the topic wastes bandwidth, or its subscribers are
  missing from the file. In a bridged topology, this rule reports an entry of `publications` that reaches no
  subscription.
remedy: >-
  List the subscribing brokers under `subscribers`, or remove the topic. For a publication, correct the filters of the
  links on its path.
mend: >-
  No automatic fix: momlint cannot know which clients subscribe.
bad: |
  momlint: 1
  brokers: {1: , 2: , 3: }
  links:
    - {between: [1, 2]}
    - {between: [2, 3]}
  topics:
    weather: {publishers: [1], subscribers: []}
good: |
  momlint: 1
  brokers: {1: , 2: , 3: }
  links:
    - {between: [1, 2]}
    - {between: [2, 3]}
  topics:
    weather: {publishers: [1], subscribers: [3]}
