"""Answers what happens to a route or a message in a bridged topology, for the commands. Start with `routes`.

- `routes` answers for requirements, with `results` and `walks`, and for one `message`.
- `patterns` covers every topic pattern of every broker, for the diagram.
- `clients` extends the answers to client applications, and `stores` to topics, queues and streams.
- `difference` compares two `versions` of a topology, and `losses` lists the routes that the new one loses.
- `suggestions` finds the requirements that a topology meets today.
"""
