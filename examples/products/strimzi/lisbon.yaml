apiVersion: kafka.strimzi.io/v1
kind: KafkaMirrorMaker2
metadata:
  name: into-lisbon
spec:
  replicas: 1
  target:
    alias: lisbon
    bootstrapServers: lisbon-kafka-bootstrap:9092
    groupId: mirror
    configStorageTopic: __mirror-config
    offsetStorageTopic: __mirror-offsets
    statusStorageTopic: __mirror-status
  mirrors:
    - source:
        alias: berlin
        bootstrapServers: berlin-kafka-bootstrap:9092
      topicsPattern: orders,stock
      sourceConnector:
        config:
          replication.policy.class: org.apache.kafka.connect.mirror.IdentityReplicationPolicy
