# Static tables do not change when link a--c fails, even if a colour describes that failure.
momlint: 1
brokers: {a: , b: , c: }
links:
  - {between: [a, b]}
  - {between: [b, c]}
  - {between: [a, c]}
topics:
  t: {publishers: [a], subscribers: [c]}
routing:
  protocol: tables
  tables:
    a: {c: [c]}
failures:
  tolerate: {links: 1}
  colours: {well: [], ab: [a--b], bc: [b--c], ac: [a--c]}
# expect: MOM502 15:3
