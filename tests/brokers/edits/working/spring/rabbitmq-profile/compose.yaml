services:
  till:
    build: ./till
    environment:
      JAVA_TOOL_OPTIONS: -Dbroker.host=rabbitmq
