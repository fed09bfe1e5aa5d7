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

- `feeds` turns the ``topics`` of a link into binding keys, and `links` adds the ends and limits of each direction.
- `queues` finds the subscribers' queues, and the replicas of all queues.
- `settings` lists what the user must set, from those records. `check` needs nothing else.
- `definitions` names and declares the objects of each broker, and `permissions` says what each login may do with them.
  `name_patterns` writes a permission's names as a short regular expression.
- `record` looks up what earlier runs have planned, so that each queue keeps its name.
- `waiting` finds the queues in which the messages of each ``durable`` route can wait.
- `refusals` finds what no file can hold.
"""
