"""Compare two versions of a bridged topology in their failure scenarios, for ``momlint diff``.

Some edits, such as removing a standby address, change nothing until a broker fails. This module applies each declared
scenario (a *colour*) and each tolerated failure to both versions, and compares their deliveries.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import islice

from momlint.analysers.bridged.fault_tolerance.exemptions import ScenarioExemptions
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.form import Relay
from momlint.analysers.bridged.model.scenarios import (
    MAX_FAILURES,
    Scenario,
    colours_of,
    is_tolerated,
    scenario_in,
    scenario_of,
    tolerance_of,
    tolerated,
)
from momlint.analysers.bridged.search.arrivals import bit_set
from momlint.findings.change_records import FailureScenario, FlowChange
from momlint.tools.diff.difference import Difference


class FailureDifference:
    """Applies the failures that the new version declares to both versions. `renamed` is as in `Difference`."""

    def __init__(self, old: Relay, new: Relay, renamed: Mapping[str, str]) -> None:
        self._old, self._new, self._renamed = old, new, renamed

    def in_colour(self, name: str) -> Iterator[FlowChange]:
        """Yield all changes in the named failure scenario, if the new version declares it. Raise `TooLarge`."""
        for scenario in colours_of(self._new):
            if scenario.colour is not None and scenario.colour.name == name:
                yield from self._changes(scenario)

    def count(self) -> int:
        """Count the declared and the tolerated failures."""
        declared = sum(colour.has_failures for colour in self._new.topology.colours)
        return declared + tolerance_of(self._new).failures

    def breaking(self, normal: Sequence[FlowChange], *, has_same_filters: bool) -> Iterator[FlowChange]:
        """Yield each breaking change that `normal` lacks, with the first scenario that has it. Raise `TooLarge`."""
        if has_same_filters and _failover(self._old) == _failover(self._new):
            return
        known = {_key(change, broker) for change in normal for broker in change.destinations}
        tolerated_scenarios = [*islice(tolerated(self._new), MAX_FAILURES + 1)]
        scenarios = [*colours_of(self._new), *(tolerated_scenarios if len(tolerated_scenarios) <= MAX_FAILURES else ())]
        while scenarios:
            scenario = scenarios.pop(0)
            if not scenario.failed:
                continue
            for change in self._changes(scenario):
                brokers = tuple(broker for broker in change.destinations if _key(change, broker) not in known)
                if change.breaking and brokers:
                    known.update(_key(change, broker) for broker in brokers)
                    yield change._replace(destinations=brokers)
        if len(tolerated_scenarios) > MAX_FAILURES:
            raise TooLarge

    def _changes(self, scenario: Scenario) -> Iterator[FlowChange]:
        difference = Difference(self._in_old(scenario).working, scenario.working, self._renamed)
        colour = None if scenario.colour is None else scenario.colour.name
        failure = FailureScenario(scenario.names, colour)
        may_cut_off = self._new.topology.unprotected and scenario.failed and is_tolerated(scenario)
        exemptions = ScenarioExemptions(scenario) if may_cut_off else None
        for origin in self._renamed.values():
            for change in difference.changes(origin):
                parts = [change] if exemptions is None else self._divided(change, origin, scenario, exemptions)
                yield from (part._replace(failure=failure) for part in parts)

    def _divided(
        self, change: FlowChange, origin: str, scenario: Scenario, exemptions: ScenarioExemptions
    ) -> Iterator[FlowChange]:
        """Separate the destinations that ``failures.unprotected`` exempts. A loss there is not breaking."""
        numbers, moved = self._new.numbers, scenario.moved
        publishers = bit_set(_homes(numbers[origin], moved.publishers))
        exempt: list[str] = []
        required: list[str] = []
        for broker in change.destinations:
            homes = _homes(numbers[broker], moved.subscribers) if broker in numbers else []
            is_exempt = homes and all(exemptions.cut_off(publishers, home) == publishers for home in homes)
            (exempt if is_exempt else required).append(broker)
        if required:
            yield change._replace(destinations=tuple(required))
        if exempt:
            yield change._replace(destinations=tuple(exempt), breaking=False)

    def _in_old(self, scenario: Scenario) -> Scenario:
        """Return the same failures in the old version.

        If the old version lacks one of the failed parts, prefer its declared scenario of the same name.
        """
        old, new = self._old, self._new
        brokers = {new.names[broker] for broker in scenario.down}
        connections = {name for element in scenario.failed for name in element.connections}
        links = _link_names(new, (arc.link for arc in new.arcs if arc.connection in connections))
        old_links = []
        if links:
            old_links = [number for number in range(len(old.topology.links)) if links & _link_names(old, [number])]
        same_failures = scenario_of(
            old,
            old_links,
            [number for number, name in enumerate(old.names) if self._renamed.get(name) in brokers],
            # A member matters only if its brokers stop in one of the two versions.
            [member for member in scenario.members if member in old.membership.set_of],
        )
        name = scenario.colour and scenario.colour.name
        same_name = [colour for colour in old.topology.colours if colour.name == name]
        if same_name and len(same_failures.failed) < len(scenario.failed):
            return scenario_in(old, same_name[0])
        return same_failures


def _homes(server: int, moves: Mapping[int, int | None]) -> list[int]:
    """Return the brokers whose clients a broker serves."""
    return [server, *(home for home, target in moves.items() if target == server)]


def _link_names(relay: Relay, links: Iterable[int]) -> set[str]:
    return {relay.topology.links[number].connection or relay.topology.links[number].id for number in links}


def _key(change: FlowChange, broker: str) -> tuple[object, ...]:
    return change.kind, change.topics.filters or change.topics.example, change.topics.excluded, change.sources, broker


def _failover(relay: Relay) -> object:
    """Return a value that is equal for topologies with the same standby addresses, takeover targets and members."""
    links, membership = [(link.id, link.alternatives) for link in relay.topology.links], relay.membership
    return relay.names, links, relay.topology.takeover, membership.runners, membership.peers
