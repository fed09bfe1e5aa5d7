momlint: 1
brokers: {office: , east: , west: , mill: {transit: false}}
links: [[office, east], [office, west], [mill, east], [mill, west], [east, west]]
routing: {product: zenoh}
topics:
  flour: {publishers: [office], subscribers: [mill]}
failures: {tolerate: single-link}
