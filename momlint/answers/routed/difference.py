"""Compares message delivery in two versions of a routed topology, under every failure that both support.

This implements ``momlint diff``, and tells ``momlint fix`` which routes an edit would break. Brokers and links are
matched by name. The arrays of a `RouteTable` select the changed routes, and `RoutedAnswers` gives their paths.

In a large topology, ``diff`` lists only some failures and `compared_destinations`, and ``check`` decides the others.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

import numpy as np

from momlint.answers.records import Route, Walk
from momlint.answers.routed.routes import RoutedAnswers
from momlint.answers.routed.walks import RouteTable, required_routes
from momlint.base.errors import InternalError, TooLarge
from momlint.findings.change_records import (
    KINDS,
    ComparedPath,
    Comparison,
    FailureScenario,
    Kind,
    RoutedChange,
    RouteLoss,
)
from momlint.model.failures import Failure, Scenario, describe_uplinks
from momlint.model.routed.overlay import NO_HOP, Keys
from momlint.model.routed.required_routes import LevelRoutes
from momlint.model.routed.tables import hops_towards
from momlint.model.topology.covered_failures import is_tolerated
from momlint.model.topology.takeover import split_brokers
from momlint.prove.routed.next_hops.routing import with_routes

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.findings import Witness
    from momlint.model.topology.resolved import Topic, Topology


#: The maximum number of tolerated failures to enumerate.
MAX_PROMISED = 2_000
#: The most next hops that ``diff`` compares in all these failures.
_MAX_PROMISED_ENTRIES = 100_000_000
#: The number of counterexamples of ``check`` that replace the tolerated failures, if those are too many.
_MAX_EXAMPLES = 3
#: Failed elements as (kind, name), which identifies them across both topologies.
_Names: TypeAlias = frozenset[tuple[str, str]]

#: The most next hops that one version computes for one failure.
MAX_ENTRIES = 250_000


def compare(
    old: Topology,
    new: Topology,
    progress: Callable[[str], None] = lambda _: None,
    colour: str | None = None,
    witnesses: Sequence[Witness] = (),
) -> Comparison:
    """Return the delivery changes, in one colour if given. Failures are matched by element names.

    `witnesses` are counterexamples of the new version. A large topology prefers their failures and subscribers.
    """
    progress("computing the routes of both versions")
    subscribers = len(routes_to(old) | routes_to(new))
    dests = None
    if colour is None:
        dests = compared_destinations(old, new, {witness.destination or "" for witness in witnesses[:_MAX_EXAMPLES]})
    versions = _Versions(old, new, colour, dests=dests, most_promised=_most_promised(old, new), witnesses=witnesses)
    return Comparison(
        old=old.name,
        new=new.name,
        pairs=versions.pairs,
        failures=len({case.after for case in versions.cases}),
        left_out=versions.left_out,
        too_many=versions.too_many,
        changes=versions.changes(progress),
        colour=colour,
        omitted_subscribers=0 if dests is None else subscribers - len(dests),
    )


def losses(old: Topology, new: Topology) -> dict[str, RoutedChange]:
    """Return what an edit of the routes breaks: one example for each broker at which such a path ends.

    This covers the required routes in every failure, and the paths between all brokers in the declared colours.
    """
    found = _Versions(old, new).losses()
    if old.topics or old.takeover:
        old_paths, new_paths = (replace(topology, topics=(), takeover={}, tolerate=None) for topology in (old, new))
        found = _Versions(old_paths, new_paths).losses() | found
    return found


def route_losses(old: Topology, new: Topology, only: FailureScenario | None = None) -> Iterator[list[RouteLoss]]:
    """Yield the routes that both versions require and only the old one delivers, for each failure that both cover.

    Raise `TooLarge` at the end if some failures or subscribers were left out, unless `only` one failure is wanted.
    """
    dests = compared_destinations(old, new, ())
    versions = _Versions(old, new, dests=dests, most_promised=_most_promised(old, new))
    for case in versions.cases:
        is_covered = case.before == case.after and versions.before.requires(case.before)
        if only in (None, case.scenario) and is_covered and versions.after.requires(case.after):
            yield [*versions.lost_in(case)]
    if only is None and (versions.too_many or dests is not None):
        raise TooLarge


def _most_promised(old: Topology, new: Topology) -> int:
    subscribers = len(routes_to(old) | routes_to(new))
    return min(MAX_PROMISED, _MAX_PROMISED_ENTRIES // max(1, subscribers * len(new.brokers)))


def _describe_failure(failed: _Names, before: _Side, after: _Side) -> FailureScenario:
    """Describe a failure for the report. Links come before brokers, and each kind is in declaration order."""
    side = after if all(element in after.ids for element in failed) else before
    names = sorted(failed, key=lambda element: (element[0] == "broker", side.ids.get(element, -1)))
    colour = after.colour_names.get(failed) or before.colour_names.get(failed)
    return FailureScenario(tuple(name for _, name in names), colour)


class _Side:
    """The old or the new topology in a comparison."""

    def __init__(self, topology: Topology) -> None:
        self.topology = topology
        self.brokers = [broker.id for broker in topology.brokers]
        self.ids: dict[tuple[str, str], int] = {}
        for index, link in enumerate(topology.links):
            self.ids.setdefault(("link", link.id), index)
        self.ids.update({("broker", name): index for index, name in enumerate(self.brokers)})
        self.declared: dict[_Names, None] = {}
        self.colour_names: dict[_Names, str] = {}
        self.failure_of: dict[str, _Names] = {}
        for colour in topology.colours:
            if not colour.incomplete:
                names = self.names(Failure.of(colour.failed_links, colour.failed_brokers))
                self.declared.setdefault(names)
                if topology.colours_declared:
                    self.colour_names.setdefault(names, colour.name)
                    self.failure_of[colour.name] = names
        if not topology.colours:
            self.declared[frozenset()] = None
        self.answers = RoutedAnswers(topology)
        self.promised_count = self.answers.count_tolerated() if topology.recovery_rows is None else 0
        #: The scenario of each compared failure.
        self.scenarios: dict[_Names, Scenario] = {}

    def names(self, failure: Failure) -> _Names:
        """Return the kind and name of each failed link or broker."""
        links = {("link", self.topology.links[link].id) for link in failure.links}
        return frozenset(links | {("broker", self.brokers[broker]) for broker in failure.brokers})

    def failure(self, failed: _Names) -> Failure:
        """Return the failure of some elements that the topology has."""
        links = (self.ids[element] for element in failed if element[0] == "link")
        return Failure.of(links, (self.ids[element] for element in failed if element[0] == "broker"))

    def promised(self) -> Iterator[_Names]:
        """Yield the failures that ``tolerate`` covers, unless the topology uses recovery tables."""
        if self.promised_count:
            yield from map(self.names, self.answers.tolerated())

    def requires(self, failed: _Names) -> bool:
        """Return whether the routes must hold under a failure whose elements the topology has."""
        return not failed or failed in self.declared or is_tolerated(self.topology, *self.failure(failed))

    def named(self, names: Sequence[str]) -> _Names:
        """Return the elements that fail with some links, brokers and groups."""
        return self.names(self.answers.scenario(names).failure)

    def can(self, failed: _Names) -> bool:
        """Return whether next hops are defined for this failure. Recovery tables cover only declared colours."""
        return failed in self.declared or (
            self.topology.recovery_rows is None and all(element in self.ids for element in failed)
        )

    def build(self, failures: Sequence[_Names], names: Sequence[str], dests: Collection[str]) -> None:
        """Build the routes towards `dests`, with one colour per failure. `names` lists the brokers of both versions."""
        self.scenarios = {failed: self.answers.scenario_of(self.failure(failed)) for failed in failures}
        homes = np.array([index for index, name in enumerate(self.brokers) if name in dests], np.int64)
        self.table = RouteTable(self.topology, self._routes(homes), [*self.scenarios.values()])
        self.answers.use(self.table)
        self.levels = LevelRoutes(self.topology, self.table.pairs)
        # The other version may require a route that this one does not, so `next_hops` needs every broker's entry.
        self._overlay = with_routes(self.table.overlay, sorted(serving_brokers(self.topology, homes.tolist())))
        index = {name: place for place, name in enumerate(names)}
        #: The index of each broker in `names`.
        self.places = np.array([index[name] for name in self.brokers], np.int64)
        self._own_index = np.full(len(names), -1, np.int64)
        self._own_index[self.places] = np.arange(self.places.size)
        source, dest = self._overlay.keys.split_pair(self.table.pairs)
        #: The routes of `table`, packed from indices into `names`.
        self.routes = Keys(len(names)).pair(self.places[source], self.places[dest])

    def _routes(self, homes: NDArray[np.int64]) -> NDArray[np.int64]:
        count, keys = len(self.brokers), Keys(len(self.brokers))
        if self.topology.topics:
            pairs = required_routes(self.topology).pairs
            return pairs[np.isin(keys.split_pair(pairs)[1], homes)]
        source, dest = np.repeat(np.arange(count), homes.size), np.tile(homes, count)
        is_route = (source != dest) | np.isin(source, split_brokers(self.topology.takeover))
        routes: NDArray[np.int64] = keys.pair(source[is_route], dest[is_route])
        return routes

    def next_hops(self, failed: _Names, dests: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the next hops towards `dests` as int64[len(dests), loc]. Brokers are indices into `names`."""
        hops, _ = hops_towards(self._overlay, self.table.colour_of(self.scenarios[failed]), self._own_index[dests])
        by_name = np.full((dests.size, self._own_index.size), NO_HOP, np.int64)
        by_name[:, self.places] = np.where(hops == NO_HOP, NO_HOP, self.places[hops])
        return by_name

    def topics(self, source: str, dest: str) -> list[Topic]:
        """Return the topics that require delivery from `source` to `dest`."""
        route = self._route(source, dest)
        return [] if route is None else self.answers.topics_of(route)

    def _route(self, source: str, dest: str) -> Route | None:
        if ("broker", source) not in self.ids or ("broker", dest) not in self.ids:
            return None
        return Route(self.ids["broker", source], self.ids["broker", dest])

    def path(self, failed: _Names, source: str, dest: str, budgeted: Sequence[Topic]) -> ComparedPath:
        """Return the path of a message. That of a required route has the measurements that some topics limit."""
        route, scenario = self._route(source, dest), self.scenarios[failed]
        if route is None:
            return ComparedPath((), "absent")
        if (position := self.table.position_of(route)) < 0:
            return self._compared(self.answers.usual_walk(route, scenario))
        answer = self.answers.of(route, scenario, is_brief=True)
        if answer.arrives != self.table.outcomes.measure(self.table.colour_of(scenario)).has_arrived(position):
            raise InternalError(f"the route from {source} to {dest} did not replay; please report it")
        path = self._compared(answer.worst if answer.walks else None)
        if not answer.arrives:
            return path
        hops, latency_ms = answer.measures
        return path._replace(
            latency_ms=latency_ms if any(topic.has_latency_budget for topic in budgeted) else None,
            hops=hops if any(topic.max_hops is not None for topic in budgeted) else None,
            overruns=answer.overruns,
        )

    def _compared(self, walk: Walk | None) -> ComparedPath:
        if walk is None:
            return ComparedPath((), "failed")
        path = ComparedPath(tuple(self.brokers[broker] for broker in walk.brokers), walk.end)
        return path._replace(condition=f"if {describe_uplinks(self.topology, walk.uplinks)}") if walk.uplinks else path


