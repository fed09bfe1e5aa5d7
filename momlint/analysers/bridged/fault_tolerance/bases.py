"""Checks once the failures that many colours of a large topology share.

The *base* of a colour is its failures without those of the leaves that nothing takes over (see `leaves`). No other
broker's message depends on such a leaf, and its failure only removes links and required routes. So a colour has no
loop, duplicate or violation that its base lacks. For example, ``[hub, shop-1]`` and ``[hub, shop-2]`` have one base.

If many colours or bases remain, the solver selects those that need a search (see `screened_colours`).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Literal, NamedTuple, TypeAlias

from momlint.analysers.bridged.failure_search.queries import SuspectCriteria
from momlint.analysers.bridged.failure_search.screening import ScreeningSpread
from momlint.analysers.bridged.fault_tolerance.exemptions import Exempt, RouteGroup, ScenarioExemptions
from momlint.analysers.bridged.fault_tolerance.failover import Failovers
from momlint.analysers.bridged.fault_tolerance.previews import counting_apart
from momlint.analysers.bridged.fault_tolerance.required_publishers import RequiredPublishers
from momlint.analysers.bridged.fault_tolerance.screened_colours import ScreenedColour, screen_colours
from momlint.analysers.bridged.fault_tolerance.survival import Survival
from momlint.analysers.bridged.model.scenarios import FailureUnit, Scenario
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.search.arrivals import bit_set, members_of
from momlint.analysers.bridged.search.known_faults import Faults
from momlint.analysers.bridged.solver.cross_check import Queries
from momlint.findings import Draft

#: A base is checked by itself if at least this many colours have it.
SHARE_FROM = 2
#: At most this many bases keep their `_Chains`, whose size may be quadratic in the number of brokers.
_MAX_KEPT = 64

_Question: TypeAlias = Literal["faults", "violations"]


class _Result(NamedTuple):
    """The result of one check of a base, with the queries that it needed."""

    value: bool
    queries: Queries


class _Chains(NamedTuple):
    """The chains of links in a base.

    `sources` has the brokers from which links lead to each broker. `broken` has the positions of the routes and their
    subscribers that the base may exempt. `passable` has the failing leaves that have several neighbours.
    """

    sources: Sequence[int]
    broken: list[tuple[int, int]]
    passable: set[int]


@dataclass
class _Base:
    """The failures that some colours share. `leaves` holds the further brokers that fail in each of those colours."""

    failed: tuple[FailureUnit, ...]
    leaves: dict[str, frozenset[int]] = field(default_factory=dict)
    results: dict[_Question, _Result] = field(default_factory=dict)
    chains: _Chains | None = None


class _SourcesWithout(dict[int, int]):
    """The `ScenarioExemptions.sources` of a base after some brokers have failed that no chain of links passes."""

    def __init__(self, sources: Sequence[int], failed: frozenset[int]) -> None:
        super().__init__({broker: 1 << broker for broker in failed})
        self._sources, self._working = sources, ~bit_set(failed)

    def __missing__(self, broker: int) -> int:
        return self._sources[broker] & self._working


class Bases:
    """Checks the colours of one topology through their bases. Methods raise `TooLarge` or `ReplayError`."""

    def __init__(
        self, outcomes: Outcomes, colours: Sequence[Scenario], survival: Survival, failovers: Failovers
    ) -> None:
        self._outcomes, self._colours, self._survival, self._failovers = outcomes, colours, survival, failovers
        self._kept = 0
        #: The base that was checked last. Its checks share the topology that it leaves, and its chains of links.
        self._latest: tuple[_Base, RequiredPublishers] | None = None
        self._screened: dict[str, ScreenedColour] = {}

    def screen(self, known: Faults | None, spread: ScreeningSpread | None) -> None:
        """Let the solver rule out what it can in all colours at once. It need not find the `known` faults again."""
        bases = []
        for colour in self._colours:
            base = self._base_of(colour)
            bases.append(colour if base is None else replace(colour, failed=base.failed))
        self._screened = screen_colours(self._outcomes, bases, self._survival, known, spread)

    def faults(self, scenario: Scenario) -> list[Draft]:
        """Return the findings about the loops and duplicates that a colour adds to normal operation."""
        screened = self._screening_of(scenario)
        if screened is not None:
            return self._failovers.faults(scenario) if screened.may_add_faults else []
        base = self._base_of(scenario)
        if base is not None and not self._ask(base, scenario, "faults"):
            return []
        return self._failovers.faults(scenario)

    def in_colour(self, scenario: Scenario) -> list[Draft]:
        """Return the findings about the violated requirements and the exempt routes of a colour."""
        base = self._base_of(scenario)
        screened = self._screening_of(scenario)
        if screened is not None:
            at_risk = screened.at_risk(self._outcomes, scenario)
            if base is None or at_risk or self._survival.moves_to_forbidden(scenario):
                return self._survival.in_colour(scenario, at_risk)
        elif base is None or self._ask(base, scenario, "violations"):
            return self._survival.in_colour(scenario)
        self._outcomes.applied["shared bases"] += 1
        return self._survival.in_harmless_colour(scenario, *self._exempt(base, scenario))

    def _screening_of(self, scenario: Scenario) -> ScreenedColour | None:
        return None if scenario.colour is None else self._screened.get(scenario.colour.name)

    def _base_of(self, scenario: Scenario) -> _Base | None:
        return None if scenario.colour is None else self._by_colour.get(scenario.colour.name)

    @cached_property
    def _by_colour(self) -> dict[str, _Base]:
        """Return the base of each colour that shares it."""
        outcomes, net = self._outcomes, self._outcomes.net
        # A client may move to a leaf or away from it, and the members of a cluster fail together with their brokers.
        has_clients = any(topic.clients for topic in net.topology.topics)
        if not self._survival.prunes or has_clients or net.membership.runners or net.membership.floating:
            return {}
        bases: dict[frozenset[str | int], _Base] = {}
        criteria = SuspectCriteria()
        for colour in self._colours:
            assert colour.colour is not None
            base = Scenario(net, tuple(unit for unit in colour.failed if not criteria.is_spared(outcomes, unit)))
            leaves = colour.down - base.down
            # A virtual host can be both a leaf and the target of its namesake.
            if leaves.isdisjoint((*base.moved.publishers.values(), *base.moved.subscribers.values())):
                bases.setdefault(base.units, _Base(base.failed)).leaves[colour.colour.name] = leaves
        return {name: base for base in bases.values() if len(base.leaves) >= SHARE_FROM for name in base.leaves}

    def _ask(self, base: _Base, scenario: Scenario, question: _Question) -> bool:
        """Return whether the base of a colour may have new faults, or new violations.

        The queries count for the first colour of the base, so that the totals do not depend on who checks a colour.
        """
        assert scenario.colour is not None
        result = base.results.get(question)
        if result is None:
            timeouts = self._outcomes.limits.timeouts
            with counting_apart(self._outcomes) as queries:
                required = self._required(base, scenario)
                if question == "faults":
                    result = _Result(self._failovers.may_add_faults(required.scenario), queries)
                else:
                    result = _Result(self._survival.may_violate(required), queries)
            # A worker forgets which requirements were overdue, so it must not keep a result that omits them.
            if self._outcomes.limits.timeouts == timeouts:
                base.results[question] = result
        if scenario.colour.name == next(iter(base.leaves)):
            self._outcomes.queries.add(result.queries)
        return result.value

    def _required(self, base: _Base, scenario: Scenario) -> RequiredPublishers:
        """Return the routes that the base of a colour requires."""
        if self._latest is None or self._latest[0] is not base:
            self._latest = base, RequiredPublishers(replace(scenario, failed=base.failed), self._survival.requirements)
        return self._latest[1]

    def _exempt(self, base: _Base, scenario: Scenario) -> tuple[ScenarioExemptions, Exempt]:
        """Return the exemptions of a colour. Only the routes of its leaves and those that its base breaks are read."""
        assert scenario.colour is not None
        leaves, all_routes = base.leaves[scenario.colour.name], self._survival.all_routes
        if base.chains is None and self._kept < _MAX_KEPT:
            base.chains = self._chains(base, self._required(base, scenario))
            self._kept += 1
        if base.chains is None or not base.chains.passable.isdisjoint(leaves):
            exemptions = ScenarioExemptions(scenario)
            return exemptions, exemptions.count(all_routes)
        exemptions = ScenarioExemptions(scenario, _SourcesWithout(base.chains.sources, leaves))
        positions = set(base.chains.broken).union(*(self._routes_at[leaf] for leaf in leaves))
        selected = ((all_routes[number], all_routes[number].subscribers[end]) for number, end in sorted(positions))
        return exemptions, exemptions.count_among(selected)

    def _chains(self, base: _Base, required: RequiredPublishers) -> _Chains:
        scenario, exemptions, broken = required.scenario, required.exemptions, []
        for number, routes in enumerate(self._survival.all_routes):
            for end, subscriber in enumerate(routes.subscribers):
                if exemptions.may_exempt(routes, subscriber):
                    broken.append((number, end))
        passable = set()
        for leaf in frozenset[int]().union(*base.leaves.values()):
            if len(set(self._outcomes.pruner.changes(leaf, scenario)) - {None}) > 1:
                passable.add(leaf)
        assert isinstance(exemptions.sources, Sequence)
        return _Chains(exemptions.sources, broken, passable)

    @cached_property
    def _routes_at(self) -> dict[int, list[tuple[int, int]]]:
        """Return the routes that begin or end at each failing leaf, in the form of `_Chains.broken`."""
        leaves = {leaf for name, base in self._by_colour.items() for leaf in base.leaves[name]}
        return _routes_at(self._survival.all_routes, leaves)


def _routes_at(all_routes: Sequence[RouteGroup], leaves: set[int]) -> dict[int, list[tuple[int, int]]]:
    routes_at: dict[int, list[tuple[int, int]]] = defaultdict(list)
    leaf_bits = bit_set(leaves)
    for number, routes in enumerate(all_routes):
        positions = [(number, end) for end in range(len(routes.subscribers))]
        for publisher in members_of(routes.publishers & leaf_bits):
            routes_at[publisher] += positions
        for position, subscriber in zip(positions, routes.subscribers, strict=True):
            if subscriber.broker in leaves:
                routes_at[subscriber.broker].append(position)
    return routes_at
