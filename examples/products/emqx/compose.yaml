services:
  hub:
    image: emqx/emqx:5.8.6
    volumes: ["./base.hocon:/opt/emqx/etc/base.hocon"]
    environment:
      EMQX_CONNECTORS__MQTT__UPLINK__SERVER: edge:1883
  edge:
    image: eclipse-mosquitto:2
    volumes: ["./mosquitto.conf:/mosquitto/config/mosquitto.conf"]
