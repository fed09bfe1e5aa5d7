# Publishes to a topic that it also consumes.
input:
  mqtt:
    urls: [tcp://edge:1883]
    topics: [alerts/#]
output:
  mqtt:
    urls: [tcp://edge:1883]
    topic: alerts/replayed
