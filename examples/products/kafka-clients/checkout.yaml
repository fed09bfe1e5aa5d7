apiVersion: apps/v1
kind: Deployment
metadata:
  name: checkout
spec:
  selector:
    matchLabels: {app: checkout}
  template:
    metadata:
      labels: {app: checkout}
    spec:
      containers:
        - name: checkout
          image: shop/checkout:1.4
          env:
            - {name: KAFKA_BOOTSTRAP_SERVERS, value: "shop-kafka-bootstrap:9092"}
            - {name: KAFKA_PRODUCER_TOPIC, value: orders}
            - name: KAFKA_PASSWORD
              valueFrom:
                secretKeyRef: {name: checkout, key: password}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata:
  name: checkout
  labels: {strimzi.io/cluster: shop}
spec:
  authentication: {type: scram-sha-512}
  authorization:
    type: simple
    acls:
      - resource: {type: topic, name: orders}
        operations: [Write]
