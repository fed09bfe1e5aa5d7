# The path a, b, c costs 2.00000000000000001 and takes 0.30000000000000000001 ms. Excess digits are rejected.
momlint: 1
brokers: {a: , b: , c: }
links:
  - {between: [a, b], cost: 1.00000000000000001, latency_ms: 0.10000000000000000001}
  - {between: [b, c], cost: 1, latency_ms: 0.2}
  - {between: [a, c], cost: 2}
topics:
  t: {publishers: [a], subscribers: [c], max_latency_ms: 0.3}
routing:
  protocol: tables
  tables:
    a: {b: [c, b]}
    b: {a: [a], c: [c]}
    c: {a: [a], b: [b]}
# expect: MOM102 5:29
# expect: MOM102 5:62
