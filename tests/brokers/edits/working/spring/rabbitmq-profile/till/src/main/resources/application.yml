spring:
  rabbitmq:
    host: localhost
    template:
      exchange: sales
      routing-key: order.created
---
spring:
  config:
    activate:
      on-profile: docker
  rabbitmq:
    addresses: "amqp://till:till-example@${broker.host}:5672/shop"
