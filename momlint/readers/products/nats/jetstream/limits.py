"""Reads how many messages a stream keeps, and for how long. Zero and -1 mean no limit, which is also the default.

`count_of`, `bytes_of` and `seconds_of` parse one quantity. Each returns None for unknown text.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from fractions import Fraction
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.facts.backlogs import KEPT, Amount, ConfiguredLimit, Durability, LimitSetting, QueueLimits
from momlint.model.network.durability import lost_by
from momlint.model.network.locations import Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.nats.streams import Stream
from momlint.source.values import Scalar

_PER_SUBJECT: Final = LimitSetting("max_msgs_per_subject", None, "-1")
#: The JSON form counts nanoseconds.
_NANOSECONDS: Final = LimitSetting("max_age", None, "0", unit=(1, 10**9))

#: Matches ``1024``, ``10GB`` and ``512 MiB``. The groups hold the number and the first letter of the optional
#: multiplier.
_SIZE: Final = re.compile(r"(?i)([0-9]{1,19}) ?(?:([kmgtpe])i?)?b?")
_PERIOD: Final = re.compile(r"([0-9]{1,19}(?:\.[0-9]{1,9})?)(ms|[smhdw])")
_SECONDS: Final = {"ms": 0.001, "s": 1, "m": 60, "h": 3_600, "d": 86_400, "w": 604_800}


def limits_of(stream: Stream) -> QueueLimits | None:
    """Return the limits at which a stream removes messages, or None if its settings are not all known."""
    if not stream.has_defaults:
        return None
    per_subject = _limit(stream.max_per_subject, "max_msgs_per_subject", count_of)
    limits = QueueLimits("nats", max_age=_age(stream))
    limits = limits._replace(max_per_topic=per_subject and per_subject._replace(setting=_PER_SUBJECT))
    if stream.discards_new:
        return limits  # It acknowledges no message for which it has no room.
    return limits._replace(
        max_messages=_limit(stream.max_messages, "max_msgs", count_of),
        max_bytes=_limit(stream.max_bytes, "max_bytes", lambda text: bytes_of(text, 1024)),
    )


def acknowledgement_of(stream: Stream) -> Durability:
    """Return whether publishers learn that a stream has stored their messages. A source needs no acknowledgement."""
    if stream.no_ack is None or stream.no_ack.value.lower() != "true" or not stream.subjects:
        return KEPT
    advice = "remove `no_ack`, and let the publishers wait for each acknowledgement"
    return Durability("lost", phrase("stream-acknowledges-nothing"), advice, stream.no_ack.location)


def expiry_of(broker: BrokerBuilder, stream: Stream) -> Durability:
    """Return whether a stream keeps its messages for a source or consumer that is disconnected."""
    age = _age(stream)
    if age is None or stream.max_age is None:
        return KEPT
    setting = Token(stream.max_age.value, broker.at(stream.max_age.sourced()))
    advice = "remove the age limit; `max_bytes` with `discard: new` bounds the stream by refusing further messages"
    durability = lost_by(broker, setting, loses=True, reason=phrase("messages-expire", key="max_age"), advice=advice)
    return durability.expiring(age) if durability.state == "lost" else durability


def _age(stream: Stream) -> ConfiguredLimit | None:
    age = _limit(stream.max_age, "max_age", _seconds)
    if age is not None and stream.max_age is not None and stream.max_age.value.isdigit():
        return age._replace(setting=_NANOSECONDS)
    return age


def _seconds(text: str) -> Amount | None:
    seconds = seconds_of(text)
    return None if seconds is None else Fraction(seconds).limit_denominator(1000)


def _limit(value: Scalar | None, name: str, amount_of: Callable[[str], Amount | None]) -> ConfiguredLimit | None:
    if value is None or value.value == "-1":
        return None
    amount = amount_of(value.value)
    return None if amount == 0 else ConfiguredLimit(amount, name, (value.source.file, value.span))


def count_of(text: str) -> int | None:
    """Return a whole number. Negative numbers mean that there is no limit, so they give None."""
    return int(text) if re.fullmatch(r"[0-9]{1,19}", text) else None


def bytes_of(text: str, base: int) -> int | None:
    """Return a size in bytes. The tools disagree on units such as ``G``, so the caller picks 1000 or 1024."""
    match = _SIZE.fullmatch(text)
    if match is None:
        return None
    exponent = "kmgtpe".index(match[2].lower()) + 1 if match[2] else 0
    return int(int(match[1]) * base**exponent)


def seconds_of(text: str) -> float | None:
    """Return the seconds of a duration such as ``1h30m``. A plain number counts nanoseconds."""
    if (nanoseconds := count_of(text)) is not None:
        return nanoseconds / 1e9
    if not text or _PERIOD.sub("", text):
        return None
    return sum(float(number) * _SECONDS[unit] for number, unit in _PERIOD.findall(text))
