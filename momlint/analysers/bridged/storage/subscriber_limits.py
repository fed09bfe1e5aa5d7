"""Compares the backlog of each absent subscriber with the limits that the files give its broker.

Broker files show the limits of a topic, a queue or a session, and how long Kafka keeps the offsets of a group. A design
states a limit only as the ``backlog`` of a Mosquitto link, because that applies to all queues of the broker.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from momlint.analysers.bridged.storage.queues import Queues, advice_for_bytes
from momlint.analysers.bridged.storage.route_ends import RouteFinder
from momlint.analysers.bridged.storage.subscriber_backlogs import SubscriberBacklog
from momlint.base.phrasing import counted, phrase
from momlint.findings import Affected, Draft, Place, RelatedDraft
from momlint.model.facts.amounts import duration_text
from momlint.model.facts.queue_limits import LIMIT_KEYS, QUEUE_RULES, Amount, ConfiguredLimit, LimitKey, QueueLimits
from momlint.model.facts.stores import Store
from momlint.model.topology.takeover import targets_of


class SubscriberLimit(NamedTuple):
    """One limit on a `backlog`, at `place`. `amount` is None if it is unknown. `advice` says how to raise it."""

    backlog: SubscriberBacklog
    key: LimitKey
    amount: Amount | None
    place: Place
    advice: str
    #: Whether it limits the age of a consumer group's offsets, and not that of the messages.
    is_of_offsets: bool = False
    #: Whether `amount` counts bytes. A message has at least one.
    is_in_bytes: bool = False

    @property
    def is_short(self) -> bool:
        """Return whether it is certainly too low."""
        needed = self.backlog.messages if self.key == "max_messages" else self.backlog.needed(self.key)
        return self.amount is not None and self.amount < needed

    @property
    def is_enough(self) -> bool:
        """Return whether it is certainly high enough."""
        return self.amount is not None and self.amount >= self.backlog.needed(self.key)


class SubscriberLimits:
    """Looks up the limits of one topology."""

    def __init__(self, queues: Queues, finder: RouteFinder) -> None:
        self._cluster_at = finder.cluster_at
        self._queues = queues
        self._net = queues.net

    def of_design(self, backlog: SubscriberBacklog) -> Iterator[SubscriberLimit]:
        """Yield the limits that the links of a design state for all queues of a broker."""
        rules = QUEUE_RULES.get(self._net.topology.product or "")
        if rules is None or rules.scope != "broker":
            return
        for key in LIMIT_KEYS:
            limit = self._queues.stated_at(backlog.broker, key)
            if limit is not None and limit.stated is not None:
                value = backlog.messages if key == "max_messages" else backlog.outage
                broker = self._net.names[backlog.broker]
                advice = f"state `backlog: {{{key}: {value}}}`, because `{broker}` has one limit for all that it sends"
                yield SubscriberLimit(backlog, key, limit.amount, limit.stated.place, advice)

    def of_files(self, backlog: SubscriberBacklog) -> list[SubscriberLimit] | None:
        """Return the limits in the broker's files, or None if momlint does not read them. Raises `TooLarge`."""
        stores = self._stores(backlog)
        if not stores or any(store.limits is None for store in stores):
            return None
        found: list[SubscriberLimit] = []
        for store in stores:
            assert store.limits is not None
            limits = store.limits
            if limits.max_bytes is not None:
                place = backlog.requirement.topic.place.key.at_setting(limits.max_bytes.location)
                advice = advice_for_bytes(limits.max_bytes, self._net.names[backlog.broker], backlog.messages)
                amount = limits.max_bytes.amount
                found.append(SubscriberLimit(backlog, "max_messages", amount, place, advice, is_in_bytes=True))
            ages = limits.max_age, limits.session_expiry
            found += (self._limit(backlog, "max_age", age, limits) for age in ages if age is not None)
            if limits.max_messages is not None:
                found.append(self._limit(backlog, "max_messages", limits.max_messages, limits))
        return found

    def of_capacities(self, backlog: SubscriberBacklog) -> Iterator[SubscriberLimit]:
        """Yield the stated capacities that are too low, where momlint does not read all limits. Raises `TooLarge`."""
        for store in self._stores(backlog):
            if (capacity := store.stated_capacity) is not None:
                place = backlog.requirement.topic.place.key.at_setting(capacity.location)
                advice = f"set `{capacity.name}` to at least {backlog.messages} at `{self._net.names[backlog.broker]}`"
                limit = SubscriberLimit(backlog, "max_messages", capacity.amount, place, advice)
                if limit.is_short:
                    yield limit

    def of_offsets(self, backlog: SubscriberBacklog) -> SubscriberLimit | None:
        """Return how long a deployed Kafka cluster keeps the offsets of a group without members."""
        cluster = self._cluster_at.get(backlog.broker)
        limits = cluster.group_store.limits if cluster and cluster.group_store else None
        if limits is None or limits.max_age is None:
            return None
        return self._limit(backlog, "max_age", limits.max_age, limits)._replace(is_of_offsets=True)

    def _stores(self, backlog: SubscriberBacklog) -> Sequence[Store]:
        cluster = self._cluster_at.get(backlog.broker)
        if backlog.subscriber.queue is None and cluster is not None and cluster.subscriber_store is not None:
            return [self._queues.stores.bound_queue(backlog.requirement, backlog.broker) or cluster.subscriber_store]
        # The publishers decide which topics of a wildcard subscription get messages, also after their failover.
        homes, takeover = backlog.requirement.publishers, self._net.topology.takeover
        standbys = [standby for home in homes for standby in targets_of(takeover, home, "publishers")]
        reading = backlog.requirement._replace(publishers=(*homes, *standbys), subscribers=(backlog.subscriber,))
        return [held.store for held in self._queues.stores.read(reading)]

    def _limit(
        self, backlog: SubscriberBacklog, key: LimitKey, limit: ConfiguredLimit, limits: QueueLimits
    ) -> SubscriberLimit:
        rules, broker = QUEUE_RULES[limits.product], self._net.names[backlog.broker]
        needed = backlog.messages if key == "max_messages" else backlog.needed(key)
        amount = limit.amount
        setting = limit.setting or rules.setting(key)
        assert setting is not None
        advice = f"set `{setting.name}{rules.separator}{setting.text(needed)}` at `{broker}`"
        if amount is None and setting.name != limit.name:
            advice = f"check `{limit.name}` at `{broker}`, which may remove a message before the end of the outage"
        place = backlog.requirement.topic.place.key.at_setting(limit.location)
        return SubscriberLimit(backlog, key, amount, place, limit.advice or advice)


