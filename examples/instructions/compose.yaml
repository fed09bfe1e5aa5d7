services:
  depot:
    image: rabbitmq:4.2
  store:
    image: rabbitmq:4.2
