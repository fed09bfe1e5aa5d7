# The six brokers of topology.yaml, with the wildcard rows of the published routing table (docs/sources.md).
# A pattern that matches no broker's name selects brokers by their address.
#
#   1       5
#    \     /
#     2---4
#    /     \
#   3       6
momlint: 1
name: wildcard-rows
brokers:
  1: {address: 2.0.0.1}
  2: {address: 2.0.1.1}
  3: {address: 2.0.0.2}
  4: {address: 1.0.1.2}
  5: {address: 1.0.0.1}
  6: {address: 1.0.0.2}
links: [[1, 2], [2, 3], [2, 4], [4, 5], [4, 6]]
topics:
  A: {publishers: [1], subscribers: [2, 5]}
  B: {publishers: [3], subscribers: [4]}
  C: {publishers: [5], subscribers: [1, 6]}
  D: {publishers: [6], subscribers: [3]}
routing:
  protocol: tables
  tables:                      # broker → next hop → destinations
    "2.0.0.*": {2: ["*"]}      # brokers 1 and 3 have only a default route
    2:
      4: ["1.0.*.*"]
      "2.0.*.*": ["2.0.*.*"]   # each of these destinations is its own next hop
    "1.0.0.*": {4: ["*"]}
    4:
      2: ["2.0.*.*"]
      "1.0.*.*": ["1.0.*.*"]
