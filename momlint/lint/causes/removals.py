"""Tries the repair that a loop or a duplicate carries against the requirements that go beyond delivery.

The search for that repair keeps every delivery of normal operation. Only a whole check shows whether ``tolerate``,
``durable``, a budget, a specification or a custom rule needs a link.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.analysers.answers import has_budget
from momlint.base.phrasing import joined
from momlint.findings import Finding, RepairEdit, Severity, plainest_first
from momlint.findings.root_causes import RootCause
from momlint.lint.causes.replays import EditChecks
from momlint.lint.trials.comparison import Comparison
from momlint.lint.trials.outcome import Outcome
from momlint.model.facts.forwarding import implements_key

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Link, Topology

_MAX_INSTRUCTIONS = 4


class Removal:
    """The repairs of some findings, all made together. `after` is None if the budget has allowed no check."""

    def __init__(self, topology: Topology, findings: Sequence[Finding], checks: EditChecks, before: Outcome) -> None:
        self._topology = topology
        self._repairs = {
            finding: finding.repair.edits for finding in findings if finding.repair and finding.repair.edits
        }
        self._edits = list(dict.fromkeys(edit for edits in self._repairs.values() for edit in edits))
        self._checks = checks
        self._before = before
        self.after: Outcome | None = None

    @property
    def is_available(self) -> bool:
        """Return whether a finding has a repair."""
        return bool(self._edits)

    def is_safe(self) -> bool:
        """Return whether the repairs break no requirement. Delivery in normal operation needs no check."""
        topology = self._topology
        asks_more = any(has_budget(topic) or topic.durable for topic in topology.topics) or self._checks.has_policies
        if not (topology.tolerate or topology.colours_declared or topology.specs or asks_more):
            return True
        if self.after is None:
            links = [_edited(link, self._edits, topology) for link in topology.links]
            self.after = self._checks.of_topology(replace(topology, links=links))
        return self.after is not None and self.after.is_decided and self._objection() is None

    def _objection(self) -> Finding | None:
        """Return a requirement that fails only after the repairs."""
        assert self.after is not None
        new = self.after.compared_with(self._before).added
        broken = [finding for finding in new if _breaks_requirement(finding)]
        return next(iter(plainest_first(finding for finding in broken if not finding.meaning.is_about_repeats)), None)

    def _missing_key(self) -> str:
        """Return a further clause for a help if only some links have ``deduplicated``."""
        is_mixed = len({bool(link.deduplicated) for link in self._topology.links}) > 1
        if not (is_mixed and implements_key(self._topology.product, "deduplicated")):
            return ""
        return "; only some links have `deduplicated: true`, so check whether the others lack it"

    def reworded(self, findings: Mapping[int, Finding]) -> dict[int, Finding]:
        """Return the findings whose advice the check has confirmed or refuted, by the same index."""
        if self.after is None or not self.after.is_decided:
            return {}
        objection, changed = self._objection(), {}
        for index, finding in findings.items():
            if finding not in self._repairs:
                continue
            instructions = _instructions(self._repairs[finding])
            if objection is None:
                changed[index] = replace(finding, help=f"{instructions}; that breaks no requirement")
            else:
                help_ = f"no safe fix was found; to {instructions} would cause {objection.code}: {objection.message}"
                changed[index] = replace(finding, help=help_ + self._missing_key())
        if objection is None:
            removed = set(Comparison(list(findings.values()), self.after.faults).removed)
            gone = [index for index, finding in findings.items() if finding in removed]
            if len(gone) > 1:
                cause = RootCause(None, f"{_instructions(self._edits)}; that breaks no requirement")
                changed |= {index: replace(changed.get(index, findings[index]), root_cause=cause) for index in gone}
        return changed


def _breaks_requirement(finding: Finding) -> bool:
    """Return whether a new finding loses a proof. That of a custom rule is an error, but leaves the verdict."""
    return finding.severity is Severity.ERROR or (finding.meaning.affects_verdict and finding.code != "MOM805")


def _instructions(edits: Sequence[RepairEdit]) -> str:
    texts = list(dict.fromkeys(edit.text for edit in edits))
    if len(texts) > _MAX_INSTRUCTIONS:
        texts[_MAX_INSTRUCTIONS:] = [f"make {len(texts) - _MAX_INSTRUCTIONS:,} more such edits"]
    return joined(texts)


def _edited(link: Link, edits: Sequence[RepairEdit], topology: Topology) -> Link:
    """Return a link after the edits. A removed one forwards nothing, so that the others keep their indices."""
    for edit in edits:
        is_own = edit.place == link.place
        if edit.act == "limit" and is_own:
            link = replace(link, max_hops=edit.hops, counter=edit.counter or link.counter)
        elif edit.act == "disconnect" and (is_own or _shares_connection(link, edit, topology)):
            link = replace(link, filters=())
        elif edit.act == "remove_forwarding" and is_own:
            link = _without_direction(link, edit.outward)
        elif edit.act == "remove_forwarding" and link.filters:
            link = replace(link, filters=tuple(entry for entry in link.filters if entry.place != edit.place))
    return link


def _shares_connection(link: Link, edit: RepairEdit, topology: Topology) -> bool:
    if link.connection is None:
        return False
    return any(other.place == edit.place and other.connection == link.connection for other in topology.links)


def _without_direction(link: Link, outward: bool | None) -> Link:
    if outward is None or link.one_way:
        return replace(link, filters=())
    if not outward:
        return replace(link, one_way=True)
    latency = link.latency_ms if link.latency_ms_back is None else link.latency_ms_back
    return replace(link, tail=link.head, head=link.tail, one_way=True, latency_ms=latency)
