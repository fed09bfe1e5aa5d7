name: factory
x-mosquitto: &mosquitto
  image: eclipse-mosquitto:2.0.20
services:
  line1:
    <<: *mosquitto
    volumes: ["./line1.conf:/mosquitto/config/mosquitto.conf:ro"]
  line2:
    <<: *mosquitto
    volumes: ["./line2.conf:/mosquitto/config/mosquitto.conf:ro"]
  hub:
    <<: *mosquitto
    volumes: ["./hub.conf:/mosquitto/config/mosquitto.conf:ro"]
  standby:
    <<: *mosquitto
    volumes: ["./standby.conf:/mosquitto/config/mosquitto.conf:ro"]
