"""Models diverts, which copy or move messages to another address of the same broker.

A link needs two ends, so diverted messages pass through the extra broker ``NAME/diverts``. On a broker outside a
cluster, a divert that only feeds a core bridge is part of that bridge's link instead.
"""

from __future__ import annotations

from typing import Final

from momlint.network.locations import Token
from momlint.network.model import Filter, Node, Route
from momlint.products.artemis.config import Config
from momlint.products.artemis.ends import Brokers, block, filter_for, is_match
from momlint.products.artemis.model import BY_CLUSTER, Divert, Server
from momlint.products.builder import BrokerBuilder
from momlint.products.xml_syntax import Element

_KEY: Final = "diverts"
_LOCAL: Final = "delivers to the queues of its own broker"


def read_diverts(config: Config, core: Element) -> None:
    """Add the links of a broker's diverts. Call this after reading its bridges."""
    native = config.native
    targets: dict[str, Token] = {}
    for element in core.all("divert"):
        if config.has_room():
            targets.update((one.text, one) for one in _read_divert(config, element))
    if targets:
        at = next(iter(targets.values())).at
        native.brokers.append(Node(_KEY, at))
        passes = [Filter(one, "", "", at) for one in targets]
        name = config.unique_id(_KEY)
        native.links.append(
            Route(name, "", False, at, passes, other=(native.id, _KEY), unguarded=True, unmodelled=_LOCAL)
        )


def _read_divert(config: Config, element: Element) -> list[Token]:
    """Add the links to the extra broker for one divert, and return their target addresses."""
    config.check(element, "divert", "a divert")
    config.report_unmodelled(element)
    given, forwarding = element.value("address"), element.value("forwarding-address")
    if given is None or forwarding is None:
        config.incomplete(element.at, "this divert lacks an address", "set `address` and `forwarding-address`")
        return []
    source, selector = config.pattern(given), config.selector(element)
    if source is None:
        return []
    names = (Token(one.strip(), forwarding.at) for one in forwarding.text.split(",") if one.strip())
    targets = [one for one in map(config.pattern, names) if one is not None]
    if any({"*", "#"} & {*one.text} for one in (source, *targets)):
        config.incomplete(source.at, "momlint does not check a divert that has a wildcard address")
        return []
    exclusive = config.truth("exclusive", element.value("exclusive"), default=False) and selector is None
    divert = Divert(source, exclusive, config.bridged_diverts.get(id(element), []))
    config.server.diverts.append(divert)
    if divert.links:
        return []
    name = element.attributes.get("name", Token("divert", element.at))
    config.add_selector(selector, name.at)
    for target in targets:
        passes = [Filter(source.text, source.text, target.text, source.at)]
        link_id, other = config.unique_id(name.text), (config.native.id, _KEY)
        divert.links.append(Route(link_id, "", True, name.at, passes, other=other, unguarded=True, unmodelled=_LOCAL))
        config.add_forwarder(divert.links[-1], element)
    return targets


def apply_diverts(brokers: Brokers) -> None:
    """Adjust the other links of the deployment to each broker's diverts."""
    for native, server in brokers:
        if not server.diverts:
            continue
        leaving = brokers.leaving(native.id)
        _require_demand(brokers, native, server, leaving)
        links = (link for owner, _ in brokers for link in owner.links if brokers.ends(owner, link)[1] == native.id)
        group = next((link.connection for link in links if link.counter == BY_CLUSTER), None)
        own = [link for divert in server.diverts for link in divert.links]
        for link in own:
            if group is not None and link.other == (native.id, _KEY):
                # A message from a cluster member or a mirror goes straight to its queues.
                link.connection, link.global_connection, link.unguarded, link.counter = group, True, False, _KEY
        exclusive = [one for one in server.diverts if one.exclusive]
        for link in (*leaving, *own):
            block(
                link,
                {one.source.text for one in exclusive} - {one.source.text for one in exclusive if link in one.links},
            )
        _report_starved(brokers, native, exclusive)


def _require_demand(brokers: Brokers, native: BrokerBuilder, server: Server, leaving: list[Route]) -> None:
    """Stop federating an address that only a divert needs, unless the policy has ``enable-divert-bindings``."""
    subscribed = brokers.network.subscribed(native, "")
    without_demand = {
        address
        for address in {one.source.text for one in server.diverts} - {address for address, _ in server.queues}
        if subscribed and not any(is_match(one, address) for one in subscribed)
        if not any(filter_for(link, address) for link in leaving)
    }
    for owner, declared in brokers:
        for link, counts_diverts in declared.policies:
            if not counts_diverts and brokers.ends(owner, link)[1] == native.id:
                block(link, without_demand)


def _report_starved(brokers: Brokers, native: BrokerBuilder, exclusive: list[Divert]) -> None:
    """Report the subscriptions to an address whose messages an exclusive divert takes."""
    subscribed, name = brokers.network.subscribed(native, ""), brokers.name(native.id)
    for source, _, links in exclusive:
        targets = [
            by.add for link in links if link.other == (native.id, _KEY) and (by := filter_for(link, source.text))
        ]
        matching = [one for one in subscribed if is_match(one, source.text)]
        if any(not any(is_match(one, target) for target in targets) for one in matching):
            native.report(
                "MOM803",
                source.at,
                f"subscribers at `{name}` do not receive `{source.text[:80]}`, because an exclusive divert takes it",
                "set `exclusive` to false, or subscribe to the forwarding address",
                label="diverted exclusively",
                about={"broker": name},
            )
