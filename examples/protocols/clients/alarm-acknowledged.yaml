# An MQTT alarm panel with QoS 1 and a persistent session. No alarm is lost, but one may ring twice.
momlint: 1
name: alarm, acknowledged
pubsub:
  messages: {alarm: {topic: alarms}}
  broker: {notify: each, qos: 1, session: persistent}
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
