# Both directions refute the specification. The finding shows 1 to 2, because pairs are sorted by source.
momlint: 1
brokers: {1: , 2: }
links:
  - {between: [1, 2]}
specs:
  - {name: x, ltl: src = dest}
# expect: MOM701 7:20
