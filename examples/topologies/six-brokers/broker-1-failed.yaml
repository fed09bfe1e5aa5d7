# The six brokers of topology.yaml after broker 1 fails.
# Its publisher moves to broker 2, so topic A goes from 2 to 2 and 5.
# Its subscriber moves to broker 3, so topic C goes from 5 to 3 and 6.
#
#   1       5
#    \     /
#     2---4
#    /     \
#   3       6
#
# The brokers recompute their routes after the failure, so no `recovery` routes are needed.
# Every link of a tree is a single point of failure, which `momlint check` reports as a note.
momlint: 1
name: split-failover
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
failures:
  colours:
    normal: []
    broker-1: [1]
  takeover:
    1: {publishers: 2, subscribers: 3}
