# The second path between the hubs crosses a non-transit broker.
momlint: 1
brokers: {hub-1: , hub-2: , edge: {transit: false}}
links:
  - {between: [hub-1, hub-2]}
  - {between: [edge, hub-1]}
  - {between: [edge, hub-2]}
topics:
  t: {publishers: [hub-1], subscribers: [hub-2]}
failures:
  tolerate: {links: 1}
# expect: MOM502 11:3
