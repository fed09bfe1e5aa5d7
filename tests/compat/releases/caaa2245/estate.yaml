momlint: 1
brokers:
  hq:
  "hub-{i}": {for_each: {i: [a, b]}}
  "store-{store}": {for_each: stores.csv, transit: false}
links:
  - {between: [hq, "hub-*"], latency_ms: 5}
  - {for_each: stores.csv, between: ["store-{store}", "hub-*"], latency_ms: "{line_ms}"}
topics:
  prices: {publishers: [hq], subscribers: ["store-*"], max_latency_ms: 20}
  sales: {publishers: ["store-*"], subscribers: [hq]}
failures:
  tolerate: [{links: 1}, {brokers: 1, among: ["hub-*"]}]
