"""Derives the guarantees of an EMQX or NanoMQ bridge from its settings."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from momlint.network.model import Route
from momlint.products.config_tree import Items, Map, Scalar, Value
from momlint.products.mqtt.hocon_values import entry_at, is_off, map_of
from momlint.source.link_traits import ALWAYS_ON, PERSISTENCE, TLS


def with_guarantees(route: Route, product: str, blocks: Sequence[Map]) -> Route:
    """Return a route with its guarantees, given the settings of its bridge and connector.

    Defaults vary between versions, so an unset QoS level is equal only to an unset level of the same product.
    """
    found = {ALWAYS_ON}
    for block in blocks:
        ssl = block.get("ssl")
        switch = ssl if map_of(ssl) is None else entry_at(map_of(ssl), "enable")
        if switch is not None and not is_off(switch):
            found.add(TLS)
        if is_off(block.get("clean_start", "cleansession")):
            found.add(PERSISTENCE)
    opposite = ("ingress", "subscription") if route.outward else ("egress", "forwards")
    levels = {level for block in blocks for level in _qos_levels(block, (*opposite, "will"))}
    if len(levels) > 1:
        route = route._replace(unmodelled="has several QoS levels, which momlint does not compare")
    elif levels & {"0", "1", "2"}:
        route = route._replace(qos={entry.at: int(min(levels)) for entry in route.filters})
    else:
        found.add(f"QoS `{min(levels)}`" if levels else f"the default QoS of {product}")
    return route._replace(guarantees=frozenset(found))


def _qos_levels(value: Value, skipped: Sequence[str]) -> Iterator[str]:
    if isinstance(value, Items):
        for item in value.values:
            yield from _qos_levels(item, skipped)
    elif isinstance(value, Map):
        for entry in value.entries:
            if entry.key in ("qos", "local_qos", "remote_qos") and isinstance(entry.value, Scalar):
                yield entry.value.text
            elif entry.key not in skipped:
                yield from _qos_levels(entry.value, skipped)
