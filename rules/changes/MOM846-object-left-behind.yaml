code: MOM846
id: object-left-behind
title: An object stays on the broker after its definition is removed
severity: warning
since: "0.3.0"
file: definitions.json
reported_by:
  - deployments/changes/effects/findings.py
verdict:
  fault: leftover object
  unaffected: The other rules check the state that the broker keeps.
why: >-
  An import of definitions deletes nothing. A removed binding, shovel or federation upstream still forwards messages,
  and a binding with a new key exists beside the old one. A `KafkaTopic` that is removed under `delete.topic.enable: false`
  keeps its records only while that setting stays. Any other leftover is a note. Only `check --base` runs this
  rule.
remedy: >-
  Delete the object from the broker when you apply the change, or keep it in the file.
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
    "queues": [{"vhost": "/", "name": "orders", "durable": true}],
    "bindings": [
      {"vhost": "/", "source": "amq.topic", "routing_key": "eu.#",
       "destination": "orders", "destination_type": "queue"}
    ]
  }
bad: |
  {
    "vhosts": [{"name": "/"}],
    "queues": [{"vhost": "/", "name": "orders", "durable": true}],
    "bindings": [
      {"vhost": "/", "source": "amq.topic", "routing_key": "uk.#",
       "destination": "orders", "destination_type": "queue"}
    ]
  }
good: |
  {
    "vhosts": [{"name": "/"}],
    "queues": [{"vhost": "/", "name": "orders", "durable": true}],
    "bindings": [
      {"vhost": "/", "source": "amq.topic", "routing_key": "eu.#",
       "destination": "orders", "destination_type": "queue"},
      {"vhost": "/", "source": "amq.topic", "routing_key": "uk.#",
       "destination": "orders", "destination_type": "queue"}
    ]
  }
