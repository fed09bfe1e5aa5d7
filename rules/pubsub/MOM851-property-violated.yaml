code: MOM851
id: property-violated
title: A property of publish/subscribe clients can be violated
severity: error
since: "0.1.0"
reported_by:
  - rules/protocols/clients/rules.py
verdict:
  fault: client property violation
  refutes: [client-properties]
why: >-
  The clients described under `pubsub` can reach a state that the property forbids. The finding shows the shortest trace
  with the fewest clients, one step per line. Such races rarely appear in tests, but they do occur in long-running
  systems.
remedy: >-
  Read the trace from the top. Usually a message is still in transit after a client has changed state. Use `list: live`,
  wait for a reply before the next step, or guard the step with `if`. If the final state is harmless, the property is
  too strict.
mend: >-
  No automatic fix: change the client programs first, then update the model.
bad: |
  momlint: 1
  name: late news
  pubsub:
    messages: {news: {topic: feed}}
    broker: {list: snapshot}
    clients:
      reader:
        start: out
        steps:
          - {from: out, to: in, do: subscribe feed}
          - {from: in, to: in, do: publish news}
          - {from: in, to: out, do: unsubscribe feed}
    properties:
      - {name: nothing late, never: late(news)}
good: |
  momlint: 1
  name: late news
  pubsub:
    messages: {news: {topic: feed}}
    broker: {list: live}
    clients:
      reader:
        start: out
        steps:
          - {from: out, to: in, do: subscribe feed}
          - {from: in, to: in, do: publish news}
          - {from: in, to: out, do: unsubscribe feed}
    properties:
      - {name: nothing late, never: late(news)}
