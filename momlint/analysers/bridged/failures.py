"""Runs the checks of a bridged topology in its colours, after its tolerated failures and after single failovers."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from functools import partial

from momlint.analysers.bridged.delivery import Verdict
from momlint.analysers.bridged.failover import Failovers
from momlint.analysers.bridged.outcomes import Outcomes
from momlint.analysers.bridged.patterns import TooLarge
from momlint.analysers.bridged.pruning import Pruner
from momlint.analysers.bridged.resilience import MAX_FAILURES
from momlint.analysers.bridged.scenarios import Element, Scenario, colours_of, count_scenarios, tolerated
from momlint.analysers.bridged.survival import Survival
from momlint.base.phrasing import phrase
from momlint.findings import Draft

#: The maximum number of single failures that get an MOM502 finding.
_MOST = 100


class Failures:
    """The checks of one topology. Each adds its findings to `drafts`, which keeps them if a limit ends the check."""

    def __init__(
        self,
        outcomes: Outcomes,
        verdict: Verdict | None,
        reported: Iterable[Draft],
        looping: set[str],
        duplicating: set[str],
        topology: int,
    ) -> None:
        """Start from the results for normal operation, which `Survival` and `Failovers` describe."""
        self.drafts: list[Draft] = []
        self._relay = outcomes.relay
        self._pruner = Pruner(outcomes.relay)
        self._failovers = Failovers(outcomes, self._pruner, looping, duplicating, topology)
        self._survival = Survival(outcomes, self._pruner, verdict, reported)
        #: The failures of the colours that were checked without exempting a route.
        self._decided: set[object] = set()

    @property
    def scenarios(self) -> int:
        """Return the number of failure scenarios."""
        return count_scenarios(self._relay)

    @property
    def disconnected(self) -> int:
        """Return the number of required routes that the checked colours disconnect."""
        return self._survival.disconnected

    def checks(self) -> Iterator[tuple[str, Callable[[], bool]]]:
        """Yield each check with its name. A check raises `TooLarge` or `ReplayError`."""
        for scenario in colours_of(self._relay):
            if scenario.failed and scenario.colour is not None:
                yield phrase("colour-check", colour=scenario.colour.name), partial(self._colour, scenario)
        if self._relay.topology.tolerate is not None:
            yield phrase("tolerance-check"), self._tolerated
        yield phrase("standby-check"), self._single_moves

    def _colour(self, declared: Scenario) -> bool:
        scenario = replace(declared)  # this copy caches the topology, which is then freed
        before = self._survival.disconnected
        self._survival.undecided.clear()
        self.drafts += self._failovers.faults(scenario)
        self.drafts += self._survival.in_colour(scenario)
        if self._survival.undecided:
            raise TooLarge
        if self._survival.disconnected == before:
            self._decided.add(scenario.units)
        return True

    def _tolerated(self) -> bool:
        relay = self._relay
        has_requirements = bool(self._survival.requirements)
        has_parallels = any(guard.once for guard in relay.guards)
        movable = {end for link in relay.topology.links for end, _ in link.alternatives}
        if not (has_requirements or has_parallels or movable or relay.topology.takeover):
            return True
        broken: set[Element] = set()
        is_combination_broken = False
        searched = 0
        self._survival.undecided.clear()
        for scenario in tolerated(relay):
            has_takeover = any(target is not None for target in scenario.moved.values())
            may_add_faults = has_parallels or has_takeover or not movable.isdisjoint(scenario.down)
            # One finding covers a failure and all its combinations.
            may_lose = has_requirements and len(broken) < _MOST and not is_combination_broken
            may_lose = may_lose and broken.isdisjoint(scenario.failed)
            if scenario.units in self._decided or not (may_add_faults or may_lose) or self._is_leaf(scenario):
                continue
            searched += 1
            if searched > MAX_FAILURES:
                raise TooLarge
            self.drafts += self._failovers.faults(scenario)
            drafts = self._survival.tolerating(scenario) if has_requirements else []
            self.drafts += [draft for draft in drafts if may_lose or draft.code != "MOM502"]
            if may_lose and any(draft.code == "MOM502" for draft in drafts):
                is_combination_broken = len(scenario.failed) > 1
                broken.update(() if is_combination_broken else scenario.failed)
        if self._survival.undecided:
            raise TooLarge
        return True

    def _is_leaf(self, scenario: Scenario) -> bool:
        """Return whether a failed broker only exempts its own clients, so that a smaller scenario covers this one."""
        brokers = (element.brokers for element in scenario.failed if element.kind == "broker")
        leaves = self._pruner.leaves
        return any(all(broker in leaves and scenario.moved[broker] is None for broker in own) for own in brokers)

    def _single_moves(self) -> bool:
        self.drafts += self._failovers.single_moves()
        return True
