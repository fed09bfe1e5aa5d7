momlint: 1
brokers:
  hq:
  spare:
  "hub-{i}": {for_each: {i: [a, b]}}
  "store-{store}": {for_each: stores.csv, transit: false}
links:
  - {between: [hq, "hub-*"], latency_ms: 5}
  - {for_each: stores.csv, between: ["store-{store}", "hub-*"], latency_ms: "{line_ms}"}
topics:
  prices: {publishers: [hq], subscribers: ["store-*"], max_latency_ms: 12}
  sales: {publishers: ["store-*"], subscribers: [hq]}
failures:
  tolerate: [{links: 1}, {brokers: 1, among: ["hub-*"]}]
colours:
  green: []
  red: [hub-a, hub-b]
  accepted: [store-1--hub-a, store-1--hub-b]  # momlint: ignore[MOM506]
