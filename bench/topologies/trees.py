"""Write irregular trees of Kafka or RabbitMQ brokers, in which each link lists the topics that cross it."""

from __future__ import annotations

from collections import defaultdict
from random import Random
from typing import Any

import networkx as nx

LINK_KINDS = {"kafka": "identity", "rabbitmq": "shovel"}


def tree_design(product: str, brokers: int, seed: int = 1) -> dict[str, Any]:
    """Return a design with two topics for each broker. A tenth of the brokers are hubs, and the others are leaves."""
    rng, names = Random(seed), [f"site{number}" for number in range(brokers)]
    hubs = max(3, brokers // 10)
    tree = nx.Graph((names[number], rng.choice(names[: min(number, hubs)])) for number in range(1, brokers))
    topics: dict[str, dict[str, list[str]]] = {}
    crossing: dict[tuple[str, str], list[str]] = defaultdict(list)
    for number in range(2 * brokers):
        topic, (publisher, *subscribers) = f"events.t{number}", rng.sample(names, rng.randint(2, 4))
        topics[topic] = {"publishers": [publisher], "subscribers": subscribers}
        paths = (nx.shortest_path(tree, publisher, subscriber) for subscriber in subscribers)
        for hop in {hop for path in paths for hop in nx.utils.pairwise(path)}:
            crossing[hop].append(topic)
    links = []
    for (tail, head), listed in sorted(crossing.items()):
        links.append({"from": tail, "to": head, "kind": LINK_KINDS[product], "topics": listed})
    return {"momlint": 1, "routing": {"product": product}, "brokers": names, "links": links, "topics": topics}
