"""Name and list the scenarios of a routed topology."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import cached_property
from typing import TYPE_CHECKING

from momlint.analysers.answers import Failure, Move, Scenario
from momlint.analysers.routed.overlay.elements import Elements
from momlint.analysers.routed.recovery.colours import count_tolerated, groups_of, tolerated
from momlint.model.topology.service_levels import IntolerantEntries
from momlint.model.topology.takeover import ROLES, server_of

if TYPE_CHECKING:
    from momlint.findings import Witness
    from momlint.model.topology.resolved import Topology


class Scenarios:
    """The scenarios of one topology."""

    def __init__(self, topology: Topology) -> None:
        self.topology = topology
        self._elements = Elements.of(topology)
        self._intolerant = IntolerantEntries(topology)

    def scenario(self, failed: Sequence[str] = (), colour: str | None = None) -> Scenario:
        """Return a declared scenario, or else the one in which some links, brokers and groups are down."""
        if colour is not None:
            return self.declared()[[declared.name for declared in self.topology.colours].index(colour)]
        return self.scenario_of(self._failure_named(failed))

    def witnessed(self, witness: Witness) -> Scenario | None:
        """Return the colour or the cut of a witness, or else normal operation. Return None if it has no answers."""
        scenario = self.scenario(witness.cut)
        for declared in self._declared:
            if declared.colour is not None and self.topology.colours[declared.colour].name == witness.colour:
                scenario = declared
        return scenario if self.has_next_hops(scenario) and not self.is_incomplete(scenario) else None

    def _failure_named(self, names: Sequence[str]) -> Failure:
        topology = self.topology
        links = {number for number, link in enumerate(topology.links) if link.id in names}
        brokers = {number for number, broker in enumerate(topology.brokers) if broker.id in names}
        for group in topology.groups:
            if group.name in names:
                links.update(group.links)
                brokers.update(group.brokers)
        return Failure.of(links, brokers)

    def scenario_of(self, failure: Failure) -> Scenario:
        """Return the scenario of a failure. It has the first colour that declares exactly that failure."""
        return self._by_failure.get(failure) or self._described(failure, None)

    def declared(self) -> list[Scenario]:
        """Return the scenario of each declared colour."""
        return [*self._declared]

    def is_incomplete(self, scenario: Scenario) -> bool:
        """Return whether the colour of a scenario names an element that is unknown."""
        return scenario.colour is not None and self.topology.colours[scenario.colour].incomplete

    def has_next_hops(self, scenario: Scenario) -> bool:
        """Return whether a scenario can be answered. Recovery tables cover only the declared colours."""
        is_default = not self.topology.colours_declared and not any(scenario.failure)
        return self.topology.recovery_rows is None or scenario.colour is not None or is_default

    @cached_property
    def _declared(self) -> list[Scenario]:
        colours = self.topology.colours if self.topology.colours_declared else ()
        failures = (Failure.of(colour.failed_links, colour.failed_brokers) for colour in colours)
        return [self._described(failure, number) for number, failure in enumerate(failures)]

    @cached_property
    def _by_failure(self) -> dict[Failure, Scenario]:
        return {scenario.failure: scenario for scenario in self._declared[::-1] if not self.is_incomplete(scenario)}

    def _described(self, failure: Failure, colour: int | None) -> Scenario:
        topology = self.topology
        links, brokers = sorted(failure.links), sorted(failure.brokers)
        names = (*(topology.links[link].id for link in links), *(topology.brokers[broker].id for broker in brokers))
        moves = []
        for failed in brokers:
            for role in ROLES:
                if (target := server_of(topology.takeover, failed, role, failure.brokers.__contains__)) is not None:
                    moves.append(Move(failed, target, topology.takeover[failed].noun(role)))
        scenario = Scenario(failure, colour, names, tuple(dict.fromkeys(moves)))
        if not any(failure):
            return scenario
        is_written = failure in self._written
        intolerant = self._intolerant.of(
            lambda tolerate: self._elements.promises(tolerate, *failure),
            is_planned=colour is not None and not is_written,
        )
        return scenario._replace(is_tolerated=self._tolerates(failure), intolerant=intolerant, is_written=is_written)

    @cached_property
    def _written(self) -> set[Failure]:
        """Return the failures of the colours that ``plan`` has not added."""
        planned = self.topology.planned.scenarios if self.topology.planned else frozenset()
        colours = (colour for colour in self.topology.colours if colour.name not in planned)
        return {Failure.of(colour.failed_links, colour.failed_brokers) for colour in colours}

    def _tolerates(self, failure: Failure) -> bool:
        return self.topology.tolerate is not None and self._elements.promises(self.topology.tolerate, *failure)

    def count_tolerated(self) -> int:
        """Count the failures that ``tolerate`` covers, with normal operation. Groups make this an upper bound."""
        topology = self.topology
        if topology.tolerate is None:
            return 0
        return count_tolerated(len(topology.links), len(topology.brokers), topology.tolerate, len(topology.groups))

    def tolerated(self) -> list[Failure]:
        """Return the failures that ``tolerate`` covers, from normal operation to the largest."""
        topology = self.topology
        if topology.tolerate is None:
            return []
        failures = tolerated(len(topology.links), len(topology.brokers), topology.tolerate, groups_of(topology))
        return [Failure.of(*failure) for failure in failures]

    def sample_of_tolerated(self, cuts: Iterable[Sequence[str]], most: int) -> list[Failure]:
        """Choose a few tolerated failures: those of some `cuts`, and then some from all parts of the file."""
        assert self.topology.tolerate is not None
        failures = [failure for failure in map(self._failure_named, cuts) if any(failure) and self._tolerates(failure)]
        elements = self._elements
        single = [Failure.of(*elements.kills([element])) for element in elements.within(self.topology.tolerate)]
        of_brokers = [failure for failure in single if failure.brokers]
        for candidates in (of_brokers, single):
            failures += candidates[:: 2 * len(candidates) // most + 1]
        return [*dict.fromkeys(failures)][:most]
