apiVersion: apps/v1
kind: Deployment
metadata:
  name: billing
spec:
  selector:
    matchLabels: {app: billing}
  template:
    metadata:
      labels: {app: billing}
    spec:
      containers:
        - name: billing
          image: shop/billing:1.4
          env:
            - {name: KAFKA_BOOTSTRAP_SERVERS, value: "shop-kafka-bootstrap:9092"}
            - {name: KAFKA_CONSUMER_TOPIC, value: orders}
            - {name: KAFKA_GROUP_ID, value: billing}
            - name: KAFKA_PASSWORD
              valueFrom:
                secretKeyRef: {name: billing, key: password}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata:
  name: billing
  labels: {strimzi.io/cluster: shop}
spec:
  authentication: {type: scram-sha-512}
  authorization:
    type: simple
    acls:
      - resource: {type: topic, name: orders}
        operations: [Read]
      - resource: {type: group, name: billing}
        operations: [Read]
