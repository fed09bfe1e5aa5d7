apiVersion: v1
kind: ConfigMap
metadata:
  name: hub
data:
  mosquitto.conf: |
    listener 1883
    allow_anonymous true

    connection peer
    address edge:1883
    topic # out 1
