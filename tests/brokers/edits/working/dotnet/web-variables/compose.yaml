services:
  till:
    build: ./till
    environment:
      - ASPNETCORE_ENVIRONMENT=Production
      - RabbitMq__Host=rabbitmq
      - RabbitMq__Username=till
      - RabbitMq__Password=till-example
