momlint: 1
brokers: {office: , east: , west: , mill: {transit: false}}
links: [[office, east], [office, west], [mill, east], [mill, west]]
routing: {product: zenoh}
topics:
  flour: {publishers: [office], subscribers: [mill]}
failures: {tolerate: single-link}
# expect: MOM308 3:41-3:53
