"""Reads and checks the sections of a router that decide where the messages of an address go.

These include auto links, link routes, waypoints and exchanges. `best_matches` finds the section for an address, and
`distribution_of` states how the router distributes its messages among the subscribers.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import takewhile
from typing import Final, TypeVar

from momlint.base.phrasing import phrase
from momlint.findings import Severity
from momlint.model.facts.distribution import DistributionRule, LocatedDistribution, RouterDistribution
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker
from momlint.model.network.locations import Token
from momlint.model.network.topics import EVERYTHING, matches, normal
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.qpid.model import (
    AddressDiversion,
    AddressRule,
    AutoLink,
    LinkRoute,
    QpidRouter,
    router_of,
)
from momlint.readers.products.qpid.syntax import RouterSection
from momlint.readers.products.refused_links import report_missing
from momlint.readers.products.settings import refuse
from momlint.readers.products.support import support_of
from momlint.source.gaps import Effect
from momlint.source.placeholders import PLACEHOLDER, unknown_names

_COPIES: Final = {"multicast": True, "balanced": False, "closest": False}
_ADVICE: Final = "give every router an `address` section for it with `distribution: multicast`"

Rule = TypeVar("Rule", AddressRule, LinkRoute)

SEPARATORS: Final = "./"


def read_address_rules(
    router: QpidRouter, sections: Sequence[RouterSection], containers: Mapping[str, Address]
) -> None:
    """Add auto links, link routes and address settings. `containers` holds the route-container connectors by name."""
    for section in sections:
        container = containers.get(section.text("connection"))
        # The router creates a link only for exactly one of the two attributes.
        is_created = section.partial or bool(section.get("connection")) != bool(section.get("containerId"))
        direction = section.text("direction", "dir")
        outward = None if section.partial else {"in": False, "out": True}.get(direction)
        match section.kind:
            case "router":
                router.default_distribution = section.text("defaultDistribution") or "balanced"
                if default := section.get("defaultDistribution"):
                    router.default_distribution_at = default.at
            case "address":
                router.address_rules.append(_address_rule(section))
            case "autoLink" if is_created:
                router.auto_links.append(_auto_link(section, outward, container))
            case "linkRoute" if is_created:
                # A link route's direction is that of the client's link, so `in` carries messages to the container.
                prefixes = section.text("delExternalPrefix"), section.text("addExternalPrefix")
                router.link_routes.append(LinkRoute(_pattern(section), outward, container, *prefixes, section.at))
            case "linkRoutePattern":
                router.link_routes.append(
                    LinkRoute(pattern=_pattern(section), consumes=None, container=None, strip="", add="", at=section.at)
                )
            case "waypoint":
                router.auto_links.append(
                    AutoLink(address=None, phase=None, outward=None, name="", container=None, at=section.at)
                )
            case "exchange":
                router.exchanges.append(section.at)
            case "policy":
                router.has_vhost_policy |= may_be_enabled(section.text("enableVhostPolicy"))


def distribution_of(broker: Broker) -> LocatedDistribution | None:
    """Return the distribution of a router, or None if input that was not read may have further rules."""
    router = router_of(broker)
    if not broker.is_fully_read or broker.fragment:
        return None
    sections = in_matching_order(router.address_rules)
    rules = [DistributionRule(rule.pattern, rule.distribution, _COPIES.get(rule.distribution)) for rule in sections]
    rules.append(DistributionRule(EVERYTHING, router.default_distribution, _COPIES.get(router.default_distribution)))
    places = [*(rule.at for rule in sections), router.default_distribution_at or broker.nodes[0].at]
    return LocatedDistribution(
        RouterDistribution(tuple(rules), SEPARATORS, tuple(diversion.prefix for diversion in router.diversions)),
        locations=tuple((broker.file_of(at), at.span) for at in places),
        states_default=router.default_distribution_at is not None,
        advice=_ADVICE,
    )


def normalised(address: str) -> str | None:
    """Return an address as the router compares it, or None if no topic can stand for it."""
    address = re.sub(r"^(?:[^:/]*:)?(?://[^/]*/|/)|[./]$", "", address)
    return None if unknown_names(address) or {"", "*", "#"}.intersection(address.split(".")) else address


def best_matches(rules: Collection[Rule], address: str) -> list[Rule]:
    """Return the rules that may apply: those with the most specific matching pattern, and those with an unknown one."""
    words = address_words(address)
    patterns = [rule.pattern for rule in rules if rule.pattern is not None and matches(rule.pattern, words)]
    best = min(patterns, key=_rank, default=None)
    return [rule for rule in rules if rule.pattern in (best, None)]


def in_matching_order(rules: Collection[Rule]) -> list[Rule]:
    """Sort rules so that the first one that matches an address applies. Those with an unknown pattern come first."""
    return sorted(rules, key=lambda rule: [] if rule.pattern is None else _rank(rule.pattern))


def _rank(pattern: tuple[str, ...]) -> list[int]:
    """Order patterns as the router tries them: a word before ``*``, ``*`` before ``#``, and a final ``#`` last."""
    ranks = [{"*": 1, "#": 2}.get(word, 0) for word in pattern]
    return [*ranks, 3] if pattern[-1] == "#" else ranks


