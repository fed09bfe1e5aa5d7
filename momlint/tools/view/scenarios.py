"""Chooses the failure scenarios that the diagram of a bridged topology offers, and describes what changes in each.

A bridge can list several addresses, and connects to the next one if a broker fails. The diagram shows each such
alternative as a *standby link* beside the declared, *primary* link. `Standbys` finds the drawn link for each direction
that is in use.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import islice
from typing import TYPE_CHECKING

from momlint.tools.view.diagram import DrawnScenario, StateKind

if TYPE_CHECKING:
    from momlint.answers.bridged.routes import BridgedAnswers
    from momlint.answers.records import Answers
    from momlint.findings import Finding, Witness
    from momlint.model.failures import Crossable, Scenario
    from momlint.model.topology.resolved import Topology
    from momlint.tools.view.diagram import Picture


#: A diagram adds at most this many failures of whole zones, sites and groups that findings name.
_MAX_WHOLE = 24


def failure_in(answers: Answers, witness: Witness) -> Scenario | None:
    """Return all that fails in a finding, as ``trace --fail`` simulates it. Return None if a name is unknown."""
    if witness.whole_cut and witness.colour is None:
        return answers.scenario(witness.whole_cut)
    return answers.witnessed(witness)


def tolerated_failures(answers: BridgedAnswers, findings: Sequence[Finding]) -> tuple[list[Scenario], bool]:
    """Return the tolerated failures to offer, and whether there are more. Those that findings name come first."""
    witnesses = (finding.witness for finding in findings if finding.code != "MOM501")
    failing = [witness for witness in witnesses if witness and witness.failure and witness.colour is None]
    cuts = dict.fromkeys(witness.cut for witness in failing if not witness.whole_cut)
    sample, has_more = answers.sample_of_tolerated([*cuts])
    whole_cuts = [*dict.fromkeys(witness.whole_cut for witness in failing if witness.whole_cut)][:_MAX_WHOLE]
    whole = [scenario for scenario in map(answers.scenario, whole_cuts) if scenario.is_tolerated]
    chosen = {frozenset(scenario.units): scenario for scenario in (*whole, *sample)}
    return [*chosen.values()], has_more


def has_same_effect(scenario: Scenario, other: Scenario | None) -> bool:
    """Return whether two scenarios stop the same links, brokers and servers."""
    return other is not None and (scenario.failure, scenario.members) == (other.failure, other.members)


def witnessed_states(
    answers: Answers, scenarios: Sequence[Scenario], findings: Sequence[Finding]
) -> dict[frozenset[str], int]:
    """Return the index among `scenarios` of each finding's failure, by its names."""
    witnesses = (finding.witness for finding in findings if finding.code != "MOM501")
    by_names = {witness.failure: witness for witness in witnesses if witness and witness.failure and not witness.colour}
    states = {}
    for names, witness in islice(by_names.items(), len(scenarios) + _MAX_WHOLE):
        failure = failure_in(answers, witness)
        same = [state for state, scenario in enumerate(scenarios) if has_same_effect(scenario, failure)]
        if same:
            states[frozenset(names)] = max(same, key=lambda state: scenarios[state].colour is None)
    return states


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
        sites=scenario.sites,
    )


class Standbys:
    """Adds a standby link to a diagram for each broker to which one end of a link can move."""

    def __init__(self, picture: Picture, topology: Topology) -> None:
        self._picture = picture
        #: The index of each drawn link, by its primary link, tail and head.
        self._numbers: dict[tuple[int, int, int], int] = {}
        for number, link in enumerate(topology.links):
            self._register(number, link.tail, link.head, number)
        for number, link in enumerate(topology.links):
            for end, standbys in link.alternatives:
                for standby in standbys:
                    if standby in (link.tail, link.head):
                        continue
                    if end == link.tail:
                        self._link(number, standby, link.head)
                    else:
                        self._link(number, link.tail, standby)

    def of(self, arc: Crossable) -> int:
        """Return the index of the drawn link for an arc. If both its ends have moved, this adds the link."""
        return self._link(arc.link, arc.tail, arc.head)

    def _link(self, primary: int, tail: int, head: int) -> int:
        """Return the index of the link that draws `primary` between two brokers, and add it if it is new."""
        if (primary, tail, head) not in self._numbers:
            picture, link = self._picture, self._picture.links[primary]
            moved = " and ".join(picture.brokers[end].id for end in (tail, head) if end not in (link.tail, link.head))
            standby = link._replace(id=f"{link.id} (standby {moved})", tail=tail, head=head)
            self._register(primary, tail, head, len(picture.links))
            picture.links.append(standby._replace(kind="standby", primary=primary))
        return self._numbers[primary, tail, head]

    def _register(self, primary: int, tail: int, head: int, number: int) -> None:
        self._numbers[primary, tail, head] = number
        if not self._picture.links[primary].one_way:
            self._numbers[primary, head, tail] = number
