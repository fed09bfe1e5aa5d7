spring:
  application:
    name: till
  kafka:
    bootstrap-servers: ${KAFKA_BROKERS:localhost:29092}
    producer:
      acks: all
    template:
      default-topic: orders
