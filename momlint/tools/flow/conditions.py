"""List the conditions of each link of a topology, with the line that meets or breaks each.

A *condition* is something that a link needs in order to work, such as a reachable address or a valid login. Its
*standing* is met, assumed or broken. ``inspect``, ``why`` and ``view`` print these lists.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.phrasing import reason_of
from momlint.findings.catalogue import rule_name
from momlint.findings.meaning import LinkEffect
from momlint.findings.verdict import Condition, Standing
from momlint.model.network.faulty_links import FaultyLinks
from momlint.model.network.hops import HopOutcomes, worst
from momlint.model.network.outcomes import ConditionOutcome
from momlint.model.opened import located_gaps, real_location

if TYPE_CHECKING:
    from momlint.model.network.network import Network
    from momlint.model.opened import Opened
    from momlint.model.topology.load import LoadedTopology


class CheckedCondition(NamedTuple):
    """One condition of a link. `reason` is a clause without secrets. `file` is empty if no line decides it."""

    condition: Condition
    standing: Standing
    reason: str
    file: str = ""
    line: int = 0

    @property
    def location(self) -> str:
        """Return ``file:line``, or an empty string."""
        return f"{self.file}:{self.line}" if self.file else ""

    def plain(self) -> dict[str, object]:
        """Return the JSON form."""
        data: dict[str, object] = {"condition": self.condition.value, "state": self.standing.value}
        return data | {"reason": self.reason} | ({"file": self.file, "line": self.line} if self.file else {})


class LinkConditions:
    """The conditions of the links that broker configuration declares in one topology."""

    def __init__(self, opened: Opened, loaded: LoadedTopology) -> None:
        self._opened = opened
        joined = opened.joined.get(loaded.index)
        self._network = None if joined is None else joined.network
        if self._network is not None:
            self._hops = HopOutcomes(self._network)
            self._faulty = FaultyLinks(self._network)
            self._reported = self._reported_faults(self._network)

    def of(self, link_id: str) -> list[CheckedCondition]:
        """Return the conditions of a link in order, without `Condition.FILTER` unless a finding is about that.

        A link of a topology file has none.
        """
        if self._network is None or (link := self._faulty.links.get(link_id)) is None:
            return []
        chain = self._hops.chain(link, with_standbys=self._network.peers.manifest.declares_failures)
        deciding = worst([*chain.values(), *self._reported.get(link_id, ())])
        return [self._located(deciding[condition]) for condition in Condition if condition in deciding]

    def _reported_faults(self, network: Network) -> dict[str, list[ConditionOutcome]]:
        """Return the faults of each link that only one product can have. Their rules name the condition."""
        faults: dict[str, list[ConditionOutcome]] = defaultdict(list)
        for problem in network.problems:
            meaning = rule_name(problem.code).load().meaning(reason_of(problem.message))
            if meaning.link is None or self._faulty.is_judged(problem):
                continue
            standing = Standing.BROKEN if meaning.link is LinkEffect.BROKEN else Standing.ASSUMED
            for link_id, (_, reachable) in self._faulty.remaining(self._faulty.parts_of(problem)).items():
                if not reachable:
                    faults[link_id].append(
                        ConditionOutcome(meaning.condition, standing, problem.message, problem=problem)
                    )
        return faults

    def _located(self, outcome: ConditionOutcome) -> CheckedCondition:
        reason = outcome.reason
        if outcome.problem is not None:
            reason = next(located_gaps(self._opened, [outcome.problem])).message
        if outcome.location is None:
            return CheckedCondition(outcome.condition, outcome.standing, reason)
        file, span = real_location(self._opened, *outcome.location)
        return CheckedCondition(outcome.condition, outcome.standing, reason, file, span.start.line)
