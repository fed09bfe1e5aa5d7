momlint: 1
brokers: {office: , east: , west: , depot: , mill: {transit: false}}
links: [[office, east], [office, west], [east, west], [office, depot], [mill, east], [mill, west]]
routing:
  uplinks: one
  protocol: tables
  tables:
    office: {west: [west]}
topics:
  flour: {publishers: [office], subscribers: [mill, east]}
