# The binding uses a wildcard, but an Exchange without a `type` is direct.
apiVersion: rabbitmq.com/v1beta1
kind: RabbitmqCluster
metadata: {name: shop}
---
apiVersion: rabbitmq.com/v1beta1
kind: Exchange
metadata: {name: orders}
spec:
  name: orders
  rabbitmqClusterReference: {name: shop}
---
apiVersion: rabbitmq.com/v1beta1
kind: Queue
metadata: {name: billing}
spec:
  name: billing
  durable: true
  rabbitmqClusterReference: {name: shop}
---
apiVersion: rabbitmq.com/v1beta1
kind: Binding
metadata: {name: billing}
spec:
  source: orders
  destination: billing
  destinationType: queue
  routingKey: order.*
  rabbitmqClusterReference: {name: shop}
