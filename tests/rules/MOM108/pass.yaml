momlint: 1
brokers: {1: , 2: , 3: }
links:
  - {between: [1, 2]}
  - {between: [2, 3]}
  - {between: [1, 3]}
failures:
  colours:
    1: []
    2: [2--3]
