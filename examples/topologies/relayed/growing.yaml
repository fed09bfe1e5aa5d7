# Like plant.yaml, but the hub also forwards to both sites. Messages loop, and the topic grows on each pass.
momlint: 1
brokers: {north: , south: , hub: , cloud: }
routing: {protocol: relay, syntax: mqtt, guard: {split_horizon: connection}}
links:
  - {from: north, to: hub, topics: [{filter: "plant/#", add: north/}]}
  - {from: south, to: hub, topics: [{filter: "plant/#", add: south/}]}
  - {from: hub, to: cloud, topics: [{filter: "+/plant/#"}]}
  - {from: hub, to: north, topics: [{filter: "#", add: plant/}]}
publications:
  - {at: north, filter: "plant/#"}
  - {at: south, filter: "plant/#"}
subscriptions:
  - {at: cloud, filter: "+/plant/#"}
