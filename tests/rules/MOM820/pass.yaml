momlint: 1
brokers: {meter: , billing: }
routing: {protocol: relay, syntax: mqtt}
links:
  - {from: meter, to: billing, durable: true}
topics:
  "reading/#": {publishers: [meter], subscribers: [billing], durable: true}