class _Case(NamedTuple):
    """The failures under which the versions are compared. They differ if the edit has redefined a colour."""

    before: _Names
    after: _Names
    scenario: FailureScenario


class _Results:
    """The results of one version under one failure, for the routes of both versions.

    `positions` gives each route's position in the version's `RouteTable`, or -1 if it does not require the route.
    """

    def __init__(self, side: _Side, failed: _Names, positions: NDArray[np.int64]) -> None:
        self._side, self._positions = side, positions
        scenario, outcomes = side.scenarios[failed], side.table.outcomes
        colour = side.table.colour_of(scenario)
        self._measured, self._late = outcomes.measure(colour), outcomes.late_topics(colour, scenario.unbound)
        self.is_required = positions >= 0
        self.arrives = self._spread(self._measured.arrives)
        self.is_down = self._spread(self._measured.is_down)
        self.is_cut_off = self._spread(side.levels.exempt(scenario, side.table.exempt(scenario))) & ~self.arrives
        self.is_late = np.isin(positions, [*self._late])

    def _spread(self, mask: NDArray[np.bool_]) -> NDArray[np.bool_]:
        return np.append(mask, False)[self._positions]

    def ends(self, routes: NDArray[np.intp]) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
        """Return the brokers that serve the ends of routes that arrive, as indices into the names of both versions."""
        positions, places = self._positions[routes], self._side.places
        return places[self._measured.source[positions]], places[self._measured.dest[positions]]

    def late_topics(self, route: int) -> tuple[str, ...]:
        """Return the topics whose budget a route exceeds."""
        return tuple(self._late.get(int(self._positions[route]), ()))


