"""Derives the guarantees and the durability of an EMQX or NanoMQ bridge from its settings."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from momlint.base.phrasing import phrase
from momlint.model.facts.durability import KEPT, UNSTATED, Durability, worst
from momlint.model.facts.link_traits import ALWAYS_ON, PERSISTENCE, TLS
from momlint.model.network.broker import BrokerView
from momlint.model.network.durability import lost_by
from momlint.model.network.locations import Token
from momlint.model.network.model import Route
from momlint.readers.products.config_tree import ConfigScalar, Items, Map, Value
from momlint.readers.products.mqtt.hocon_values import entry_at, is_off, map_of, text_of
from momlint.readers.products.mqtt.sessions import clean_session, qos_durability


def with_guarantees(route: Route, product: str, blocks: Sequence[Map]) -> Route:
    """Return a route with its guarantees, given the settings of its bridge and connector.

    Defaults vary between versions, so an unset QoS level is equal only to an unset level of the same product.
    """
    guarantees = {ALWAYS_ON}
    for block in blocks:
        ssl = block.get("ssl")
        switch = ssl if map_of(ssl) is None else entry_at(map_of(ssl), "enable")
        if switch is not None and not is_off(switch):
            guarantees.add(TLS)
        if is_off(block.get("clean_start", "cleansession")):
            guarantees.add(PERSISTENCE)
    levels = {level.text for level in _levels_of(route, blocks)}
    if len(levels) > 1:
        route = route._replace(unmodelled="has several QoS levels, which momlint does not compare")
    elif levels & {"0", "1", "2"}:
        route = route._replace(qos={entry.at: int(min(levels)) for entry in route.filters})
    else:
        guarantees.add(f"QoS `{min(levels)}`" if levels else f"the default QoS of {product}")
    return route._replace(guarantees=frozenset(guarantees))


def durability_of(broker: BrokerView, route: Route, blocks: Sequence[Map], *, is_flat: bool) -> Durability:
    """Return whether a bridge's messages survive an outage. `is_flat` is true if it has the format of EMQX 4."""
    levels = _levels_of(route, blocks)
    texts = {level.text for level in levels}
    if texts == {"0"}:
        return qos_durability(broker, levels[0])
    is_emqx_5 = broker.kind == "emqx" and not is_flat
    if not route.outward:
        clean = next(filter(None, (text_of(block.get("clean_start", "cleansession")) for block in blocks)), None)
        default = Token("true", route.at) if is_emqx_5 else None
        return worst(clean_session(broker, "clean_start", clean or default), UNSTATED)
    if not is_emqx_5:
        return UNSTATED
    options = map_of(blocks[0].get("resource_opts"))
    limit = text_of(options.get("request_ttl", "request_timeout") if options else None) or Token("45s", route.at)
    advice = "set `resource_opts.request_ttl = infinity` if the buffer has room for the longest outage"
    buffer = lost_by(broker, limit, limit.text != "infinity", phrase("messages-expire", key="request_ttl"), advice)
    return worst(buffer, KEPT if texts and texts <= {"1", "2"} else UNSTATED)


def _levels_of(route: Route, blocks: Sequence[Map]) -> list[Token]:
    opposite = ("ingress", "subscription") if route.outward else ("egress", "forwards")
    return [level for block in blocks for level in _qos_levels(block, (*opposite, "will"))]


def _qos_levels(value: Value, skipped: Sequence[str]) -> Iterator[Token]:
    if isinstance(value, Items):
        for item in value.values:
            yield from _qos_levels(item, skipped)
    elif isinstance(value, Map):
        for entry in value.entries:
            if entry.key in ("qos", "local_qos", "remote_qos") and isinstance(entry.value, ConfigScalar):
                yield Token(entry.value.text, entry.value.at)
            elif entry.key not in skipped:
                yield from _qos_levels(entry.value, skipped)
