momlint: 1
brokers: {office: , east: , west: , depot: , mill: {transit: false}}
links: [[office, east], [office, west], [east, west], [office, depot], [mill, east], [mill, west]]
routing: {product: qpid, after_failure: keep}
topics:
  flour: {publishers: [office], subscribers: [mill, east]}
colours: {green: [], red: [office--east]}
