"""Plans a RabbitMQ design: its nodes, plugins, exchanges, queues, bindings, policies, upstreams and shovels.

    links:
      - {from: shop, to: office, kind: shovel, topics: ["sales.#"], backlog: {max_messages: 5000}}
      - {from: office, to: depot, kind: federation, topics: ["sales.eu.#"]}
    topics:
      "sales.eu.#": {publishers: [shop], subscribers: [depot]}

Each broker gets the topic exchange ``sales``, and these objects:

| Broker     | Objects                                                                                            |
|------------|----------------------------------------------------------------------------------------------------|
| ``shop``   | The queue ``to-office``, bound with ``#``, a policy with its ``max-length``, and a shovel from it  |
| ``office`` | The internal exchange ``sales-to-depot``, bound with ``eu.#``, because an upstream has no filter   |
| ``depot``  | An upstream that reads that exchange, a federation policy, and the subscribers' queue ``sales.eu`` |

- Start with `links`, which plans each direction of a link and the queues.
- `settings` lists what the user must set, and finds what no file can hold. ``check`` needs nothing else.
- `definitions` names and declares the `objects` of each broker, and says what each login may do with them.
  `name_patterns` writes a permission's names as a short regular expression.
"""
