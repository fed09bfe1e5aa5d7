code: MOM806
id: wildcard-of-another-syntax
title: A filter uses a wildcard from another protocol
severity: warning
since: "0.1.0"
reported_by:
  - readers/products/rabbitmq/objects/bindings.py
  - rules/bridged/filters.py
traits:
  has_bridged_fix: true
verdict:
  fault: configuration error
  doubts: [internal-routing]
  withdrawn_by: [real-filters]
why: >-
  Wildcards differ between protocols. MQTT uses `+` for one level and `#` for the rest. AMQP uses `*` for one word and
  `#` for any number. NATS uses `*` for one token and `>` for the rest. A broker matches another protocol's wildcard
  literally, so the filter misses the intended topics. A RabbitMQ direct exchange matches every wildcard literally.
remedy: >-
  Rewrite the filter in the broker's syntax, or correct `routing.syntax`.
mend: >-
  Converts the wildcards and separators to the broker's syntax.
file: mosquitto.conf
bad: |
  connection hub
  address hub.example:1883
  topic plant/* out
good: |
  connection hub
  address hub.example:1883
  topic plant/+ out
