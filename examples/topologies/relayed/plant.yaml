# Two sites forward to a hub, each under its own prefix. The cloud subscribes to both.
momlint: 1
brokers: {north: , south: , hub: , cloud: }
routing: {protocol: relay, syntax: mqtt, guard: {split_horizon: connection}}
links:
  - {from: north, to: hub, topics: [{filter: "plant/#", add: north/}]}
  - {from: south, to: hub, topics: [{filter: "plant/#", add: south/}]}
  - {from: hub, to: cloud, topics: [{filter: "+/plant/#"}]}
publications:
  - {at: north, filter: "plant/#"}
  - {at: south, filter: "plant/#"}
subscriptions:
  - {at: cloud, filter: "+/plant/#"}
