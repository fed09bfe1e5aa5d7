"""Follows the backlog of queued messages of a link that moves to a standby broker.

The backlog may go to a standby from which it does not reach the subscribers, and `backlog_moves` finds those routes. Or
the link may leave a backlog at each address and get old messages again, and `ReplaySearch` finds those links.

For example, a shop sends ``sales`` to ``hub-a``, with the standby ``hub-b``. While the link is down, the shop queues
its sales. It then connects to ``hub-b`` and sends them there. If no link leads from ``hub-b`` to the subscriber at
``hub-a``, the backlog is *stranded*.

A *move* replaces the receiver (`at_head`) or the sender of some arcs with a standby. Sets of publishers and origins are
integers with one bit per broker.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import chain, combinations
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from momlint.base.errors import TooLarge
from momlint.base.search import reachable
from momlint.model.bridged.address_choices import picked_ends, preferred
from momlint.model.bridged.filters import Pattern
from momlint.model.bridged.leaves import may_pass_on
from momlint.model.bridged.limits import most_findings
from momlint.model.bridged.network import Arc, BridgedNetwork
from momlint.model.bridged.requirements import Requirement, requirements_of
from momlint.model.bridged.scenarios import failover_targets_of, rewired
from momlint.model.bridged.topic_class import Step, TopicClass
from momlint.model.bridged.topic_sets import Constrained, whole
from momlint.model.facts.backlogs import KEPT, BacklogFailover, Durability, LinkDurability, of_filter
from momlint.prove.bridged.choices.certainty import Guarantees, meets_fork
from momlint.prove.bridged.confirm import CrossCheck
from momlint.prove.bridged.durability.backlogs import backlog_of, standbys_of
from momlint.prove.bridged.durability.outages import (
    MAX_FINDINGS,
    Hazard,
    OutageCheck,
    moving_backlogs,
    other_picks,
    outages_of,
    possible_origins,
    safe_routes,
)
from momlint.prove.bridged.graph.arrivals import Arrivals, Followed, Follower, members_of, with_demand
from momlint.prove.bridged.graph.duplicates import repeated_example
from momlint.prove.bridged.graph.topic_classes import Classes

if TYPE_CHECKING:
    from momlint.prove.bridged.durability.queues import Overflows

#: Examines one class of a requirement, given the bit set of the publishers that reach each subscriber.
_Visit: TypeAlias = Callable[[Requirement, Followed, Mapping[int, int]], None]

#: The search ends after this many forwarding steps.
MAX_STEPS = 100_000


def backlog_moves(
    net: BridgedNetwork,
    durable: Sequence[Requirement],
    configured: Mapping[str, LinkDurability],
    cross_check: CrossCheck,
    overflows: Overflows | None = None,
) -> Iterator[BacklogMove]:
    """Follow the backlogs after each move of links to a standby, and let `overflows` check the queues behind it.

    A route that never delivers is left to MOM803. Raises `TooLarge` or `ReplayError`.

    A link moves as soon as its connection is down, even if the first broker is up. A message that is published during
    the outage must therefore reach each subscriber from every standby. The subscriber's ``takeover`` target is not
    enough, because no subscriber leaves a broker that runs.

    A standby that the link may pick in normal operation needs no move, because the check of delivery covers every pick.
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
            stranded, examples = [*_stranded(durable, normal, after_move)], []
            for route in stranded:
                # Report the client's own link. If it has none in this move, report the move's first link.
                client = route.publishers[0] if move.at_head else route.subscribers[0].broker
                arc_index = arc_index_by_end.get(client, move.arcs[0])
                if arc_index not in reported_arcs and len(reported_arcs) < most_findings(net, MAX_FINDINGS):
                    reported_arcs.add(arc_index)
                    examples.append(StrandedBacklog(route, arc_index, move.standby, move.at_head, moving[arc_index]))
            yield BacklogMove([route.topic.name for route in stranded], examples)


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


class StrandedBacklog(NamedTuple):
    """A `route`, with one publisher and one subscriber, that loses its backlog once an `arc` moves to a `standby`."""

    route: Requirement
    arc: int
    standby: int
    #: Whether the standby replaces the arc's receiver. Otherwise it replaces its sender.
    at_head: bool
    failover: BacklogFailover


class BacklogMove(NamedTuple):
    """The result of one move: the entries whose backlog is stranded, and an example for each link without one yet."""

    stranded_keys: list[str]
    examples: list[StrandedBacklog]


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


