code: MOM803
id: subscriber-out-of-reach
title: Published messages do not reach a subscriber
severity: error
since: "0.2.0"
why: >-
  Brokers report no error when a message misses a remote subscriber. The usual causes are a missing link, a low hop
  limit, a filter that does not match, or a remapped topic. This rule also reports a queue's consumer that a producer
  cannot reach, and an ActiveMQ network whose default TTL is too low.
remedy: >-
  Make the edit that the finding points to, such as a corrected word or direction. Otherwise widen a filter, raise a hop
  limit, add a link, or subscribe to the remapped topic.
mend: >-
  Corrects a misspelt word or a direction if only one such edit delivers the message. Otherwise it raises a hop limit,
  adds a filter, removes a deny entry, or makes a link two-way. It never adds a link or edits a requirement.
bad: |
  momlint: 1
  brokers: {edge: , hub: , cloud: }
  routing: {protocol: relay, syntax: mqtt}
  links:
    - {from: edge, to: hub, topics: [{filter: "plant/#"}]}
    - {from: hub, to: cloud, topics: [{filter: "office/#"}]}
  topics:
    plant/a: {publishers: [edge], subscribers: [cloud]}
    office/b: {publishers: [hub], subscribers: [cloud]}
    plant/c: {publishers: [edge], subscribers: [hub]}
good: |
  momlint: 1
  brokers: {edge: , hub: , cloud: }
  routing: {protocol: relay, syntax: mqtt}
  links:
    - {from: edge, to: hub, topics: [{filter: "plant/#"}]}
    - {from: hub, to: cloud, topics: [{filter: "plant/#"}]}
  topics:
    plant/a: {publishers: [edge], subscribers: [cloud]}
