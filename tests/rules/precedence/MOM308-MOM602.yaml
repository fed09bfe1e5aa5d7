momlint: 1
brokers: {office: , east: , west: , mill: {transit: false}}
links:
  - {between: [office, east], latency_ms: 5}
  - {between: [office, west], latency_ms: 5}
  - {between: [mill, east], latency_ms: 1}
  - {between: [mill, west], latency_ms: 20}
routing: {product: zenoh}
topics:
  flour: {publishers: [office], subscribers: [mill], max_hops: 1}
