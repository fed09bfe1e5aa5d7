"""Reads virtual topics and composite destinations. Each copies messages to other destinations, and is a `Forward`."""

from __future__ import annotations

import re
from collections.abc import Iterator

from momlint.model.network.locations import At
from momlint.readers.products.activemq.config import ActiveMqConfig, attribute
from momlint.readers.products.activemq.model import KINDS, Forward, ForwardTarget, pattern_of
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.placeholders import unknown_names

_ELEMENTS = ("virtualTopic", "compositeTopic", "compositeQueue")
_FLAGS = ("local", "forwardOnly", "sendWhenNotMatched")


def read_forwards(config: ActiveMqConfig, broker: XmlElement, key: str) -> Iterator[Forward]:
    """Yield the virtual destinations of a broker. Its own `destinationInterceptors` replace the built-in one."""
    for element in broker.all(*_ELEMENTS):
        is_on = {flag: attribute(element, flag).lower() in config.true for flag in _FLAGS if flag in element.attributes}
        read = _virtual_topic if element.name == "virtualTopic" else _composite
        forward, name = read(element, key, is_on), attribute(element, "name")
        texts = [name, *(attribute(element, flag) for flag in (*_FLAGS, "prefix", "postfix"))]
        is_exact = forward.is_exact and "," not in name and not any(map(unknown_names, texts))
        yield forward._replace(is_exact=is_exact)
    if not broker.child("destinationInterceptors") and attribute(broker, "useVirtualTopics") not in config.false:
        yield built_in(key, broker.at)


def built_in(key: str, at: At) -> Forward:
    """Return the virtual topic that a broker has by default."""
    affixes = pattern_of("Consumer.*"), ()
    return Forward(key, at, "topic", pattern_of("VirtualTopic.>"), affixes=affixes, is_built_in=True)


def _virtual_topic(element: XmlElement, key: str, is_on: dict[str, bool]) -> Forward:
    prefix, postfix = attribute(element, "prefix", "Consumer.*."), attribute(element, "postfix")
    return Forward(
        key,
        element.at,
        "topic",
        pattern_of(attribute(element, "name", ">")),
        affixes=(pattern_of(prefix)[:-1], pattern_of(postfix)[1:]),
        is_local=is_on.get("local", False),
        # An affix that ends inside a word changes that word of the topic.
        is_exact=prefix[-1:] in "." and postfix[:1] in "." and not re.search("[>,]", prefix + postfix),
    )


def _composite(element: XmlElement, key: str, is_on: dict[str, bool]) -> Forward:
    entries = [_targets(child) for parent in element.all("forwardTo") for child in parent.children]
    targets = tuple(target for entry in entries for target in entry)
    is_fallback = is_on.get("sendWhenNotMatched", False)
    return Forward(
        key,
        element.at,
        element.name.removeprefix("composite").lower(),
        pattern_of(attribute(element, "name", ">")),
        targets,
        keeps=all(target.has_selector for target in targets) if is_fallback else not is_on.get("forwardOnly", True),
        is_fallback=is_fallback,
        is_exact=all(entries) and "forwardTo" not in element.attributes,
    )


def _targets(element: XmlElement) -> list[ForwardTarget]:
    """Return the destinations of one entry of `forwardTo`, or none if they are not literal names."""
    if element.name in KINDS:
        kind, names = element.name, attribute(element, "physicalName")
    else:
        kind = "topic" if "topic" in element.attributes else "queue"
        names = attribute(element, kind)
    if not names or unknown_names(names) or re.search(r"[*>?]|://", names):
        return []
    return [ForwardTarget(kind, pattern_of(name.strip()), element.name not in KINDS) for name in names.split(",")]
