name: shop

x-kafka-env: &kafka-env
  CLUSTER_ID: q1Sh9_ISia_zwGINzRvyQg
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LISTENERS: INTERNAL://:29092,CONTROLLER://:9093,HOST://:9092
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 3
  KAFKA_LOG_DIRS: /var/lib/kafka/data

x-kafka: &kafka
  image: apache/kafka:${KAFKA_VERSION:-3.9.0}
  restart: unless-stopped
  healthcheck:
    test: /opt/kafka/bin/kafka-broker-api-versions.sh --bootstrap-server localhost:29092
    interval: 10s

services:
  kafka-1:
    <<: *kafka
    ports: ["127.0.0.1:19094:9092"]
    volumes: [kafka-1:/var/lib/kafka/data]
    environment:
      <<: *kafka-env
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-1:29092,HOST://localhost:19094
  kafka-2:
    <<: *kafka
    ports: ["127.0.0.1:29094:9092"]
    volumes: [kafka-2:/var/lib/kafka/data]
    environment:
      <<: *kafka-env
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-2:29092,HOST://localhost:29094
  kafka-3:
    <<: *kafka
    ports: ["127.0.0.1:39094:9092"]
    volumes: [kafka-3:/var/lib/kafka/data]
    environment:
      <<: *kafka-env
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-3:29092,HOST://localhost:39094

  kafka-init:
    image: apache/kafka:${KAFKA_VERSION:-3.9.0}
    depends_on:
      kafka-1: {condition: service_healthy}
    volumes: [./kafka/create-topics.sh:/create-topics.sh:ro]
    entrypoint: [bash, /create-topics.sh]

  orders:
    build: services/orders
    depends_on:
      kafka-init: {condition: service_completed_successfully}
    environment:
      SPRING_KAFKA_BOOTSTRAP_SERVERS: kafka-1:29092,kafka-2:29092,kafka-3:29092
      SPRING_KAFKA_PRODUCER_ACKS: all
      ORDERS_TOPIC: orders.created

  payments:
    build: services/payments
    depends_on:
      kafka-init: {condition: service_completed_successfully}
    environment:
      KAFKA_BROKERS: kafka-1:29092,kafka-2:29092,kafka-3:29092
      KAFKA_GROUP_ID: payments
      KAFKA_INPUT_TOPIC: orders.created
      KAFKA_OUTPUT_TOPIC: payments.settled

  notifier:
    build: services/notifier
    depends_on:
      kafka-init: {condition: service_completed_successfully}
    environment:
      KAFKA_BOOTSTRAP_SERVERS: kafka-1:29092,kafka-2:29092,kafka-3:29092
      KAFKA_GROUP_ID: notifier
      KAFKA_TOPICS: orders.created,payments.settled

volumes:
  kafka-1:
  kafka-2:
  kafka-3:
