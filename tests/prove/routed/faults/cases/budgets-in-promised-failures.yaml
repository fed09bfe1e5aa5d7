# If link a--b fails, delivery takes 2 hops and 200 ms.
momlint: 1
brokers: {a: , b: , c: }
links:
  - {between: [a, b], latency_ms: 1}
  - {between: [b, c], latency_ms: 100}
  - {between: [a, c], latency_ms: 100}
topics:
  t: {publishers: [a], subscribers: [b], max_hops: 1, max_latency_ms: 50}
failures:
  tolerate: {links: 1}
# expect: MOM602 9:42
# expect: MOM601 9:55
