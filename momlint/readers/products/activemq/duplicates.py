"""Finds the connectors that send a topic to the same broker more than once.

Each network subscription receives its own copy. A broker merges the subscriptions that it creates for one remote
subscriber, but not those for static destinations.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import product

from momlint.base.phrasing import phrase
from momlint.model.network.locations import At
from momlint.model.network.model import NodeId
from momlint.model.network.topics import TooMany, Words
from momlint.readers.products.activemq.model import Bridge, common_name, patterns
from momlint.readers.products.linker import Linker

_SEPARATE = "give the two connectors topics that do not overlap"


def check_duplicates(bridges: Sequence[Bridge], linker: Linker, *, has_subscriptions: bool) -> None:
    """Report MOM804 at most once for each connector. The topic engine counts the copies for declared subscriptions."""
    parallel: dict[tuple[NodeId, NodeId], list[Bridge]] = defaultdict(list)
    reported: set[tuple[str, At]] = set()
    for bridge in bridges:
        if bridge.is_standby or bridge.connector.lists["topic"].is_empty:
            continue
        earlier, key = parallel[bridge.source, bridge.target], (bridge.owner.id, bridge.connector.at)
        try:
            if key not in reported and (
                _check_parallel(bridge, earlier, linker) or _check_conduit(bridge, has_subscriptions)
            ):
                reported.add(key)
        except TooMany:
            message = phrase("parallel-connector")
            bridge.owner.incomplete(bridge.connector.at, message, _SEPARATE)
        earlier.append(bridge)


def _subscriptions(bridge: Bridge) -> Iterator[tuple[list[Words], bool]]:
    """Yield groups of topics, each with whether the broker merges its subscriptions with those of other bridges."""
    lists = bridge.connector.lists["topic"]
    yield patterns(lists.static), False
    if bridge.sees_demand:
        yield patterns(lists.dynamic), bridge.connector.suppresses_duplicates


def _check_parallel(bridge: Bridge, earlier: Sequence[Bridge], linker: Linker) -> bool:
    """Report a bridge that duplicates a topic of an `earlier` one between the same brokers. Return whether it does."""
    for other in earlier:
        if other.connector is bridge.connector:
            continue
        excluded = [*bridge.excluded("topic"), *other.excluded("topic")]
        for (topics, merged), (other_topics, also_merged) in product(_subscriptions(bridge), _subscriptions(other)):
            if not (merged and also_merged) and (name := common_name(topics, other_topics, excluded)):
                source, target = (
                    linker.peers.name(*end) if end.broker else end.key for end in (bridge.source, bridge.target)
                )
                bridge.owner.report(
                    "MOM804",
                    bridge.connector.at,
                    phrase("parallel-connectors-duplicate", topic=".".join(name), source=source, target=target),
                    f"{_SEPARATE}; ActiveMQ merges only dynamic topics, and only with "
                    "`suppressDuplicateTopicSubscriptions`",
                    label="the second copy",
                    related=(other.owner.related(other.connector.at, "the first copy"),),
                )
                return True
    return False


def _check_conduit(bridge: Bridge, has_subscriptions: bool) -> bool:
    """Report ``conduitSubscriptions="false"`` if it duplicates a topic, and return whether it does."""
    at, lists = bridge.connector.no_conduit, bridge.connector.lists["topic"]
    if at is None or not bridge.sees_demand:
        return False
    dynamic = patterns(lists.dynamic)
    name = common_name(patterns(lists.static) if has_subscriptions else dynamic, dynamic, bridge.excluded("topic"))
    if name:
        bridge.owner.report(
            "MOM804",
            at,
            phrase("copy-per-subscription", topic=".".join(name)),
            'use two connectors: one for queues with `conduitSubscriptions="false"`, which excludes all topics, and '
            "one for topics without that setting",
            label="one copy per subscription",
        )
    return bool(name)
