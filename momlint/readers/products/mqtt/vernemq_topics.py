"""Parses the topic line of a VerneMQ bridge, as ``vmq_bridge.schema`` does.

A line is ``pattern [direction] [qos] [retain] [local-prefix remote-prefix]``. The first ``*`` stands for ``#``, and a
prefix consists of whole levels.
"""

from __future__ import annotations

from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.locations import At
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.mqtt.bridges import DIRECTIONS, TopicLine
from momlint.readers.products.settings import refuse
from momlint.source.template_variables import unknown_names

_EMPTY: Final = "$empty"


def read_topic(broker: BrokerBuilder, words: list[str], at: At, context: ReaderContext) -> TopicLine | None:
    """Return a topic line, or report that VerneMQ refuses it and return None."""
    if not words:
        refuse(broker, at, phrase("topic-line-without-pattern"), "write `<pattern> out`, with `*` in place of `#`")
        return None
    pattern, *rest = words
    direction = rest.pop(0) if rest and rest[0] in DIRECTIONS else ""
    has_qos = bool(rest) and (rest[0] in ("0", "1", "2") or (len(rest) % 2 == 1 and bool(unknown_names(rest[0]))))
    qos = rest.pop(0) if has_qos else ""
    if rest[:1] == ["retain"] and context.version.at_least(2, 1):
        rest.pop(0)
    if len(rest) not in (0, 2):
        refuse(broker, at, *_fault(direction, qos, rest))
        return None
    for prefix in rest:
        if advice := _prefix_advice(prefix):
            broker.report("MOM812", at, phrase("prefix-as-written", prefix=prefix[:80]), advice, label="wrong prefix")
            break
    local, remote = ("" if prefix == _EMPTY else f"{prefix}/" for prefix in rest or (_EMPTY, _EMPTY))
    if not unknown_names(pattern):
        pattern = pattern.replace("*", "#", 1)
    elif pattern.endswith("/*"):
        pattern = pattern.removesuffix("*") + "#"
    return TopicLine(pattern, *DIRECTIONS[direction or "out"], local, remote, at, qos)


def _fault(direction: str, qos: str, rest: list[str]) -> tuple[str, str]:
    """Return the reason and the advice for words that are left over."""
    if not (direction or qos):
        return phrase("invalid-direction", direction=rest[0]), "write out, in or both"
    if not qos and rest[0].isdigit():
        return phrase("invalid-qos", qos=rest[0]), "write 0, 1 or 2"
    return phrase("prefixes-not-paired"), f"write a local and a remote prefix, and `{_EMPTY}` for an empty one"


def _prefix_advice(prefix: str) -> str:
    """Return advice for a prefix that is written as for Mosquitto, or an empty string."""
    if prefix in ('""', "''"):
        return f"write `{_EMPTY}` for an empty prefix"
    if prefix.endswith("/"):
        return "remove the final slash, because VerneMQ adds one"
    return "write the direction in lower case" if prefix.lower() in DIRECTIONS and not prefix.islower() else ""
