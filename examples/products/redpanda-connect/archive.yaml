# Copies sensor readings from MQTT to Kafka.
input:
  mqtt:
    urls: [tcp://edge:1883]
    topics: [sensors/#]
output:
  kafka_franz:
    seed_brokers: [kafka:9092]
    topic: readings
