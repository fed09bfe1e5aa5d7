# An empty section must not hide the loop or the isolated broker c.
momlint: 1
brokers: {a: , b: , c: }
links:
  - {between: [a, b]}
topics:
  t: {publishers: [a], subscribers: [b, c]}
routing:
  protocol: tables
  tables:
    a: {a: [b]}
failures:
  colours: {}
# expect: MOM203 3:21
# expect: MOM301 7:41
# expect: MOM302 11:9
