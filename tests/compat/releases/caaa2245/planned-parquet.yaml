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
    10: [store-4--hub-a]
    11: [store-4--hub-b]
    12: [store-5--hub-a]
    13: [store-5--hub-b]
    14: [store-6--hub-a]
    15: [store-6--hub-b]
    16: [store-7--hub-a]
    17: [store-7--hub-b]
    18: [store-8--hub-a]
    19: [store-8--hub-b]
    20: [store-9--hub-a]
    21: [store-9--hub-b]
    22: [store-10--hub-a]
    23: [store-10--hub-b]
    24: [store-11--hub-a]
    25: [store-11--hub-b]
    26: [store-12--hub-a]
    27: [store-12--hub-b]
    28: [hub-a]
    29: [hub-b]
  recovery: {file: routes.parquet}
  planned:
    network: "d15e5af3e19e"
    added: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29]
