momlint: 1
brokers: {a: , b: , c: }
routing: {protocol: relay}
links:
  - {from: a, to: b, topics: [{filter: "private/#", deny: true}, {filter: "+/temp", add: a/}]}
  - {from: b, to: c, topics: [{filter: "a/+/+", strip: a/, add: site/}]}
  - {from: c, to: a}
---
momlint: 1
brokers: {a: , b: }
routing: {protocol: relay}
links: [{between: [a, b], topics: [{filter: "unused/#"}]}, {from: a, to: b}]
publications: [{at: a, filter: "orders/#"}]
