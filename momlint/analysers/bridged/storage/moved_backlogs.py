"""Checks `durable` for the links that send their backlog of queued messages to a standby broker.

Such a link moves as soon as its connection is down, even if the first broker is up. A message that is published during
the outage must therefore reach each subscriber from every standby. It may instead reach the subscriber's ``takeover``
target, and the result then lists that as an assumption.

A standby that the link may pick in normal operation needs no move, because the check of delivery covers every pick.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from functools import partial
from itertools import chain
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from momlint.analysers.bridged.choices.certainty import meets_fork
from momlint.analysers.bridged.choices.guarantees import Guarantees
from momlint.analysers.bridged.model.form import Arc, Relay
from momlint.analysers.bridged.model.picks import picked_ends
from momlint.analysers.bridged.model.requirements import Requirement, Subscriber, requirements_of
from momlint.analysers.bridged.model.scenarios import failover_targets_of, rewired
from momlint.analysers.bridged.search.arrivals import members_of
from momlint.analysers.bridged.search.following import Followed, Follower, with_demand
from momlint.analysers.bridged.search.states import Spot
from momlint.analysers.bridged.solver.cross_check import CrossCheck
from momlint.analysers.bridged.storage.backlogs import standbys_of
from momlint.analysers.bridged.storage.durability import (
    MAX_FINDINGS,
    Hazard,
    OutageCheck,
    moving_backlogs,
    other_picks,
    outages_of,
    possible_origins,
    safe_routes,
)
from momlint.analysers.ledger import Ledger
from momlint.base.phrasing import phrase
from momlint.findings import Draft, RelatedDraft
from momlint.model.facts.durability import KEPT, BacklogFailover, LinkDurability

if TYPE_CHECKING:
    from momlint.analysers.bridged.storage.overflows import Overflows

#: Examines one class of a requirement, given the bit set of the publishers that reach each subscriber.
_Visit: TypeAlias = Callable[[Requirement, Followed, Mapping[int, int]], None]


class _Move(NamedTuple):
    """Arcs that use `standby` instead of their first broker. A message crosses only those of one connection."""

    standby: int
    arcs: Sequence[int]
    #: Whether the standby replaces their receiver. Otherwise it replaces their sender.
    at_head: bool


class _Missed(NamedTuple):
    """The publishers whose messages miss a subscriber, as sets with one bit per broker."""

    #: Their messages do not reach the subscriber at its own broker.
    at_home: int = 0
    #: Their messages reach it neither at its own broker nor at any of its failover targets.
    everywhere: int = 0


class _Deliveries(NamedTuple):
    """The result of following the messages of some requirements."""

    #: What each subscriber misses, by the index of its requirement and its own index in that requirement.
    missed: dict[tuple[int, int], _Missed]
    #: The indices of the arcs that the messages cross.
    crossed_arcs: set[int]


class _Positions(NamedTuple):
    """The indices of a subscriber and of its copies, among the subscribers of a requirement from `_widen`."""

    home: int
    failover_targets: range


def check_moved_backlogs(
    relay: Relay,
    durable: Sequence[Requirement],
    configured: Mapping[str, LinkDurability],
    cross_check: CrossCheck,
    ledger: Ledger,
    overflows: Overflows | None = None,
) -> tuple[list[Draft], set[str]]:
    """Return a finding for each link whose backlog is stranded at a standby, and the conditions that the rest assume.

    Fill the `ledger`, and let `overflows` check the queues behind each standby. A route that never delivers is left to
    MOM803. Raises `TooLarge` or `ReplayError`.
    """
    moving = moving_backlogs(relay, configured)
    if not moving:
        return [], set()
    outages = outages_of(relay, configured, followed=moving)
    connections = outages.connections
    drafts: dict[int, Draft] = {}
    assumed: set[str] = set()
    for picked in chain([relay], (rewired(relay, changed) for changed in other_picks(relay, durable))):
        normal = _follow(picked, durable, cross_check)
        movable_arcs = sorted(normal.crossed_arcs.intersection(moving))
        for move in _moves(relay, movable_arcs, connections):
            assumed.add("standby-backlog")
            arc_index_by_end = {_fixed_end(relay.arcs[index], at_head=move.at_head): index for index in move.arcs}
            moved, visit = _moved(picked, move, _lost_beside(relay, move, outages)), None
            if overflows is not None:
                down = {connections[index] for index in move.arcs}
                visit = partial(overflows.add, OutageCheck(moved, outages, cross_check), down=down)
            after_move = _follow(moved, durable, cross_check, visit)
            for route in _stranded(durable, normal, after_move, assumed):
                ledger.violate("MOM820", [route.topic.name])
                # Report the client's own link. If it has none in this move, report the move's first link.
                client = route.publishers[0] if move.at_head else route.subscribers[0].broker
                arc_index = arc_index_by_end.get(client, move.arcs[0])
                if arc_index not in drafts and len(drafts) < MAX_FINDINGS:
                    drafts[arc_index] = _draft(relay, route, arc_index, move, moving[arc_index])
    return [*drafts.values()], assumed


def _stranded(
    durable: Sequence[Requirement], normal: _Deliveries, after_move: _Deliveries, assumed: set[str]
) -> Iterator[Requirement]:
    """Yield each route that a move loses. Extend `assumed` if a route ends at a failover target instead."""
    for (requirement_index, subscriber_index), missed in after_move.missed.items():
        requirement = durable[requirement_index]
        never_delivered = normal.missed[requirement_index, subscriber_index].at_home
        if missed.at_home & ~missed.everywhere & ~never_delivered:
            assumed.add("takeover-backlog")
        subscriber = requirement.subscribers[subscriber_index]
        for publisher in members_of(missed.everywhere & ~never_delivered):
            yield requirement._replace(publishers=(publisher,), subscribers=(subscriber,))


def _fixed_end(arc: Arc, *, at_head: bool) -> int:
    return arc.tail if at_head else arc.head


def _lost_beside(relay: Relay, move: _Move, outages: Hazard) -> list[int]:
    """Return the arcs that are down with those of a move, at the same fixed end, and that keep no messages."""
    ends = {(outages.connections[index], _fixed_end(relay.arcs[index], at_head=move.at_head)) for index in move.arcs}
    lost = []
    for index, arc in enumerate(relay.arcs):
        is_beside = (outages.connections[index], _fixed_end(arc, at_head=move.at_head)) in ends
        if is_beside and all(stated.state == "lost" for stated in outages.durability[index]):
            lost.append(index)
    return lost


def _moved(relay: Relay, move: _Move, lost: Sequence[int]) -> Relay:
    changed: dict[int, Arc | None] = dict.fromkeys(lost)
    for index in move.arcs:
        arc = relay.arcs[index]
        tail, head = (arc.tail, move.standby) if move.at_head else (move.standby, arc.head)
        changed[index] = None if tail == head else relay.moved(arc, tail, head)
    return rewired(relay, changed)


def _moves(relay: Relay, movable_arcs: Sequence[int], connections: Sequence[Hashable]) -> Iterator[_Move]:
    """Yield the moves to check. `connections` holds the connection of each arc of the relay.

    A *leaf* is a broker that has one movable arc, and passes no messages between it and another connection. Its arc
    carries only its own messages, so all leaves with the same standby share one move. The other arcs move with those
    of their own connection.
    """
    for at_head in (True, False):
        # The connections that may bring a broker the messages for such an arc, or take on those from it.
        adjoining: dict[int, set[Hashable]] = defaultdict(set)
        for arc, connection in zip(relay.arcs, connections, strict=True):
            adjoining[arc.head if at_head else arc.tail].add(connection)
        movable_count = Counter(_fixed_end(relay.arcs[index], at_head=at_head) for index in movable_arcs)
        groups: dict[tuple[int, Hashable], list[int]] = defaultdict(list)
        for index in movable_arcs:
            arc = relay.arcs[index]
            fixed_end, moving_end = (arc.tail, arc.head) if at_head else (arc.head, arc.tail)
            is_leaf = movable_count[fixed_end] == 1 and adjoining[fixed_end] <= {connections[index]}
            group = None if is_leaf else connections[index]  # The leaves share the group None.
            picks = picked_ends(relay, relay.topology.links[arc.link], moving_end)
            for standby in standbys_of(relay, arc, moving_end):
                if standby not in picks:
                    groups[standby, group].append(index)
        for (standby, _), indices in groups.items():
            yield _Move(standby, indices, at_head)


def _follow(
    relay: Relay, requirements: Sequence[Requirement], cross_check: CrossCheck, visit: _Visit | None = None
) -> _Deliveries:
    """Follow the messages of the requirements to each subscriber's own broker and to its failover targets."""
    widened = [_widen(relay, requirement) for requirement in requirements]
    to_follow = [requirement for requirement, _ in widened]
    follower = Follower(with_demand(relay, [*requirements_of(relay), *to_follow]), to_follow)
    missed: dict[tuple[int, int], _Missed] = defaultdict(_Missed)
    crossed_arcs: set[int] = set()
    for requirement_index, (requirement, positions) in enumerate(widened):
        for followed in follower.follow(requirement):
            crossed_arcs.update(step.arc for steps in followed.found.steps.values() for step in steps)
            origins = _confirmed_origins(follower.relay, followed, cross_check)
            if visit is not None:
                visit(requirements[requirement_index], *_at_any_broker(followed, origins, positions))
            for subscriber_index, (home, failover_targets) in enumerate(positions):
                at_home = everywhere = followed.publishers & ~origins.get(home, 0)
                for target in failover_targets:
                    everywhere &= ~origins.get(target, 0)
                key = requirement_index, subscriber_index
                before = missed[key]
                missed[key] = _Missed(before.at_home | at_home, before.everywhere | everywhere)
    return _Deliveries(missed, crossed_arcs)


