"""Collects the properties of each link that a fix must preserve, such as TLS, QoS and standby addresses.

These are the link's *guarantees*. A link is *unmodelled* if it may carry traffic that momlint does not know about.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

from momlint.model.facts.links import TLS, LinkTraits, standby
from momlint.model.network.broker import Broker
from momlint.model.network.locations import At
from momlint.model.network.model import Route
from momlint.model.network.network import Network
from momlint.source.gaps import Effect, has_effect, is_unread
from momlint.source.placeholders import unknown_names

_TLS_SCHEME: Final = re.compile(r"[\w+-]*(?:ssl|tls|quic|amqps|mqtts|wss|https)[\w+-]*://", re.IGNORECASE)
_LOGIN: Final = re.compile(r"(?<=://)[^/@]+@")


def link_traits(network: Network) -> dict[str, LinkTraits]:
    """Return the traits of every link, by its id in the topology."""
    by_link = {}
    for link in network.all_links():
        name, route = network.peers.name_of(link.owner), link.route
        by_link[f"{name}.{route.id}"] = _traits(link.owner, name, route)
        if link.tail == link.head and route.republishes:  # Lowering adds this link, which no file has.
            by_link[f"{name}.{route.id} return"] = _traits(link.owner, name, route._replace(removable=False))
    return by_link


def _traits(broker: Broker, owner: str, route: Route) -> LinkTraits:
    """Return the traits of one route, with one set of guarantees for each filter.

    The route guarantees TLS only if it has addresses and all of them use TLS.
    """
    shared = {*route.guarantees, *(standby(address.host) for address in route.remote.addresses[1:])}
    addresses = [*route.addresses()]
    uses_tls = all(
        _TLS_SCHEME.match(address.text) or "sslEnabled=true" in _text_at(broker, address.at) for address in addresses
    )
    if addresses and uses_tls:
        shared.add(TLS)
    levels = [route.qos.get(entry.at, 0) for entry in route.filters] or [0]
    at, bridge = route.extent or route.at, route.bridge or route.id
    return LinkTraits(
        product=broker.kind,
        name=bridge if broker.shares_nodes else f"{owner}.{bridge}",
        definition=(broker.file_of(at), at.span),
        outward=route.outward,
        guarantees=tuple(_with_qos(frozenset(shared), level) for level in levels),
        unmodelled=route.unmodelled or _unmodelled(broker, route),
        settings=route.settings and f"{owner} {at.text} {route.settings}",
        removable=route.removable,
        assumption=route.assumption,
        echo_remedy=route.echo_remedy,
    )


@lru_cache(maxsize=1024)
def _with_qos(guarantees: frozenset[str], level: int) -> frozenset[str]:
    """Add each QoS up to `level`. The cache lets the filters of a large fleet share a few sets."""
    return guarantees | {f"QoS {qos}" for qos in range(1, level + 1)}


def _unmodelled(broker: Broker, route: Route) -> str:
    """Return why the route may carry other traffic than momlint assumes, or an empty string."""
    for at in dict.fromkeys([*(entry.at for entry in route.filters), *(address.at for address in route.addresses())]):
        # `${topic}` is EMQX's own syntax.
        if names := [name for name in unknown_names(_LOGIN.sub("", _text_at(broker, at))) if name != "topic"]:
            return f"depends on the placeholder `{names[0]}`"
    extent = route.extent
    for problem in broker.problems:
        is_inside = extent is not None and (
            problem.file == broker.file_of(extent) and extent.line < problem.span.start.line <= extent.end_line + 1
        )
        matters = problem.code in ("MOM813", "MOM814") or (is_unread(problem) and not has_effect(problem, Effect.COUNT))
        # An unread setting anywhere may affect a route that is not self-contained. Other problems must lie inside it.
        if (is_unread(problem) and not route.is_self_contained) or (is_inside and matters):
            return f"may carry traffic that momlint does not model, see {problem.code}"
    return ""


def _text_at(broker: Broker, at: At) -> str:
    """Return the first line of the source text at a location, before placeholders are filled."""
    lines = broker.texts[at.text][1].lines
    if at.line >= len(lines):
        return ""
    end = at.end_column if at.line == at.end_line else None
    return lines[at.line][at.column : end]
