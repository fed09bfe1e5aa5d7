"""Checks that a broker can keep the messages of a subscriber that is disconnected for ``max_outage``.

`storage.subscriber_backlogs` decides which subscribers this covers. The verdict lists the others as not covered.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterator, Sequence

from momlint.analysers.bridged.context import BridgedContext
from momlint.analysers.bridged.model.finding_limits import most_findings
from momlint.analysers.bridged.storage.durability import MAX_FINDINGS
from momlint.analysers.bridged.storage.queues import Queues
from momlint.analysers.bridged.storage.route_ends import RouteEnds, RouteFinder
from momlint.analysers.bridged.storage.subscriber_backlogs import SubscriberBacklog, is_covered, subscriber_backlogs
from momlint.analysers.bridged.storage.subscriber_limits import SubscriberLimit, SubscriberLimits, subscriber_draft
from momlint.base.phrasing import counted
from momlint.findings import Draft
from momlint.findings.verdict import AssumedDetail, Limit
from momlint.model.facts.queue_limits import QUEUE_RULES
from momlint.model.topology.written_entries import topic_label


def check_subscribers(context: BridgedContext, queues: Queues) -> tuple[list[SubscriberBacklog], list[Draft]]:
    """Return the backlogs that a design needs settings for, and the findings. Raises `TooLarge`."""
    finder = RouteFinder(context.outcomes.net)
    timed = (requirement for requirement in context.outcomes.listed.durable if requirement.topic.max_outage)
    routes = [*finder.ends(timed)]
    if others := [_label(context, ends) for ends in routes if not _covers_all(finder, ends)]:
        context.not_covered.add(Limit("absent-subscribers", tuple(dict.fromkeys(others))))
    backlogs = subscriber_backlogs(finder, routes)
    if any(backlog.messages for backlog in backlogs):
        context.assumed.add("declared-traffic")
    lookup = SubscriberLimits(queues, finder)
    if queues.has_files:
        limits = [*_of_files(context, lookup, backlogs)]
        for limit in limits:
            if limit.is_in_bytes and limit.is_enough:
                context.ledger.limit_size(limit.backlog.requirement.topic.name, limit.amount, limit.backlog.messages)
        return [], _findings(context, limits)
    if context.topology.product not in QUEUE_RULES:
        _assume_room(context, backlogs)
        return [], []
    if backlogs:
        context.assumed.add("no-byte-limit")
    return backlogs, _findings(context, [limit for backlog in backlogs for limit in lookup.of_design(backlog)])


def _covers_all(finder: RouteFinder, ends: RouteEnds) -> bool:
    return all(is_covered(finder, ends.requirement, subscriber) for subscriber in ends.requirement.subscribers)


def _label(context: BridgedContext, route: RouteEnds | SubscriberBacklog) -> str:
    requirement = route.requirement
    return topic_label(context.loaded.origins.written(requirement.topic.place), requirement.label)


def _assume(context: BridgedContext, condition: str, subject: str) -> None:
    context.assumed.add(condition)
    context.assumed_details.add(AssumedDetail(condition, subject))


def _of_files(
    context: BridgedContext, lookup: SubscriberLimits, backlogs: Sequence[SubscriberBacklog]
) -> Iterator[SubscriberLimit]:
    """Yield the limits in the brokers' files. Those that momlint does not read are assumed."""
    unread = []
    for backlog in backlogs:
        limits = lookup.of_files(backlog)
        if limits is None:
            unread.append(backlog)
            yield from lookup.of_capacities(backlog)
        yield from limits or ()
        offsets = lookup.of_offsets(backlog)
        if offsets is not None and offsets.amount is None:
            _assume(context, "offsets-kept", context.outcomes.net.names[backlog.broker])
        elif offsets is not None:
            yield offsets
    _assume_room(context, unread)


def _assume_room(context: BridgedContext, backlogs: Sequence[SubscriberBacklog]) -> None:
    for backlog in backlogs:
        amount = counted(backlog.messages, "message") if backlog.messages and not backlog.unrated else "the messages"
        _assume(context, "subscriber-backlogs", f"{amount} of `{_label(context, backlog)}` for {backlog.outage}")


def _findings(context: BridgedContext, limits: Sequence[SubscriberLimit]) -> list[Draft]:
    """Fill the ledger, and return one finding for each written limit that is not known to be enough."""
    names = context.outcomes.net.names
    by_setting: dict[Hashable, list[SubscriberLimit]] = defaultdict(list)
    for limit in limits:
        if limit.is_enough:
            continue
        key = limit.backlog.requirement.topic.name
        if limit.is_short:
            context.ledger.violate("MOM820", [key])
        else:
            why = f"it is unknown whether `{names[limit.backlog.broker]}` holds the messages of an outage"
            context.ledger.leave_unchecked(why, [key])
        # A rate that looks unknown may only have a mistake, which has its own finding.
        if limit.is_short or "topics" not in context.topology.incomplete:
            by_setting[context.where(limit.place), limit.key, limit.is_of_offsets].append(limit)
    drafts = []
    for alike in [*by_setting.values()][: most_findings(context.outcomes.net, MAX_FINDINGS)]:
        alike.sort(key=lambda limit: (limit.is_short, limit.backlog.messages, limit.backlog.needed(limit.key)))
        worst = alike[-1].backlog
        drafts.append(subscriber_draft(alike[::-1], _label(context, worst), names[worst.broker]))
    return drafts
