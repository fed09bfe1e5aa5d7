# The clients of snapshot-race.yaml, with a broker that checks the subscriber list at delivery time.
momlint: 1
name: live list
pubsub:
  messages: {news: {topic: feed}}
  broker: {list: live}
  clients:
    writer:
      start: writing
      steps:
        - {from: writing, do: publish news}
    reader:
      start: out
      steps:
        - {from: out, to: in, do: subscribe feed}
        - {from: in, to: out, do: unsubscribe feed}
  properties:
    - {name: nothing after leaving, never: late(news)}
    - {name: nothing unasked for, never: received(news) and not ever_subscribed(feed)}
