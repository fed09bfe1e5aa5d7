momlint: 1
routing: {product: mosquitto}
brokers: [hub, standby, edge-1, edge-2]
links:
  - {from: edge-1, to: hub, topics: ["alarms/#", "retired/#"]}
  - {from: edge-2, to: hub, alternatives: {hub: [standby]}, topics: ["alarms/#"]}
  - {from: hub, to: edge-1, topics: ["comands/#"]}
  - {from: hub, to: edge-2, topics: ["commands/#", "old/#"]}  # momlint: ignore[MOM805]
topics:
  alarms/fire: {publishers: ["edge-*"], subscribers: [hub], never: [standby]}
  commands/reset: {publishers: [hub], subscribers: ["edge-*"]}
failures:
  tolerate: {links: 1}
