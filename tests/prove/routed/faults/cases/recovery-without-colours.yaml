# The recovery routes refer to colours, but none are declared.
momlint: 1
brokers: {a: , b: }
links:
  - {between: [a, b]}
failures:
  recovery:
    a: [{to: b, via: b, colours: []}]
# expect: MOM102 7:3
