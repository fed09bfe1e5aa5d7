apiVersion: rabbitmq.com/v1beta1
kind: Vhost
metadata: {name: freight}
spec:
  name: freight
  rabbitmqClusterReference: {name: rabbit}
---
apiVersion: rabbitmq.com/v1beta1
kind: Exchange
metadata: {name: parcels}
spec:
  name: parcels
  vhost: freight
  type: topic
  durable: true
  rabbitmqClusterReference: {name: rabbit}
---
apiVersion: rabbitmq.com/v1beta1
kind: Queue
metadata: {name: tracking}
spec:
  name: tracking
  vhost: freight
  type: quorum
  durable: true
  rabbitmqClusterReference: {name: rabbit}
---
apiVersion: rabbitmq.com/v1beta1
kind: Binding
metadata: {name: tracking-scans}
spec:
  vhost: freight
  source: parcels
  destination: tracking
  destinationType: queue
  routingKey: scanned.*
  rabbitmqClusterReference: {name: rabbit}
