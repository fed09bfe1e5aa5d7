"""Choose the failure scenarios that the diagram of a bridged topology offers, and describe what changes in each.

A *tolerated failure* is a combination of failed links and brokers that the ``tolerate`` setting allows. There can be
millions, so a page offers only the most useful ones. A *cut* is the list of failed elements that a finding names.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import cached_property
from itertools import chain, combinations, islice
from typing import TYPE_CHECKING

from momlint.analysers.bridged.model.scenarios import (
    FailureUnit,
    Scenario,
    colours_of,
    elements,
    scenario_of,
    tolerated,
)
from momlint.tools.view.form import DrawnScenario, StateKind

if TYPE_CHECKING:
    from momlint.analysers.bridged.model.form import Relay
    from momlint.analysers.bridged.propagation.outcomes import Outcomes
    from momlint.findings import Finding, Witness
    from momlint.tools.view.standbys import Standbys

#: A page offers `_WORK` divided by the cost of one tolerated failure, but at least `_FEWEST` and at most `_MOST`.
_FEWEST, _MOST, _WORK = 5, 100, 400_000
#: The number of tolerated failures from which those of the inner brokers are chosen.
_CONSIDERED = 20_000


def tolerated_failures(outcomes: Outcomes, findings: Sequence[Finding]) -> tuple[list[Scenario], bool]:
    """Return the tolerated failures to offer, and whether there are more.

    Those that findings name come first, and those of edge brokers last.
    """
    relay, tolerance = outcomes.relay, outcomes.relay.topology.tolerate
    if tolerance is None:
        return [], False
    cost = outcomes.size + len(relay.topology.topics) * (len(relay.arcs) + len(relay.outs))
    most = min(_MOST, max(_FEWEST, _WORK // max(1, cost)))
    leaves = outcomes.pruner.leaves

    def is_at_edge(scenario: Scenario) -> bool:
        return any(element.kind == "broker" and leaves.issuperset(element.brokers) for element in scenario.failed)

    others = sorted(islice(tolerated(relay), _CONSIDERED), key=is_at_edge)
    chosen: dict[object, Scenario] = {}
    # A finding about a store lists the members that fail, even if they are those of a group.
    of_groups = {_effect(scenario): scenario for scenario in reversed(others) if _groups(scenario) and scenario.members}
    named = (
        of_groups.get(_effect(scenario), scenario) if scenario.size > tolerance.brokers else scenario
        for scenario in _named_by(relay, findings)
    )
    for scenario in chain(named, islice(_of_members(relay), most), others):
        # A group may have further members in another part of the network.
        chosen.setdefault((_effect(scenario), _groups(scenario)), scenario)
        if len(chosen) > most:
            return [*chosen.values()][:most], True
    return [*chosen.values()], False


def _effect(scenario: Scenario) -> object:
    return scenario.units, scenario.members


def _groups(scenario: Scenario) -> tuple[str, ...]:
    return tuple(element.name for element in scenario.failed if element.kind == "group")


class FailuresByName:
    """Finds the scenario that a witness names."""

    def __init__(self, relay: Relay) -> None:
        self._relay = relay

    def of(self, witness: Witness) -> Scenario | None:
        """Return the colour or the cut of a witness, or else normal operation. Return None if a name is unknown."""
        relay = self._relay
        if witness.colour is not None:
            return self._colours.get(witness.colour)
        members = [member for name in witness.cut if name not in self._units for member in relay.membership.named(name)]
        named = [self._units[name] for name in witness.cut if name in self._units]
        if len(members) + len(named) != len(witness.cut):
            return None
        failed_members = scenario_of(relay, members=members).failed if members else ()
        return Scenario(relay, (*named, *failed_members))

    @cached_property
    def _units(self) -> dict[str, FailureUnit]:
        return {element.name: element for element in elements(self._relay) if element.size == 1}

    @cached_property
    def _colours(self) -> dict[str, Scenario]:
        return {scenario.colour.name: scenario for scenario in colours_of(self._relay) if scenario.colour}


def _named_by(relay: Relay, findings: Sequence[Finding]) -> Iterator[Scenario]:
    """Yield the tolerated failures after which findings arise."""
    witnesses = (finding.witness for finding in findings if finding.code != "MOM501")
    by_cut = {witness.cut: witness for witness in witnesses if witness and witness.cut and witness.colour is None}
    yield from filter(None, map(FailuresByName(relay).of, by_cut.values()))


def _of_members(relay: Relay) -> Iterator[Scenario]:
    """Yield the failures of cluster members that are not brokers of their own, which `tolerated` omits."""
    assert relay.topology.tolerate is not None
    membership = relay.membership
    names = dict.fromkeys((*(name for group in membership.merged for name in group.members), *membership.spares))
    for size in range(1, min(relay.topology.tolerate.brokers, len(names)) + 1):
        yield from (scenario_of(relay, members=members) for members in combinations(names, size))


def state_of(scenario: Scenario, kind: StateKind, standbys: Standbys, at: int = -1) -> DrawnScenario:
    """Describe a scenario, without its deliveries."""
    arcs, units = scenario.normal.arcs, scenario.units
    failed = dict.fromkeys(arc.link for arc in arcs if arc.connection in units)
    # A link whose first address is broken uses a standby address in normal operation too.
    in_use = {standbys.of(arc) for arc in scenario.working.arcs}
    declared = len(scenario.normal.topology.links)
    return DrawnScenario(
        scenario.colour.name if scenario.colour else " + ".join(scenario.names),
        kind,
        tuple(failed),
        tuple(sorted(scenario.down)),
        at,
        idle=tuple(sorted({arc.link for arc in arcs}.difference(in_use, failed))),
        active=tuple(sorted(link for link in in_use if link >= declared)),
        takeover=tuple(
            (broker, target, noun)
            for broker in sorted(scenario.down)
            for noun, target in scenario.moved.takeovers(broker)
        ),
        members=scenario.members,
        failed=scenario.names,
        is_tolerated=kind == "promised",
    )
