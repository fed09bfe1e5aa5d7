# The clients of one-worker.yaml. A second worker accepts another claim before the first claim is delivered.
momlint: 1
name: leaders, two workers
pubsub:
  messages: {claim: {topic: lock, retained: true}}
  broker: {workers: 2}
  clients:
    candidate:
      start: init
      crash: true
      steps:
        - {from: init, to: ready, do: subscribe lock}
        - {from: ready, to: lead, do: publish claim, if: not received(claim)}
        - {from: ready, to: wait, do: on claim}
  properties:
    - {name: one leader, never: [lead and connected, lead and connected]}
