"""Defines the separators and wildcards of each topic syntax."""

from __future__ import annotations

from typing import Final, Literal, TypeAlias

Syntax: TypeAlias = Literal["mqtt", "amqp", "nats", "jms", "kafka"]
#: The syntax of the keys of ``topics``. Only a product selects ``zenoh``, which extends ``mqtt`` in a routed topology.
KeySyntax: TypeAlias = Syntax | Literal["zenoh"]

SEPARATORS: Final[dict[Syntax, str]] = {"mqtt": "/", "amqp": ".", "nats": ".", "jms": ".", "kafka": "."}
#: The wildcards of each syntax.
WILDCARDS: Final[dict[Syntax, frozenset[str]]] = {
    "mqtt": frozenset("+#"),
    "amqp": frozenset("*#"),
    "nats": frozenset("*>"),
    "jms": frozenset("*>"),
    "kafka": frozenset("*?"),
}


def has_wildcards(text: str, syntax: KeySyntax) -> bool:
    """Return whether a filter has a wildcard, or is a Kafka regular expression."""
    from momlint.base.regex import expression_in

    if syntax == "zenoh":
        return "*" in text or has_wildcards(text, "mqtt")
    if syntax == "kafka":
        return not WILDCARDS[syntax].isdisjoint(text) or expression_in(text) is not None
    return not WILDCARDS[syntax].isdisjoint(text.split(SEPARATORS[syntax]))


def misplaced_wildcard(text: str, syntax: KeySyntax) -> str | None:
    """Return the multi-level wildcard of an MQTT or NATS filter if it appears before the last level."""
    if syntax == "zenoh":
        return misplaced_wildcard(text, "mqtt")
    wildcard = {"mqtt": "#", "nats": ">"}.get(syntax)
    return wildcard if wildcard in text.split(SEPARATORS[syntax])[:-1] else None
