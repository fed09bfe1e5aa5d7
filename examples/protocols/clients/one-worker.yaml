# The first client to claim the lock leads, and the others wait. One broker worker delivers one claim at a time.
momlint: 1
name: leaders, one worker
pubsub:
  messages: {claim: {topic: lock, retained: true}}
  broker: {workers: 1}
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
