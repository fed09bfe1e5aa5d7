"""States what the settings of a Kafka topic mean. The ``config`` of a design and the brokers' files share these rules.

>>> normalised("retention.ms", "14d")
'1209600000'
>>> is_copied("compression.type"), is_copied("message.timestamp.type")
(True, False)
"""

from __future__ import annotations

import math
import re
from fractions import Fraction
from typing import Final, NamedTuple, Protocol

from momlint.base.phrasing import phrase
from momlint.base.written_numbers import MAYBE_THOUSANDS
from momlint.model.facts.amounts import DURATION, seconds_of
from momlint.model.facts.backlogs import KEPT, ConfiguredLimit, Durability, LimitSetting, QueueLimits
from momlint.model.facts.stores import Location

RETENTION: Final = "retention.ms"
RETENTION_SIZE: Final = "retention.bytes"
CLEANUP: Final = "cleanup.policy"
ELECTION: Final = "unclean.leader.election.enable"
MESSAGE_SIZE: Final = "max.message.bytes"
MINIMUM: Final = "min.insync.replicas"
#: Kafka's defaults for the settings that decide which records a topic keeps.
KEEPING_DEFAULTS: Final = {RETENTION: "604800000", RETENTION_SIZE: "-1", CLEANUP: "delete", ELECTION: "false"}
MILLISECONDS: Final = (1, 1000)

#: The settings that a mirror does not take from its source.
_UNCOPIED: Final = re.compile(
    r"message\.timestamp\..*|.*\.throttled\.replicas|unclean\.leader\.election\.enable|remote\..*|local\.retention\..*"
)
#: A spreadsheet or a DataFrame may save a whole number with a fraction of zero.
_WHOLE_NUMBER: Final = re.compile(r"([-+]?[0-9]{1,19})(?:\.0+)?")
_NUMBER_ENDINGS: Final = (".ms", ".bytes", ".messages", ".ratio", ".level")
_DECIMAL_COMMA: Final = re.compile(r"[-+]?[0-9]+,[0-9]+[a-z]*")


def normalised(key: str, text: str) -> str:
    """Return a value of a design as Kafka would print it. An invalid value stays as it is.

    So does ``60.000``, which may mean sixty thousand. As a retention, 60 would lose records.
    """
    text = text.strip()
    if MAYBE_THOUSANDS.fullmatch(text):
        return text
    if key.endswith(_NUMBER_ENDINGS) and _DECIMAL_COMMA.fullmatch(text):
        text = text.replace(",", ".")
    if key.endswith(".ms") and re.fullmatch(DURATION, text):
        return str(math.ceil(seconds_of(text) * 1000))
    if not key.endswith(".version") and (number := _WHOLE_NUMBER.fullmatch(text)):
        return str(int(number[1]))
    if text.lower() in ("true", "false"):
        return text.lower()
    if key == CLEANUP or key.endswith(".replicas"):
        return ",".join(sorted({item.strip() for item in text.split(",")}))
    return text


def is_copied(key: str) -> bool:
    """Return whether a mirror in a design gets a setting from its source."""
    return _UNCOPIED.fullmatch(key) is None


class LocatedValue(Protocol):
    """The value of a setting in effect."""

    @property
    def text(self) -> str | None:
        """Return the value. It is empty if the setting is unset, and None if it is unknown."""

    @property
    def name(self) -> str:
        """Return the setting's name as the user writes it."""

    @property
    def location(self) -> Location:
        """Return where it is set, or would be."""


class DesignedValue(NamedTuple):
    """A `LocatedValue` of a design."""

    text: str
    name: str
    location: Location


def is_compacted(policy: str | None) -> bool:
    """Return whether a value of ``cleanup.policy`` turns on compaction."""
    return "compact" in map(str.strip, (policy or "").split(","))


def seconds_in(text: str | None, unit: tuple[int, int] = MILLISECONDS) -> Fraction | float | None:
    """Return the seconds of a retention whose `unit` is a fraction of seconds, or None if it is no number."""
    if not (text and re.fullmatch(r"[-+]?[0-9]{1,19}", text)):
        return None
    return math.inf if int(text) < 0 else int(text) * Fraction(*unit)


def age_limit(value: LocatedValue, unit: tuple[int, int] = MILLISECONDS) -> ConfiguredLimit:
    """Return the limit that a retention sets."""
    setting = LimitSetting(value.name, None, "-1", unit)
    return ConfiguredLimit(seconds_in(value.text, unit), value.name, value.location, setting=setting)


def topic_limits(
    max_age: ConfiguredLimit | None, policy: LocatedValue | None, size: LocatedValue | None
) -> QueueLimits:
    """Return the limits of a topic with a retention, a ``cleanup.policy`` and a ``retention.bytes``."""
    if policy is not None and is_compacted(policy.text):
        # Compaction may delete a record as soon as a later one has its key.
        max_age = ConfiguredLimit(None, policy.name, policy.location)
    max_bytes = None
    if size is not None and size.text is not None and size.text[:1] not in ("", "-"):
        amount = int(size.text) if re.fullmatch(r"\+?[0-9]{1,19}", size.text) else None
        max_bytes = ConfiguredLimit(amount, size.name, size.location)
    return QueueLimits("kafka", max_age=max_age, max_bytes=max_bytes)


def acknowledged_records(election: LocatedValue | None, policy: LocatedValue | None) -> Durability:
    """Return whether a topic keeps its acknowledged records, apart from its retention."""
    if election is not None and (election.text or "").lower() == "true":
        advice = f"set `{election.name}` to `false`; a partition without an in-sync replica then waits for one"
        return Durability("lost", phrase("unclean-leader-election"), advice, election.location)
    if policy is not None and is_compacted(policy.text):
        advice = "remove `durable` if only the latest record of each key matters; otherwise use the policy `delete`"
        return Durability("unknown", phrase("compaction-deletes-records"), advice, policy.location)
    return KEPT