class _Change(NamedTuple):
    """A change to the route with an index. `topics` is empty unless only the budgets of those topics are concerned."""

    kind: Kind
    route: int
    topics: tuple[str, ...] = ()


class _Versions:
    """Two topologies, the failures to compare, and the routes that either one requires.

    Brokers are indexed like `names`, which lists those of the new topology first. `dests` limits the subscribers. If
    there are more than `most_promised` tolerated failures, only those of some `witnesses` are compared.
    """

    def __init__(
        self,
        old: Topology,
        new: Topology,
        colour: str | None = None,
        *,
        dests: Collection[str] | None = None,
        most_promised: int = MAX_PROMISED,
        witnesses: Sequence[Witness] = (),
    ) -> None:
        before, after = self.before, self.after = _Side(old), _Side(new)
        promised = max(before.promised_count, after.promised_count)
        self.too_many = promised if colour is None and promised > most_promised else 0
        failures = self._failures(colour)
        self._examples: list[_Names] = []
        if self.too_many:
            cuts = dict.fromkeys(after.named(witness.cut) for witness in witnesses)
            self._examples = [failed for failed in cuts if failed not in failures and before.can(failed)][
                :_MAX_EXAMPLES
            ]
        described = {failed: _describe_failure(failed, before, after) for failed in (*failures, *self._examples)}
        self.cases: list[_Case] = []
        left_out = []
        for failed, scenario in described.items():
            if before.can(failed) and after.can(failed):
                self.cases.append(_Case(failed, failed, scenario))
            else:
                left_out.append(scenario)
        self.left_out = tuple(left_out)
        for name, failed in after.failure_of.items():
            if colour in (None, name) and before.failure_of.get(name, failed) != failed:
                self.cases.append(_Case(before.failure_of[name], failed, described[failed]._replace(colour=name)))
        self.names = list(dict.fromkeys((*after.brokers, *before.brokers)))
        dests = dests or {*routes_to(old), *routes_to(new)}
        before.build([case.before for case in self.cases], self.names, dests)
        after.build([case.after for case in self.cases], self.names, dests)
        self._routes = np.union1d(before.routes, after.routes)
        self._old_positions, self._new_positions = self._positions(before), self._positions(after)
        self._source, self._dest = Keys(len(self.names)).split_pair(self._routes)

    def _failures(self, colour: str | None) -> list[_Names]:
        """List the failure of one colour, or else no failure, the declared ones, and then the tolerated ones."""
        if colour is not None:
            return [self.after.failure_of[colour]] if colour in self.after.failure_of else []
        failures = [frozenset(), *self.after.declared, *self.before.declared]
        if not self.too_many:
            failures += (*self.after.promised(), *self.before.promised())
        return [*dict.fromkeys(failures)]

    def _positions(self, side: _Side) -> NDArray[np.int64]:
        positions = np.full(self._routes.size, -1, np.int64)
        positions[np.searchsorted(self._routes, side.routes)] = np.arange(side.routes.size)
        return positions

    @property
    def pairs(self) -> int:
        """Count the required routes between different brokers."""
        return int(np.count_nonzero(self._source != self._dest))

    def changes(self, progress: Callable[[str], None]) -> tuple[RoutedChange, ...]:
        """Return the delivery changes across all failures, sorted by kind and pair."""
        cases_of: dict[_Change, list[_Case]] = {}
        for number, case in enumerate(self.cases, 1):
            progress(f"comparing scenario {number} of {len(self.cases)}")
            old, new = self._results(case)
            changes = [*self._broken(case, old, new)]
            broken = {change.route for change in changes}
            if changes and not self.after.requires(case.after):
                was_required = old.is_required & ~old.is_cut_off
                changes = [change._replace(kind="dropped") for change in changes if was_required[change.route]]
            if case.before == case.after and case.after not in self._examples:
                changes += self._harmless(case, old, new, broken)
            for change in changes:
                cases_of.setdefault(change, []).append(case)
        progress("verifying the changed paths")
        # A table is fastest if it is asked about one failure after another.
        order = {case: number for number, case in enumerate(self.cases)}
        by_case = sorted(cases_of, key=lambda change: order[cases_of[change][0]])
        described = {change: self._describe(change, cases_of[change]) for change in by_case}
        ordered = sorted(described, key=lambda change: (KINDS.index(change.kind), change.route, change.topics))
        return tuple(described[change] for change in ordered)

    def losses(self) -> dict[str, RoutedChange]:
        """Return a broken route for each broker that serves the subscribers of one."""
        found: dict[str, RoutedChange] = {}
        for case in self.cases:
            old, new = self._results(case)
            for change in self._broken(case, old, new):
                dest = self._dest[change.route]
                if old.arrives[change.route]:
                    (dest,) = old.ends(np.array([change.route]))[1]
                if self.names[dest] not in found:
                    found[self.names[dest]] = self._describe(change, [case])
        return found

    def lost_in(self, case: _Case) -> Iterator[RouteLoss]:
        """Yield each route that no longer arrives in a failure, once for each topic that needs it."""
        old, new = self._results(case)
        unbound = self.before.scenarios[case.before].unbound | self.after.scenarios[case.after].unbound
        for change in self._broken(case, old, new):
            if new.arrives[change.route] or not old.arrives[change.route]:
                continue
            ends = self._ends(change.route)
            if not self.after.topology.topics:
                yield RouteLoss("lost", None, "", *ends, case.scenario)
            for topic in self.after.topics(*ends):
                if topic.name not in unbound:
                    yield RouteLoss("lost", topic.name, topic.name, *ends, case.scenario)

    def _results(self, case: _Case) -> tuple[_Results, _Results]:
        old = _Results(self.before, case.before, self._old_positions)
        return old, _Results(self.after, case.after, self._new_positions)

    def _broken(self, case: _Case, old: _Results, new: _Results) -> Iterator[_Change]:
        """Yield the routes that do not hold, although they did or were not required."""
        is_lost = new.is_required & ~new.arrives & ~new.is_cut_off
        if case.before == case.after:
            # Both versions have the same failed brokers, so only a change to `takeover` brings an end down or up.
            is_new = ~old.is_required | old.is_down | old.is_cut_off
            is_broken = is_lost & (old.arrives | (is_new & ~new.is_down))
            may_be_broken = new.is_late & (old.arrives | is_new)
        else:
            is_broken = is_lost & old.arrives & ~new.is_down
            may_be_broken = new.is_late & old.arrives
        for route in np.flatnonzero(is_broken).tolist():
            yield _Change("broken", route)
        for route in np.flatnonzero(may_be_broken).tolist():
            known = set(old.late_topics(route))
            topics = tuple(topic for topic in new.late_topics(route) if topic not in known)
            if topics:
                yield _Change("broken", route, topics)

    def _harmless(self, case: _Case, old: _Results, new: _Results, broken: set[int]) -> Iterator[_Change]:
        """Yield the other changes under one failure. A route has at most one change."""
        is_apart = self._source != self._dest
        is_kept = old.is_required & new.arrives
        changes: dict[int, _Change] = {}
        for route in self._rerouted(case, old, new):
            changes[route] = _Change("moved", route)
        masks: dict[Kind, NDArray[np.bool_]] = {
            "moved": is_kept & ~old.arrives & new.is_late,
            "mended": is_kept & ~old.arrives & ~new.is_late,
            "added": ~old.is_required & new.arrives & is_apart,
            "dropped": (old.is_required & ~new.is_required & ~old.is_down & is_apart) | (old.arrives & new.is_cut_off),
        }
        for kind, mask in masks.items():
            changes.update((route, _Change(kind, route)) for route in np.flatnonzero(mask).tolist())
        for route in np.flatnonzero(old.is_late & new.arrives).tolist():
            holding = {topic.name for topic in self.after.topics(*self._ends(route))}.difference(new.late_topics(route))
            holding -= self.after.scenarios[case.after].unbound
            topics = tuple(topic for topic in old.late_topics(route) if topic in holding)
            if topics:
                changes[route] = _Change("mended", route, topics)
        yield from (change for route, change in changes.items() if route not in broken)

    def _rerouted(self, case: _Case, old: _Results, new: _Results) -> list[int]:
        """Return the routes that arrive in both versions, but on different paths."""
        routes = np.flatnonzero(old.arrives & new.arrives)
        (old_at, old_dest), (new_at, dest) = old.ends(routes), new.ends(routes)
        differs = (old_at != new_at) | (old_dest != dest)
        going = np.flatnonzero(~differs & (new_at != dest))
        dests = np.unique(dest[going])
        row = np.searchsorted(dests, dest)
        old_hops, new_hops = self.before.next_hops(case.before, dests), self.after.next_hops(case.after, dests)
        # Follow the messages to the destinations whose next hops differ, until they arrive or part.
        going = going[(old_hops != new_hops).any(axis=1)[row[going]]]
        at = new_at[going]
        while going.size:
            hop = new_hops[row[going], at]
            parts = hop != old_hops[row[going], at]
            differs[going[parts]] = True
            continues = ~parts & (hop != dest[going])
            going, at = going[continues], hop[continues]
        rerouted: list[int] = routes[differs].tolist()
        return rerouted

    def _ends(self, route: int) -> tuple[str, str]:
        return self.names[self._source[route]], self.names[self._dest[route]]

    def _describe(self, change: _Change, cases: Sequence[_Case]) -> RoutedChange:
        """Describe a change by the paths in its first failure."""
        case, ends = cases[0], self._ends(change.route)
        needing = [*self.after.topics(*ends), *self.before.topics(*ends)]
        paths = self.before.path(case.before, *ends, needing), self.after.path(case.after, *ends, needing)
        topics = change.topics or tuple(dict.fromkeys(topic.name for topic in needing))
        if change.kind == "broken":
            unbound = {self.after.scenarios[case.after].unbound for case in cases}
            topics = tuple(topic for topic in topics if any(topic not in keys for keys in unbound))
        return RoutedChange(change.kind, *ends, topics, tuple(dict.fromkeys(case.scenario for case in cases)), *paths)


