"""Checks `durable` for the links that send their backlog of queued messages to a standby broker.

Such a link moves as soon as its connection is down, even if the first broker is up. A message that is published during
the outage must therefore reach each subscriber from every standby. The subscriber's ``takeover`` target is not enough,
because no subscriber leaves a broker that runs.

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
from momlint.analysers.bridged.model.finding_limits import most_findings
from momlint.analysers.bridged.model.form import Arc, BridgedNetwork
from momlint.analysers.bridged.model.picks import picked_ends
from momlint.analysers.bridged.model.requirements import Requirement, requirements_of
from momlint.analysers.bridged.model.scenarios import rewired
from momlint.analysers.bridged.search.arrivals import members_of
from momlint.analysers.bridged.search.following import Followed, Follower, with_demand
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


class _Deliveries(NamedTuple):
    """The result of following the messages of some requirements."""

    #: The bit set of the publishers that miss each subscriber, by the index of its requirement and its own index.
    missed: dict[tuple[int, int], int]
    #: The indices of the arcs that the messages cross.
    crossed_arcs: set[int]


class BacklogMove(NamedTuple):
    """The result of one move: the entries whose backlog is stranded, and the findings for the links without one yet."""

    stranded_keys: list[str]
    drafts: list[Draft]


def backlog_moves(
    net: BridgedNetwork,
    durable: Sequence[Requirement],
    configured: Mapping[str, LinkDurability],
    cross_check: CrossCheck,
    overflows: Overflows | None = None,
) -> Iterator[BacklogMove]:
    """Follow the backlogs after each move of links to a standby, and let `overflows` check the queues behind it.

    A route that never delivers is left to MOM803. Raises `TooLarge` or `ReplayError`.
    """
    moving = moving_backlogs(net, configured)
    if not moving:
        return
    outages = outages_of(net, configured, followed=moving)
    connections = outages.connections
    reported_arcs: set[int] = set()
    for picked in chain([net], (rewired(net, changed) for changed in other_picks(net, durable))):
        normal = _follow(picked, durable, cross_check)
        movable_arcs = sorted(normal.crossed_arcs.intersection(moving))
        for move in _moves(net, movable_arcs, connections):
            arc_index_by_end = {_fixed_end(net.arcs[index], at_head=move.at_head): index for index in move.arcs}
            moved, visit = _moved(picked, move, _lost_beside(net, move, outages)), None
            if overflows is not None:
                down = {connections[index] for index in move.arcs}
                visit = partial(overflows.add, OutageCheck(moved, outages, cross_check), down=down)
            after_move = _follow(moved, durable, cross_check, visit)
            stranded, drafts = [*_stranded(durable, normal, after_move)], []
            for route in stranded:
                # Report the client's own link. If it has none in this move, report the move's first link.
                client = route.publishers[0] if move.at_head else route.subscribers[0].broker
                arc_index = arc_index_by_end.get(client, move.arcs[0])
                if arc_index not in reported_arcs and len(reported_arcs) < most_findings(net, MAX_FINDINGS):
                    reported_arcs.add(arc_index)
                    drafts.append(_draft(net, route, arc_index, move, moving[arc_index]))
            yield BacklogMove([route.topic.name for route in stranded], drafts)


def _stranded(durable: Sequence[Requirement], normal: _Deliveries, after_move: _Deliveries) -> Iterator[Requirement]:
    """Yield each route that a move loses."""
    for (requirement_index, subscriber_index), missed in after_move.missed.items():
        requirement = durable[requirement_index]
        never_delivered = normal.missed[requirement_index, subscriber_index]
        subscriber = requirement.subscribers[subscriber_index]
        for publisher in members_of(missed & ~never_delivered):
            yield requirement._replace(publishers=(publisher,), subscribers=(subscriber,))


def _fixed_end(arc: Arc, *, at_head: bool) -> int:
    return arc.tail if at_head else arc.head


def _lost_beside(net: BridgedNetwork, move: _Move, outages: Hazard) -> list[int]:
    """Return the other arcs of the moving connections that keep no messages, and so lose them in the outage."""
    ends = {(outages.connections[index], _fixed_end(net.arcs[index], at_head=move.at_head)) for index in move.arcs}
    lost = []
    for index, arc in enumerate(net.arcs):
        is_beside = (outages.connections[index], _fixed_end(arc, at_head=move.at_head)) in ends
        if is_beside and all(stated.state == "lost" for stated in outages.durability[index]):
            lost.append(index)
    return lost


def _moved(net: BridgedNetwork, move: _Move, lost: Sequence[int]) -> BridgedNetwork:
    changed: dict[int, Arc | None] = dict.fromkeys(lost)
    for index in move.arcs:
        arc = net.arcs[index]
        tail, head = (arc.tail, move.standby) if move.at_head else (move.standby, arc.head)
        changed[index] = None if tail == head else net.moved(arc, tail, head)
    return rewired(net, changed)


def _moves(net: BridgedNetwork, movable_arcs: Sequence[int], connections: Sequence[Hashable]) -> Iterator[_Move]:
    """Yield the moves to check. `connections` holds the connection of each arc of the network.

    A *leaf* is a broker that has one movable arc, and passes no messages between it and another connection. Its arc
    carries only its own messages, so all leaves with the same standby share one move. The other arcs move with those
    of their own connection.
    """
    for at_head in (True, False):
        # The connections that may bring a broker the messages for such an arc, or take on those from it.
        adjoining: dict[int, set[Hashable]] = defaultdict(set)
        for arc, connection in zip(net.arcs, connections, strict=True):
            adjoining[arc.head if at_head else arc.tail].add(connection)
        movable_count = Counter(_fixed_end(net.arcs[index], at_head=at_head) for index in movable_arcs)
        groups: dict[tuple[int, Hashable], list[int]] = defaultdict(list)
        for index in movable_arcs:
            arc = net.arcs[index]
            fixed_end, moving_end = (arc.tail, arc.head) if at_head else (arc.head, arc.tail)
            is_leaf = movable_count[fixed_end] == 1 and adjoining[fixed_end] <= {connections[index]}
            group = None if is_leaf else connections[index]  # The leaves share the group None.
            picks = picked_ends(net, net.topology.links[arc.link], moving_end)
            for standby in standbys_of(net, arc, moving_end):
                if standby not in picks:
                    groups[standby, group].append(index)
        for (standby, _), indices in groups.items():
            yield _Move(standby, indices, at_head)


def _follow(
    net: BridgedNetwork, requirements: Sequence[Requirement], cross_check: CrossCheck, visit: _Visit | None = None
) -> _Deliveries:
    """Follow the messages of the requirements to their subscribers."""
    follower = Follower(with_demand(net, [*requirements_of(net), *requirements]), requirements)
    missed: dict[tuple[int, int], int] = defaultdict(int)
    crossed_arcs: set[int] = set()
    for requirement_index, requirement in enumerate(requirements):
        for followed in follower.follow(requirement):
            crossed_arcs.update(step.arc for steps in followed.topic_class.steps.values() for step in steps)
            origins = _confirmed_origins(follower.net, followed, cross_check)
            if visit is not None:
                visit(requirement, followed, origins)
            for subscriber_index in range(len(requirement.subscribers)):
                missed[requirement_index, subscriber_index] |= followed.publishers & ~origins.get(subscriber_index, 0)
    return _Deliveries(missed, crossed_arcs)


def _confirmed_origins(net: BridgedNetwork, followed: Followed, cross_check: CrossCheck) -> dict[int, int]:
    """Return the set of publishers whose messages certainly reach each subscriber. The solver cross-checks them."""
    if meets_fork(net, followed.topic_class):
        origins = Guarantees(net, followed.arrivals, followed.accepted).origins()
    else:
        origins = possible_origins(followed)
    # Only the routes are in question, so each arc counts as a connection of its own that keeps its messages.
    if claims := [*safe_routes(followed, origins, exposed={})]:
        cross_check.outages(net, followed.topic_class, claims, link_of=lambda step: (step.arc, KEPT))
    return origins


def _draft(net: BridgedNetwork, route: Requirement, arc_index: int, move: _Move, failover: BacklogFailover) -> Draft:
    """Report the only publisher and subscriber of `route`."""
    arc = net.arcs[arc_index]
    topic, link = route.topic, net.topology.links[arc.link]
    source, subscriber = net.names[route.publishers[0]], net.names[net.owners[route.subscribers[0].broker]]
    target = net.names[move.standby]
    if move.at_head:
        why = phrase("backlog-goes-to-standby", standby=target)
        advice = (
            f"forward the topic from `{target}` to `{subscriber}` with a `durable` link; "
            "the backlog moves while the first broker still runs, so `takeover` moves no subscriber"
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
