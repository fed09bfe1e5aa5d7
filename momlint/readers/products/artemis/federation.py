"""Turns Artemis core federation into links."""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Iterator

from momlint.base.phrasing import phrase
from momlint.model.network.locations import Token
from momlint.model.network.model import End, Route
from momlint.model.network.topics import TooMany
from momlint.readers.products.artemis.config import ArtemisConfig
from momlint.readers.products.artemis.durability import federation_durability
from momlint.readers.products.artemis.model import BY_ADDRESS, AddressFilters
from momlint.readers.products.artemis.policies import read_queue_policy, route_filters
from momlint.readers.products.artemis.security import stream_login
from momlint.readers.products.artemis.transports import add_core_connections
from momlint.readers.products.refused_links import report_missing
from momlint.readers.products.xml_syntax import XmlElement


def read_federation(config: ArtemisConfig, element: XmlElement) -> None:
    """Add a link for each address policy of each upstream and downstream."""
    config.check(element, "federation", "a federation")
    by_name = {
        child.attributes["name"].text: child
        for child in element.children
        if child.name in ("address-policy", "queue-policy", "policy-set") and "name" in child.attributes
    }
    for child in element.children:
        if child.name == "address-policy":
            config.check(child, "address-policy", "an address policy")
        if child.name == "queue-policy":
            config.check(child, "queue-policy", "a queue policy")
        if child.name in ("upstream", "downstream") and child.closed:
            _read_stream(config, element, child, by_name)


def _read_stream(
    config: ArtemisConfig, federation: XmlElement, element: XmlElement, by_name: dict[str, XmlElement]
) -> None:
    """Add the links of one ``upstream`` or ``downstream``. `by_name` holds the federation's policies."""
    outward = element.name == "downstream"
    config.check(element, "upstream and downstream", "a downstream" if outward else "an upstream")
    config.advertise(element.child("upstream-connector-ref"))
    addresses = config.failover_addresses(element)
    config.broker.peers += addresses[:1]
    remote = End(addresses=tuple(addresses))
    stream = f"{federation.attribute('name', 'federation').text}.{element.attribute('name', element.name).text}"
    _check_has_policy(config, element)

    policies = list(_policies(config, element, by_name))
    if not outward and (window := _pulling_connector(config, element)):
        if any(policy.name == "address-policy" for policy in policies):
            help_ = "remove `consumerWindowSize=0`, or give the address policies an upstream with another connector"
            config.broker.report("MOM805", window.at, phrase("upstream-pulls"), help_, label="federates only queues")
        policies = [policy for policy in policies if policy.name != "address-policy"]

    taken: list[AddressFilters] = []
    last = next((policy for policy in reversed(policies) if policy.name == "address-policy"), None)
    for policy in policies:
        if policy.name == "address-policy":
            _federate(config, stream, policy, remote, taken, outward=outward, last=policy is last)
        elif addresses and config.has_room():
            config.server.queue_policies.append(read_queue_policy(config, policy, stream, remote, outward=outward))
    if addresses:
        add_core_connections(config, element, stream_login(config, element, federation), config.routes_to(remote))


def _pulling_connector(config: ArtemisConfig, upstream: XmlElement) -> Token | None:
    """Return an upstream's first connector if its window is 0. Since 2.31, such an upstream ignores addresses."""
    static = upstream.child("static-connectors")
    ref = None if static is None else static.child("connector-ref")
    if ref is None or ref.text is None or not config.context.version.at_least(2, 31):
        return None
    uri = config.connectors.get(ref.text.text)
    return ref.text if uri and re.search(r"[?;&]consumerWindowSize=0(?:[;&#]|$)", uri.text.strip()) else None


def _check_has_policy(config: ArtemisConfig, stream: XmlElement) -> None:
    if stream.child("policy") is None and not config.partial and not config.lacks_xml:
        message = phrase("stream-without-policy", stream=stream.name)
        config.broker.report("MOM805", stream.at, message, 'add `<policy ref="NAME"/>`', label="never used")


def _policies(config: ArtemisConfig, stream: XmlElement, by_name: dict[str, XmlElement]) -> Iterator[XmlElement]:
    """Yield the policies of an upstream or downstream once each, in order. Report missing ones."""
    waiting = deque(child for child in stream.children if child.name == "policy")
    seen: set[int] = set()
    while waiting:
        ref = waiting.popleft().attributes.get("ref")
        if ref is None:
            continue
        policy = by_name.get(ref.text)
        if policy is None:
            if config.partial or config.broker.is_unknown(" ".join((ref.text, *by_name)), ref.at, "policy name"):
                continue
            message = phrase("unknown-federation-policy", name=ref.text[:80])
            help_ = "correct the name, or declare the policy in this federation"
            report_missing(config.broker, Token(ref.text[:80], ref.at), message, help_, "unknown policy")
        elif id(policy) not in seen:
            seen.add(id(policy))
            if policy.name == "policy-set":
                waiting.extendleft(child for child in reversed(policy.children) if child.name == "policy")
            else:
                yield policy


def _federate(
    config: ArtemisConfig,
    stream: str,
    policy: XmlElement,
    remote: End,
    taken: list[AddressFilters],
    *,
    outward: bool,
    last: bool,
) -> None:
    """Add the link for one policy of an upstream or downstream.

    Each address is federated only by the first policy that matches it. `taken` holds the filters of the earlier
    policies.
    """
    at, hops = config.limit(policy)
    if not config.has_room():
        return
    filters = config.matches(policy, independent=last)
    config.report_unmodelled(policy)
    try:
        disjoint = route_filters(filters, taken)
    except TooMany:
        config.incomplete(at, phrase("too-many-overlaps"), "use address patterns that do not overlap")
        disjoint = route_filters(filters, ())
    route = Route(
        config.unique_id(f"{stream}.{policy.attribute('name', 'policy').text}"),
        at,
        outward,
        disjoint,
        remote,
        durability=federation_durability(config.broker, policy),
        # In Artemis' source, a limit of 0 (the default) admits only messages that have made no hop.
        max_hops=None if hops == -1 else max(hops, 1),
        counter=BY_ADDRESS,
        unfiltered=not (policy.child("include") or filters.excludes or taken),
    )
    taken.append(filters)
    if route.filters and remote.addresses:
        config.add_policy(route, policy)
