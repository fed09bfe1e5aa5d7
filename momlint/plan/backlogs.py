"""Lists the queue limits that a proof of ``max_outage`` needs, such as Mosquitto's ``max_queued_messages``.

A link's limit is listed if the product's default is too small or unknown. A subscriber's limit is always listed.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator, Sequence

from momlint.findings.settings import Setting, SettingScope
from momlint.model.facts.backlogs import LIMIT_KEYS, QUEUE_RULES, Amount, LimitKey
from momlint.prove.bridged.durability.backlogs import SubscriberBacklog
from momlint.prove.bridged.durability.queues import Overflows, Queues, Room

CONDITION = "backlog-limits"
_REASONS = {
    "max_messages": "a full queue drops the further messages of an outage",
    "max_age": "the first messages of an outage would expire before its end",
}


def backlog_settings(overflows: Overflows, subscribers: Sequence[SubscriberBacklog] = ()) -> Iterator[Setting]:
    """Yield each setting at its highest needed value. The limits in the brokers' files need none."""
    queues = overflows.queues
    if queues.stores.are_streams:
        return  # The plan lists the limits of each stream under its name.
    if queues.net.topology.clustering.shares_topics and not queues.has_files:
        return  # A topic has one retention for all its links and subscribers, so the plan lists it.
    highest: dict[tuple[SettingScope, str, LimitKey], tuple[Amount, Amount | None]] = {}
    #: The most that the links of each broker need of a default. A setting for its subscribers must leave them that.
    of_defaults: dict[tuple[int, LimitKey], Amount] = defaultdict(int)

    def require(scope: SettingScope, product: str, key: LimitKey, value: Amount, default: Amount | None) -> None:
        known = highest.get((scope, product, key), (0, None))[0]
        highest[scope, product, key] = max(known, value), default

    for room, names in overflows.relied_on.values():
        if room.product is None or room.product not in QUEUE_RULES:
            continue
        keys: Sequence[LimitKey] = ("max_messages",) if room.is_for_subscribers else LIMIT_KEYS
        for key in keys:
            default = queues.default_of(room.holder, room.product, key)
            value = _needed_value(queues, room, key, default)
            if value is None:
                of_defaults[room.holder, key] = max(of_defaults[room.holder, key], room.needed(key))
                continue
            for scope in _scopes(queues, room, names):
                require(scope, room.product, key, value, default)
    product = queues.net.topology.product or ""
    for backlog in subscribers:
        scope = _subscriber_scope(queues, backlog)
        for key in LIMIT_KEYS:
            default = queues.default_of(backlog.broker, product, key)
            if default != math.inf:
                require(scope, product, key, max(backlog.needed(key), of_defaults[backlog.broker, key]), default)
    for (scope, product, key), (value, default) in highest.items():
        yield from limit_settings(scope, product, key, value, default)


def limit_settings(
    scope: SettingScope, product: str, key: LimitKey, value: Amount, default: Amount | None
) -> Iterator[Setting]:
    """Yield the settings that give one limit at least some `value`."""
    setting = QUEUE_RULES[product].setting(key)
    assert setting is not None
    for name in (setting.name, *setting.also):
        yield Setting(
            where=scope,
            name=name,
            value=setting.text(value),
            default=None if default is None else setting.text(default),
            condition=CONDITION,
            product=product,
            reason=_REASONS[key],
            is_minimum=not setting.is_unlimited(value),
        )


def _needed_value(queues: Queues, room: Room, key: LimitKey, default: Amount | None) -> Amount | None:
    """Return the value to set for one limit of a room, or None if the default or the files suffice."""
    limit = room.limit(key)
    if limit.is_from_files or default == math.inf:
        return None
    if default is not None:
        counted = queues.counted(room) if key == "max_messages" else room
        needed = math.inf if key == "max_messages" and counted.is_unrated else counted.needed(key)
        if default >= needed:
            return None
        if limit.stated is None:
            return needed
    return limit.amount


def _scopes(queues: Queues, room: Room, topics: set[str]) -> list[SettingScope]:
    assert room.product is not None
    scope, broker = QUEUE_RULES[room.product].scope, queues.net.names[room.holder]
    if scope == "broker":
        return [SettingScope("broker", (broker,))]
    if scope == "queue":
        return [SettingScope("link", (queues.net.topology.links[room.arc.link].id,))]
    return [SettingScope(scope, (topic,), at=(broker,)) for topic in topics]


def _subscriber_scope(queues: Queues, backlog: SubscriberBacklog) -> SettingScope:
    scope, broker = QUEUE_RULES[queues.net.topology.product or ""].scope, queues.net.names[backlog.broker]
    return SettingScope("broker", (broker,)) if scope == "broker" else SettingScope(scope, (backlog.topic,), (broker,))
