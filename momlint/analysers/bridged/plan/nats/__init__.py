"""Plans the servers, leaf connections, permissions and streams of a NATS design. Start with `plan`.

    brokers: {hub-1: {cluster: hub}, shop: }
    links: [{between: [shop, hub], kind: leaf, durable: true, topics: ["sales.>"]}]
    topics:
      "sales.>": {publishers: [shop], subscribers: [hub], replicas: 1, durable: true}

The plan of this design has:

| Module | Result |
|---|---|
| `storage.stream_layout` | The origin ``SALES_shop``, and the source ``SALES_shop_hub``, which the subscribers read |
| `connections` | The connection ``shop--hub``, which ``shop`` dials. It allows ``sales.>`` in both directions |
| `permissions` | It also allows the source to create its consumer at ``shop``, and the deliveries of that consumer |
| `applications` | The applications at ``shop`` and ``hub`` may change neither stream |
| `limits` | No limit for either stream, because the link has no ``backlog`` |
| `plan` | The clusters ``hub`` and ``shop``, each with JetStream and a domain of its name |

In a folder that has run before, `earlier` keeps the names of the streams and domains.
`settings` lists the parts that the design's keys do not state, and `refusals` finds the keys that no file can have.
"""
