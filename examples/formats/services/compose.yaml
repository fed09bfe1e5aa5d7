services:
  plant:
    image: eclipse-mosquitto:2.0
    volumes: ["./plant:/mosquitto/config"]
  hub:
    image: eclipse-mosquitto:2.0
    volumes: ["./hub:/mosquitto/config"]
  meter:
    image: example/meter
    environment:
      MQTT_URL: mqtt://plant:1883
      MQTT_PUBLISH_TOPIC: power/usage
  billing:
    image: example/billing
    environment:
      MQTT_URL: mqtt://hub:1883
      MQTT_USERNAME: billing
      MQTT_SUBSCRIBE_TOPIC: plant/power/usage
