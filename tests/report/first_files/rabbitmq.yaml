momlint: 1
routing: {product: rabbitmq}
brokers:
  eu: {host: rabbit.eu.example, port: 5672, vhost: /orders, nodes: 3, region: eu}
  us: {host: rabbit.us.example, port: 5672, vhost: /orders, nodes: 3, region: us}
  shop1: {host: shop1, port: 5672}
  shop2: {host: shop2, port: 5672}
exchanges:
  orders: {type: topic, durable: true}
queues:
  billing: {type: quorum, bindings: ["orders.#"], broker: eu}
  audit: {type: quorum, bindings: ["#"], broker: us}
links:
  - {type: federation, upstream: eu, downstream: us, exchange: orders, max-hops: 1, ack-mode: on-confirm}
  - {type: federation, upstream: us, downstream: eu, exchange: orders, max-hops: 1, ack-mode: on-confirm}
  - {type: shovel, from: shop1, to: eu, src-queue: outbox, dest-exchange: orders}
  - {type: shovel, from: shop2, to: eu, src-queue: outbox, dest-exchange: orders}
topics:
  orders.created: {exchange: orders, routing_key: created, producers: [shop1, shop2], consumers: [eu, us], delivery: at-least-once}
  orders.paid: {exchange: orders, routing_key: paid, producers: [eu], consumers: [us], delivery: at-least-once, ttl: 60000}
failures:
  tolerate: {nodes: 1}
