"""Plans the servers, leaf connections, permissions and streams of a NATS design. Start with `plan`.

    brokers: {hub-1: {cluster: hub}, shop: }
    links: [{between: [shop, hub], kind: leaf, durable: true, topics: ["sales.>"]}]
    topics:
      "sales.>": {publishers: [shop], subscribers: [hub], replicas: 1, durable: true}

This design needs the origin stream ``SALES_shop``, and the source ``SALES_shop_hub``, which the subscribers read.

| Module | Result |
|---|---|
| `connections` | The connection ``shop--hub``, which ``shop`` dials. It allows ``sales.>`` in both directions |
| `connections` | It also allows the source to create its consumer at ``shop``, and the deliveries of that consumer |
| `streams` | No limit for either stream, because the link has no ``backlog`` |
| `plan` | The clusters ``hub`` and ``shop``, each with JetStream and a domain of its name |
| `plan` | The applications at ``shop`` and ``hub`` may change neither stream |
"""
