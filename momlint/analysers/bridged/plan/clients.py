"""Lists the client settings that a proof needs, such as ``acks=all`` for the producers of a replicated topic.

This covers the clients that an entry of ``topics`` names only by their brokers. The files of a named service show its
settings, so other checks judge those.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from typing import Final, Literal, TypeAlias

from momlint.analysers.bridged.storage.route_ends import RouteEnds
from momlint.findings.settings import Setting, SettingScope
from momlint.model.facts import product_settings as facts
from momlint.model.facts.forwarding import forwarding_of
from momlint.model.facts.settings import ProductSetting
from momlint.model.topology.covering import is_filter
from momlint.model.topology.load import LoadedTopology

#: When clients need a setting: in any ``replicated`` cluster, for a ``durable`` entry, or if its subscribers can meet
#: ``unread`` partitions: after a failover, in a new topic of a wildcard, or after ``partitions`` has grown.
_Occasion: TypeAlias = Literal["replicated", "durable", "unread"]
_Role: TypeAlias = Literal["producer", "consumer"]
_NEEDED: Final[dict[tuple[str, _Role, _Occasion], dict[ProductSetting, str | int]]] = {
    ("kafka", "producer", "replicated"): {facts.KAFKA_ACKS: "all"},
    ("kafka", "consumer", "unread"): {
        facts.KAFKA_OFFSET_RESET: "earliest",
        facts.KAFKA_SHARE_OFFSET_RESET: "earliest",
    },
    ("rabbitmq", "producer", "durable"): {facts.RABBITMQ_DELIVERY_MODE: 2, facts.RABBITMQ_CONFIRMS: "on"},
    ("mqtt", "producer", "durable"): {facts.MQTT_PUBLISHER_QOS: 1},
    ("mqtt", "consumer", "durable"): {
        facts.MQTT_SUBSCRIBER_QOS: 1,
        facts.MQTT_CLEAN_SESSION: "false",
        facts.MQTT_SESSION_EXPIRY: 0xFFFFFFFF,
    },
}


def client_settings(loaded: LoadedTopology, routes: Sequence[RouteEnds], assumed: Collection[str]) -> Iterator[Setting]:
    """Yield the settings of the clients of some routes. `assumed` has the conditions of the proof."""
    protocols = _protocols(loaded)
    filters: dict[tuple[str, _Role, _Occasion], set[str]] = defaultdict(set)
    for ends in routes:
        topic = ends.requirement.topic
        occasions: list[_Occasion] = ["replicated"] if "acks-all" in assumed else []
        if topic.durable:
            occasions.append("durable")
            may_grow = (topic.partitions or 1) > 1 or is_filter(ends.filter, "kafka")
            if may_grow or ends.publisher_standbys or ends.subscriber_standbys:
                occasions.append("unread")
        if not occasions:
            continue
        publishers = topic.named_publishers if topic.clients else ends.requirement.publishers
        subscribers = [end.broker for end in ends.requirement.subscribers if end.client is None]
        for occasion in occasions:
            for protocol in {protocols[broker] for broker in publishers}:
                filters[protocol, "producer", occasion].add(ends.filter)
            for protocol in {protocols[broker] for broker in subscribers}:
                filters[protocol, "consumer", occasion].add(ends.subscribed_filter)
    for key, names in filters.items():
        for setting, value in _NEEDED.get(key, {}).items():
            yield from setting.needed(SettingScope(key[1], tuple(names)), value)


def _protocols(loaded: LoadedTopology) -> list[str]:
    """Return the kind of the clients at each broker, as `_NEEDED` names it. An external one may run any product."""
    topology = loaded.topology
    assert topology is not None
    products = {topology.product, *loaded.kinds.values()}
    has_confirms = any(forwarding_of(product).has_publisher_confirms for product in products)
    of_syntax = "rabbitmq" if topology.syntax_facts.has_exchanges and has_confirms else topology.syntax
    of_clusters: dict[str, str] = {}
    for cluster in topology.clusters:
        if "persistent-messages" in cluster.assumes:
            of_clusters |= dict.fromkeys(cluster.nodes, "rabbitmq" if has_confirms else "jms")
        elif cluster.advertises_to:
            of_clusters |= dict.fromkeys(cluster.nodes, cluster.advertises_to)
    return ["" if broker.external else of_clusters.get(broker.id, of_syntax) for broker in topology.brokers]
