# An MQTT alarm panel with QoS 0 and a clean session. An alarm rings at most once, but may be lost.
momlint: 1
name: alarm, clean session
pubsub:
  messages: {alarm: {topic: alarms}}
  broker: {notify: each, qos: 0, session: clean}
  clients:
    sensor:
      start: armed
      count: 1
      steps:
        - {from: armed, to: fired, do: publish alarm}
    panel:
      start: "off"
      crash: true
      steps:
        - {from: "off", to: quiet, do: subscribe alarms}
        - {from: quiet, to: ringing, do: on alarm}
        - {from: [quiet, ringing], do: connect}
  properties:
    - {name: no alarm is lost, never: missed(alarm)}
    - {name: no alarm rings twice, never: twice(alarm)}
