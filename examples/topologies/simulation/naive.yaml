momlint: 1
name: naive comparison of sequence numbers

# Sequence numbers wrap from 255 to 1. A broker that treats the larger number as newer then ignores all updates.
brokers: {1: , 2: , 3: }
links: [{between: [1, 2]}, {between: [1, 3]}, {between: [2, 3]}]
topics:
  weather: {publishers: [1], subscribers: [2, 3]}
failures:
  colours:
    none: []
    F(1,2): [1--2]
    F(1,3): [1--3]
    F(2,3): [2--3]
simulation:
  pcrt: {wrap: naive}
