services:
  till:
    build: ./till
    environment:
      KAFKA_BROKERS: kafka:9092
