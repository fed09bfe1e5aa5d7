# Six brokers with simulation settings. Broker 1 sends one packet per time unit to broker 3.
# The queues, rates, times, path 1-2-3 and detour 1-2-6-5-3 come from a published experiment (docs/sources.md).
# This example adds the two links of broker 4.
momlint: 1
name: six brokers
brokers: {1: , 2: , 3: , 4: , 5: , 6: }
links:
  - {between: [1, 2]}
  - {between: [2, 3]}
  - {between: [2, 6]}
  - {between: [6, 5]}
  - {between: [5, 3]}
  - {between: [1, 4]}
  - {between: [4, 2]}
topics:
  data: {publishers: [1], subscribers: [3]}
routing: {protocol: shortest-path}
failures: {tolerate: {links: 1}}
simulation:
  unit: s
  links: {rate_bits: 10000, buffer: 10}
  traffic:
    - {topic: data, packet_bits: 1000, interval: 1}
  pcrt: {heartbeat: 1, dead_after: 4, test_packets: 2, ack_timeout: 2}
  ospf: {hello: 1, dead_after: 4, spf_delay: 0.5, spf_hold: 1}
  rrl: {layers: 3}
