"""Selects the colours that the graph engine must search, and the requirements that each can violate.

One query covers all colours: each becomes a group, and one group may fail (see `screening`). That is stricter than
the colour, because a tolerated failure exempts no route between working ends. A colour that the solver rules out
therefore has no new violation, loop or duplicate. Its exempt routes and its cuts are still counted.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from momlint.analysers.bridged.failure_search.ahead import screen_ahead
from momlint.analysers.bridged.failure_search.queries import SuspectCriteria, are_cheaper_to_replay
from momlint.analysers.bridged.failure_search.screening import ScreeningSpread
from momlint.analysers.bridged.fault_tolerance.levels import under_failures
from momlint.analysers.bridged.fault_tolerance.survival import Survival
from momlint.analysers.bridged.model.requirements import Requirement
from momlint.analysers.bridged.model.scenarios import Scenario
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.search.known_faults import Faults
from momlint.base.phrasing import phrase
from momlint.findings.verdict import Property, Trusted
from momlint.model.topology.resolved import Group, Tolerate

#: Colours are screened once their number times that of the requirements and origins reaches this. Below it, the search
#: of each colour is quick, and has the advantage that both engines answer.
SCREEN_FROM = 1_000


class ScreenedColour(NamedTuple):
    """What the solver has not ruled out in a colour."""

    may_add_faults: bool
    #: The requirements that some colour may violate, or none if this one violates none.
    requirements: Sequence[Requirement]

    def at_risk(self, outcomes: Outcomes, scenario: Scenario) -> Sequence[Requirement]:
        """Return those `requirements` in whose signature something fails. The others fare as in normal operation."""
        if outcomes.ways.choices:
            return self.requirements
        failed = scenario.units
        touched = []
        for requirement in self.requirements:
            signature = outcomes.signatures.of(requirement)
            if signature is None or not failed.isdisjoint(signature.parts):
                touched.append(requirement)
        if len(touched) < len(self.requirements):
            outcomes.cross_check.relies_on(Trusted.REDUCED_NETWORK, [Property.FAULT_TOLERANCE])
        return touched


def screen_colours(
    outcomes: Outcomes,
    colours: Sequence[Scenario],
    survival: Survival,
    known: Faults | None,
    spread: ScreeningSpread | None,
) -> dict[str, ScreenedColour]:
    """Return the result for each colour by name. A colour without a result needs the whole search."""
    requirements = survival.requirements
    if not colours or len(colours) * (len(requirements) + len(outcomes.origins)) < SCREEN_FROM:
        return {}
    if survival.prunes:
        colours = _beyond_leaves(outcomes, colours)
    groups: list[Group] = []
    number_of: dict[frozenset[str | int], int] = {}
    group_of: dict[str, int] = {}
    for scenario in colours:
        colour = scenario.colour
        assert colour is not None
        group_of[colour.name] = number_of.setdefault(scenario.units, len(groups))
        if group_of[colour.name] == len(groups):
            groups.append(Group(colour.name, colour.place, tuple(colour.failed_links), tuple(sorted(scenario.down))))
    as_groups = under_failures(outcomes, replace(outcomes.net.topology, groups=groups, tolerate=Tolerate(groups=1)))
    refines = not are_cheaper_to_replay(as_groups)
    criteria = SuspectCriteria(requirements, survival.normal, known=known, refines_faults=refines)
    as_groups.limits = outcomes.limits.copy()
    risks = screen_ahead(as_groups, criteria, spread, by_group=True)
    if risks is None:
        return {}

    at_risk = [requirements[position] for position in sorted(risks.requirements)]
    if outcomes.ways.choices:
        at_risk = requirements  # The picks that a finding names depend on all the requirements of a search.
    screened = {}
    for name, group in group_of.items():
        may_violate = ("requirements", group) in risks.groups or ("alike", group) in risks.groups
        screened[name] = ScreenedColour(("faults", group) in risks.groups, at_risk if may_violate else ())
    for result in screened.values():
        if len(result.requirements) < len(requirements) or (known is not None and not result.may_add_faults):
            outcomes.cross_check.solver_alone(phrase("colours-ruled-out"))
            break
    return screened


def _beyond_leaves(outcomes: Outcomes, colours: Sequence[Scenario]) -> list[Scenario]:
    """Omit the colours in which only leaves and their links fail. Pruning leaves little of their search."""
    leaves = outcomes.pruner.for_delivery.leaves
    local: set[str | int] = {*leaves}
    local.update(arc.wire for arc in outcomes.net.arcs if arc.tail in leaves or arc.head in leaves)
    return [scenario for scenario in colours if not scenario.units <= local]