def compared_destinations(old: Topology, new: Topology, preferred: Collection[str]) -> set[str] | None:
    """Return the subscribers whose paths are compared, or None for all.

    The `preferred` ones come first, then those with the most routes, and then those whose links have changed.
    """
    if not all(topology.protocol == "shortest-path" and topology.recovery_rows is None for topology in (old, new)):
        return None  # The input holds the whole tables anyway.
    routes = routes_to(old) | routes_to(new)
    most = max(1, MAX_ENTRIES // max(len(old.brokers), len(new.brokers)))
    if len(routes) <= most:
        return None
    edited = {end for ends, _ in _links(old) ^ _links(new) for end in ends}
    return set(sorted(routes, key=lambda name: (name not in preferred, -routes[name], name not in edited))[:most])


def routes_to(topology: Topology) -> Counter[str]:
    """Count the publishers of each subscriber, once for each topic. Without topics, each broker subscribes."""
    if not topology.topics:
        return Counter(broker.id for broker in topology.brokers)
    routes: Counter[str] = Counter()
    for topic in topology.topics:
        for subscriber in topic.subscribers:
            routes[topology.brokers[subscriber].id] += len(topic.publishers)
    return routes


def serving_brokers(topology: Topology, homes: Iterable[int]) -> set[int]:
    """Return some brokers and their failover targets."""
    brokers = set(homes)
    return brokers.union(*(topology.takeover[home].brokers for home in brokers & topology.takeover.keys()))


def _links(topology: Topology) -> set[tuple[frozenset[str], tuple[float | None, ...]]]:
    names = [broker.id for broker in topology.brokers]
    return {(frozenset((names[link.tail], names[link.head])), (link.cost, link.cost_back)) for link in topology.links}
