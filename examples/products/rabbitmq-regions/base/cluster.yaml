apiVersion: rabbitmq.com/v1beta1
kind: RabbitmqCluster
metadata:
  name: rabbit
spec:
  replicas: 3
  service:
    type: LoadBalancer
  rabbitmq:
    additionalPlugins: [rabbitmq_federation]
