"""Reports the settings that keep a link from connecting: refused logins, and names that are missing or clash."""

from __future__ import annotations

import re

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import phrase
from momlint.findings import Fix, Related, Severity
from momlint.network.addresses import Address
from momlint.network.broker import BrokerView
from momlint.network.locations import At, Token
from momlint.products.builder import BrokerBuilder
from momlint.products.linker import Linker
from momlint.source.template_variables import PLACEHOLDER


def report_refused(broker: BrokerBuilder, at: At, message: str, help_: str, *related: Related) -> None:
    """Report MOM808 as a warning, because a proxy or a later change may let the link connect.

    The link stays in the topology, so that a loop through it is still found.
    """
    broker.report("MOM808", at, message, help_, label="connection fails", related=related, severity=Severity.WARNING)


def report_refused_by(peer: str, broker: BrokerBuilder, at: At, fault: str, help_: str, *related: Related) -> None:
    """Report that the broker called `peer` refuses a link of `broker`."""
    report_refused(broker, at, phrase("peer-refuses", broker=peer, fault=fault), help_, *related)


def report_missing(
    broker: BrokerBuilder, name: Token, message: str, help_: str, label: str = "", severity: Severity | None = None
) -> None:
    """Report a reference to a name that is not declared (MOM808)."""
    broker.report("MOM808", name.at, message, help_, label=label, about={"broker": name.text}, severity=severity)


def report_same_name(broker: BrokerBuilder, name: Token, message: str, help_: str, label: str, *other: Related) -> None:
    """Report a name that must be unique (MOM810)."""
    fix = Fix("make_unique", (name.text,))
    broker.report("MOM810", name.at, message, help_, label=label, related=other, about={"broker": name.text}, fix=fix)


def report_different_names(
    broker: BrokerBuilder, at: At, names: tuple[str, str], message: str, help_: str, label: str, *other: Related
) -> None:
    """Report two names that must be equal (MOM810). The first identifies the finding."""
    fix = Fix("make_equal", names)
    broker.report("MOM810", at, message, help_, label=label, related=other, about={"broker": names[0]}, fix=fix)


def direct_peer(broker: BrokerBuilder, address: Address, linker: Linker) -> BrokerBuilder | None:
    """Return the broker at an address, if both ends are fully read and the host does not look like a proxy."""
    peer = linker.broker_at(broker, address)
    if peer is None or not (peer.ports_known and broker.is_fully_read and peer.is_fully_read):
        return None
    if not is_internal(address) and linker.peers.port_at(broker, address) != address.port:
        return None
    are_containers = broker.has_own_network and peer.has_own_network and is_internal(address)
    is_own_name = address.host.partition(".")[0] == linker.peers.name_of(peer).lower()
    is_own_host = is_loopback(address.host) or any(address.host in node.hosts for node in peer.nodes)
    return peer if are_containers or is_own_name or is_own_host else None


def is_internal(address: Address) -> bool:
    """Return whether a host is local to a machine or cluster. A load balancer may terminate TLS for other hosts."""
    host = address.host
    return is_loopback(host) or host.endswith((".svc", ".svc.cluster.local")) or not re.search("[.:]", host)


def is_literal(broker: BrokerView, at: At, text: str = "") -> bool:
    """Return whether the source lines at a location contain `text` and no variable, even one that has a value."""
    source = broker.texts[at.text][1]
    lines = "\n".join(source.line(number) for number in range(at.line, at.end_line + 1))
    has_placeholder = any(not one["angled"] for one in PLACEHOLDER.finditer(lines))  # `<name>` may be an XML tag.
    return text in lines and "$" not in lines and not has_placeholder


def tls_fault(address: Address, *, uses: bool | None, expects: bool | None) -> str | None:
    """Describe how a listener's use of TLS contradicts a link's. None stands for an unknown setting."""
    if expects and uses is False:
        return phrase("tls-expected")
    if uses and expects is False and is_internal(address):
        return phrase("tls-unexpected")
    return None