class Replay(NamedTuple):
    """An `arc` whose receiver gets old messages again, because it leaves a backlog at each of the `hubs`."""

    arc: int
    hubs: frozenset[int]
    failover: BacklogFailover


class _ReplayNetwork(NamedTuple):
    """A topology in which each replaying link is at all its addresses."""

    net: BridgedNetwork
    #: For each of its arcs, the number of the arc that it stands for.
    originals: Sequence[int]


class ReplaySearch:
    """Searches one topology. The links with the same addresses share a note.

    For example, a shop subscribes to prices at ``hub-a``, and at ``hub-b`` while the first hub is unreachable. It
    leaves a session at each hub, and both sessions keep queueing. After each move, the shop gets the prices that the
    other hub has already delivered. The search therefore connects such a link to all its addresses at once.

    Iterate `replays` once, and then read `is_finished`.
    """

    def __init__(self, net: BridgedNetwork, configured: Mapping[str, LinkDurability]) -> None:
        self._net = net
        self._filters = [backlog_of(net, arc, configured).filters for arc in net.arcs]
        #: The brokers at which each arc may leave a backlog.
        self._hubs: dict[int, frozenset[int]] = {}
        for number, arc in enumerate(net.arcs):
            if arc.deduplicated or not any(stated.may_replay for stated in self._filters[number]):
                continue
            hubs = frozenset((arc.tail, *standbys_of(net, arc, arc.tail))) - {arc.head}
            if len(hubs) > 1 and _may_reach_subscriber(net, arc):
                self._hubs[number] = hubs
        #: The sets of addresses that have no replay yet.
        self._unreported = set(self._hubs.values())
        self._steps = 0
        #: Whether the search has ended within its limits.
        self.is_finished = False

    def replays(self) -> Iterator[Replay]:
        """Yield one replay for each set of addresses. Raises `TooLarge`.

        The other links take their first addresses together, then their second ones, and so on.
        """
        counts = [len(standbys) for link in self._net.topology.links for _, standbys in link.alternatives]
        for position in range(max(counts, default=0) + 1):
            if not self._unreported:
                break
            arcs = [_at_address(self._net, arc, position) for arc in self._net.arcs]
            if self._has_common_source(arcs):
                yield from self._replays_in(self._at_all_hubs(arcs))
        self.is_finished = True

    def _has_common_source(self, arcs: Sequence[Arc]) -> bool:
        """Return whether links lead from one broker to two hubs of a replaying link, whatever their filters are."""
        senders: dict[int, list[int]] = defaultdict(list)
        for arc in arcs:
            senders[arc.head].append(arc.tail)
        for hubs in self._unreported:
            sources = [set(reachable([hub], senders.__getitem__)) for hub in hubs]
            if any(first & second for first, second in combinations(sources, 2)):
                return True
        return False

    def _at_all_hubs(self, arcs: Sequence[Arc]) -> _ReplayNetwork:
        connected = []
        originals = []
        for number, arc in enumerate(arcs):
            for tail in sorted(self._hubs.get(number, [arc.tail])):
                connected.append(arc if tail == arc.tail else self._net.moved(arc, tail, arc.head))
                originals.append(number)
        return _ReplayNetwork(self._net.with_arcs(connected), originals)

    def _replays_in(self, network: _ReplayNetwork) -> Iterator[Replay]:
        classes = Classes(network.net)
        for pattern, publishers in _publications(self._net):
            for topic_class in _classes_of(classes, pattern, publishers):
                self._steps += len(topic_class.steps) + sum(map(len, topic_class.steps.values()))
                for step in self._replayed(network, classes, topic_class, publishers):
                    number = network.originals[step.arc]
                    if self._hubs[number] in self._unreported:
                        self._unreported.remove(self._hubs[number])
                        failover = self._filters[number][step.entry].failover
                        assert failover is not None
                        yield Replay(number, self._hubs[number], failover)
                if not self._unreported:
                    return
                if self._steps > MAX_STEPS:
                    raise TooLarge

    def _replayed(
        self, network: _ReplayNetwork, classes: Classes, topic_class: TopicClass, publishers: Sequence[int]
    ) -> Iterator[Step]:
        """Yield the steps that bring a subscriber a queued message which has also crossed their link at another hub."""
        net = network.net
        queued = self._queued(network, topic_class, publishers)
        if not queued:
            return
        arrivals = Arrivals(net, topic_class, publishers)
        # The origins whose messages cross a connection of a broker in either direction, by the other end.
        crossing: dict[tuple[int, str], dict[int, int]] = defaultdict(lambda: defaultdict(int))
        for step, origins in _origins_by_step(arrivals).items():
            arc = net.arcs[step.arc]
            crossing[arc.head, arc.connection][arc.tail] |= origins
            crossing[arc.tail, arc.connection][arc.head] |= origins
        subscribed = {spot for spot in arrivals.spots if repeated_example(classes, topic_class, *spot) is not None}
        useful = {move.passed for moves in arrivals.moves_towards(subscribed).values() for move in moves}
        for step in sorted(useful.intersection(queued)):
            arc = net.arcs[step.arc]
            other_hubs = self._hubs[network.originals[step.arc]] - {arc.tail}
            if any(queued[step] & crossing[arc.head, arc.connection][hub] for hub in other_hubs):
                yield step

    def _queued(self, network: _ReplayNetwork, topic_class: TopicClass, publishers: Sequence[int]) -> dict[Step, int]:
        """Return the origins whose messages wait at a hub for each replaying step. Those with QoS 0 do not wait."""
        keeping_qos = {}
        replaying = set()
        for spot, steps in topic_class.steps.items():
            keeping_qos[spot] = tuple(step for step in steps if not _is_unqueued(self._durability(network, step)))
            for step in steps:
                hubs = self._hubs.get(network.originals[step.arc])
                if hubs in self._unreported and self._durability(network, step).may_replay:
                    replaying.add(step)
        if not replaying:
            return {}
        # These links queue no message with QoS 0, so omit the steps that lower a message to it.
        if all(self._durability(network, step).needs_qos for step in replaying):
            topic_class = replace(topic_class, steps=keeping_qos)
        origins = _origins_by_step(Arrivals(network.net, topic_class, publishers))
        return {step: origins[step] for step in replaying.intersection(origins)}

    def _durability(self, network: _ReplayNetwork, step: Step) -> Durability:
        return of_filter(self._filters[network.originals[step.arc]], step.entry)


