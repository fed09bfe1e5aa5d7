"""Select the fields that the forms offer for a topology's product. The schema supplies their help and examples.

A field is named by the path of its key, such as ``links.cost``.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

from momlint.model.facts.designed_stores import CLUSTERING
from momlint.model.facts.forwarding import DEFAULT_KINDS, FORWARDING, LINK_KINDS, LinkKind
from momlint.model.facts.queue_limits import QUEUE_RULES
from momlint.model.topology.keys.reference import TopologyKey
from momlint.model.topology.sections.protocol_keys import BRIDGED_KEYS, MEMBER_KEYS, ROUTED_KEYS, STORE_KEYS
from momlint.tools.studio.backlogs import LIMIT_KEYS
from momlint.tools.studio.tolerances import CASE_KEYS
from momlint.tools.studio.written_fields import BROKER_KEYS, LINK_KEYS, TOPIC_KEYS

_BROKER_KEYS: Final = ("site", "address", "tags", "processing_ms", "transit", *BROKER_KEYS)
#: ``from`` stands for the choice of a one-way link.
_LINK_KEYS: Final = ("id", "from", "cost", "latency_ms", "availability")
_BRIDGE_KEYS: Final = ("kind", "connection", "max_hops", "topics", "backlog", *LINK_KEYS)
_TOPIC_KEYS: Final = ("max_latency_ms", "max_hops", "tolerate", "duplicates", *TOPIC_KEYS)
_RENAMING_KEYS: Final = ("strip", "add", "to", "to_syntax")


def offered_fields(product: str | None, *, is_bridged: bool, is_design: bool) -> dict[str, Any]:
    """Return the ``help`` of each field, the fields of each link kind, and the other ``offered`` ones.

    The empty name in ``link_kinds`` is a link without a kind. A design need not name the product of its deployment.
    """
    products = [product] if product else []
    if is_design and is_bridged and not product:
        products = [*FORWARDING]
    inapplicable = ROUTED_KEYS if is_bridged else BRIDGED_KEYS
    cluster_keys = _lacking_cluster_keys(products)
    offered = [
        *_keys("BrokerEntry", _BROKER_KEYS, without=(*inapplicable["brokers"], *cluster_keys)),
        *_keys("TopicEntry", _TOPIC_KEYS, without=(*inapplicable["topics"], *cluster_keys)),
        *_keys("TolerateEntry", CASE_KEYS, without=(*inapplicable.get("tolerate", ()), *cluster_keys)),
    ]
    kinds = {name: kind for name, kind in LINK_KINDS.items() if kind.product in products}
    omitted = [*inapplicable["links"], *([] if kinds else ["kind"])]
    if (rules := QUEUE_RULES.get(product or "")) and rules.max_messages is None:
        omitted.append("max_messages")
    link_kinds = {"": _link_keys(DEFAULT_KINDS.get(product or ""), [*omitted, *_lacking_link_keys(product)])}
    for name, kind in kinds.items():
        link_kinds[name] = _link_keys(kind, omitted)
    every_key = [*_keys("BrokerEntry", _BROKER_KEYS), *_keys("TopicEntry", _TOPIC_KEYS), *_link_keys(None, ())]
    always = [TopologyKey("FailuresEntry", "takeover"), TopologyKey("RoutingEntry", "product")]
    always += _keys("", ("colours", "groups"))
    every_key += (*_keys("TolerateEntry", CASE_KEYS), *always)
    return {
        "help": {key.path: f"{key.meaning}\nExample: {key.name}: {key.example_value}" for key in every_key},
        "offered": [key.path for key in (*offered, *always)],
        "link_kinds": {name: [key.path for key in keys] for name, keys in link_kinds.items()},
    }


def _keys(model: str, names: Iterable[str], without: Iterable[str] = ()) -> list[TopologyKey]:
    omitted = set(without)
    return [TopologyKey(model, name) for name in names if name not in omitted]


def _lacking_cluster_keys(products: Iterable[str]) -> set[str]:
    """Return the keys of clusters that none of some products has."""
    lacking = {*MEMBER_KEYS, *STORE_KEYS, "clusters"}
    for product in CLUSTERING.keys() & set(products):
        lacking -= {"cluster", "clusters", "replicas", *CLUSTERING[product].keys}
    return lacking


def _lacking_link_keys(product: str | None) -> list[str]:
    """Return the keys that a link without a kind accepts, although its product has no such setting."""
    if product is None:
        return []
    lacking = []
    if FORWARDING[product].default_hops is None:
        lacking.append("max_hops")
    if "split_horizon" not in FORWARDING[product].guard:
        lacking.append("connection")
    return lacking


def _link_keys(kind: LinkKind | None, without: Iterable[str]) -> list[TopologyKey]:
    """Return the keys of a link of some kind, and those of its filters."""
    omitted = set(without)
    if kind is not None:
        omitted |= set(BRIDGED_KEYS["links"]) - {"kind", *kind.keys}
        if kind.is_two_way:
            omitted.add("from")
    keys = _keys("LinkEntry", (*_LINK_KEYS, *_BRIDGE_KEYS), omitted)
    if "backlog" not in omitted:
        keys += _keys("BacklogEntry", LIMIT_KEYS, omitted)
    if kind is None or kind.keeps_filters:
        keys += _keys("FilterEntry", _RENAMING_KEYS)
    return keys
