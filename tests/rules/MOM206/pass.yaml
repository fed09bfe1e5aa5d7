momlint: 1
brokers: [mill, silo, office]
links: [[mill, silo], [silo, office]]
routing: {product: nats}
