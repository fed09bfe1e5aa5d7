"""Translates topics and bridges between brokers that use different protocols.

MQTT is the only protocol that brokers of other families also accept. They keep the levels of an MQTT topic as the words
of their own topic. RabbitMQ also puts the exchange ``amq.topic`` in front.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from momlint.products.form import Link, NativeFile
from momlint.products.product import Family, Syntax

SEPARATORS: Final[dict[str, str]] = {"mqtt": "/", "amqp": ".", "nats": ".", "jms": ".", "kafka": "."}
#: The wildcard for one word, and the wildcard for all remaining words.
_WILDCARDS: Final = {"amqp": ("*", "#"), "nats": ("*", ">"), "jms": ("*", ">"), "mqtt": ("+", "#")}


def can_connect(source: NativeFile, target: NativeFile) -> bool:
    """Return whether `target` accepts the protocol that `source` uses for its links."""
    return source.family is target.family or (source.family.syntax == "mqtt" and target.family.accepts_mqtt)


def common_syntax(files: Sequence[NativeFile]) -> Syntax:
    """Choose the topic syntax for a topology of these brokers. MQTT's is preferred."""
    used = [native.family.syntax for native in files]
    # Kafka topic names have no words, so they cannot express the other families' topics.
    preferred: tuple[Syntax, ...] = ("mqtt", *used)
    return next((one for one in preferred if one in used and one != "kafka"), used[0])


def default_prefix(family: Family, syntax: Syntax) -> str:
    """Return the prefix that a broker adds to the topics of another protocol, written in `syntax`."""
    if not family.mqtt_prefix or syntax in (family.syntax, "kafka"):
        return ""
    return f"{family.mqtt_prefix}.".replace(".", SEPARATORS[syntax])


def translated(filter_: str, before: str, after: str) -> str:
    """Convert a filter from the syntax `before` to the syntax `after`."""
    if before == after or "kafka" in (before, after):
        return filter_
    wildcards = dict(zip(_WILDCARDS[before], _WILDCARDS[after], strict=True))
    return SEPARATORS[after].join(wildcards.get(word, word) for word in filter_.split(SEPARATORS[before]))


def cross(link: Link, prefix: str) -> None:
    """Adapt an MQTT bridge to a non-MQTT broker that stores the topics under a prefix.

    Hop counts and visited lists do not survive the change of protocol. The remote broker also echoes messages back.
    """
    link.forgets = True
    link.syntax = "mqtt"
    if link.outward:
        link.echoes = True
        link.passes = [one if one.denied else one._replace(add=prefix + one.add) for one in link.passes]
