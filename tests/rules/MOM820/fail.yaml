momlint: 1
brokers: {meter: , billing: }
routing: {protocol: relay, syntax: mqtt}
links:
  - {from: meter, to: billing, durable: false}
topics:
  "reading/#": {publishers: [meter], subscribers: [billing], durable: true}
# expect: MOM820 5:5-5:47
