momlint: 1
brokers: {office: , east: , west: , depot: , mill: {transit: false}}
links: [[office, east], [office, west], [east, west], [office, depot], [mill, east], [mill, west]]
routing:
  product: qpid
  tables:
    office: {depot: [east]}
topics:
  flour: {publishers: [office], subscribers: [mill]}
