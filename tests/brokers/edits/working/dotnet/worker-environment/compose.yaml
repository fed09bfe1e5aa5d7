services:
  till:
    build: ./till
    environment:
      Kafka__ClientId: till
