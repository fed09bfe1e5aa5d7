"""Reads the destination lists of a network connector."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.locations import Token
from momlint.readers.products.activemq.config import ActiveMqConfig
from momlint.readers.products.activemq.model import KINDS, Lists
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.gaps import Effect

#: The field of `Lists` for each element.
LISTS: Final = {
    "excludedDestinations": "excluded",
    "staticallyIncludedDestinations": "static",
    "dynamicallyIncludedDestinations": "dynamic",
}


def read_lists(config: ActiveMqConfig, connector: XmlElement, *, static_only: bool) -> dict[str, Lists]:
    """Return the lists of each kind. Without a dynamic entry of any kind, everything is forwarded on demand.

    An unknown name follows `ReaderContext.widen`.
    """
    lists = {kind: Lists() for kind in KINDS}
    blocked: set[str] = set()  # The kinds of which an unknown entry may exclude everything.
    children = [(child, LISTS[child.name]) for child in connector.children if child.name in LISTS]
    for child, role in children:
        if child.text is not None and config.partial:
            blocked.update(KINDS)
        for element in child.children:
            if element.name not in (*KINDS, "tempTopic", "tempQueue"):
                config.incomplete(
                    element.at, phrase("destination-not-read", element=element.name[:80]), "use `topic` or `queue`"
                )
                if role == "excluded":
                    blocked.update(KINDS)
                continue
            for name in _names(config, element):
                into: list[Token] = getattr(lists[element.name], role)
                if not config.broker.is_unknown(name.text, name.at, f"{element.name} name", effect=Effect.FILTER):
                    into.append(name)
                elif role == "excluded" and not config.context.widen:
                    blocked.add(element.name)
                elif role != "excluded" and config.context.widen:
                    into.append(Token(">", name.at))
    for kind_lists in lists.values():
        if static_only:
            kind_lists.dynamic.clear()
        elif not any(child.children for child, role in children if role == "dynamic"):
            kind_lists.dynamic.append(Token(">", connector.at))
    return {kind: Lists() if kind in blocked else kind_lists for kind, kind_lists in lists.items()}


def _names(config: ActiveMqConfig, element: XmlElement) -> Iterator[Token]:
    """Yield the comma-separated names in a ``physicalName``, without the options after ``?``."""
    value = element.attributes.get("physicalName")
    if value is None or not value.text:
        message = phrase("destination-without-name")
        config.broker.report(
            "MOM813", element.at, message, f'write `<{element.name} physicalName="…"/>`', label="matches nothing"
        )
    elif element.name in KINDS:
        names = (part.strip().partition("?")[0].removeprefix(f"{element.name}://") for part in value.text.split(","))
        yield from (Token(name, element.at.to(value.at)) for name in names if name)
