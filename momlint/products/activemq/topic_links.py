"""Turns a network connector into links for topics."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.phrasing import phrase
from momlint.network.model import End, Filter, Route
from momlint.products.activemq.model import Connector
from momlint.source.durability import Durability
from momlint.source.link_traits import QUEUES

#: The hop count that stands for an unlimited `consumerTTL`.
_UNLIMITED = 1_000_000
ALSO_QUEUES = "also forwards queues, which `fix` does not model"


def topic_links(connector: Connector, group: str, remote: End) -> Iterator[Route]:
    """Yield the links to one remote broker: in each direction, one for static topics and one that follows demand."""
    lists, queues = connector.lists["topic"], connector.lists["queue"]
    names_queues = any(name.at != connector.at for name in (*queues.static, *queues.dynamic))
    if lists.is_empty and all(name.at == connector.at for name in (*lists.static, *lists.dynamic)):
        yield from () if queues.is_empty else _queue_links(connector, group, remote)
        return
    denied = [Filter(name.text, "", "", name.at, denied=True) for name in lists.excluded]
    demand_hops = _UNLIMITED if connector.consumer_ttl is None else connector.consumer_ttl
    parts = [(" static" if lists.dynamic else "", lists.static, None), ("", lists.dynamic, demand_hops)]
    advice = "forward the topic to a queue, with a virtual topic or a composite destination"
    durability = Durability("unknown", phrase("durable-subscribers-only"), advice)
    for outward in (True, False) if connector.duplex else (True,):
        for suffix, names, hops in parts:
            if names:
                yield Route(
                    f"{group}.{'out' if outward else 'in'}{suffix}",
                    connector.at,
                    outward,
                    (*denied, *(Filter(name.text, "", "", name.at) for name in names)),
                    remote,
                    End(key=connector.node),
                    durability=durability,
                    bridge=group,
                    connection=group,
                    max_hops=connector.message_ttl,
                    demand_hops=hops,
                    per_subscription=hops is not None and connector.no_conduit is not None,
                    guarantees=frozenset(() if queues.is_empty else (QUEUES,)),
                    unmodelled=ALSO_QUEUES if names_queues else "",
                )


def _queue_links(connector: Connector, group: str, remote: End) -> Iterator[Route]:
    """Yield links without topics, so that reports and diagrams show a connector that forwards only queues."""
    for direction in ("out", "in")[: 1 + connector.duplex]:
        yield Route(
            f"{group}.{direction}",
            connector.at,
            direction == "out",
            (),
            remote,
            End(key=connector.node),
            bridge=group,
            connection=group,
            unmodelled=ALSO_QUEUES,
        )
