services:
  depot:
    image: rabbitmq:4.2
    environment: [RABBITMQ_ENABLED_PLUGINS=rabbitmq_federation]
  store:
    image: rabbitmq:4.2
