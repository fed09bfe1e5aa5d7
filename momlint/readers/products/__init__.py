"""Reads the configuration files of each broker product into the common network model, with source locations.

Each subpackage reads one product or family of products. The modules at this level are shared by the readers. Start with
`product`, which defines what a product provides, then `registry`, which lists the products, and `builder`, which a
reader fills in.

The products fit the message network as follows:

- An MQTT bridge resets hop counts and history, because federation headers do not survive it.
- A NATS cluster uses split horizon, because a real hub tracks which cluster a message came from. A leaf cluster
  attaches to one hub server, with the others as standbys.
- Each RabbitMQ virtual host is a broker, because federation detects loops for each. Bindings are filters, not hops.
- ActiveMQ's ``consumerTTL`` becomes ``demand_hops``, because it limits the distance to a consumer. Parallel bridges use
  ``guard.once``, as MirrorMaker processes do.
- A MirrorMaker flow skips the topics whose names contain its target's alias. So if all flows add consistent aliases, a
  message never revisits a cluster. Otherwise each flow gets deny filters, which can leave a large setup undecided.
- Artemis cluster members link directly, because intermediate brokers do not route again. A cycle that a hop limit ends
  gets no warning, because that is the intended loop prevention.
"""
