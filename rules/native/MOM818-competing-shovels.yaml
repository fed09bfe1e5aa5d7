code: MOM818
id: competing-shovels
title: Two shovels split the messages of one queue
severity: warning
since: "0.2.0"
file: broker.definitions.json
reported_by:
  - readers/products/rabbitmq/linking/queues.py
verdict:
  fault: configuration error
  shows_loss: true
  unaffected: The delivery check follows each shovel, and fails a requirement that only some of them meet.
why: >-
  A shovel is an ordinary consumer, and a queue gives each message to one consumer. Each destination therefore receives
  only some of the messages. Streams, and shovels with the same destination, are not reported.
remedy: >-
  Bind a separate queue for each shovel. If the shovels are meant to share the load, ignore this rule.
mend: >-
  No automatic fix: momlint cannot know whether each destination needs every message.
bad: |
  {"parameters": [
     {"component": "shovel", "vhost": "/", "name": "to-east", "value":
       {"src-uri": "amqp://", "src-queue": "out", "dest-uri": "amqp://east.example", "dest-queue": "in"}},
     {"component": "shovel", "vhost": "/", "name": "to-west", "value":
       {"src-uri": "amqp://", "src-queue": "out", "dest-uri": "amqp://west.example", "dest-queue": "in"}}]}
good: |
  {"parameters": [
     {"component": "shovel", "vhost": "/", "name": "to-east", "value":
       {"src-uri": "amqp://", "src-queue": "out-east", "dest-uri": "amqp://east.example", "dest-queue": "in"}},
     {"component": "shovel", "vhost": "/", "name": "to-west", "value":
       {"src-uri": "amqp://", "src-queue": "out-west", "dest-uri": "amqp://west.example", "dest-queue": "in"}}]}
