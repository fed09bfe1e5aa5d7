# The route from a to c is correct. The unused route missing at b is reported once, at b's table.
momlint: 1
brokers: {a: , b: , c: }
links:
  - {between: [a, b]}
  - {between: [b, c]}
topics:
  t: {publishers: [a], subscribers: [b]}
failures:
  colours: {n: []}
  recovery:
    a:
      - {to: b, via: b, colours: [n]}
      - {to: c, via: b, colours: [n]}
    b:
      - {to: a, via: a, colours: [n]}
    c:
      - {to: a, via: b, colours: [n]}
      - {to: b, via: b, colours: [n]}
# expect: MOM306 15:5
