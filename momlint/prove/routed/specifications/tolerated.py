"""Checks a formula in the tolerated failures that have no colour.

Each route selects its own failures, as for a budget (see `momlint.prove.routed.cases`). A failure that spares its ends,
its paths and the brokers whose state the formula reads cannot change the formula's value. A message is skipped if an
end has no working broker, or if ``unprotected`` lets the failure cut its route.

`with_planned_exemptions` skips the same messages in a planned colour as in its tolerated failure.

`ToleratedSearch` narrows the work in three steps:

1. `_alike_ends` groups the brokers that the formula cannot tell apart. Of any *twins*, which differ only in name, it
   keeps two.
2. `_open_routes` skips the routes between two groups if the formula needs only a path, and no failure cuts one.
3. `_of_route` follows each remaining route in the failures that can change it, smallest first.

A *colour* is a declared failure scenario, and a *planned* one was added by ``momlint plan``. To *fold* a formula is to
substitute known values into its atoms, and to simplify it.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property, lru_cache, partial
from itertools import product
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.base.phrasing import phrase
from momlint.model.failures import NOTHING_FAILED, Failure
from momlint.model.formulas.syntax import TRUE, Atom, BrokerUp, Formula, Same, TruthValue, VariableIn, atoms, fold
from momlint.model.formulas.vocabulary import ExemptMessages, SpecVocabulary
from momlint.model.routed.arcs import Elements, connected_pairs, cut_pairs, with_failures
from momlint.model.routed.budgets import BudgetModel
from momlint.model.routed.required_routes import unprotected_cuts
from momlint.model.topology.takeover import ROLES, Role, targets_of
from momlint.prove.routed.budgets.longest import Choices
from momlint.prove.routed.budgets.reductions import classes_of
from momlint.prove.routed.cases import CutFinder, CutQuery, FailureSearch
from momlint.prove.routed.recovery.colours import MAX_IMPLIED, always_takes_shortest_paths
from momlint.prove.routed.specifications.checking import demands_of, holds_for_any_length, violating_path
from momlint.prove.routed.specifications.path_model import by_topic
from momlint.prove.routed.specifications.traces import Lasso, TracedMessage, trace_of
from momlint.prove.routed.uplinks.walks import Attachment, UplinkPath, WalkSearch, brokers_of
from momlint.solvers.sessions import GaveUp

if TYPE_CHECKING:
    from momlint.model.formulas.systems import SpecTrace
    from momlint.model.routed.overlay import Overlay
    from momlint.model.topology.resolved import Topology


#: From this many routes, one search for a cut decides those of which a formula asks only that they deliver.
CUT_SEARCH_FROM = 100

#: Twins stand for each other if the formulas read more destinations than this.
TWINS_FROM = 16


class ToleratedSearch:
    """The search for one formula, which has no condition on `colour`."""

    def __init__(self, walks: WalkSearch, names: SpecVocabulary, formula: Formula) -> None:
        topology = walks.model.topology
        assert topology.tolerate is not None
        self._walks = walks
        self._model = walks.model
        self._topology = topology
        self._tolerate = topology.tolerate
        self._elements = Elements.of(topology)
        self._names = replace(names, colours=())
        self._formula = formula
        #: The brokers whose state the formula reads.
        self._watched = frozenset(atom.broker for atom in atoms(formula) if isinstance(atom, BrokerUp))
        self._named_sets = [frozenset({broker}) for broker in self._watched]
        for atom in atoms(formula):
            if isinstance(atom, VariableIn) and atom.variable != "topic":
                self._named_sets.append(atom.values)
        #: The states that have a colour, and so have been checked as that colour.
        self._declared = {Failure.of(colour.failed_links, colour.failed_brokers) for colour in topology.colours}
        self._declared.add(NOTHING_FAILED)

    def violations(self) -> Iterator[ToleratedViolation]:
        """Yield a violation for some routes, and for at least one if any has one. Raises `GaveUp`."""
        for formula, topics in by_topic(self._names, self._formula):
            for topic, publishers, subscribers in demands_of(self._names, formula, topics):
                for sources, dests in self._alike_ends(publishers, subscribers):
                    for source, dest in self._open_routes(formula, sources, dests):
                        yield from self._of_route(formula, _Route(source, dest, topic))

    def _alike_ends(
        self, publishers: Sequence[int], subscribers: Sequence[int]
    ) -> Iterator[tuple[list[int], list[int]]]:
        """Pair the groups of publishers and subscribers that the formula does not tell apart."""
        ends = set(publishers), set(subscribers)
        sources: dict[Hashable, list[int]] = defaultdict(list)
        dests: dict[Hashable, list[int]] = defaultdict(list)
        twins = Counter[Hashable]()
        for broker in sorted(ends[0] | ends[1]):
            label = broker in self._topology.takeover, *(broker in brokers for brokers in self._named_sets)
            roles = tuple(broker in brokers for brokers in (*ends, self._topology.unprotected))
            kind = self._walks.twin_classes[broker], label, roles
            twins[kind] += 1
            # Two twins stand for all. One of them differs from the other end of any route.
            if twins[kind] > 2:
                continue
            for groups, brokers in zip((sources, dests), ends, strict=True):
                if broker in brokers:
                    groups[label].append(broker)
        return product(sources.values(), dests.values())

    def _open_routes(self, formula: Formula, sources: list[int], dests: list[int]) -> Iterator[tuple[int, int]]:
        """Yield the routes between two groups that need a search of their own, by destination."""
        formula = fold(formula, partial(_with_homes, source=sources[0], dest=dests[0]))
        if formula == TRUE:
            return
        if len(sources) * len(dests) >= CUT_SEARCH_FROM and self._needs_only_a_path(formula, sources, dests):
            cut_routes = self._cut_routes(self._servers(sources, "publishers"), self._servers(dests, "subscribers"))
            # No tolerated failure cuts a route, so only those within one broker remain.
            if cut_routes == []:
                yield from ((broker, broker) for broker in sorted(set(sources).intersection(dests)))
                return
            # These routes are the most likely to violate the formula, so they come first.
            yield from ((source, dest) for source, dest in cut_routes or () if source in sources and dest in dests)
        for dest, source in product(dests, sources):
            yield source, dest

    def _needs_only_a_path(self, formula: Formula, sources: list[int], dests: list[int]) -> bool:
        """Return whether a formula holds for two different brokers of some groups as long as a path joins them."""
        takeover = self._topology.takeover
        if any(self._walks.is_client) or not always_takes_shortest_paths(self._topology):
            return False
        if sources[0] in takeover or dests[0] in takeover:
            # The search for a cut would excuse protected clients at an unprotected target.
            if self._topology.unprotected or not holds_for_any_length(formula):
                return False
            at_one_broker = TracedMessage(source=0, dest=1, topic=-1, start=0, goal=0)
            return Lasso.of([0]).holds(fold(formula, at_one_broker.known), 0)
        if len(dests) == 1:
            at_dest = VariableIn("loc", frozenset(dests))
            formula = fold(formula, lambda atom: Same("loc", "dest") if atom == at_dest else atom)
        return holds_for_any_length(formula)

    def _servers(self, homes: list[int], role: Role) -> list[int]:
        return sorted({server.broker for server in self._model.servers_of(homes, role)})

    def _cut_routes(self, sources: list[int], dests: list[int]) -> list[tuple[int, int]] | None:
        """Return the routes that the smallest tolerated cut disconnects, or None if one never has a path."""
        pair_source = np.tile(np.array(sources, np.int32), len(dests))
        pair_dest = np.repeat(np.array(dests, np.int32), len(sources))
        is_remote = pair_source != pair_dest
        overlay = replace(self._model.overlay, pair_source=pair_source[is_remote], pair_dest=pair_dest[is_remote])
        is_connected = connected_pairs(overlay)
        if not is_connected.all():
            return None
        failed = CutFinder(CutQuery(overlay, self._elements, self._tolerate, takeover={})).first(is_connected)
        if failed is None:
            return []
        is_cut = cut_pairs(overlay, self._elements, failed, is_connected)
        return [*zip(overlay.pair_source[is_cut].tolist(), overlay.pair_dest[is_cut].tolist(), strict=True)]

    @cached_property
    def _failures(self) -> FailureSearch:
        return FailureSearch(self._elements, self._tolerate)

    def _of_route(self, formula: Formula, route: _Route) -> Iterator[ToleratedViolation]:
        """Yield the violation of a route in the smallest failure that has one."""
        # The links and brokers on which the result of each failure depends. `by_size` reads them after it has yielded
        # that failure, and fails each of them next.
        needs: dict[Failure, Failure] = {}
        for failure in self._failures.by_size(needs.__getitem__):
            if failure in needs:
                continue
            if len(needs) > MAX_IMPLIED:
                raise GaveUp(phrase("search-too-large"))
            trace, needs[failure] = self._follow(formula, route, failure)
            if trace is None:
                continue
            if self._is_excused(route, failure):
                # The end stays cut off if more fails, unless a client moves.
                needs[failure] = Failure(brokers=needs[failure].brokers)
            elif failure in self._declared:
                # The formula exempts this colour by its name. It exempts no larger failure, even one far away.
                needs[failure] = Failure.of(range(self._elements.links), range(self._elements.brokers))
            else:
                yield ToleratedViolation(failure, trace)
                return

    def _follow(self, formula: Formula, route: _Route, failure: Failure) -> tuple[SpecTrace | None, Failure]:
        """Return a path that violates a formula, if any, and the links and brokers on which that result depends."""
        servers = self._model.served((route.source, route.dest), failure)
        if servers is None:
            return None, NOTHING_FAILED
        message = TracedMessage(*route, *servers)
        formula = _for_message(formula, message, self._watched & failure.brokers)
        links: set[int] = set()
        brokers = {*servers, *self._watched}
        if formula == TRUE:
            return None, Failure.of(links, brokers)
        for choices, uplinks in self._choices(*servers, failure):
            links |= choices.links
            brokers |= choices.brokers
            path = violating_path(formula, choices)
            if path is not None:
                trace = replace(
                    trace_of(self._names, message, 0, Lasso.of(path), formula),
                    needs_tie=path != brokers_of(choices.source, choices.own_path()),
                    uplinks="" if uplinks is None else self._walks.network.describe(uplinks),
                )
                return trace, Failure.of(links, brokers)
        return None, Failure.of(links, brokers)

    def _choices(self, start: int, goal: int, failure: Failure) -> Iterator[tuple[Choices, UplinkPath | None]]:
        """Yield the choices of a message between two working brokers, over each pair of their uplinks."""
        network = self._walks.network
        if self._walks.is_client[start]:
            for arc in network.direct.get((start, goal), ()):
                if not failure.stops(arc):
                    yield Choices.of_arcs(start, goal, [arc]), None
                    return
        firsts, lasts = (
            network.working(end, role, failure) if self._walks.is_client[end] else [Attachment(end, end)]
            for end, role in zip((start, goal), ROLES, strict=True)
        )
        if start == goal or not firsts:
            yield Choices(start, goal, {start: [], goal: []}), None
            return
        for first in firsts:
            if not lasts:
                # No hub knows an edge that has no working uplink.
                yield Choices(first.hub, goal, {first.hub: []}).with_uplinks(first.arcs, ()), None
            for last in lasts:
                target = network.target(last)
                # The search of a hub serves all its edges, so it stays in memory.
                towards = network.towards(target) if last.arcs else self._walks.towards(target)
                crossing = towards.choices(first.hub, failure, has_failure=True)
                choices = crossing.with_uplinks(first.arcs, last.arcs)
                choices.brokers.add(last.hub)
                yield choices, UplinkPath(first, last, None)

    def _is_excused(self, route: _Route, failure: Failure) -> bool:
        if self._topology.unprotected.isdisjoint((route.source, route.dest)):
            return False
        failed = self._elements.numbered(failure.links, failure.brokers)
        overlay = with_failures(self._model.overlay, self._elements, [failed])
        pairs = overlay.keys.pair(np.array([route.source]), np.array([route.dest]))
        return bool(unprotected_cuts(self._topology, overlay, 0, pairs).exempt[0])


def with_planned_exemptions(names: SpecVocabulary, topology: Topology, overlay: Overlay) -> SpecVocabulary:
    """Add the exempt messages to the names of a topology. The overlay starts with its colours.

    Those are the messages with an end that no working broker serves, and those whose route ``unprotected`` lets it cut.
    """
    if topology.planned is None or topology.recovery_rows is None or not topology.specs:
        return names
    planned = [number for number, colour in enumerate(topology.colours) if colour.name in topology.planned.scenarios]
    return replace(names, exempt=(*_unserved(topology, overlay, planned), *_cut_off(topology, overlay, planned)))


def _unserved(topology: Topology, overlay: Overlay, planned: list[int]) -> Iterator[ExemptMessages]:
    down = overlay.failed_broker[planned]
    for home in np.flatnonzero(down.any(axis=0)).tolist():
        for role in ROLES:
            is_unserved = down[:, [home, *targets_of(topology.takeover, home, role)]].all(axis=1)
            if colours := frozenset(np.array(planned)[is_unserved].tolist()):
                ends = frozenset([home])
                yield ExemptMessages(colours, *((ends, None) if role == "publishers" else (None, ends)))


def _cut_off(topology: Topology, overlay: Overlay, planned: list[int]) -> Iterator[ExemptMessages]:
    if not topology.unprotected:
        return
    routes = np.arange(overlay.keys.cells)
    for colour in planned:
        is_exempt = unprotected_cuts(topology, overlay, colour, routes).exempt.reshape(overlay.n, overlay.n)
        sources_of: dict[bytes, list[int]] = defaultdict(list)
        for source in np.flatnonzero(is_exempt.any(axis=1)).tolist():
            sources_of[is_exempt[source].tobytes()].append(source)
        for sources in sources_of.values():
            dests = np.flatnonzero(is_exempt[sources[0]]).tolist()
            yield ExemptMessages(frozenset([colour]), frozenset(sources), frozenset(dests))


class ToleratedViolation(NamedTuple):
    """A tolerated failure, and a path on which the formula is then false."""

    failure: Failure
    trace: SpecTrace


class _Route(NamedTuple):
    """The homes of a message's clients, and its topic or -1."""

    source: int
    dest: int
    topic: int


