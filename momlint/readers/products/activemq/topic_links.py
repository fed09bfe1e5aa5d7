"""Turns a network connector into links for topics."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import product

from momlint.base.phrasing import phrase
from momlint.model.facts.durability import Durability
from momlint.model.facts.link_traits import QUEUES
from momlint.model.network.model import End, Filter, Route
from momlint.readers.products.activemq.model import NetworkConnector

#: The hop count that stands for an unlimited `consumerTTL`.
_UNLIMITED = 1_000_000
ALSO_QUEUES = "also forwards queues, which `fix` does not model"


def topic_links(connector: NetworkConnector, group: str, remote: End) -> Iterator[Route]:
    """Yield the links to one remote broker: in each direction, one for static topics and one that follows demand."""
    lists, queues = connector.lists["topic"], connector.lists["queue"]
    plain = Route(
        id=group,
        at=connector.at,
        outward=True,
        filters=(),
        remote=remote,
        local=End(key=connector.node),
        bridge=group,
        connection=group,
    )
    directions = [plain._replace(id=f"{group}.out")]
    if connector.duplex:
        directions.append(plain._replace(id=f"{group}.in", outward=False))
    # A name that is located at the connector itself is the implicit `>`, which the user has not written.
    if lists.is_empty and all(name.at == connector.at for name in (*lists.static, *lists.dynamic)):
        # Links without topics let reports and diagrams show a connector that forwards only queues.
        yield from (route._replace(unmodelled=ALSO_QUEUES) for route in directions if not queues.is_empty)
        return
    names_queues = any(name.at != connector.at for name in (*queues.static, *queues.dynamic))
    denied = [Filter(name.text, "", "", name.at, denied=True) for name in lists.excluded]
    demand_hops = _UNLIMITED if connector.consumer_ttl is None else connector.consumer_ttl
    # Each part has the suffix of its route id, its topics, and how far demand for them travels.
    parts = [(" static" if lists.dynamic else "", lists.static, None), ("", lists.dynamic, demand_hops)]
    advice = "forward the topic to a queue, with a virtual topic or a composite destination"
    durability = Durability("unknown", phrase("durable-subscribers-only"), advice)
    for route, (suffix, names, hops) in product(directions, parts):
        if names:
            yield route._replace(
                id=route.id + suffix,
                filters=(*denied, *(Filter(name.text, "", "", name.at) for name in names)),
                durability=durability,
                max_hops=connector.message_ttl,
                demand_hops=hops,
                is_static=hops is None,
                per_subscription=hops is not None and connector.no_conduit is not None,
                guarantees=frozenset(() if queues.is_empty else (QUEUES,)),
                unmodelled=ALSO_QUEUES if names_queues else "",
            )
