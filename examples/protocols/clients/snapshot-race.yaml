# The broker copies the subscriber list when a message arrives. A client can receive it after unsubscribing.
momlint: 1
name: snapshot race
pubsub:
  messages: {news: {topic: feed}}
  broker: {list: snapshot}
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
