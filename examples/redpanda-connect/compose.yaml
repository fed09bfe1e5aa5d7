services:
  edge:
    image: eclipse-mosquitto:2
    volumes: [./mosquitto.conf:/mosquitto/config/mosquitto.conf]
  kafka:
    image: apache/kafka:4.0.0
  archive:
    image: docker.redpanda.com/redpandadata/connect:4
    volumes: [./archive.yaml:/connect.yaml]
  replay:
    image: docker.redpanda.com/redpandadata/connect:4
    volumes: [./replay.yaml:/connect.yaml]
