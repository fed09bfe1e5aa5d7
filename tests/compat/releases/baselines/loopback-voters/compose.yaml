services:
  bus:
    image: apache/kafka:3.9.0
    deploy:
      replicas: 3
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://bus:9092
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
  orders:
    image: shop/orders
    environment:
      KAFKA_BROKERS: bus:9092
  billing:
    image: shop/billing
    environment:
      KAFKA_BROKERS: bus:9092
