# The first link's id equals the second link's default name.
momlint: 1
brokers: {a: , b: , c: }
links:
  - {id: b--c, between: [a, b]}
  - {between: [b, c]}
topics:
  t: {publishers: [a], subscribers: [c]}
failures:
  colours: {well: [], x: [b--c], y: [c--b], z: [a--b]}
# expect: MOM105 6:15
# expect: MOM401 10:45
# expect: MOM503 10:23
# expect: MOM503 10:34
# expect: MOM503 10:45
