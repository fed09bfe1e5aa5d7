momlint: 1
deployment: deploy
design: true
routing: {product: nats}
brokers:
  control:
  "field-{field}": {for_each: {field: [dune, mesa]}}
  "well-{well}": {for_each: wells.csv}
links:
  - {between: ["field-*", control], kind: leaf, latency_ms: 10}
  - {for_each: wells.csv, between: ["well-{well}", "field-{field}"], kind: leaf, latency_ms: "{uplink_ms}"}
topics:
  "pressure.>": {publishers: ["well-*"], subscribers: [control], max_latency_ms: 60}
  "valves.>": {publishers: [control], subscribers: ["well-*"]}
