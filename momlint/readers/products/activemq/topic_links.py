"""Turns a network connector into links for topics, and decides whether an audit drops a second copy of a message.

A subscription has an audit if a ``policyEntry`` applies to its topic, unless the entry sets ``enableAudit="false"``.
This includes the subscriptions of network connectors. Confirmed on ActiveMQ 5.17.2.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import product

from momlint.base.phrasing import phrase
from momlint.model.facts.backlogs import Durability
from momlint.model.facts.links import QUEUES
from momlint.model.network.model import End, Filter, Route
from momlint.model.network.topics import EVERYTHING, TooMany, Words, covered, meet, shared
from momlint.readers.products.activemq.config import ActiveMqConfig, attribute
from momlint.readers.products.activemq.model import Audit, NetworkConnector, pattern_of
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.placeholders import unknown_names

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


def read_audits(config: ActiveMqConfig, broker: XmlElement) -> Iterator[Audit]:
    """Yield the audit setting of each policy entry for topics. An unknown value counts as disabled."""
    defaults = [entry for parent in broker.all("defaultEntry") for entry in parent.children]
    for entry in broker.all("policyEntry"):
        is_enabled = attribute(entry, "enableAudit", "true").lower() in config.true
        names = [attribute(entry, "topic"), *(attribute(topic, "physicalName") for topic in entry.all("topic"))]
        if any(entry is default for default in defaults):
            yield Audit(EVERYTHING, is_enabled, is_default=True)
        elif not unknown_names(" ".join(names)):
            yield from (Audit(pattern_of(name), is_enabled) for part in names for name in part.split(",") if name)
        elif not is_enabled:
            yield Audit(EVERYTHING, is_enabled)


def is_audited(audits: Sequence[Audit], carried: Iterable[Words], wanted: Sequence[Words]) -> bool:
    """Return whether the audit covers every topic that is both `carried` and subscribed to (`wanted`)."""
    try:
        topics = [both for pattern in carried for other in wanted for both in shared(pattern, other)]
        return bool(topics) and all(_covers(audits, pattern) for pattern in topics)
    except TooMany:
        return False


def _covers(audits: Sequence[Audit], pattern: Words) -> bool:
    """Return whether an entry enables the audit for a pattern, and no closer entry disables it."""
    disabled = [audit.pattern for audit in audits if not (audit.is_enabled or audit.is_default)]
    disabled = [other for other in disabled if meet([pattern], [other])]
    return any(
        covered(pattern, [audit.pattern]) and all(_is_closer(audit.pattern, other) for other in disabled)
        for audit in audits
        if audit.is_enabled
    )


def _is_closer(pattern: Words, other: Words) -> bool:
    return pattern != other and covered(pattern, [other])
