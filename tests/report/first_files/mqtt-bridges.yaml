momlint: 1
brokers:
  cloud: {type: mosquitto, port: 8883, persistence: true}
  gw1: {type: mosquitto, port: 1883, persistence: true}
  gw2: {type: mosquitto, port: 1883, persistence: true}
links:
  - {from: gw1, to: cloud, topic: "sensors/#", direction: out, qos: 1, remote_prefix: gw1/, cleansession: false}
  - {from: gw2, to: cloud, topic: "sensors/#", direction: out, qos: 1, remote_prefix: gw2/, cleansession: false}
  - {from: cloud, to: gw1, topics: ["cmd/gw1/#"], qos: 2, try_private: true}
  - {from: cloud, to: gw2, topics: ["cmd/gw2/#"], qos: 2, try_private: true, deduplicate: true}
devices:
  thermostat: {broker: gw1, publishes: [sensors/temp]}
topics:
  "sensors/#": {publishers: [thermostat, gw2], subscribers: [cloud], qos: 1, retain: true}
  "cmd/gw1/#": {publishers: [cloud], subscribers: [gw1], qos: 2, only: [gw1], max_latency: 200ms}
  "cmd/gw2/#": {publishers: [cloud], subscribers: [gw2], qos: 2, only: [gw2], max_latency: 200ms}
