"""Checks that a broker can keep the messages of a subscriber that is disconnected for ``max_outage``.

With ``rate: 10/s`` and ``max_outage: 1h``, the subscriber's queue must hold 36,000 messages. The limit comes from:

    the input is               the limit is                          if it is unknown
    the brokers' files         the one that they set                 the proof assumes enough room
    a design of a product      the one that the design states        the verdict lists the needed setting
    any other design           unknown                               the proof assumes enough room

`storage.subscriber_backlogs` decides which subscribers this covers. The verdict lists the others as not covered.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Generator, Hashable, Iterator, Sequence
from typing import NamedTuple

from momlint.analysers.bridged.context import BridgedContext
from momlint.analysers.bridged.model.finding_limits import most_findings
from momlint.analysers.bridged.storage.durability import MAX_FINDINGS
from momlint.analysers.bridged.storage.queues import Queues
from momlint.analysers.bridged.storage.route_ends import RouteEnds, RouteFinder
from momlint.analysers.bridged.storage.subscriber_backlogs import SubscriberBacklog, is_covered, subscriber_backlogs
from momlint.analysers.bridged.storage.subscriber_limits import SubscriberLimit, SubscriberLimits, subscriber_draft
from momlint.analysers.conclusions import (
    Assumed,
    Conclusion,
)
from momlint.analysers.ledger import (
    EntryState,
    SizeLimit,
    Unchecked,
    Violated,
)
from momlint.base.phrasing import counted
from momlint.findings import Draft
from momlint.findings.verdict import AssumedDetail, Limit
from momlint.model.facts.queue_limits import QUEUE_RULES
from momlint.model.topology.written_entries import topic_label


class AbsentSubscribers(NamedTuple):
    """The result for the subscribers of all entries with ``max_outage``."""

    #: One finding for each written limit that is not known to be enough.
    drafts: list[Draft]
    #: The backlogs that a design needs settings for.
    designed_backlogs: Sequence[SubscriberBacklog] = ()


def check_absent_subscribers(context: BridgedContext, queues: Queues) -> Generator[Conclusion, None, AbsentSubscribers]:
    """Compare the backlog of each subscriber with its limits. Raises `TooLarge`.

    Yield the states of the entries, and what the proof assumes or leaves out. Return what the caller must merge with
    the results for the links.
    """
    finder = RouteFinder(context.outcomes.net)
    timed = (requirement for requirement in context.outcomes.listed.durable if requirement.topic.max_outage)
    routes = [*finder.ends(timed)]
    if others := [_label(context, ends) for ends in routes if not _covers_all(finder, ends)]:
        yield Limit("absent-subscribers", tuple(dict.fromkeys(others)))
    backlogs = subscriber_backlogs(finder, routes)
    if any(backlog.messages for backlog in backlogs):
        yield Assumed({"declared-traffic"})

    lookup = SubscriberLimits(queues, finder)
    if queues.has_files:
        limits, assumed = _limits_in_files(context, lookup, backlogs)
        yield from (*assumed, *_size_limits(limits), *_states(context, limits))
        return AbsentSubscribers(_findings(context, limits))
    if context.topology.product not in QUEUE_RULES:
        yield from (_assumed_room(context, backlog) for backlog in backlogs)
        return AbsentSubscribers([])
    if backlogs:
        yield Assumed({"no-byte-limit"})
    limits = [limit for backlog in backlogs for limit in lookup.of_design(backlog)]
    yield from _states(context, limits)
    return AbsentSubscribers(_findings(context, limits), backlogs)


def _covers_all(finder: RouteFinder, ends: RouteEnds) -> bool:
    return all(is_covered(finder, ends.requirement, subscriber) for subscriber in ends.requirement.subscribers)


def _label(context: BridgedContext, route: RouteEnds | SubscriberBacklog) -> str:
    requirement = route.requirement
    return topic_label(context.loaded.origins.written(requirement.topic.place), requirement.label)


def _limits_in_files(
    context: BridgedContext, lookup: SubscriberLimits, backlogs: Sequence[SubscriberBacklog]
) -> tuple[list[SubscriberLimit], list[AssumedDetail]]:
    """Return the limits in the brokers' files, and the assumptions about those that momlint does not read."""
    limits: list[SubscriberLimit] = []
    assumed: list[AssumedDetail] = []
    for backlog in backlogs:
        stated = lookup.of_files(backlog)
        if stated is None:
            assumed.append(_assumed_room(context, backlog))
            limits += lookup.of_capacities(backlog)
        else:
            limits += stated
        offsets = lookup.of_offsets(backlog)
        if offsets is not None and offsets.amount is None:
            assumed.append(AssumedDetail("offsets-kept", context.outcomes.net.names[backlog.broker]))
        elif offsets is not None:
            limits.append(offsets)
    return limits, assumed


def _assumed_room(context: BridgedContext, backlog: SubscriberBacklog) -> AssumedDetail:
    amount = counted(backlog.messages, "message") if backlog.messages and not backlog.unrated else "the messages"
    return AssumedDetail("subscriber-backlogs", f"{amount} of `{_label(context, backlog)}` for {backlog.outage}")


def _size_limits(limits: Sequence[SubscriberLimit]) -> Iterator[SizeLimit]:
    """Yield the limits in bytes that are enough. They bound the average size of a message."""
    for limit in limits:
        if limit.is_in_bytes and limit.is_enough:
            yield SizeLimit(limit.backlog.requirement.topic.name, limit.amount, limit.backlog.messages)


def _states(context: BridgedContext, limits: Sequence[SubscriberLimit]) -> Iterator[EntryState]:
    """Yield the entries whose limit is too low, or is not known to be enough."""
    for limit in limits:
        if limit.is_enough:
            continue
        key, broker = limit.backlog.requirement.topic.name, context.outcomes.net.names[limit.backlog.broker]
        if limit.is_short:
            yield Violated("MOM820", [key])
        else:
            yield Unchecked(f"it is unknown whether `{broker}` holds the messages of an outage", [key])


def _findings(context: BridgedContext, limits: Sequence[SubscriberLimit]) -> list[Draft]:
    """Return one finding for each written limit that is not known to be enough."""
    names = context.outcomes.net.names
    by_setting: dict[Hashable, list[SubscriberLimit]] = defaultdict(list)
    for limit in limits:
        # A rate that looks unknown may only have a mistake, which has its own finding.
        if not limit.is_enough and (limit.is_short or "topics" not in context.topology.incomplete):
            by_setting[context.where(limit.place), limit.key, limit.is_of_offsets].append(limit)
    drafts = []
    for alike in [*by_setting.values()][: most_findings(context.outcomes.net, MAX_FINDINGS)]:
        alike.sort(key=lambda limit: (limit.is_short, limit.backlog.messages, limit.backlog.needed(limit.key)))
        worst = alike[-1].backlog
        drafts.append(subscriber_draft(alike[::-1], _label(context, worst), names[worst.broker]))
    return drafts
