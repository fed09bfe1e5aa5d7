# Without topics, all pairs are checked. Broker f fails over to i, which h cannot reach.
momlint: 1
brokers: {h: , i: , f: }
links:
  - {from: i, to: h}
  - {between: [h, f]}
  - {between: [f, i]}
failures:
  colours:
    1: []
    2: [f]
  takeover: {f: i}
# expect: MOM409 12:14
# expect: MOM506 11:5
