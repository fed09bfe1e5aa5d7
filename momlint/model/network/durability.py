"""Records whether each link keeps the messages that are published while it is down.

A product's reader calls `lost`, `unknown` or `lost_by` for the setting that decides this. `link_durability` collects
the results for a whole network.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from momlint.base.phrasing import phrase
from momlint.model.facts.backlogs import KEPT, Durability, LinkDurability, worst
from momlint.source.placeholders import unknown_names

if TYPE_CHECKING:
    from momlint.model.network.broker import BrokerView
    from momlint.model.network.locations import At, Token
    from momlint.model.network.network import Network


def lost(broker: BrokerView, at: At, reason: str, advice: str) -> Durability:
    """Return the durability of a link that loses messages because of the setting at `at`."""
    return Durability("lost", reason, advice, (broker.file_of(at), at.span))


def unknown(broker: BrokerView, at: At, reason: str, advice: str = "") -> Durability:
    """Return the durability of a link that may lose messages because of the setting at `at`."""
    return Durability("unknown", reason, advice, (broker.file_of(at), at.span))


def lost_by(broker: BrokerView, value: Token | None, loses: bool, reason: str, advice: str) -> Durability:
    """Return the durability that follows from a setting. An absent one keeps messages, and a placeholder is unknown."""
    if value is not None and (names := unknown_names(value.text)):
        advice = "use a literal value, or set the variable with `--var`"
        return unknown(broker, value.at, phrase("durability-depends-on", name=names[0]), advice)
    if value is None or not loses:
        return KEPT
    return lost(broker, value.at, reason, advice)._replace(value=value.text)


def link_durability(network: Network) -> dict[str, LinkDurability]:
    """Return the durability of every link, by its id in the topology."""
    by_link = {}
    for link in network.all_links():
        name, route = network.peers.name_of(link.owner), link.route
        is_named = route.connection is not None and not route.global_connection
        label = route.connection if is_named else route.bridge or route.at
        connection = name, frozenset((link.tail, link.head)), label
        filters = tuple(worst(entry.durability, route.durability) for entry in route.filters)
        by_link[f"{name}.{route.id}"] = LinkDurability(connection, filters or (route.durability,))
        if link.tail == link.head and route.republishes:  # Lowering adds this link, which no file has.
            by_link[f"{name}.{route.id} return"] = LinkDurability(connection, (KEPT,))
    return by_link