def subscriber_draft(limits: Sequence[SubscriberLimit], label: str, broker: str) -> Draft:
    """Return the finding about a limit that is not enough for some backlogs, of which the first needs most."""
    limit = limits[0]
    backlog, topic = limit.backlog, limit.backlog.requirement.topic
    required = RelatedDraft(topic.place.below("max_outage"), "`max_outage` is required here")
    client = backlog.subscriber.client
    subscriber = "a subscriber" if client is None else f"`{client.name}`"
    if not limit.is_short:
        why, help_ = phrase("subscriber-limit-unknown", broker=broker), limit.advice
        if limit.amount is not None and backlog.unrated is not None:
            other = backlog.unrated.topic.name
            why = phrase("queue-carries-unrated", queue=f"the queue of {subscriber} at `{broker}`", other=other)
            help_ = f"give `{other}` a `rate` under `topics`, so that momlint can count the messages that wait"
        message = phrase("backlog-unknown", topic=label, outage=backlog.outage, why=why)
        return Draft("MOM816", limit.place, message, help_, related=(required,))
    assert limit.amount is not None
    assert limit.amount != math.inf
    fields = {"topic": label, "subscriber": subscriber, "outage": backlog.outage, "broker": broker}
    data: dict[str, str | int] = {"topic": topic.name, "queue_at": broker}
    if limit.key == "max_messages":
        data["needed_messages"] = backlog.messages
        need = f"{'at least ' if backlog.unrated else ''}{backlog.messages:,}"
        held = counted(int(limit.amount), "byte") if limit.is_in_bytes else f"{limit.amount:,}"
        message = phrase("subscriber-backlog-overflows", **fields, need=need, limit=held)
    elif limit.is_of_offsets:
        message = phrase("offsets-expire", **fields, age=duration_text(limit.amount, is_exact=True))
    else:
        message = phrase("subscriber-backlog-expires", **fields, age=duration_text(limit.amount, is_exact=True))
    return Draft(
        "MOM820",
        limit.place,
        message,
        limit.advice,
        related=(required,),
        affected=Affected(tuple(dict.fromkeys(other.backlog.requirement.label for other in limits))),
        label="overflows" if limit.key == "max_messages" else "expires too soon",
        data=data,
    )
