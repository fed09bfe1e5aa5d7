momlint: 1
brokers: {1: , 2: , 3: }
links:
  - {between: [1, 2]}
  - {between: [2, 3]}
  - {between: [3, 1]}
topics:
  weather: {publishers: [1], subscribers: [3]}
failures:
  colours: {a: [1], b: [1, 2--3]}
  takeover: {1: 3}
