"""Choose the failure scenarios that the diagram of a bridged topology offers, and describe what changes in each."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from momlint.tools.view.form import DrawnScenario, StateKind

if TYPE_CHECKING:
    from momlint.analysers.answers import Scenario
    from momlint.analysers.bridged.answers.routes import BridgedAnswers
    from momlint.findings import Finding
    from momlint.tools.view.standbys import Standbys


def tolerated_failures(answers: BridgedAnswers, findings: Sequence[Finding]) -> tuple[list[Scenario], bool]:
    """Return the tolerated failures to offer, and whether there are more. Those that findings name come first."""
    witnesses = (finding.witness for finding in findings if finding.code != "MOM501")
    cuts = dict.fromkeys(witness.cut for witness in witnesses if witness and witness.cut and witness.colour is None)
    return answers.sample_of_tolerated([*cuts])


def state_of(
    working: BridgedAnswers, scenario: Scenario, kind: StateKind, standbys: Standbys, at: int = -1
) -> DrawnScenario:
    """Describe a scenario, without its deliveries."""
    topology, failure = working.topology, scenario.failure
    # A link whose first address is broken uses a standby address in normal operation too.
    in_use = {standbys.of(arc) for arc in working.links_in_use(scenario)}
    usual = {arc.link for arc in working.links_in_use(working.scenario())}
    return DrawnScenario(
        " + ".join(scenario.names) if scenario.colour is None else topology.colours[scenario.colour].name,
        kind,
        tuple(sorted(failure.links & usual)),
        tuple(sorted(failure.brokers)),
        at,
        idle=tuple(sorted(usual - in_use - failure.links)),
        active=tuple(sorted(link for link in in_use if link >= len(topology.links))),
        takeover=scenario.moves,
        members=scenario.members,
        failed=scenario.names,
        is_tolerated=kind == "promised",
        unbound=scenario.unbound,
        zones=scenario.zones,
    )
