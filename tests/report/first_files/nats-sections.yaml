momlint: 1
product: nats
clusters:
  east: {servers: [e1, e2, e3], jetstream: true}
  west: {servers: [w1, w2, w3], jetstream: true}
gateways:
  - [east, west]
leafnodes:
  - {name: store-1, remote: east}
  - {name: store-2, remote: west}
accounts:
  APP: {exports: ["orders.>"]}
streams:
  ORDERS: {subjects: ["orders.>"], replicas: 3}
subjects:
  "orders.>": {publishers: [store-1, store-2], subscribers: [east]}
tolerate: {servers: 1}
