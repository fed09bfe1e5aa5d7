"""Checks that the queues of links and of absent subscribers hold the messages of ``max_outage``.

Take an entry with ``rate: 10/s`` and ``max_outage: 1h``. A link on its route must hold 36,000 messages. A lower limit
is an error (MOM820), and an unknown one leaves the entry unchecked. A design gets the needed limit as a setting.

`start_overflows` creates the object that adds up the backlogs. The search of the outages gives it each route that
survives. `conclude_overflows` then reads the sums.

`check_absent_subscribers` needs the same 36,000 messages in the queue of a disconnected subscriber. Its limit is:

    the input is               the limit is                          if it is unknown
    the brokers' files         the one that they set                 the proof assumes enough room
    a design of a product      the one that the design states        the verdict lists the needed setting
    any other design           unknown                               the proof assumes enough room

`subscriber_backlogs` decides which subscribers this covers. The verdict lists the others as not covered.

A `Room` is the result for the queue of one link: what it needs, its limits, and whether the messages are ``kept``,
``lost`` or ``unknown``. A backlog is *unrated* if some of its messages have no ``rate``. Its count is then only a lower
bound.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Generator, Hashable, Iterator, Sequence
from functools import partial
from typing import NamedTuple

from momlint.base.errors import TooLarge
from momlint.base.phrasing import counted, listed, phrase
from momlint.findings import Draft, Place
from momlint.findings.verdict import AssumedDetail, Limit, Property
from momlint.model.bridged.limits import most_findings
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.facts.amounts import seconds_of
from momlint.model.facts.backlogs import QUEUE_RULES
from momlint.model.facts.stores import EXTERNAL_AS_DESIGNED
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.written_entries import topic_label
from momlint.plan.backlogs import CONDITION, backlog_settings
from momlint.prove.bridged.durability.acknowledged import RequirementGroup
from momlint.prove.bridged.durability.backlogs import SubscriberBacklog, is_covered, subscriber_backlogs
from momlint.prove.bridged.durability.outages import MAX_FINDINGS, outages_of
from momlint.prove.bridged.durability.queues import Overflows, Queues, Room
from momlint.prove.bridged.durability.standbys import with_subscriptions
from momlint.prove.bridged.stores.routes import RouteEnds, RouteFinder
from momlint.prove.conclusions import (
    Assumed,
    Checked,
    EntryState,
    SizeLimit,
    Unanswered,
    Unchecked,
    Undecided,
    Violated,
)
from momlint.rules.bridged.context import BridgedContext
from momlint.rules.bridged.durability.overflows import (
    OverflowFindings,
    SubscriberLimit,
    SubscriberLimits,
    subscriber_draft,
)
from momlint.rules.conclusions import Conclusion


def start_overflows(context: BridgedContext, standby_routes: Sequence[RequirementGroup]) -> Overflows:
    """Return the object to which the check of ``durable`` passes its surviving routes."""
    loaded = context.loaded
    # What a standby subscribes to also fills the queues on its way.
    to_standbys = [route for group in standby_routes for route in group.requirements]
    net = with_subscriptions(context.outcomes.net, to_standbys)
    return Overflows(queues_of(context, net), partial(_written_entry, loaded))


def queues_of(context: BridgedContext, net: BridgedNetwork) -> Queues:
    """Return the queues of the topology, or of a variant with further subscriptions."""
    loaded = context.loaded
    connections = outages_of(net, loaded.link_durability()).connections
    has_files = loaded.configuration is not None
    return Queues(net, connections, lambda: context.stream_layout, has_files=has_files, sample=context.sample)


def _written_entry(loaded: LoadedTopology, place: Place) -> Hashable:
    """Return what identifies the written link or the setting at a place."""
    written = loaded.origins.written(place)
    return place.setting or (written.document, written.path[:2])


def conclude_overflows(context: BridgedContext, overflows: Overflows, *, has_loop: bool) -> Iterator[Conclusion]:
    """Yield the queues that overflow or may overflow, and the settings and conditions that the others need."""
    links = context.topology.links
    for (key, state), room in overflows.at_risk.items():
        if state == "lost":
            yield Violated("MOM820", [key])
        else:
            why = f"it is unknown whether the link `{links[room.arc.link].shown_id}` holds the messages of an outage"
            yield Unchecked(why, [key])
    findings = OverflowFindings(overflows.queues, context.loaded.origins)
    # A rate that looks unknown may only have a mistake, which has its own finding.
    states = ("lost",) if "topics" in context.topology.incomplete else ("lost", "unknown")
    drafts = [findings.draft(overflow) for overflow in overflows.worst.values() if overflow.room.state in states]
    if overflows.undecided:
        yield Checked(has_uncounted_backlog=True)
        reason = phrase("search-too-large")
        yield Undecided(reason, sorted(overflows.undecided))
        if not has_loop:  # The finding about the loop explains it.
            yield Unanswered(phrase("max-outage-check"), reason)
    # The solver has confirmed the paths, but not the sums.
    context.outcomes.cross_check.graph_alone(Property.DURABILITY)
    absent = yield from check_absent_subscribers(context, overflows.queues)
    # A limit that a link needs too gets one finding.
    reported = {context.where(draft.place) for draft in drafts}
    drafts += [draft for draft in absent.drafts if context.where(draft.place) not in reported]
    yield from backlog_settings(overflows, absent.designed_backlogs)
    yield from _assumptions(overflows)
    if backlogs := _arriving_backlogs(overflows):
        yield Limit("subscriber-queues", backlogs)
    yield from drafts


def _assumptions(overflows: Overflows) -> Iterator[Conclusion]:
    queues, rooms = overflows.queues, [room for room, _ in overflows.relied_on.values()]
    if rooms:
        yield Assumed({"declared-traffic", "links-catch-up", "no-byte-limit"})
    for key, room in overflows.sized:
        yield SizeLimit(key, room.max_bytes and room.max_bytes.amount, room.need)
    for room in rooms:
        # Without a product, no setting names the limit.
        if room.product not in QUEUE_RULES and room.backlog is not None:
            yield Assumed({CONDITION})
        if queues.has_files and not queues.has_files_of(room.holder):
            yield Assumed({EXTERNAL_AS_DESIGNED})


def _arriving_backlogs(overflows: Overflows) -> tuple[str, ...]:
    """Describe the largest backlog that reaches each broker whose subscribers have queues of unknown size."""
    queues = overflows.queues
    largest: dict[int, Room] = {}
    for link in overflows.arriving.values():
        try:
            room = queues.counted(link)
        except TooLarge:
            room = link._replace(is_unrated=True)
        broker = queues.net.owners[room.arc.head]
        largest[broker] = max(largest.get(broker, room), room, key=_size)
    by_backlog: dict[str, list[str]] = {}
    for broker, room in largest.items():
        names = [queues.net.names[broker]]
        by_backlog.setdefault(_described_backlog(room), []).extend(
            queues.sample.with_omitted(names) if queues.sample else names
        )
    return tuple(f"{backlog} at {listed(sorted(brokers))}" for backlog, brokers in by_backlog.items())


def _size(room: Room) -> tuple[object, ...]:
    return room.is_unrated, room.need, seconds_of(room.outage)


def _described_backlog(room: Room) -> str:
    return f"the messages of {room.outage}" if room.is_unrated else f"{room.need:,} message{'s' * (room.need != 1)}"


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
    backlogs = subscriber_backlogs(finder, routes, context.sample)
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
    yield from (*_size_limits(limits), *_states(context, limits))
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
        # The worst comes last: a limit that is certainly too low, and then the largest backlog.
        alike.sort(key=lambda limit: (limit.is_short, limit.backlog.messages, limit.backlog.needed(limit.key)))
        worst = alike[-1].backlog
        drafts.append(subscriber_draft(alike[::-1], _label(context, worst), names[worst.broker]))
    return drafts
