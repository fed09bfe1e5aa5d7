services:
  till:
    build: ./till
    environment:
      - JAVA_OPTS=-Xmx256m -Dspring.profiles.active=docker
