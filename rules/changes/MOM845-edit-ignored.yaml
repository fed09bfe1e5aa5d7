code: MOM845
id: edit-ignored
title: An import of definitions ignores an edit
severity: warning
since: "0.3.0"
file: definitions.json
reported_by:
  - deployments/changes/effects/findings.py
verdict:
  fault: ignored edit
  unaffected: The other rules check the state that the broker keeps.
why: >-
  RabbitMQ skips a queue or exchange that already exists when it imports definitions. A broker that keeps its data
  therefore keeps the old type and arguments, and reports no error. `kafka-topics --create` leaves an existing
  topic as it is in the same way. Only `check --base` runs this rule.
remedy: >-
  Set the value in a policy, which an import overwrites. If no policy can set it, declare a second object under a new
  name. For a Kafka topic, also run `kafka-configs --alter` or `kafka-reassign-partitions`.
mend: >-
  No automatic fix: the files do not show what the running system holds.
base: |
  ==> compose.yaml <==
  services:
    shop:
      image: rabbitmq:4.1
      hostname: shop
      volumes:
        - data:/var/lib/rabbitmq
        - ./rabbitmq.conf:/etc/rabbitmq/rabbitmq.conf
        - ./definitions.json:/etc/rabbitmq/definitions.json
  volumes: {data: {}}
  ==> rabbitmq.conf <==
  load_definitions = /etc/rabbitmq/definitions.json
  ==> definitions.json <==
  {
    "vhosts": [{"name": "/"}],
    "queues": [{"vhost": "/", "name": "orders", "durable": true}]
  }
bad: |
  {
    "vhosts": [{"name": "/"}],
    "queues": [{"vhost": "/", "name": "orders", "durable": true,
      "arguments": {"x-dead-letter-exchange": "amq.fanout"}}]
  }
good: |
  {
    "vhosts": [{"name": "/"}],
    "queues": [{"vhost": "/", "name": "orders", "durable": true}],
    "policies": [{"vhost": "/", "name": "dead-letters", "pattern": "^orders$",
      "apply-to": "queues", "definition": {"dead-letter-exchange": "amq.fanout"}}]
  }
