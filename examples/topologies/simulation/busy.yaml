# The network of six-brokers.yaml with five packets per second, which fill half of a link. All timers have their
# default values. At this rate, the losses show a difference of a fifth of a second between two protocols.
momlint: 1
name: six busy brokers
brokers: [1, 2, 3, 4, 5, 6]
links: [[1, 2], [2, 3], [2, 6], [6, 5], [5, 3], [1, 4], [4, 2]]
topics:
  data: {publishers: [1], subscribers: [3]}
failures: {tolerate: {links: 1}}
simulation:
  unit: s
  traffic:
    - {topic: data, packet_bits: 1000, interval: 0.2}
