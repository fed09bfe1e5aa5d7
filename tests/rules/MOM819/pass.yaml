momlint: 1
brokers: {line: , cloud: }
routing: {protocol: relay, syntax: mqtt}
links:
  - {from: line, to: cloud, topics: [{filter: "telemetry/#"}]}
topics:
  "telemetry/#": {publishers: [line], subscribers: [cloud]}
  "recipe/#": {publishers: [line], never: [cloud]}
