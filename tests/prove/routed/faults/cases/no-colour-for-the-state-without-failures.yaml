# The tables loop in normal operation, which has no colour.
momlint: 1
brokers: {a: , b: , c: , d: }
links:
  - {between: [a, b]}
  - {between: [b, c]}
  - {between: [a, d]}
topics:
  t: {publishers: [a], subscribers: [c]}
routing:
  protocol: tables
  tables:
    a: {b: [c]}
    b: {a: [c]}
failures:
  colours:
    night: [a--d]
# expect: MOM302 14:9
