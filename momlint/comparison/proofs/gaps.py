"""Decides which gaps lie in a broker, link or file that the proof of the base used.

Any gap withholds a proof, because unread input may add a link. But a change may add an unrelated chart or an unread
service without failing.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection
from functools import cached_property

from momlint.comparison.proofs.former import FormerProof
from momlint.findings import Problem, Span
from momlint.findings.census import WorkloadOutcome
from momlint.lint.opening import open_input
from momlint.lint.options import Options
from momlint.lint.pipeline import ALONE
from momlint.lint.results import FileResult
from momlint.model.opened import real_location
from momlint.model.units import Unit
from momlint.revisions.changed_texts import ChangedTexts
from momlint.revisions.edited_files import relative_name

_FULLY_READ = (WorkloadOutcome.CHECKED, WorkloadOutcome.EXTERNAL)


class GapsInProof:
    """The gaps of a `unit` with its `result`. The `former` proof has read the `used_files`."""

    def __init__(
        self,
        unit: Unit,
        result: FileResult,
        former: FormerProof,
        used_files: Collection[str],
        texts: ChangedTexts,
        options: Options,
    ) -> None:
        self._unit, self._result, self._former = unit, result, former
        self._used_files, self._texts, self._options = used_files, texts, options

    def found(self) -> list[Problem]:
        """Return the gaps that the base lacks, and that concern a part of its proof."""
        old_gaps = {(gap.code, gap.message) for gap in self._former.result.proof.gaps}
        new_gaps = [gap for gap in self._result.proof.gaps if (gap.code, gap.message) not in old_gaps]
        return [gap for gap in new_gaps if isinstance(self._unit, str) or self._is_in_proof(gap)]

    def _is_in_proof(self, gap: Problem) -> bool:
        owners = self._owners.get((gap.file, gap.span), set())
        if not owners.isdisjoint(self._former.brokers) or (not owners and self._has_less_read_workload):
            return True
        file = relative_name(gap.file or "")
        if self._texts.former_name(file) not in self._used_files:
            return False
        additions = [hunk.lines for hunk in self._texts.hunks(file) if not hunk.text]
        return not any(gap.span.start.line - 1 in lines for lines in additions)

    @cached_property
    def _owners(self) -> dict[tuple[str | None, Span], set[str]]:
        """Return the ids of the brokers that have a problem at each location."""
        opened = open_input(self._unit, self._options, ALONE)
        owners: dict[tuple[str | None, Span], set[str]] = defaultdict(set)
        for part in opened.joined.values():
            for broker in part.network.brokers.values():
                for problem in broker.problems:
                    owners[real_location(opened, problem.file or opened.source.file, problem.span)].add(broker.id)
        return owners

    @cached_property
    def _has_less_read_workload(self) -> bool:
        """Return whether a broker or a client was read in full in the base, and no longer is."""
        read = {(entry.role, entry.name) for entry in self._former.result.census if entry.outcome in _FULLY_READ}
        less_read = {(entry.role, entry.name) for entry in self._result.census if entry.outcome not in _FULLY_READ}
        return not read.isdisjoint(less_read)
