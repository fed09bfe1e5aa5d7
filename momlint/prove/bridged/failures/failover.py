"""Finds the faults that arise when links move to their standby addresses, or pick other brokers.

A *move* connects a link to a standby broker. A *pick* is the broker that an address leads to, if it can lead to
several. Removing a link creates no loop or duplicate, so only a scenario that puts a link to new use needs a search.

A *fault* is a loop or a duplicate. A *way* is a set of picks, and a *leaf* is a broker that forwards nothing for
others. A *suspect* is a place that may have a fault if every filter matches (see `Reduction`). A move is stored as the
new arcs, by the numbers of the arcs that they replace.

`FailoverSearch` selects those scenarios. `leaking_moves` finds the moves that violate ``never``.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import compress, islice

from momlint.base.errors import TooLarge
from momlint.findings.verdict import Trusted
from momlint.model.bridged.address_choices import Way, picked_ends
from momlint.model.bridged.families import broker_channels, cyclic_channels, topic_channels
from momlint.model.bridged.network import Arc, BridgedNetwork
from momlint.model.bridged.requirements import Requirement
from momlint.model.bridged.scenarios import MAX_FAILURES, FailureUnit, Scenario, rewired, tolerated
from momlint.model.topology.resolved import Link
from momlint.prove.bridged.choices.addresses import TrafficEnds
from momlint.prove.bridged.deliveries.requirements import check_requirements
from momlint.prove.bridged.deliveries.violations import DeliveryVerdict
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.reductions.regions import Pruner, Reduction
from momlint.prove.bridged.reductions.samples import distinct_receivers, hearing_leaves
from momlint.prove.conclusions import Ledger

#: The search ends after this many requirements leak.
_MAX_LEAKS = 10

#: Up to this many leaves, the search for faults tries every pair of picks for every pair of leaves.
_FEW_LEAVES = 4


class FailoverSearch:
    """Selects the scenarios, the picks and the moves that may add a loop or a duplicate to normal operation."""

    def __init__(self, outcomes: Outcomes, pruner: Pruner) -> None:
        self._outcomes = outcomes
        self._net = outcomes.net
        self._pruner = pruner
        #: The results of `_has_suspects`, by the (number, tail, head) of each arc between brokers that are no leaves.
        self._suspect_cores: dict[tuple[tuple[int, int, int], ...], bool] = {}

    def may_add_faults(self, scenario: Scenario) -> bool:
        """Return False if a scenario certainly has no loop or duplicate that normal operation lacks."""
        normal, after = self._net, scenario.net
        # A client that has moved may publish into a fault, or receive from one, at its new broker.
        if (after.published, after.wanted) != (normal.published, normal.wanted):
            return True
        if after.entry_subscribers != normal.entry_subscribers:
            return True
        moved = {number for number, arc in scenario.changed.items() if arc is not None}
        if scenario.enables_parallel_links:
            return True
        # Without a reduction, the topology is small, and any moved link gets the search.
        if not moved or self._outcomes.reduction is None:
            return bool(moved)
        # Search the shape of the topology, without the leaves that the scenario does not change.
        ends = {end for number in moved for end in (after.arcs[number].tail, after.arcs[number].head)}
        core, numbers = self._pruner.keeping(scenario, ends)
        for region in Reduction(core, self._outcomes.cross_check, self._outcomes.applied).suspect_regions():
            # If every broker receives every topic, a tree adds nothing to the faults of its core.
            is_core_enough = region.is_self_contained and not (normal.wanted or normal.entry_subscribers)
            channels = region.family.core if is_core_enough else region.family.channels
            if any(numbers[channel.arc] in moved for channel in channels):
                return True
        return False

    def other_picks(self) -> Iterator[Scenario]:
        """Yield normal operation under the other picks that may have a fault. Raises `TooLarge` or `ReplayError`."""
        is_small = self._outcomes.reduction is None and len(self._pruner.leaves) <= _FEW_LEAVES
        ways = self._ways if is_small else self._suspect_ways(Scenario(self._net, ()))
        for way in ways:
            yield Scenario(self._net, (), way=way)

    def picks_after_failures(self, colours: Sequence[Scenario]) -> Iterator[Scenario]:
        """Like `other_picks`, in the colours and the tolerated failures that move more than a pick can."""
        net = self._net
        moving = {end for link in net.topology.links for end in _ends_with_standbys(net, link)}
        moving |= net.membership.moving
        # Clients that move, and a parallel link that takes over, only show a fault that the links already allow.
        has_parallels = net.has_once
        taken_over = set(net.topology.with_hosted(net.topology.takeover))
        suspect_ways = []
        if has_parallels or taken_over:
            suspect_ways = self._suspect_ways(Scenario(net, ()))

        def is_spared(unit: FailureUnit) -> bool:
            if suspect_ways and (has_parallels or not taken_over.isdisjoint(unit.brokers)):
                return False
            return moving.isdisjoint(unit.brokers) and not (moving and unit.members)

        failures = [colour for colour in colours if not all(map(is_spared, colour.failed))]
        others = tolerated(net, is_spared)
        failures += islice(others, MAX_FAILURES)
        for failure in failures:
            ways = suspect_ways if moving.isdisjoint(failure.down) else self._suspect_ways(failure)
            for way in ways:
                scenario = replace(failure, way=way)
                if self._has_suspects(scenario):
                    yield scenario
        if next(others, None) is not None:
            raise TooLarge

    def faults_of(self, net: BridgedNetwork) -> Outcomes:
        """Search a changed topology for loops and duplicates."""
        after = self._outcomes.of(net)
        after.find_faults()
        return after

    def _suspect_ways(self, failure: Scenario) -> list[Way]:
        """Return the picks under which a scenario may have a fault. Raises `TooLarge`."""
        if not self._outcomes.ways.choices:
            return []
        # The picks of the leaves decide only who publishes into a fault of the core, and who receives from it.
        if not any(self._has_suspects(replace(failure, way=way)) for way in ({}, *self._core_ways)):
            return []
        return [way for way in self._ways if self._has_suspects(replace(failure, way=way))]

    @cached_property
    def _core_ways(self) -> list[Way]:
        """Return every combination of the picks between brokers that are no leaves. Raises `TooLarge`."""
        return self._ways_to(())

    @cached_property
    def _ways(self) -> list[Way]:
        """Return the picks under which faults are searched. Raises `TooLarge`."""
        leaves = self._pruner.leaves
        if len(leaves) <= _FEW_LEAVES:
            return self._ways_to(leaves)
        return self._ways_to(hearing_leaves(self._net, leaves) & distinct_receivers(self._net, self._pruner))

    def _ways_to(self, receivers: Collection[int]) -> list[Way]:
        """Combine the picks of every publisher with those of the core and of some leaves. Raises `TooLarge`."""
        outcomes = self._outcomes
        brokers = range(len(self._net.names))
        sample = [broker for broker in brokers if broker in receivers or broker not in self._pruner.leaves]
        is_sampled = len(self._pruner.leaves) > _FEW_LEAVES
        traffic = TrafficEnds(outcomes.origins, brokers, (lambda: (brokers, sample)) if is_sampled else None)
        traffic = traffic._replace(is_for_faults=True)
        if self._net.topology.takeover:
            traffic = traffic._replace(sources=brokers)
        ways = outcomes.ways.covering([traffic])
        if is_sampled or not outcomes.ways.are_all(ways):
            outcomes.cross_check.relies_on(Trusted.REDUCED_NETWORK)
        return ways

    def _has_suspects(self, scenario: Scenario) -> bool:
        """Return whether the topology of a scenario may have a fault. Its leaves cannot cause one."""
        core, numbers = self._pruner.keeping(scenario, ())
        key = tuple((number, arc.tail, arc.head) for number, arc in zip(numbers, core.arcs, strict=True))
        if key not in self._suspect_cores:
            reduction = Reduction(core, self._outcomes.cross_check, self._outcomes.applied)
            self._suspect_cores[key] = bool(reduction.suspect_regions())
        return self._suspect_cores[key]

    def shape_of(self, move: Mapping[int, Arc]) -> Hashable:
        """Return a key that the moves of a large topology share if they differ only by an exchange of twins.

        *Twins* are brokers that forward nothing, and that have the same links and clients. The key of such a broker's
        move has its role, the positions of the moved arcs among its own, and the standby. Any other move has a key of
        its own.
        """
        number, arc = next(iter(move.items()))
        rim, before = self._pruner.rim, self._net.arcs[number]
        edge, standby = (arc.tail, arc.head) if arc.tail == before.tail else (arc.head, arc.tail)
        if self._outcomes.reduction is not None and rim.is_edge(edge):
            positions = tuple(position for position, own in enumerate(rim.arcs_at[edge]) if own in move)
            if len(positions) == len(move):  # Otherwise, the connection also serves other brokers.
                return rim.role_in_entries(edge), positions, standby
        return number, arc.tail, arc.head


def leaking_moves(
    outcomes: Outcomes, requirements: Sequence[Requirement], ledger: Ledger
) -> Iterator[tuple[Mapping[int, Arc], DeliveryVerdict]]:
    """Yield the moves of one connection that may violate a ``never`` which holds so far, each with its verdict.

    One topology with the arcs of many moves has every leak that any one of them causes. If it has a leak, each half of
    its moves is tried in turn. Raises `TooLarge` or `ReplayError`.
    """
    net, forbidding = outcomes.net, []
    for requirement in requirements:
        if requirement.topic.name in outcomes.limits.overdue:
            continue  # It is already undecided, and would use up the time of the others.
        readers = tuple(reader for reader in requirement.readers if reader.hop.readable is not None)
        if (requirement.never or readers) and not ledger.violates(requirement.topic.name, "MOM819"):
            forbidding.append(requirement._replace(subscribers=(), readers=readers))
    moves = moves_of(net) if forbidding else []
    waiting = [(moves, forbidding)] if moves else []
    reported: set[str] = set()
    for _ in range(MAX_FAILURES):
        if not waiting or len(reported) >= _MAX_LEAKS:
            return
        moves, suspects = waiting.pop()
        suspects = [requirement for requirement in suspects if requirement.label not in reported]
        if len(moves) == 1:
            moved = rewired(net, moves[0])
            verdict = check_requirements(moved, outcomes.cross_check, requirements=suspects)
            reported.update(trip.requirement.label for trip in verdict.forbidden)
            yield moves[0], verdict
        elif suspects := _may_leak(net, moves, suspects):
            middle = len(moves) // 2
            waiting += [(moves[middle:], suspects), (moves[:middle], suspects)]
    if waiting and not reported:
        raise TooLarge


def _may_leak(
    net: BridgedNetwork, moves: Sequence[Mapping[int, Arc]], requirements: list[Requirement]
) -> list[Requirement]:
    """Return the requirements that one of some moves may violate."""
    if not requirements:
        return []
    # With `once` or deduplication, a further arc could displace the copy that leaks.
    arcs = [*net.arcs, *(arc for move in moves for arc in move.values())]
    union = replace(
        net.with_arcs([arc._replace(deduplicated=False) for arc in arcs]),
        guards=tuple(guard._replace(once=False) for guard in net.guards),
        has_deduplication=False,
    )
    undecided: list[str] = []
    keys = check_requirements(union, requirements=requirements, undecided=undecided).violated.union(undecided)
    return [requirement for requirement in requirements if requirement.topic.name in keys]


def _ends_with_standbys(net: BridgedNetwork, link: Link) -> Iterator[int]:
    """Yield the brokers of a link whose failure can take it to a standby that it does not pick by itself."""
    for end, standbys in link.alternatives:
        if not set(picked_ends(net, link, end)).issuperset(standbys):
            yield from (end, *standbys[:-1])


def moves_of(net: BridgedNetwork) -> list[dict[int, Arc]]:
    """Return each way to move one connection to one standby broker, as the arcs that change."""
    moves: dict[tuple[str, int, int], dict[int, Arc]] = defaultdict(dict)
    for number, arc in enumerate(net.arcs):
        link = net.topology.links[arc.link]
        for end, standbys in link.alternatives:
            # The checks of the picks cover the brokers that the link may pick in the first place.
            covered = (arc.tail, arc.head, *picked_ends(net, link, end))
            for standby in standbys:
                if standby not in covered:
                    tail, head = (standby, arc.head) if end == arc.tail else (arc.tail, standby)
                    moves[arc.connection, end, standby][number] = net.moved(arc, tail, head)
    return [*moves.values()]


def suspect_moves(net: BridgedNetwork) -> Iterator[dict[int, Arc]]:
    """Yield the moves that could cause a loop. One topology with the arcs of all moves decides this."""
    moves = moves_of(net)
    arcs: Sequence[Arc] = [*net.arcs, *(arc for move in moves for arc in move.values())] if moves else ()
    # Broker-level channels are cheap, and usually leave nothing for the topic-level ones.
    for channels_of in (broker_channels, topic_channels):
        if arcs:
            union = net.with_arcs(arcs)
            arcs = [
                arcs[number]
                for number in sorted({channel.arc for channel in cyclic_channels(union, channels_of(union))})
            ]
    cyclic = {(arc.link, arc.tail, arc.head) for arc in arcs}
    is_cyclic = [any((arc.link, arc.tail, arc.head) in cyclic for arc in move.values()) for move in moves]
    yield from compress(moves, is_cyclic)
    if cyclic and not net.publishes_anything:
        # A move can also lead a publication into a cycle that it does not reach in normal operation.
        yield from compress(moves, (not closes for closes in is_cyclic))
