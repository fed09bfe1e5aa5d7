"""Reads the sections that decide where the messages of an address go, and finds the section for an address."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from typing import TypeVar

from momlint.model.network.addresses import Address
from momlint.model.network.locations import Token
from momlint.model.network.topics import matches, normal
from momlint.readers.products.qpid.addressing import address_words, is_enabled, may_be_enabled
from momlint.readers.products.qpid.model import AddressRule, AutoLink, LinkRoute, QpidRouter
from momlint.readers.products.qpid.syntax import RouterSection
from momlint.source.template_variables import unknown_names

Rule = TypeVar("Rule", AddressRule, LinkRoute)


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
