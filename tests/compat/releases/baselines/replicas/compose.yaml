services:
  gateway:
    image: eclipse-mosquitto:2
    deploy: {replicas: 3}
    volumes: ["./edge/mosquitto.conf:/mosquitto/config/mosquitto.conf"]
  hub:
    image: eclipse-mosquitto:2
    volumes: ["./hub/mosquitto.conf:/mosquitto/config/mosquitto.conf"]
