services:
  till:
    build: ./till
    command: ["--spring.rabbitmq.virtual-host=shop"]
    environment:
      - SPRING_RABBITMQ_HOST=rabbitmq
      - SPRING_RABBITMQ_USERNAME=till
      - RABBIT_PASSWORD=till-example
