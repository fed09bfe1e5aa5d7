momlint: 1
brokers: {line1: , line2: , hub: , cloud: }
routing: {protocol: relay}
links:
  - {from: line1, to: hub, topics: [{filter: "t/#", add: "f/1/"}, {filter: "a/#"}]}
  - {from: line2, to: hub, topics: [{filter: "t/#", add: "f/2/"}, {filter: "a/+"}]}
  - {from: hub, to: cloud, topics: [{filter: "f/2/#"}, {filter: "a/#"}]}
topics:
  "t/#": {publishers: ["line*"], subscribers: [hub], arrives_as: "f/+/t/#", max_hops: 1}
  "a/+": {publishers: ["line*"], subscribers: [hub, cloud]}