def _may_reach_subscriber(net: BridgedNetwork, arc: Arc) -> bool:
    """Return False if the receiver of an arc neither has a subscriber nor forwards its messages."""
    head = arc.head
    if net.subscriptions_unknown(head) or head in net.wanted_at or head in net.entry_subscribers_at:
        return True
    return any(may_pass_on(net, arc, net.arcs[number]) for number in net.outs[head])


def _is_unqueued(durability: Durability) -> bool:
    return durability.lowers_qos and durability.is_absent


def _at_address(net: BridgedNetwork, arc: Arc, position: int) -> Arc:
    """Return an arc with each end at the address with a position in its list, or else at the last one."""
    link = net.topology.links[arc.link]
    if not (position and link.alternatives):
        return arc
    tail = preferred(net, link, arc.tail, {})[: position + 1][-1]
    head = preferred(net, link, arc.head, {})[: position + 1][-1]
    return arc if tail == head else net.moved(arc, tail, head)


def _publications(net: BridgedNetwork) -> list[tuple[Pattern | None, list[int]]]:
    """Return each published filter with its brokers and their failover targets. Broadcasts come first."""
    publishers: dict[Pattern | None, set[int]] = defaultdict(set)
    for origin in net.origins:
        brokers = (origin, *failover_targets_of(net, origin, "publishers"))
        for need in net.published_at[origin]:
            publishers[need.pattern].update(brokers)
    patterns = sorted(publishers, key=lambda pattern: len(publishers[pattern]))
    return [(pattern, sorted(publishers[pattern])) for pattern in patterns]


def _classes_of(classes: Classes, pattern: Pattern | None, publishers: Sequence[int]) -> Iterator[TopicClass]:
    topics = Constrained(() if pattern is None else (whole(pattern),), ())
    return classes.split(-1, [topics], lambda _: publishers)


def _origins_by_step(arrivals: Arrivals) -> dict[Step, int]:
    """Return the set of origins whose messages take each step."""
    by_step: dict[Step, int] = defaultdict(int)
    for move, origins in arrivals.sent(dict(enumerate(arrivals.origins))):
        by_step[move.passed] |= origins
    return by_step
