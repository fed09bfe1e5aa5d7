code: MOM819
id: forbidden-delivery
title: A message reaches a broker that it must never reach
severity: error
since: "0.2.0"
why: >-
  `never` keeps a topic inside a site or away from a third party. A wide link filter forwards such messages silently,
  and a remapping can hide them under another name.
remedy: >-
  Narrow the filter of the last link on the path, or remove the broker from `never`.
mend: >-
  No automatic fix: momlint cannot know which other topics the link must keep forwarding.
bad: |
  momlint: 1
  brokers: {line: , cloud: }
  routing: {protocol: relay, syntax: mqtt}
  links:
    - {from: line, to: cloud, topics: [{filter: "#"}]}
  topics:
    "telemetry/#": {publishers: [line], subscribers: [cloud]}
    "recipe/#": {publishers: [line], never: [cloud]}
good: |
  momlint: 1
  brokers: {line: , cloud: }
  routing: {protocol: relay, syntax: mqtt}
  links:
    - {from: line, to: cloud, topics: [{filter: "telemetry/#"}]}
  topics:
    "telemetry/#": {publishers: [line], subscribers: [cloud]}
    "recipe/#": {publishers: [line], never: [cloud]}
