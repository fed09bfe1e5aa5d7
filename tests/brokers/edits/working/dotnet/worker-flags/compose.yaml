services:
  till:
    build: ./till
    command: --Kafka:BootstrapServers=${KAFKA_ADDRESS:-kafka:9092} --Kafka:ClientId till
    environment:
      DOTNET_ENVIRONMENT: Production
