momlint: 1
brokers: [mill, silo, office]
links: [[mill, silo], [silo, office], [office, mill]]
routing: {product: nats}
# expect: MOM206 3:39-3:53
