"""Describes the limits of the queue in which messages wait for a link, and the settings of each product for them.

A topology file states them as a `Backlog`. The product readers give a store its `QueueLimits`.
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, Literal, NamedTuple, TypeAlias

from momlint.findings import Place, Span
from momlint.model.facts.amounts import UNLIMITED, seconds_of

if TYPE_CHECKING:
    from fractions import Fraction

#: A number of messages or seconds. `math.inf` is no limit.
Amount: TypeAlias = "int | float | Fraction"
LimitKey: TypeAlias = Literal["max_messages", "max_age"]
LIMIT_KEYS: Final[tuple[LimitKey, ...]] = ("max_messages", "max_age")


@dataclass(frozen=True, slots=True)
class Backlog:
    """The ``backlog`` of a written link, at `place`. A limit that it does not state is None.

    With a `sender`, it applies only to the direction that leaves the broker of this name.
    """

    place: Place = field(compare=False)
    max_messages: int | str | None = None
    max_age: str | None = None
    sender: str | None = None

    def amount(self, key: LimitKey) -> Amount | None:
        """Return the messages or the seconds of one limit."""
        value = self.max_messages if key == "max_messages" else self.max_age
        if value == UNLIMITED:
            return math.inf
        return seconds_of(value) if isinstance(value, str) else value


class ConfiguredLimit(NamedTuple):
    """A limit in a broker's files. `amount` is None if they do not show it. `name` spells the setting.

    If it `is_default`, `location` is where the setting would go.
    """

    amount: Amount | None
    name: str
    location: tuple[str, Span]
    is_default: bool = False
    #: How to raise it, if another setting decides it.
    advice: str = ""
    #: Whether it is set on one topic, so that a mirror may copy it to the topic's replicas in other clusters.
    is_per_topic: bool = False
    #: How to write its values, if that differs from the product's usual setting.
    setting: LimitSetting | None = None
    #: Whether a policy sets it, so that it also applies to an existing queue.
    is_policy: bool = False


class QueueLimits(NamedTuple):
    """The limits of a store of some `product`. One that is None does not exist."""

    product: str
    max_messages: ConfiguredLimit | None = None
    max_age: ConfiguredLimit | None = None
    #: A stated limit in bytes.
    max_bytes: ConfiguredLimit | None = None
    #: How long the session of an absent subscriber lasts. A link has its own expiry.
    session_expiry: ConfiguredLimit | None = None
    #: A limit of messages that applies to each topic by itself.
    max_per_topic: ConfiguredLimit | None = None
    #: Whether a full store refuses further messages, instead of dropping those that it has acknowledged.
    refuses_overflow: bool = False


class LimitSetting(NamedTuple):
    """The setting of a product for one limit. `default` is None if it is unknown.

    The setting counts in steps of `unit` messages or seconds, and its value ends with `suffix`.
    """

    name: str
    default: Amount | None
    #: The value that stands for no limit.
    unlimited: str
    unit: tuple[int, int] = (1, 1)
    suffix: str = ""
    #: Further settings with the same values, each of which also applies the limit.
    also: tuple[str, ...] = ()
    #: The highest amount that it can hold. A higher one needs `unlimited`.
    largest: Amount = math.inf

    def is_unlimited(self, amount: Amount) -> bool:
        """Return whether only the value for no limit allows an amount."""
        return amount == math.inf or amount > self.largest

    def text(self, amount: Amount) -> str:
        """Return the lowest value of the setting that allows an amount."""
        if self.is_unlimited(amount):
            return self.unlimited
        numerator, denominator = self.unit
        return f"{-(-amount * denominator // numerator)}{self.suffix}"


class QueueRules(NamedTuple):
    """The limits that a product has. `scope` says what they are set on."""

    scope: Literal["broker", "topic", "queue", "stream"]
    max_messages: LimitSetting | None
    max_age: LimitSetting
    #: What joins a setting's name and its value.
    separator: str
    #: A release, and the default of `max_messages` before it.
    earlier_default: tuple[tuple[int, ...], int] | None = None
    #: The name of the proof's limit for an outage of any length, if its wording gives this product's default.
    outage_limit: str = ""

    def setting(self, key: LimitKey) -> LimitSetting | None:
        """Return the setting for one limit, or None if the product has no such limit."""
        return self.max_messages if key == "max_messages" else self.max_age

    def default_messages(self, version: tuple[int, ...]) -> Amount | None:
        """Return the default of `max_messages` in a release. An empty `version` is the current one."""
        if version and self.earlier_default is not None and (*version, 0) < self.earlier_default[0]:
            return self.earlier_default[1]
        return math.inf if self.max_messages is None else self.max_messages.default


_MILLISECONDS: Final = (1, 1000)
#: How long Kafka keeps the offsets of a consumer group without members.
OFFSETS_RETENTION: Final = LimitSetting("offsets.retention.minutes", 7 * 86_400, "2147483647", (60, 1))
#: The limits of a ``broker`` apply to all links that it sends on, and to its own subscribers.
QUEUE_RULES: Final[Mapping[str, QueueRules]] = {
    "kafka": QueueRules("topic", None, LimitSetting("retention.ms", 7 * 86_400, "-1", _MILLISECONDS), "="),
    "mosquitto": QueueRules(
        "broker",
        LimitSetting("max_queued_messages", 1000, "0", largest=2**31 - 1),
        # Before 2.1, the shortest unit is an hour.
        LimitSetting("persistent_client_expiration", math.inf, "unset", (3600, 1), "h"),
        " ",
        earlier_default=((2, 0), 100),
        outage_limit="outage-length-mosquitto",
    ),
    "nats": QueueRules(
        "stream", LimitSetting("max_msgs", None, "-1"), LimitSetting("max_age", None, "0", suffix="s"), ": "
    ),
    "rabbitmq": QueueRules(
        "queue",
        LimitSetting("max-length", None, "unset"),
        LimitSetting("message-ttl", None, "unset", _MILLISECONDS, also=("expires",)),
        ": ",
    ),
}
