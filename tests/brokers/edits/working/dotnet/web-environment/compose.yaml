services:
  till:
    build: ./till
    environment:
      ASPNETCORE_ENVIRONMENT: Docker
