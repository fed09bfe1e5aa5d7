"""Checks `durable` for the links that send their backlog of queued messages to a standby broker.

Such a link moves as soon as its connection is down, even if the first broker is up. A message that is published during
the outage must therefore reach each subscriber from every standby. It may instead reach the subscriber's ``takeover``
target, and the result then lists that as an assumption.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence
from typing import NamedTuple

from momlint.analysers.bridged.choices.certainty import meets_fork
from momlint.analysers.bridged.choices.guarantees import Guarantees
from momlint.analysers.bridged.model.form import Relay
from momlint.analysers.bridged.model.requirements import Requirement, Subscriber, requirements_of
from momlint.analysers.bridged.model.scenarios import failover_targets_of, rewired
from momlint.analysers.bridged.search.arrivals import members_of
from momlint.analysers.bridged.search.following import Followed, Follower, with_demand
from momlint.analysers.bridged.solver.cross_check import CrossCheck
from momlint.analysers.bridged.storage.durability import (
    MAX_FINDINGS,
    moving_backlogs,
    outages_of,
    possible_origins,
    safe_routes,
)
from momlint.analysers.ledger import Ledger
from momlint.base.phrasing import phrase
from momlint.findings import Draft, RelatedDraft
from momlint.model.facts.durability import KEPT, BacklogFailover, LinkDurability


class _Move(NamedTuple):
    """Arcs that lead to `standby` instead of their first broker. No message crosses more than one of them."""

    standby: int
    arcs: Sequence[int]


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
) -> tuple[list[Draft], set[str]]:
    """Return a finding for each link whose backlog is stranded at a standby, and the conditions that the rest assume.

    Fill the `ledger`. A route that never delivers is left to MOM803. Raises `TooLarge` or `ReplayError`.
    """
    moving = moving_backlogs(relay, configured)
    if not moving:
        return [], set()
    normal = _follow(relay, durable, cross_check)
    movable_arcs = sorted(normal.crossed_arcs.intersection(moving))
    drafts: dict[int, Draft] = {}
    assumed = set()
    for move in _moves(relay, movable_arcs, outages_of(relay, configured).connections):
        assumed.add("standby-backlog")
        moved = rewired(relay, {index: relay.arcs[index]._replace(head=move.standby) for index in move.arcs})
        arc_index_by_tail = {relay.arcs[index].tail: index for index in move.arcs}
        after_move = _follow(moved, durable, cross_check)
        for (requirement_index, subscriber_index), missed in after_move.missed.items():
            requirement = durable[requirement_index]
            never_delivered = normal.missed[requirement_index, subscriber_index].at_home
            saved_by_takeover = missed.at_home & ~missed.everywhere & ~never_delivered
            if saved_by_takeover:
                assumed.add("takeover-backlog")
            stranded = missed.everywhere & ~never_delivered
            for publisher in members_of(stranded):
                ledger.violate("MOM820", [requirement.topic.name])
                # Report the publisher's own link. If it has none in this move, report the move's first link.
                arc_index = arc_index_by_tail.get(publisher, move.arcs[0])
                if arc_index not in drafts and len(drafts) < MAX_FINDINGS:
                    subscriber = requirement.subscribers[subscriber_index]
                    route = requirement._replace(publishers=(publisher,), subscribers=(subscriber,))
                    drafts[arc_index] = _draft(relay, route, arc_index, move.standby, moving[arc_index])
    return [*drafts.values()], assumed


def _moves(relay: Relay, movable_arcs: Sequence[int], connections: Sequence[Hashable]) -> list[_Move]:
    """Return the moves to check. `connections` holds the connection of each arc of the relay.

    A *leaf* is a broker that has one movable arc, and receives messages over no other connection. Its arc carries only
    its own publications, so all leaves with the same standby share one move. Every other arc moves alone.
    """
    incoming_connections: dict[int, set[Hashable]] = defaultdict(set)
    for arc, connection in zip(relay.arcs, connections, strict=True):
        incoming_connections[arc.head].add(connection)
    movable_count = Counter(relay.arcs[index].tail for index in movable_arcs)
    groups: dict[tuple[int, int | None], list[int]] = defaultdict(list)
    for index in movable_arcs:
        arc = relay.arcs[index]
        is_leaf = movable_count[arc.tail] == 1 and incoming_connections[arc.tail] <= {connections[index]}
        group = None if is_leaf else index  # The leaves share the group None.
        standbys = dict(relay.topology.links[arc.link].alternatives)[arc.head]
        for standby in standbys:
            groups[standby, group].append(index)
    return [_Move(standby, indices) for (standby, _), indices in groups.items()]


def _follow(relay: Relay, requirements: Sequence[Requirement], cross_check: CrossCheck) -> _Deliveries:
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
            for subscriber_index, (home, failover_targets) in enumerate(positions):
                at_home = everywhere = followed.publishers & ~origins.get(home, 0)
                for target in failover_targets:
                    everywhere &= ~origins.get(target, 0)
                key = requirement_index, subscriber_index
                before = missed[key]
                missed[key] = _Missed(before.at_home | at_home, before.everywhere | everywhere)
    return _Deliveries(missed, crossed_arcs)


def _widen(relay: Relay, requirement: Requirement) -> tuple[Requirement, list[_Positions]]:
    """Add a copy of each subscriber at each of its failover targets.

    Return the new requirement, and the positions of each original subscriber in it.
    """
    subscribers: list[Subscriber] = []
    positions: list[_Positions] = []
    for subscriber in requirement.subscribers:
        home = len(subscribers)
        subscribers += _with_failover_copies(relay, subscriber)
        positions.append(_Positions(home, failover_targets=range(home + 1, len(subscribers))))
    return requirement._replace(subscribers=tuple(subscribers)), positions


def _with_failover_copies(relay: Relay, subscriber: Subscriber) -> Iterator[Subscriber]:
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


def _draft(relay: Relay, route: Requirement, arc_index: int, standby: int, failover: BacklogFailover) -> Draft:
    """Report the only publisher and subscriber of `route`."""
    arc = relay.arcs[arc_index]
    topic, link = route.topic, relay.topology.links[arc.link].id
    source, subscriber = relay.names[route.publishers[0]], relay.names[relay.owners[route.subscribers[0].broker]]
    target = relay.names[standby]
    why = phrase("backlog-goes-to-standby", standby=target)
    return Draft(
        "MOM820",
        arc.place.at_setting(failover.location),
        phrase("lost-in-outage", topic=topic.name, source=source, subscriber=subscriber, link=link, why=why),
        f"forward the topic from `{target}` to `{subscriber}`; "
        f"or, if the subscribers also read at `{target}`, name it under `failures.takeover`",
        related=(RelatedDraft(topic.durable_place, "`durable` is required here"),),
        label="the queued messages may go here",
        data={"topic": topic.name, "link": link, "standby": target},
    )
