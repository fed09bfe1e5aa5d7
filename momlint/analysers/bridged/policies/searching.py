"""Checks the requirements that stand for a custom rule, in normal operation, each colour and each tolerated failure."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import filterfalse

from momlint.analysers.bridged.deliveries.delivery import DeliveryVerdict
from momlint.analysers.bridged.failure_search.queries import SuspectCriteria
from momlint.analysers.bridged.failure_search.smt_goals import violations_of
from momlint.analysers.bridged.failure_search.suspects import Suspects
from momlint.analysers.bridged.failure_search.twin_failures import TwinFailures
from momlint.analysers.bridged.fault_tolerance.survival import Survival
from momlint.analysers.bridged.lowering.listing import RequirementList
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.requirements import Requirement
from momlint.analysers.bridged.model.scenarios import MAX_FAILURES, Scenario, colours_of, named
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.findings import Draft

#: After each state with a finding, a rule is checked again for what has none yet. It is checked this often at most.
MAX_ROUNDS = 20


class RuleSearch:
    """One search for some `requirements`. The methods raise `TooLarge` or `ReplayError`."""

    def __init__(self, outcomes: Outcomes, requirements: Iterable[Requirement]) -> None:
        #: The requirements, each with a key of its own. They keep their labels.
        self.requirements = [_with_key(requirement, number) for number, requirement in enumerate(requirements)]
        self.by_key = {requirement.topic.name: requirement for requirement in self.requirements}
        self.outcomes = outcomes.of(outcomes.net)
        self.outcomes.listed = RequirementList(self.requirements)
        self.outcomes.pruner, self.outcomes.ways = outcomes.pruner, outcomes.ways
        #: The keys of the requirements that were too large.
        self.undecided: list[str] = []

    @cached_property
    def normal(self) -> DeliveryVerdict:
        """Return the verdict of normal operation."""
        return self._survival(DeliveryVerdict(self.outcomes.net)).normally()

    def verdicts(self) -> Iterator[tuple[Scenario, DeliveryVerdict]]:
        """Yield normal operation, and then each failure that may add a violation, with the violations that it adds.

        At the end, raise `TooLarge` if a requirement was undecided in any of them.
        """
        net = self.outcomes.net
        if not self.requirements:
            return
        yield Scenario(net, ()), self.normal
        survival = self._survival(self.normal)
        for scenario in colours_of(net):
            if scenario.failed:
                yield scenario, survival.after_tolerated(scenario, self.requirements)
        if net.topology.tolerate is not None:
            suspects = Suspects(self.outcomes, SuspectCriteria(self.requirements, self.normal, with_cuts=False))
            twins = TwinFailures(self.outcomes, self.requirements)
            for number, scenario in enumerate(filterfalse(twins.try_to_skip, suspects)):
                if number >= MAX_FAILURES:
                    raise TooLarge
                verdict = survival.after_tolerated(scenario, self.requirements)
                suspects.confirm(scenario, violations_of(verdict), self.undecided)
                if not (verdict.violated or self.undecided or scenario.moved.has_takeover):
                    twins.add(scenario)
                yield scenario, verdict
        if self.undecided:
            raise TooLarge

    def _survival(self, normal: DeliveryVerdict) -> Survival:
        survival = Survival(self.outcomes, self.outcomes.pruner, normal, ())
        survival.undecided = self.undecided
        return survival


def in_scenario(drafts: Iterable[Draft], scenario: Scenario) -> Sequence[Draft]:
    """Name the failure in some findings, unless they are about normal operation."""
    return [named(draft, scenario) if scenario.failed else draft for draft in drafts]


def _with_key(requirement: Requirement, number: int) -> Requirement:
    topic = replace(requirement.topic, name=f"{requirement.label} ({number})", stated_filter=requirement.topic.filter)
    return requirement._replace(topic=topic, declared_as=requirement.label)
