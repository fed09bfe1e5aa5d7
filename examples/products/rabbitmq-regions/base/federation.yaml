apiVersion: rabbitmq.com/v1beta1
kind: Federation
metadata: {name: other-region}
spec:
  name: other-region
  vhost: freight
  uriSecret: {name: upstream}
  maxHops: 1
  queueType: quorum
  rabbitmqClusterReference: {name: rabbit}
---
apiVersion: rabbitmq.com/v1beta1
kind: Policy
metadata: {name: federate-parcels}
spec:
  name: federate-parcels
  vhost: freight
  pattern: ^parcels$
  applyTo: exchanges
  definition:
    federation-upstream: other-region
  rabbitmqClusterReference: {name: rabbit}