def _pattern(section: RouterSection) -> tuple[str, ...] | None:
    text = section.text("prefix", "pattern")
    words = address_words(text)
    if section.partial or not words or unknown_names(text):
        return None
    return normal((*words, "#") if section.get("prefix") else words)


def _phase(text: str) -> int | None:
    return int(text) if re.fullmatch(r"[0-9]", text) else None


def _address_rule(section: RouterSection) -> AddressRule:
    ingress, egress, waypoint = (section.text(name) for name in ("ingressPhase", "egressPhase", "waypoint"))
    if not (ingress or egress or unknown_names(waypoint)):
        ingress, egress = "0", "1" if is_enabled(waypoint) else "0"
    distribution, at = section.get("distribution") or Token("balanced", section.at)
    return AddressRule(_pattern(section), distribution or "balanced", _phase(ingress), _phase(egress), at)


def _auto_link(section: RouterSection, outward: bool | None, container: Address | None) -> AutoLink:
    address, fallback = normalised(section.text("address", "addr")), section.text("fallback")
    if outward is None or unknown_names(fallback):
        default = ""
    elif outward or is_enabled(fallback):
        default = "0"
    else:
        default = "1"
    name = section.text("externalAddress", "externalAddr") or address or ""
    phase = _phase(section.text("phase") or default)
    return AutoLink(address, phase, outward, name, container, section.at, is_fallback=may_be_enabled(fallback))


def may_be_enabled(value: str) -> bool:
    """Return whether a Boolean attribute is true or unknown."""
    return is_enabled(value) or bool(unknown_names(value))


def is_enabled(value: str) -> bool:
    """Return whether a Boolean attribute is true."""
    return value.lower() in ("yes", "true", "on")


def check_containers(broker: BrokerBuilder, sections: Sequence[RouterSection]) -> None:
    """Report the auto links and link routes that can never attach to a broker."""
    ends = [section for section in sections if section.kind in ("connector", "listener")]
    names = {end.text("name") for end in ends if end.text("role") not in ("", "normal", "inter-router")}
    are_known = not any(map(unknown_names, names))
    for section in sections:
        if section.kind not in ("autoLink", "linkRoute"):
            continue
        direction, connection = section.text("direction", "dir"), section.get("connection")
        if direction not in ("in", "out") and not unknown_names(direction):
            refuse(broker, section.at, phrase("no-direction", kind=section.kind), "set `direction` to `in` or `out`")
        # A name is certainly missing only if neither it nor any candidate has a placeholder.
        if connection and are_known and connection.text not in names and not unknown_names(connection.text):
            message = phrase("not-route-container", kind=section.kind, connection=connection.text)
            help_ = "correct the name, or set `role: route-container` on that connector"
            # This is only a warning, because a management client can add the connector later.
            report_missing(broker, connection, message, help_, severity=Severity.WARNING)


def diversions(sections: Sequence[RouterSection]) -> Iterator[AddressDiversion]:
    """Yield the settings in effect that can redirect or block an address."""
    support = support_of("qpid")
    for section in sections:
        if section.kind not in support.sections:
            continue
        for name, (value, at) in section.attributes.items():
            setting = support.find(section.kind, name)
            is_neutral = value.lower() in ("no", "false", "off", "0", "balanced", "closest", "multicast")
            if setting and setting.status == "not_modelled" and not is_neutral:
                words = address_words(PLACEHOLDER.sub("*", section.text("prefix", "pattern", "address", "addr")))
                prefix = tuple(takewhile(lambda word: "*" not in word and word != "#", words))
                yield AddressDiversion(prefix, f"`{name}` of `{section.kind}`, which {setting.effect}", at)


def report_diversions(broker: BrokerBuilder, topics: Sequence[str]) -> None:
    """Report the settings that may apply to a declared topic. They do not change the routes between routers."""
    for prefix, setting, at in router_of(broker).diversions:
        if topic := next(
            (candidate for candidate in topics if address_words(candidate)[: len(prefix)] == prefix), None
        ):
            help_ = f"review its effect on the topic `{topic}`, and then suppress this note"
            broker.incomplete(at, phrase("setting-not-modelled", setting=setting), help_, effect=Effect.FILTER)


def report_unchecked_auto_links(broker: BrokerBuilder) -> None:
    """Record a gap for a manifest's router that has auto links, because the manifest cannot list their brokers."""
    for auto_link in router_of(broker).auto_links[:1]:
        message = phrase("auto-links-in-manifest")
        help_ = "check the routers and brokers together without the topology file, and then suppress this note"
        broker.incomplete(auto_link.at, message, help_, effect=Effect.OUTSIDE)


def address_words(address: str) -> tuple[str, ...]:
    """Split an address or a pattern at both separators."""
    return tuple(re.findall(f"[^{SEPARATORS}]+", address))
