# After failover from a to b, the publisher needs two hops to reach d, but only one is allowed.
momlint: 1
brokers: {a: {availability: 0.9}, b: , c: , d: }
links:
  - {between: [a, d]}
  - {between: [a, b]}
  - {between: [b, c]}
  - {between: [c, d]}
topics:
  t: {publishers: [a], subscribers: [d], max_hops: 1}
failures:
  colours: {n: [], x: [a]}
  takeover: {a: b}
# expect: MOM602 10:42
