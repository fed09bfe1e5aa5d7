# Each broker bridges sensors/# to the other, so messages loop (MOM801).
# Only this file shows that `mqtt.internal` is the service `hub`.
services:
  hub:
    image: eclipse-mosquitto:2
    networks:
      default:
        aliases: [mqtt.internal]
    volumes:
      - ./config/central.conf:/mosquitto/config/mosquitto.conf:ro

  edge:
    image: eclipse-mosquitto:2
    configs:
      - source: edge
        target: /mosquitto/config/mosquitto.conf

configs:
  edge:
    content: |
      listener 1883
      allow_anonymous true

      connection uplink
      address ${HUB_HOST:-mqtt.internal}:1883
      topic sensors/# out 1
