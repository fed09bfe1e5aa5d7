"""Checks the sections that apply to message addresses: auto links, link routes, waypoints and exchanges."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from itertools import takewhile
from typing import Final

from momlint.base.phrasing import phrase
from momlint.findings import Severity
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.qpid.model import AddressDiversion, router_of
from momlint.readers.products.qpid.syntax import RouterSection
from momlint.readers.products.refused_links import report_missing
from momlint.readers.products.settings import refuse
from momlint.readers.products.support import support_of
from momlint.source.gaps import Effect
from momlint.source.template_variables import PLACEHOLDER, unknown_names

SEPARATORS: Final = "./"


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
