"""Pairs the findings before and after an edit, to show what the edit removes and what it adds.

An edit moves lines, and can change the example in a message. So a finding is recognised by its rule, its file and its
subject. One finding about undelivered messages can split into several, so it is recognised by its routes.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Sequence
from fractions import Fraction
from typing import Final, TypeAlias

from momlint.findings import Finding, Severity
from momlint.findings.meaning import FindingRole
from momlint.findings.wording import without_lines
from momlint.model.topology.written_nodes import requirement_path

UNDELIVERED: Final = "MOM803"
#: The rule, the file and the subject of a finding.
FindingKey: TypeAlias = tuple[Hashable, ...]
#: The publisher, the subscriber and the requirement of an undelivered message, and the name of its failure scenario.
Route: TypeAlias = tuple[Hashable, str | None]


def key_of(finding: Finding) -> FindingKey:
    """Return what identifies a finding after an edit. Several findings about one broker or topic can share it."""
    data, file = finding.data, finding.stable_location[0]
    if "broker" in data:
        return finding.code, file, data["broker"], data.get("via"), data.get("destinations"), data.get("colour")
    if "topic" in data:
        return finding.code, file, data["topic"]
    return finding.code, file, without_lines(finding.message)


def routes_of(finding: Finding) -> list[Route]:
    """Return the routes of an undelivered message, starting with the one that it names. Other findings have none."""
    if finding.code != UNDELIVERED:
        return []
    colour = None if finding.data.get("colour") is None else str(finding.data["colour"])
    routes: list[Route] = []
    for publisher, subscriber, place in finding.undelivered:
        routes.append(((publisher, subscriber, requirement_path(place)), colour))
    return routes or [((finding.reason, *finding.data.items()), colour)]


def undelivered_routes(findings: Iterable[Finding]) -> frozenset[Route]:
    """Return the routes that some findings report as undelivered."""
    return frozenset(route for finding in findings for route in routes_of(finding))


def is_fault(finding: Finding) -> bool:
    """Return whether a finding is an error, a warning, or a note about input that was not checked."""
    return finding.severity is not Severity.NOTE or finding.meaning.role is not FindingRole.FAULT


class Comparison:
    """The difference between the findings of two checks, in their order.

    `removed` has the earlier findings of which nothing remains. `added` has the later findings that are new, more
    severe or affect more, and those that show a check to be undecided or faulty.
    """

    def __init__(self, before: Sequence[Finding], after: Sequence[Finding]) -> None:
        predecessors = _predecessors(before, after)
        remaining = set(predecessors.values())
        lost_before, lost_after = undelivered_routes(before), undelivered_routes(after)
        self.removed: list[Finding] = []
        for index, finding in enumerate(before):
            routes = routes_of(finding)
            if lost_after.isdisjoint(routes) if routes else index not in remaining:
                self.removed.append(finding)
        self.added: list[Finding] = []
        for index, finding in enumerate(after):
            if routes := routes_of(finding):
                is_new = not lost_before.issuperset(routes)
            else:
                is_new = index not in predecessors or _is_worse(finding, before[predecessors[index]])
            if is_new or finding.meaning.role in (FindingRole.UNDECIDED, FindingRole.BUG):
                self.added.append(finding)

    @property
    def is_improvement(self) -> bool:
        """Return whether the edit removes a finding and adds none."""
        return bool(self.removed) and not self.added

    @property
    def fixed(self) -> list[Finding]:
        """Return the removed findings, without those whose rule now says something else about their line or subject."""
        successors, fixed = list(self.added), []
        for finding in self.removed:
            successor = next((other for other in successors if _is_reworded(finding, other)), None)
            if successor is None:
                fixed.append(finding)
            else:
                successors.remove(successor)
        return fixed


def _predecessors(before: Sequence[Finding], after: Sequence[Finding]) -> dict[int, int]:
    """Map the positions of later findings to those of earlier ones. Of several with one key, the closest pair first."""
    likenesses: tuple[Callable[[Finding], Hashable], ...] = (
        lambda finding: (key_of(finding), finding.message, finding.stable_location),
        lambda finding: (key_of(finding), finding.message),
        key_of,
    )
    predecessors: dict[int, int] = {}
    for likeness in likenesses:
        paired = set(predecessors.values())
        unpaired: dict[Hashable, list[int]] = defaultdict(list)
        for index in reversed(range(len(before))):
            if index not in paired:
                unpaired[likeness(before[index])].append(index)
        for index, finding in enumerate(after):
            if index not in predecessors and (alike := unpaired.get(likeness(finding))):
                predecessors[index] = alike.pop()
    return predecessors


def _is_worse(new: Finding, old: Finding) -> bool:
    return new.severity.rank < old.severity.rank or _pairs(new) > _pairs(old) or _budget_used(new) > _budget_used(old)


def _pairs(finding: Finding) -> int:
    return 0 if finding.affected is None else finding.affected.pairs


def _budget_used(finding: Finding) -> Fraction:
    amounts = (Fraction(str(value)) for name, value in finding.data.items() if name.startswith("takes_"))
    return max(amounts, default=Fraction(0))


def _is_reworded(old: Finding, new: Finding) -> bool:
    if (old.code, old.file) != (new.code, new.file):
        return False
    return old.span.start.line == new.span.start.line or (bool(old.data) and old.data == new.data)
