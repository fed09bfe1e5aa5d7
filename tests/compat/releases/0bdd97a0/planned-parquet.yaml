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
  colours:
    1: []
    2: [hq--hub-a]
    3: [hq--hub-b]
    4: [store-1--hub-a]
    5: [store-1--hub-b]
    6: [store-2--hub-a]
    7: [store-2--hub-b]
    8: [store-3--hub-a]
    9: [store-3--hub-b]
    10: [hub-a]
    11: [hub-b]
  recovery: {file: routes.parquet}
  planned:
    network: "e13fe40bf6e1"
    added: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]
