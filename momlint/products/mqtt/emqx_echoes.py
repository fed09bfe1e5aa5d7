"""Applies EMQX's loop prevention to the actions and sources of a connector.

``no_local`` stops the remote broker's echo. ``direct_dispatch`` hides a received message from the local rules.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from momlint.network.locations import At
from momlint.network.model import Route
from momlint.products.builder import BrokerBuilder
from momlint.products.config_tree import Entry, Map
from momlint.products.mqtt.filters import overlap, published
from momlint.products.mqtt.hocon_values import entry_at, is_set, text_of, value_of
from momlint.products.mqtt.samples import has_sample, may_overlap
from momlint.products.mqtt.server import server_of
from momlint.products.settings import NOT_MODELLED
from momlint.source.template_variables import unknown_names


class Session(NamedTuple):
    """A connector, and the link and settings of each of its actions and sources."""

    connector: Map
    channels: list[tuple[Route, Map]]


def prevent_echoes(
    native: BrokerBuilder, sessions: Mapping[str, Session], direct: Mapping[At, Entry], *, widen: bool
) -> None:
    """Model both settings where the result is exact, and report them elsewhere. See `Context.widen`."""
    for name, session in sessions.items():
        no_local = _no_local(native, session, widen=widen)
        links = [link for link, _ in session.channels]
        if no_local or any(one.at in direct for link in links for one in link.passes):
            for link in links:
                link.connection, link.echoes = f"connectors.{name}", not (link.outward and no_local)
        user = text_of(session.connector.get("username"))
        if user is not None and not unknown_names(user.text):
            server_of(native).users.update((link.connection, user.text) for link in links)
    for link in native.links:
        entries = [direct[one.at] for one in link.passes if one.at in direct]
        if not entries:
            continue
        others = [one for one in native.links if one.outward and one.connection != link.connection]
        if [*map(value_of, entries)] == ["true"] * len(link.passes) and not any(feeds(link, one) for one in others):
            link.echoes = False
        else:
            _report(native, link, entries[0], widen=widen)
    native.links[:] = [link for link in native.links if link.passes]


def _no_local(native: BrokerBuilder, session: Session, *, widen: bool) -> bool:
    """Return whether No Local stops every echo. Only the first client of a pool subscribes, but all of them publish."""
    actions = [link for link, _ in session.channels if link.outward]
    echoed = [
        (link, entry_at(block, "parameters", "no_local"))
        for link, block in session.channels
        if not link.outward and any(feeds(action, link) for action in actions)
    ]
    is_one_client = [value_of(session.connector.get(key)) for key in ("pool_size", "proto_ver")] == ["1", "v5"]
    if is_one_client and {value_of(entry) for _, entry in echoed} == {"true"}:
        return True
    for link, entry in echoed:
        if entry is not None and is_set(entry):
            help_ = "set `proto_ver = v5` and `pool_size = 1` on the connector, and `no_local` on all its sources"
            _report(native, link, entry, help_, widen=widen)
    return False


def feeds(first: Route, second: Route) -> bool:
    """Return whether `second` may match a topic that `first` publishes."""
    # A prefix that ends inside a level cannot be joined to a wildcard.
    sent = ("#" if one.add[-1:] not in ("", "/") and not one.strip else published(one) for one in first.passes)
    meet = may_overlap if any(map(has_sample, first.passes + second.passes)) else overlap
    return any(meet(filter_, one.filter) for filter_ in sent for one in second.passes)


def _report(native: BrokerBuilder, link: Route, entry: Entry, help_: str = NOT_MODELLED, *, widen: bool) -> None:
    native.incomplete(entry.at, f"`{entry.key}` is not modelled", help_, is_filter=True)
    if not widen:
        link.passes = []
