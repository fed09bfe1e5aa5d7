"""Checks that the queues of the links hold the messages of ``max_outage``, for the stage `durability`.

Take an entry with ``rate: 10/s`` and ``max_outage: 1h``. A link on its route must hold 36,000 messages. A lower limit
is an error (MOM820), and an unknown one leaves the entry unchecked. A design gets the needed limit as a setting.

`start_overflows` creates the object that adds up the backlogs. The search of the outages gives it each route that
survives. `conclude_overflows` then reads the sums.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from functools import partial

from momlint.analysers.bridged.context import BridgedContext
from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.stages.absent_subscribers import check_absent_subscribers
from momlint.analysers.bridged.storage.backlog_settings import CONDITION, backlog_settings
from momlint.analysers.bridged.storage.durability import outages_of
from momlint.analysers.bridged.storage.empty_standbys import with_subscriptions
from momlint.analysers.bridged.storage.overflow_findings import OverflowFindings
from momlint.analysers.bridged.storage.overflows import Overflows
from momlint.analysers.bridged.storage.queues import Queues, Room
from momlint.analysers.bridged.storage.resumed_gateways import RequirementGroup
from momlint.analysers.conclusions import (
    Assumed,
    Checked,
    Conclusion,
    Unanswered,
)
from momlint.analysers.ledger import (
    SizeLimit,
    Unchecked,
    Undecided,
    Violated,
)
from momlint.base.errors import TooLarge
from momlint.base.phrasing import listed, phrase
from momlint.findings import Place
from momlint.findings.verdict import Limit, Property
from momlint.model.facts.amounts import seconds_of
from momlint.model.facts.queue_limits import QUEUE_RULES
from momlint.model.topology.load import LoadedTopology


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
    return Queues(net, connections, lambda: context.stream_layout, has_files=loaded.configuration is not None)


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
    rooms = [room for room, _ in overflows.relied_on.values()]
    if rooms:
        yield Assumed({"declared-traffic", "links-catch-up", "no-byte-limit"})
    for key, room in overflows.sized:
        yield SizeLimit(key, room.max_bytes and room.max_bytes.amount, room.need)
    for room in rooms:
        # Without a product, no setting names the limit.
        if room.product not in QUEUE_RULES and room.backlog is not None:
            yield Assumed({CONDITION})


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
        by_backlog.setdefault(_described_backlog(room), []).append(queues.net.names[broker])
    return tuple(f"{backlog} at {listed(sorted(brokers))}" for backlog, brokers in by_backlog.items())


def _size(room: Room) -> tuple[object, ...]:
    return room.is_unrated, room.need, seconds_of(room.outage)


def _described_backlog(room: Room) -> str:
    return f"the messages of {room.outage}" if room.is_unrated else f"{room.need:,} message{'s' * (room.need != 1)}"
