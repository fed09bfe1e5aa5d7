code: MOM831
id: session-not-kept
title: A persistent session ends with its connection
severity: warning
since: "0.3.0"
file: mosquitto.conf
yields_to:
  MOM820: [setting]
reported_by:
  - readers/products/mqtt/sessions.py
verdict:
  fault: configuration error
  shows_loss: true
  unaffected: The check of `durable` reports the requirements that need the session.
why: >-
  In MQTT 5, a session outlives its connection only if the client sends an expiry interval. A Mosquitto bridge sends
  none by default. The remote broker therefore drops the QoS 1 and 2 messages that are published while the bridge is
  down, although `cleansession` is `false` by default. Outgoing topics are not affected.
remedy: >-
  Set `bridge_session_expiry_interval`, which needs Mosquitto 2.1. Otherwise use `mqttv311`, if the remote broker honours
  `try_private` or no topic travels in both directions.
mend: >-
  No automatic fix: the right interval depends on the longest outage.
bad: |
  connection orders
  address hub.example:1883
  bridge_protocol_version mqttv50
  cleansession false
  topic orders/# in 1
good: |
  connection orders
  address hub.example:1883
  bridge_protocol_version mqttv311
  cleansession false
  topic orders/# in 1
