# The leader releases a lock and a waiting client takes it. With three or more clients, two can take it at once.
momlint: 1
name: lock for any number
pubsub:
  messages: {claim: {topic: lock, retained: true}, free: {topic: lock}}
  clients:
    candidate:
      start: init
      count: any
      steps:
        - {from: init, to: ready, do: subscribe lock}
        - {from: ready, to: lead, do: publish claim, if: not received(claim)}
        - {from: ready, to: wait, do: on claim}
        - {from: lead, to: done, do: publish free}
        - {from: wait, to: lead, do: on free}
  properties:
    - {name: one leader, never: [lead, lead]}