def _at_any_broker(
    followed: Followed, origins: Mapping[int, int], positions: Sequence[_Positions]
) -> tuple[Followed, dict[int, int]]:
    """Return the results for the original subscribers, each of which may read at home or at a failover target."""
    accepted: dict[int, list[Spot]] = defaultdict(list)
    reaching: dict[int, int] = defaultdict(int)
    for subscriber_index, (home, failover_targets) in enumerate(positions):
        for position in (home, *failover_targets):
            if position in origins:
                accepted[subscriber_index] += followed.accepted[position]
                reaching[subscriber_index] |= origins[position]
    return followed._replace(accepted=accepted), reaching


def _widen(relay: Relay, requirement: Requirement) -> tuple[Requirement, list[_Positions]]:
    """Add a copy of each subscriber at each of its failover targets.

    Return the new requirement, and the positions of each original subscriber in it.
    """
    subscribers: list[Subscriber] = []
    positions: list[_Positions] = []
    for subscriber in requirement.subscribers:
        home = len(subscribers)
        subscribers += with_failover_copies(relay, subscriber)
        positions.append(_Positions(home, failover_targets=range(home + 1, len(subscribers))))
    return requirement._replace(subscribers=tuple(subscribers)), positions


def with_failover_copies(relay: Relay, subscriber: Subscriber) -> Iterator[Subscriber]:
    """Yield a subscriber at its own broker, and then at each broker that may take it over."""
    yield subscriber
    home = subscriber.broker if subscriber.queue is None else subscriber.queue.broker
    yield from filter(
        None, (subscriber.moved({home: target}) for target in failover_targets_of(relay, home, "subscribers"))
    )


