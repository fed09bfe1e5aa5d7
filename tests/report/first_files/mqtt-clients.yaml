momlint: 1
routing: mqtt
brokers: [cloud, a, b]
links:
  - {from: a, to: cloud, topics: [{pattern: "s/#", qos: 1, direction: out, prefix: a/}], latency: 20ms}
  - {from: b, to: cloud, topics: [{pattern: "s/#", qos: 1, direction: out, prefix: b/}], latency: 20ms, bandwidth: 1Mbps}
clients:
  sensor: {broker: a, publishes: [s/t]}
  dashboard: {broker: cloud, subscribes: ["s/#"]}
topics:
  s/t: {publisher: sensor, subscriber: dashboard}
