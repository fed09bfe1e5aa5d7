"""Reports the settings that keep a link from connecting: invalid addresses, and names that are missing or clash."""

from __future__ import annotations

from momlint.findings import Fix, Related, Severity
from momlint.model.network.addresses import Address
from momlint.model.network.broker import UNKNOWN_START, BrokerView
from momlint.model.network.locations import At, Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.source.placeholders import PLACEHOLDER


def report_refused(broker: BrokerBuilder, at: At, message: str, help_: str, *related: Related) -> None:
    """Report a link that may not connect. It stays in the topology, so that a loop through it is still found."""
    broker.report("MOM808", at, message, help_, label="connection fails", related=related, doubt=UNKNOWN_START)


def report_wrong_listener(broker: BrokerBuilder, address: Address, message: str, help_: str) -> None:
    """Report an address whose listener speaks another protocol, once for all the links that use it."""
    place = broker.file_of(address.at), address.at.span, message
    if all((problem.file, problem.span, problem.message) != place for problem in broker.problems):
        about, label = {"broker": address.text}, "wrong kind of port"
        broker.report("MOM808", address.at, message, help_, label=label, about=about, doubt=UNKNOWN_START)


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


def is_literal(broker: BrokerView, at: At, text: str = "") -> bool:
    """Return whether the source lines at a location contain `text` and no variable, even one that has a value."""
    source = broker.texts[at.text][1]
    lines = "\n".join(source.line(number) for number in range(at.line, at.end_line + 1))
    # `<name>` may be an XML tag.
    has_placeholder = any(not match["angled"] for match in PLACEHOLDER.finditer(lines))
    return text in lines and "$" not in lines and not has_placeholder