def _confirmed_origins(relay: Relay, followed: Followed, cross_check: CrossCheck) -> dict[int, int]:
    """Return the set of publishers whose messages certainly reach each subscriber. The solver cross-checks them."""
    if meets_fork(relay, followed.found):
        origins = Guarantees(relay, followed.arrivals, followed.accepted).origins()
    else:
        origins = possible_origins(followed)
    # Only the routes are in question, so each arc counts as a connection of its own that keeps its messages.
    if claims := [*safe_routes(followed, origins, exposed={})]:
        cross_check.outages(relay, followed.found, claims, link_of=lambda step: (step.arc, KEPT))
    return origins


def _draft(relay: Relay, route: Requirement, arc_index: int, move: _Move, failover: BacklogFailover) -> Draft:
    """Report the only publisher and subscriber of `route`."""
    arc = relay.arcs[arc_index]
    topic, link = route.topic, relay.topology.links[arc.link]
    source, subscriber = relay.names[route.publishers[0]], relay.names[relay.owners[route.subscribers[0].broker]]
    target = relay.names[move.standby]
    if move.at_head:
        why = phrase("backlog-goes-to-standby", standby=target)
        advice = (
            f"forward the topic from `{target}` to `{subscriber}`; "
            f"or, if the subscribers also read at `{target}`, name it under `failures.takeover`"
        )
    else:
        why = phrase("backlog-misses-standby", standby=target)
        advice = f"forward the topic from `{source}` to `{target}`"
    return Draft(
        "MOM820",
        arc.place.at_setting(failover.location),
        phrase("lost-in-outage", topic=topic.name, source=source, subscriber=subscriber, link=link.shown_id, why=why),
        advice,
        related=(RelatedDraft(topic.durable_place, "`durable` is required here"),),
        label="the queued messages may go here" if move.at_head else "the link may move here",
        data={"topic": topic.name, "link": link.id, "standby": target},
    )
