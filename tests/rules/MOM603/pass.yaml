momlint: 1
brokers: [oslo, bern]
links: [{between: [oslo, bern], latency_ms: 12}]
topics:
  prices: {publishers: [oslo], subscribers: [bern], max_latency_ms: 20}