def _with_homes(atom: Atom, source: int, dest: int) -> Atom:
    if isinstance(atom, VariableIn) and atom.variable in ("src", "dest"):
        return TruthValue((source if atom.variable == "src" else dest) in atom.values)
    return atom


@lru_cache(maxsize=16)
def _for_message(formula: Formula, message: TracedMessage, down: frozenset[int]) -> Formula:
    """Return what a formula says about the path of a message. Most failures of a route leave that the same."""
    return fold(formula, partial(_with_message, message=message, down=down))


def _with_message(atom: Atom, message: TracedMessage, down: frozenset[int]) -> Atom:
    return TruthValue(atom.broker not in down) if isinstance(atom, BrokerUp) else message.known(atom)


def without_twins(
    topology: Topology, overlay: Overlay, names: SpecVocabulary, formulas: Sequence[Formula], dests: Sequence[int]
) -> list[int]:
    """Return those of some ascending destinations that can give the first counterexample of a formula.

    Exchanging two twins maps each path to an equivalent one (see `momlint.prove.routed.budgets.reductions`). If no
    formula tells them apart, a counterexample with a later twin as its destination has an earlier image. Two twins
    remain, because one of them may be the source.
    """
    if len(dests) <= TWINS_FROM:
        return [*dests]
    classes = classes_of(BudgetModel(topology, overlay, skips_dead_ends=False))
    labels, seen, kept = _labels(names, formulas), Counter[Hashable](), []
    for dest in dests:
        kind = classes[dest], *labels[dest]
        seen[kind] += 1
        if seen[kind] <= 2:
            kept.append(dest)
    return kept


def _labels(names: SpecVocabulary, formulas: Sequence[Formula]) -> dict[int, list[int]]:
    """Number the sets of brokers that some formulas tell from the others, and return those that hold each broker."""
    conditions = [atom for formula in formulas for atom in atoms(formula)]
    sets: list[Sequence[int] | frozenset[int]] = []
    for atom in conditions:
        if isinstance(atom, BrokerUp):
            sets.append([atom.broker])
        elif isinstance(atom, VariableIn) and atom.variable in ("src", "dest", "loc"):
            sets.append(atom.values)
    if any(isinstance(atom, VariableIn) and atom.variable == "topic" for atom in conditions):
        sets += (brokers for topic in names.topics for brokers in (topic.publishers, topic.subscribers))
    labels: dict[int, list[int]] = defaultdict(list)
    for number, brokers in enumerate(sets):
        for broker in brokers:
            labels[broker].append(number)
    return labels
