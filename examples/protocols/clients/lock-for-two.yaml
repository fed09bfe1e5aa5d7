# The leader releases a lock and the waiting client takes it. This is safe with exactly two clients.
momlint: 1
name: lock for two
pubsub:
  messages: {claim: {topic: lock, retained: true}, free: {topic: lock}}
  clients:
    candidate:
      start: init
      count: 2
      steps:
        - {from: init, to: ready, do: subscribe lock}
        - {from: ready, to: lead, do: publish claim, if: not received(claim)}
        - {from: ready, to: wait, do: on claim}
        - {from: lead, to: done, do: publish free}
        - {from: wait, to: lead, do: on free}
  properties:
    - {name: one leader, never: [lead, lead]}
