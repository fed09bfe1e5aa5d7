"""The expected findings for each folder in ``cases``."""

from __future__ import annotations

from pathlib import Path

CASES = Path(__file__).parent / "cases"
#: The expected errors and warnings of each case, as (rule, file, line).
EXPECTED: dict[str, list[tuple[str, str, int]]] = {
    # Each broker has a two-way bridge to the other, so a message returns over the second connection.
    "01-mosq-mutual-both-loop": [("MOM801", "south.conf", 7)],
    # The third bridge closes the triangle.
    "03-mosq-triangle-both-loop": [("MOM801", "a.conf", 12)],
    # Prefixes do not stop the loop, because the longer topic also matches `#`.
    "05-mosq-mutual-out-prefix-growth-loop": [("MOM807", "b.conf", 7)],
    # `/line/one` and `#` form an invalid filter, so the broker does not start.
    "07-mosq-prefix-missing-slash-invalid": [("MOM813", "a.conf", 7)],
    # With a space instead of a colon, the port is read as a second host.
    "09-mosq-address-space-instead-of-colon": [("MOM808", "edge.conf", 5)],
    # No edge receives from the hub. That is not a fault unless a subscription is declared.
    "11-mosq-hub-does-not-relay-between-out-only-edges": [],
    "13-mosq-dual-homed-edge-loop": [("MOM801", "edge.conf", 12)],
    # The first line with a prefix shadows the others.
    "15-mosq-shadowed-mapping": [("MOM805", "edge.conf", 8)],
    "17-vernemq-mutual-out-loop": [("MOM801", "west.vernemq.conf", 5)],
    # Leaf nodes must form a tree, but c has a second path to a.
    # b gets a's messages directly and through c. The finding points to the hop limit to lower.
    "23-rmq-mesh-max-hops-2-duplicate": [("MOM804", "b.definitions.json", 55)],
    # Three virtual hosts of one cluster. Before RabbitMQ 3.8.9, a message cannot take the second hop to z.
    "25-rmq-two-vhosts-hops-same-cluster": [("MOM803", "cluster.definitions.json", 78)],
    # Both queues dead-letter only on expiry. The later line closes the cycle.
    "27-rmq-ttl-only-dead-letter-cycle-drops": [("MOM811", "broker.definitions.json", 44)],
    "29-rmq-alternate-exchange-direct-never-matches": [("MOM811", "broker.definitions.json", 16)],
    "31-rmq-policy-names-missing-upstream-set": [("MOM808", "west.definitions.json", 63)],
    "43-nats-leaf-triangle-loop-rejected": [("MOM802", "c.conf", 7)],
    "45-nats-leaf-clusters-with-same-name": [("MOM810", "site2.conf", 4)],
    "47-nats-gateway-name-not-cluster-name": [("MOM810", "e1.conf", 10)],
    "49-nats-stream-import-cycle": [("MOM813", "server.conf", 5)],
    "61-fine-mosq-star-both": [],
    "63-fine-mosq-mutual-prefix-separates": [],
    "65-fine-rmq-mutual-max-hops-2": [],
    "67-fine-rmq-exchange-binding-cycle": [],
    "73-fine-nats-mutual-routes": [],
    "75-fine-nats-renamed-imports": [],
}
