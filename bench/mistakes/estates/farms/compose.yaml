name: farms
services:
  hub:
    image: eclipse-mosquitto:2.0.20
    secrets: [passwd]
    volumes: [./hub:/mosquitto/config:ro, hub:/mosquitto/data]
  hub-standby:
    image: eclipse-mosquitto:2.0.20
    secrets: [passwd]
    volumes: [./hub:/mosquitto/config:ro, hub-standby:/mosquitto/data]
  alder:
    image: eclipse-mosquitto:2.0.20
    volumes: [./sites/alder:/mosquitto/config:ro, alder:/mosquitto/data]
  birch:
    image: eclipse-mosquitto:2.0.20
    volumes: [./sites/birch:/mosquitto/config:ro, birch:/mosquitto/data]
  cedar:
    image: eclipse-mosquitto:2.0.20
    volumes: [./sites/cedar:/mosquitto/config:ro, cedar:/mosquitto/data]
  ingest:
    image: registry.example.com/ingest:2.1
    environment:
      MQTT_SERVERS: mqtt://hub:1883,mqtt://hub-standby:1883
      MQTT_USERNAME: ingest
      MQTT_PASSWORD: ${INGEST_PASSWORD}
      MQTT_SUBSCRIBE_TOPIC: farms/+/telemetry/#
secrets:
  passwd: {file: ./secrets/passwd}
volumes:
  hub:
  hub-standby:
  alder:
  birch:
  cedar:
