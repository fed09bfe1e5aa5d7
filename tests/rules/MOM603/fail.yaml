momlint: 1
brokers: [oslo, bern]
links: [[oslo, bern]]
topics:
  prices: {publishers: [oslo], subscribers: [bern], max_latency_ms: 20}
# expect: MOM603 5:53-5:71
