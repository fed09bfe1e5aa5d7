momlint: 1
brokers:
  hq:
  "hub-{i}": {for_each: {i: [a, b]}}
  "store-{n}": {for_each: {n: 1..3}, transit: false}
links:
  - {between: [hq, "hub-*"], latency_ms: 5}
  - {between: ["store-*", "hub-*"], latency_ms: 10}
topics:
  prices: {publishers: [hq], subscribers: ["store-*"], max_latency_ms: 20}
  sales: {publishers: ["store-*"], subscribers: [hq]}
failures:
  tolerate: [{links: 1}, {brokers: 1, among: ["hub-*"]}]
