# The six brokers of topology.yaml with a wrong route. Broker 4 forwards messages for broker 5 to broker 6,
# which has no route to 5. Topic A, from 1 to 5, takes the path 1, 2, 4, 6 and stops there.
momlint: 1
name: six-brokers-misrouted
brokers:
  1: {address: 2.0.0.1}
  2: {address: 2.0.1.1}
  3: {address: 2.0.0.2}
  4: {address: 1.0.1.2}
  5: {address: 1.0.0.1}
  6: {address: 1.0.0.2}
links:
  - {between: [1, 2]}
  - {between: [2, 3]}
  - {between: [2, 4]}
  - {between: [4, 5]}
  - {between: [4, 6]}
topics:
  A: {publishers: [1], subscribers: [2, 5]}
  B: {publishers: [3], subscribers: [4]}
  C: {publishers: [5], subscribers: [1, 6]}
  D: {publishers: [6], subscribers: [3]}
routing:
  protocol: tables
  tables:                      # broker → next hop → destinations
    1:
      2: [2, 3, 4, 5, 6]
    2:
      1: [1]
      3: [3]
      4: [4, 5, 6]
    3:
      2: [1, 2, 4, 5, 6]
    4:
      2: [1, 2, 3]
      6: [5, 6]               # 5 belongs to next hop 5
    5:
      4: [1, 2, 3, 4, 6]
    6:
      4: [1, 2, 3, 4]         # no route to 5
