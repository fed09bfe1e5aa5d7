"""Describes a link's *backlog*: the messages that wait for the link while it is down, and the limits of their queue.

`Durability` says whether the messages wait. The product readers create these records, and
`momlint.prove.bridged.durability.backlogs` does so for written links.

A topology file states the limits as a `Backlog`, and the product readers give a store its `QueueLimits`. `QueueRules`
has the settings of each product for them.
"""

from __future__ import annotations

import math
from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, Literal, NamedTuple, TypeAlias

from momlint.findings import Place, Span
from momlint.model.facts.amounts import UNLIMITED, seconds_of

if TYPE_CHECKING:
    from fractions import Fraction

_RANKS: Final = {"lost": 0, "unknown": 1, "kept": 2}

#: A number of messages or seconds. `math.inf` is no limit.
Amount: TypeAlias = "int | float | Fraction"
LimitKey: TypeAlias = Literal["max_messages", "max_age"]
LIMIT_KEYS: Final[tuple[LimitKey, ...]] = ("max_messages", "max_age")

_MILLISECONDS: Final = (1, 1000)


class BacklogFailover(NamedTuple):
    """What happens to the backlog of a link that moves to the standby address at `location`.

    If `moves_backlog` is set, the link sends it to the standby. Otherwise the backlog stays at the broker that the link
    has left, and keeps growing there. `returns` says whether the link goes back to its first address.
    """

    moves_backlog: bool
    location: tuple[str, Span] | None = None
    returns: bool = True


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


class Durability(NamedTuple):
    """Whether a message that is published during an outage crosses the link afterwards.

    Unless the state is ``kept``, the clause `reason` explains it and `advice` describes the fix. `location` is the file
    and span of the setting. Without a location, the link itself is the cause.
    """

    state: Literal["kept", "lost", "unknown"]
    reason: str = ""
    advice: str = ""
    location: tuple[str, Span] | None = None
    #: Whether messages leave the link with MQTT QoS 0, and whether the link keeps only those with a higher level.
    lowers_qos: bool = False
    needs_qos: bool = False
    #: The value at `location` that loses messages.
    value: str = ""
    #: None if the link has no standby address, or if the effect of a failover is unknown for its product.
    failover: BacklogFailover | None = None
    #: Whether no message waits for the link, even in a short outage.
    is_absent: bool = False
    #: What an orderly stop of the receiving broker does to the backlog, unless it keeps it.
    after_stop: Durability | None = None
    #: The name of the assumption under which the state is ``kept``.
    assumes: str = ""
    #: If the backlog expires: the earliest expiry, and the durability in any shorter outage.
    expiry: ConfiguredLimit | None = None
    before_expiry: Durability | None = None
    #: The limits in size of the link's own queue, if the files show that queue. `expiry` has its limit in age.
    limits: QueueLimits | None = None

    def expiring(self, expiry: ConfiguredLimit) -> Durability:
        """Return a durability that is only bad because the backlog expires, with that limit."""
        return self._replace(expiry=expiry, before_expiry=KEPT)

    @property
    def until_expiry(self) -> Durability:
        """Return the durability for an entry with ``max_outage``, which the check then compares with `expiry`."""
        return (
            self if self.before_expiry is None else self.before_expiry._replace(expiry=self.expiry, limits=self.limits)
        )

    @property
    def may_replay(self) -> bool:
        """Return whether a broker keeps queueing messages for the link while that is at another address."""
        return self.failover is not None and not self.failover.moves_backlog and not self.is_absent


KEPT: Final = Durability("kept")
#: The durability of a link whose product does not state it.
UNSTATED: Final = Durability("unknown")


def worst(*parts: Durability) -> Durability:
    """Return the durability of a link that needs all these parts. The first of the worst parts gives the reason."""
    first = min(parts, key=lambda part: _RANKS[part.state], default=KEPT)
    if all(part is first or part is KEPT for part in parts):
        return first
    if expiries := [part.expiry for part in parts if part.expiry is not None]:
        earliest = min(expiries, key=lambda expiry: expiry.amount or 0)
        others = ((part.before_expiry or part)._replace(expiry=None) for part in parts)
        first = first._replace(expiry=earliest, before_expiry=worst(*others))
    return first._replace(
        lowers_qos=any(part.lowers_qos for part in parts),
        needs_qos=any(part.needs_qos for part in parts),
        failover=next((part.failover for part in parts if part.failover), None),
        is_absent=any(part.is_absent for part in parts),
        after_stop=next((part.after_stop for part in parts if part.after_stop), None),
        limits=_lowest_limits([part.limits for part in parts if part.limits is not None]),
    )


def _lowest_limits(all_limits: Sequence[QueueLimits]) -> QueueLimits | None:
    """Return the limits of a queue to which all these apply."""
    if not all_limits:
        return None
    return all_limits[0]._replace(
        max_messages=lowest_limit(limits.max_messages for limits in all_limits),
        max_bytes=lowest_limit(limits.max_bytes for limits in all_limits),
        refuses_overflow=any(limits.refuses_overflow for limits in all_limits),
    )


def lowest_limit(limits: Iterable[ConfiguredLimit | None]) -> ConfiguredLimit | None:
    """Return the lowest of the limits that exist. An unknown amount may be the lowest."""
    return min(filter(None, limits), key=lambda limit: limit.amount or 0, default=None)


def of_filter(filters: Sequence[Durability], position: int) -> Durability:
    """Return the durability of one filter of a link. Any further filters at a standby address are like the last."""
    return filters[min(position, len(filters) - 1)] if filters else UNSTATED


class LinkDurability(NamedTuple):
    """The durability of each filter of a link. Links with the same `connection` are down together."""

    connection: Hashable
    filters: tuple[Durability, ...]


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
