"""Describes all the topologies that ``tolerate`` covers at once, with one solver variable for each unit of failure.

- A *unit* is a connection, a broker or a group that can fail.
- A *condition* is an SMT-LIB literal that specifies under which failures something holds, such as an arc being in use.
- The *union* is a topology with an arc for each pair of brokers that a link can join, after any failover.
- The *server* of a broker is the broker that serves its clients: itself, or a failover target. `placed_ends` places the
  ends of a requirement at every possible server.

A sequential counter bounds the failures of each kind. A broker that is a leaf in every failure is left out of the
search for loops and duplicates. A binary search on the counters finds the smallest witness, and the first in
declaration order, whatever model the solver picks. The graph engine replays it, the rules write the findings, and the
query then excludes their causes. If a violation does not replay, momlint reports an internal error. Where the query
ignores demand, visited sets or filters, a witness is only a failure to search. The verdict says that the solver alone
decided the other failures.

`Protection` encodes ``failures.unprotected`` over the union. A lost route with an unprotected end gets MOM502 while a
chain of links joins its ends, which the solver chooses itself. Otherwise it gets MOM510 while links join each such end
to the core.

For example, a link leads from ``shop`` to ``hub-1``, or to ``hub-2`` if that is down. The union has two arcs. The first
is in use if the connection, ``shop`` and ``hub-1`` work. The second needs ``hub-1`` down and ``hub-2`` up instead.

A *part* is the name of a connection or the number of a broker. `momlint.solvers.bridged.tolerance` has the counters and
the search. This module supplies their conditions.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import product
from typing import Final, NamedTuple, TypeAlias

from momlint.base.components import connected
from momlint.model.bridged.address_choices import Way, preferred
from momlint.model.bridged.clients import EndToEnd
from momlint.model.bridged.network import Arc, BridgedNetwork
from momlint.model.bridged.requirements import Requirement, Subscriber
from momlint.model.bridged.scenarios import FailureUnit, elements, failover_targets_of, may_fail
from momlint.model.topology.resolved import Link
from momlint.model.topology.resolved_clients import ClientEnd
from momlint.model.topology.takeover import Role
from momlint.model.topology.tolerated import Tolerate

Condition: TypeAlias = str
ALWAYS: Final = "true"
NEVER: Final = "false"


def negated(condition: Condition) -> Condition:
    """Return the opposite of a condition."""
    if condition in (ALWAYS, NEVER):
        return NEVER if condition == ALWAYS else ALWAYS
    if condition.startswith("(not "):
        return condition.removeprefix("(not ").removesuffix(")")
    return f"(not {condition})"


class FailureConditions:
    """Builds conditions. `variables` holds the free variables, and `conjunctions` the name of each conjunction.

    A variable is called ``v0``, ``v1`` and so on, and a conjunction ``g0``, ``g1`` and so on. Every condition is one of
    those names, its negation, or a constant. Equal conjunctions share a name.
    """

    def __init__(self) -> None:
        self.variables: list[str] = []
        self.conjunctions: dict[tuple[Condition, ...], str] = {}
        #: Disjunctions that every query asserts.
        self.clauses: list[tuple[Condition, ...]] = []
        #: The conditions that each conjunction contains, at any depth, including itself.
        self._implied: dict[Condition, frozenset[Condition]] = {}

    def variable(self) -> str:
        """Return a new variable."""
        self.variables.append(f"v{len(self.variables)}")
        return self.variables[-1]

    def every(self, conditions: Iterable[Condition]) -> Condition:
        """Return the condition that all of some conditions hold."""
        parts = set(conditions) - {ALWAYS}
        if len(parts) < 2:
            return next(iter(parts), ALWAYS)
        if NEVER in parts or not parts.isdisjoint(map(negated, parts)):
            return NEVER
        name = self.conjunctions.setdefault(tuple(sorted(parts)), f"g{len(self.conjunctions)}")
        if name not in self._implied:
            self._implied[name] = frozenset([name]).union(*map(self._implied_by, parts))
        return name

    def some(self, conditions: Iterable[Condition]) -> Condition:
        """Return the condition that at least one of some conditions holds."""
        return negated(self.every(map(negated, conditions)))

    def excludes(self, first: Condition, second: Condition) -> bool:
        """Return True if two conditions plainly cannot both hold."""
        return not self._implied_by(first).isdisjoint(map(negated, self._implied_by(second)))

    def _implied_by(self, condition: Condition) -> frozenset[Condition]:
        return self._implied.get(condition) or frozenset([condition])


class FailureBudget(NamedTuple):
    """At most `limit` of some `units` fail. A unit is listed once for each failure that it counts as."""

    units: list[FailureUnit]
    limit: int


class FailureModel:
    """The tolerated failures of a topology, without the units that `is_spared` selects.

    `budgets` has the connections, the brokers and the groups. `variables` has the variable of each unit. If
    ``tolerate`` has `alternatives`, the budgets are upper bounds, and a failure must also fit one alternative.
    """

    def __init__(self, net: BridgedNetwork, is_spared: Callable[[FailureUnit], bool]) -> None:
        self.net = net
        self.conditions = FailureConditions()
        tolerance, units = net.topology.tolerate or Tolerate(), elements(net)
        self.alternatives = tolerance.alternatives
        units = [
            unit for unit in units if may_fail(unit, tolerance.cases) and unit.group not in net.partial_losses.idle
        ]
        limits = {"connection": tolerance.links, "broker": tolerance.brokers, "group": tolerance.groups}
        self.budgets = []
        for kind, limit in limits.items():
            failing = [unit for unit in units if unit.kind == kind and unit.size <= limit and not is_spared(unit)]
            # A broker that is only a part of what its members run cannot fail apart from the rest.
            failing = [unit for unit in failing if unit.size == 1 or unit.members]
            # `FailureSearch` expects the units that count once to come first.
            failing.sort(key=lambda unit: unit.size > 1)
            counted = [unit for unit in failing for _ in range(unit.size)]
            self.budgets.append(FailureBudget(counted, min(limit, len(counted))))
        listed = dict.fromkeys(unit for budget in self.budgets for unit in budget.units)
        self.variables = {unit: self.conditions.variable() for unit in listed}
        self._stopped_by: dict[str | int, list[FailureUnit]] = defaultdict(list)
        for unit in listed:
            for connection in unit.connections:
                self._stopped_by[connection].append(unit)
            for broker in unit.brokers:
                self._stopped_by[broker].append(unit)
        #: For each address choice, the condition that it picks each of its brokers. Building `union` fills it.
        self._picks: dict[str, list[Condition]] = {}
        self._servers: dict[tuple[int, Role], dict[int, Condition]] = {}
        self._down: dict[str | int, Condition] = {}
        #: The results of `_ends` for links without address choices, by the brokers that an end tries.
        self._ordered_ends: dict[tuple[int, ...], dict[int, Condition]] = {}

    @staticmethod
    def covers(net: BridgedNetwork) -> bool:
        """Return whether this model suits a topology: the failed parts alone decide where each link and client is."""
        has_groups = net.topology.tolerate is not None and net.topology.tolerate.groups > 0
        return not (
            net.membership.floating or (has_groups and net.membership.runners and net.partial_losses.may_add_up)
        )

    def down(self, part: str | int) -> Condition:
        """Return the condition that a connection or a broker has failed."""
        if part not in self._stopped_by:
            return NEVER
        if part not in self._down:
            self._down[part] = self.conditions.some(self.variables[unit] for unit in self._stopped_by[part])
        return self._down[part]

    def exposure(self, part: str | int) -> tuple[Hashable, ...]:
        """Return a value that is equal for two connections or brokers if the one can fail in place of the other."""
        limits = [limit for case in (self.net.topology.tolerate or Tolerate()).cases for limit in case]
        causes: list[Hashable] = []
        for unit in self._stopped_by.get(part, ()):
            is_alone = unit.kind != "group" and len(unit.brokers) < 2 and not unit.members
            causes.append(tuple(map(unit.counts_against, limits)) if is_alone else unit)
        return tuple(causes)

    def servers(self, broker: int, role: Role) -> dict[int, Condition]:
        """Return each broker that may serve one role of a broker, with the condition that it does."""
        if (broker, role) not in self._servers:
            self._servers[broker, role] = dict(self._first_up([broker, *failover_targets_of(self.net, broker, role)]))
        return self._servers[broker, role]

    def served(self, brokers: Iterable[int]) -> dict[int, Condition]:
        """Return each broker that may serve the publishers of some brokers, with the condition that it does."""
        reasons: dict[int, list[Condition]] = defaultdict(list)
        for broker in brokers:
            for server, condition in self.servers(broker, "publishers").items():
                reasons[server].append(condition)
        return {server: self.conditions.some(conditions) for server, conditions in reasons.items()}

    @cached_property
    def _placed(self) -> list[tuple[Arc, Condition]]:
        """Return each arc of the `union`, with the condition that it is in use."""
        return [placed for arc in self.net.arcs for placed in self._positions(arc)]

    @cached_property
    def union(self) -> BridgedNetwork:
        """Return the topology with an arc for each position of each arc, in the same order."""
        return self.net.with_arcs([arc for arc, _ in self._placed])

    def in_use(self, arc: int) -> Condition:
        """Return the condition that an arc of the `union` works. Later arcs are those of clients, which never fail."""
        return self._placed[arc][1] if arc < len(self._placed) else ALWAYS

    @property
    def first_picks(self) -> Condition:
        """Return the condition that each address choice of the `union` leads to the broker that the topology states."""
        return self.conditions.every(picks[0] for picks in self._picks.values())

    def _positions(self, arc: Arc) -> Iterator[tuple[Arc, Condition]]:
        """Yield an arc for each pair of brokers that `arc` may join after a failover, with its condition."""
        link, works = self.net.topology.links[arc.link], negated(self.down(arc.wire))
        for wire, via in arc.needs:
            is_spared = NEVER if via is None else self.down(via)
            works = self.conditions.every((works, self.conditions.some((negated(self.down(wire)), is_spared))))
        tails, heads = self._ends(link, arc.tail), self._ends(link, arc.head)
        for tail, head in product(tails, heads):
            condition = self.conditions.every((works, tails[tail], heads[head]))
            if tail != head and condition != NEVER:
                has_moved = tail != arc.tail or head != arc.head
                yield self.net.moved(arc, tail, head) if has_moved else arc, condition

    def _ends(self, link: Link, end: int) -> dict[int, Condition]:
        """Return each broker at which one end of a link may be, with the condition that it is."""
        if not link.address_choices:
            order = tuple(preferred(self.net, link, end, {}))
            if order not in self._ordered_ends:
                self._ordered_ends[order] = dict(self._first_up(order))
            return self._ordered_ends[order]
        reasons: dict[int, list[Condition]] = defaultdict(list)
        for way, is_picked in self._ways(link, end):
            for broker, is_first in self._first_up(preferred(self.net, link, end, way)):
                reasons[broker].append(self.conditions.every((is_picked, is_first)))
        # The end is at one broker at most. Stating that lets `excludes` see it, so that a leaf stays a leaf.
        ends: dict[int, Condition] = {}
        for broker, conditions in reasons.items():
            ends[broker] = self.conditions.every((self.conditions.some(conditions), *map(negated, ends.values())))
        return ends

    def _ways(self, link: Link, end: int) -> Iterator[tuple[Way, Condition]]:
        """Yield each combination of picks for one end of a link, with the condition that the system makes it."""
        choices = [choice for choice in link.address_choices if choice.at_head == (end == link.head)]
        for choice in choices:
            if choice.name not in self._picks:
                # The system picks the first broker whose flag is true.
                flags = [*(self.conditions.variable() for _ in choice.brokers[1:]), ALWAYS]
                self._picks[choice.name] = [
                    self.conditions.every((*map(negated, flags[:pick]), flag)) for pick, flag in enumerate(flags)
                ]
        for picks in product(*(range(len(choice.brokers)) for choice in choices)):
            way = {choice.name: pick for choice, pick in zip(choices, picks, strict=True) if pick}
            conditions = (self._picks[choice.name][pick] for choice, pick in zip(choices, picks, strict=True))
            yield way, self.conditions.every(conditions)

    def _first_up(self, brokers: Sequence[int]) -> Iterator[tuple[int, Condition]]:
        """Yield each broker that can be the first working one of a list, with the condition that it is."""
        brokers = [*dict.fromkeys(brokers)]
        for position, broker in enumerate(brokers):
            if not self._may_fail_together(brokers[:position]):
                return
            condition = self.conditions.every((*map(self.down, brokers[:position]), negated(self.down(broker))))
            if condition != NEVER:
                yield broker, condition

    def _may_fail_together(self, brokers: Iterable[int]) -> bool:
        """Return False if some brokers cannot all fail, even if every group fails."""
        needed: set[FailureUnit] = set()
        for broker in brokers:
            units = self._stopped_by.get(broker, [])
            if not units:
                return False
            if all(unit.kind == "broker" for unit in units):
                needed.update(units)
        _, broker_budget, _ = self.budgets
        return sum(unit.size for unit in needed) <= broker_budget.limit


class Protection(NamedTuple):
    """The conditions under which brokers serve the `publishers` and the `subscribers` of protected brokers.

    `subscribers` has one item for each target of a goal, with its broker.
    """

    publishers: Mapping[int, Condition]
    subscribers: Sequence[tuple[int, Condition]]


def protection_of(placed: PlacedEnds, protected: PlacedEnds, model: FailureModel) -> Protection:
    """Describe the `placed` ends of a requirement. `protected` has those whose home broker is protected."""
    reasons: dict[int, list[Condition]] = defaultdict(list)
    for subscriber, is_there in zip(protected.requirement.subscribers, protected.subscribers, strict=True):
        reasons[subscriber.broker].append(is_there)
    brokers = [subscriber.broker for subscriber in placed.requirement.subscribers]
    return Protection(protected.publishers, [(broker, model.conditions.some(reasons[broker])) for broker in brokers])


class LinkChain:
    """At most one chain of working links. `starts` and `ends` have the variable that puts each end at a broker.

    The chain enters and leaves a broker at most once, so a separate cycle cannot support it.
    """

    def __init__(self, model: FailureModel) -> None:
        self._conditions = conditions = model.conditions
        self.starts = [conditions.variable() for _ in model.union.outs]
        self.ends = [conditions.variable() for _ in model.union.outs]
        entering, leaving = [[start] for start in self.starts], [[end] for end in self.ends]
        for number, arc in enumerate(model.union.arcs):
            is_used = conditions.variable()
            conditions.clauses.append((negated(is_used), model.in_use(number)))
            leaving[arc.tail].append(is_used)
            entering[arc.head].append(is_used)
        self._at_most_one(self.starts)
        self._at_most_one(self.ends)
        for inward, outward in zip(entering, leaving, strict=True):
            enters, leaves = self._at_most_one(inward), self._at_most_one(outward)
            conditions.clauses += [(negated(enters), leaves), (negated(leaves), enters)]

    def _at_most_one(self, variables: Iterable[Condition]) -> Condition:
        """Allow at most one of some variables to be true, and return the condition that one is.

        Each `so_far` is true if the variable or an earlier one is. The number of clauses is therefore linear.
        """
        clauses, earlier = self._conditions.clauses, NEVER
        for variable in variables:
            so_far = self._conditions.variable()
            clauses += [(negated(earlier), negated(variable)), (negated(so_far), earlier, variable)]
            clauses += [(negated(earlier), so_far), (negated(variable), so_far)]
            earlier = so_far
        return earlier


class CoreLinks:
    """The conditions under which working links join an unprotected broker to the core, through brokers that relay."""

    def __init__(self, model: FailureModel) -> None:
        self._model = model
        topology = model.net.topology
        self._core = {number for number, broker in enumerate(topology.brokers) if broker.transit} - topology.unprotected

    def to_core(self, broker: int) -> Condition:
        """Return the condition that the messages of a broker have a way to the core."""
        return self._outward.get(broker, NEVER)

    def from_core(self, broker: int) -> Condition:
        """Return the condition that messages of the core have a way to a broker."""
        return self._inward.get(broker, NEVER)

    @cached_property
    def _outward(self) -> dict[int, Condition]:
        return self._joined([(arc.tail, arc.head) for arc in self._model.union.arcs])

    @cached_property
    def _inward(self) -> dict[int, Condition]:
        return self._joined([(arc.head, arc.tail) for arc in self._model.union.arcs])

    def _joined(self, ends: Sequence[tuple[int, int]]) -> dict[int, Condition]:
        """Return the condition for each broker outside the core. `ends` has the near and the far end of each arc."""
        model, conditions = self._model, self._model.conditions
        arcs_at: dict[int, list[tuple[int, int]]] = defaultdict(list)
        neighbours: dict[int, set[int]] = defaultdict(set)
        entered = set()
        for number, (near, far) in enumerate(ends):
            if near not in self._core and model.net.topology.brokers[far].transit:
                arcs_at[near].append((number, far))
                neighbours[near].add(far)
                neighbours[far].add(near)
                entered.add(far)
        joined: dict[int, Condition] = dict.fromkeys(self._core, ALWAYS)
        outside = [(near, far) for near, far in ends if near in arcs_at and far in arcs_at]
        for island in connected(arcs_at, outside):
            # Each round allows one more link. A path passes only brokers that it can enter and leave for another one.
            passable = [broker for broker in island if broker in entered and len(neighbours[broker]) > 1]
            for _ in range(min(len(island), len(passable) + 2)):
                for broker in island:
                    ways = (
                        conditions.every((model.in_use(arc), joined.get(far, NEVER))) for arc, far in arcs_at[broker]
                    )
                    joined[broker] = conditions.some(ways)
        return joined


class Surroundings:
    """Describes the links around a signature. A chain may use them, although the topics of the signature do not.

    A *signature* describes the links that the topics of a requirement may cross, with numbers in place of names (see
    `momlint.prove.bridged.reductions.topics`). The chain is a `LinkChain`.
    """

    def __init__(self, model: FailureModel, leaves: set[int]) -> None:
        self._model = model
        self._leaves = leaves
        self._arcs_of: dict[int | str, list[Arc]] = defaultdict(list)
        for arc in model.net.arcs:
            for part in (arc.tail, arc.head, arc.wire):
                self._arcs_of[part].append(arc)

    def of(self, parts: Sequence[int | str]) -> Hashable:
        """Return a value that is equal for the parts of two signatures only if the same numbered routes are exempt."""
        topology = self._model.net.topology
        if topology.unprotected.isdisjoint(parts):
            return None
        # A negative number stands for a part, and cannot equal the number of another broker.
        labels = {part: -position for position, part in enumerate(parts, 1)}
        rows: list[Hashable] = []
        for part in parts:
            if isinstance(part, int) and part not in self._leaves:
                rows.append(part)
                continue
            rows.append((part in topology.unprotected,))
            for arc in self._arcs_of[part]:
                ends = labels.get(arc.tail, arc.tail), labels.get(arc.head, arc.head)
                connection = labels.get(arc.wire) or self._model.exposure(arc.wire), arc.needs
                link = topology.links[arc.link]
                rows.append((ends, connection, link.alternatives, *(choice.brokers for choice in link.address_choices)))
        return tuple(rows)


class PlacedEnds(NamedTuple):
    """A requirement with its ends at each broker that may serve them, and the conditions that it does."""

    requirement: Requirement
    publishers: dict[int, Condition]
    subscribers: list[Condition]
    readers: dict[ClientEnd, Condition]
    writers: dict[ClientEnd, Condition]

    def at_end_nodes(self, routes: EndToEnd, model: FailureModel) -> PlacedEnds:
        """Return the required delivery between the end nodes of the clients."""
        reasons: dict[int, list[Condition]] = defaultdict(list)
        for end in routes.publishers:
            reasons[end.node].append(self.writers[end.client])
        nodes = {node: model.conditions.some(conditions) for node, conditions in reasons.items()}
        return PlacedEnds(routes.requirement, self.publishers | nodes, self.subscribers, {}, {})


def placed_ends(requirement: Requirement, model: FailureModel) -> PlacedEnds:
    """Place the publishers, subscribers and forbidden clients of a requirement."""
    some = model.conditions.some
    publishers = model.served(requirement.publishers)
    writers: dict[ClientEnd, Condition] = {}
    for writer in requirement.writers:
        for placed, condition in _positions(writer, "publishers", model):
            publishers[placed.broker] = some((publishers.get(placed.broker, NEVER), condition))
            writers[placed] = some((writers.get(placed, NEVER), condition))
    subscribers, present = [], []
    for subscriber in requirement.subscribers:
        for moved, condition in _subscriber_positions(subscriber, model):
            subscribers.append(moved)
            present.append(condition)
    readers = _reader_positions(requirement, model)
    spread = requirement._replace(
        publishers=tuple(publishers), subscribers=tuple(subscribers), readers=tuple(readers), writers=tuple(writers)
    )
    return PlacedEnds(spread, publishers, _last_present(subscribers, present, model), readers, writers)


def _last_present(subscribers: list[Subscriber], present: list[Condition], model: FailureModel) -> list[Condition]:
    """Return when each subscriber is the last one at its destination. `Requirement.moved` keeps only that one."""
    is_taken: dict[Hashable, Condition] = {}
    conditions = []
    for subscriber, is_there in zip(reversed(subscribers), reversed(present), strict=True):
        has_later = is_taken.get(subscriber.destination, NEVER)
        conditions.append(model.conditions.every((is_there, negated(has_later))))
        is_taken[subscriber.destination] = model.conditions.some((has_later, is_there))
    return conditions[::-1]


def _positions(client: ClientEnd, role: Role, model: FailureModel) -> Iterator[tuple[ClientEnd, Condition]]:
    """Yield a client at each broker that a failover or a pick may give it, with the condition for that."""
    every, servers = model.conditions.every, model.servers(client.broker, role)
    is_served, picks = model.conditions.some(servers.values()), bool(client.picks())
    failed = [model.down(client.broker)]
    for standby in client.at_standbys():
        yield standby, every((is_served, negated(model.down(standby.broker)), *(() if picks else failed)))
        failed.append(model.down(standby.broker))
    for server, serves in servers.items():
        condition = serves if server == client.broker else every((serves, *failed))
        if condition != NEVER and (moved := replace(client, standbys=()).after({client.broker: server})):
            yield moved, condition


def _subscriber_positions(subscriber: Subscriber, model: FailureModel) -> Iterator[tuple[Subscriber, Condition]]:
    if subscriber.client is not None and subscriber.queue is None:
        for client, condition in _positions(subscriber.client, "subscribers", model):
            yield Subscriber(client.broker, subscriber.place, client=client), condition
        return
    home = subscriber.broker if subscriber.queue is None else subscriber.queue.broker
    for server, condition in model.servers(home, "subscribers").items():
        if (moved := subscriber.moved({home: server})) is not None:
            yield moved, condition


def _reader_positions(requirement: Requirement, model: FailureModel) -> dict[ClientEnd, Condition]:
    """Place the clients in ``never``. One that nothing takes over stays at its broker."""
    readers: dict[ClientEnd, list[Condition]] = defaultdict(list)
    for reader in requirement.readers:
        servers = model.servers(reader.broker, "subscribers")
        moves = {server: serves for server, serves in servers.items() if server != reader.broker}
        readers[reader].append(negated(model.conditions.some(moves.values())))
        for server, condition in moves.items():
            readers[reader.moved(server)].append(condition)
    return {reader: model.conditions.some(conditions) for reader, conditions in readers.items()}
