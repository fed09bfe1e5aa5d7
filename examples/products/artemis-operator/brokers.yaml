apiVersion: broker.amq.io/v1beta1
kind: ActiveMQArtemis
metadata:
  name: east
spec:
  acceptors:
    - {name: amqp, port: 5672, protocols: amqp}
  brokerProperties:
    - AMQPConnections.hub.uri=tcp://hub-amqp-0-svc:5672
    - AMQPConnections.hub.federations.news.localAddressPolicies.in.includes.all.addressMatch=news.#
---
apiVersion: broker.amq.io/v1beta1
kind: ActiveMQArtemis
metadata:
  name: hub
spec:
  acceptors:
    - {name: amqp, port: 5672, protocols: amqp}
  brokerProperties:
    - AMQPConnections.west.uri=tcp://west-amqp-0-svc:5672
    - AMQPConnections.west.federations.news.localAddressPolicies.in.includes.all.addressMatch=news.#
---
apiVersion: broker.amq.io/v1beta1
kind: ActiveMQArtemis
metadata:
  name: west
spec:
  acceptors:
    - {name: amqp, port: 5672, protocols: amqp}
  brokerProperties:
    - AMQPConnections.east.uri=tcp://east-amqp-0-svc:5672
    - AMQPConnections.east.federations.news.localAddressPolicies.in.includes.all.addressMatch=news.#
