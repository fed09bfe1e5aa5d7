# Returns the readings to a topic that archive.yaml consumes. A topic outside `sensors/` would end the loop.
input:
  kafka_franz:
    seed_brokers: [kafka:9092]
    topics: [readings]
    consumer_group: replay
output:
  mqtt:
    urls: [tcp://edge:1883]
    topic: sensors/replayed
