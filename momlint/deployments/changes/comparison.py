"""Offers the rules about changes to `momlint.comparison.comparing`, which calls these methods in their order here."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING

from momlint.checking.options import Options
from momlint.checking.results import FileResult, add_problem, guarded
from momlint.deployments.changes.connections.check import ConnectionCheck
from momlint.deployments.changes.renames.check import RenameCheck
from momlint.findings import Finding, Proof
from momlint.findings.verdict import BASE_RUNS

if TYPE_CHECKING:
    from momlint.checking.base_revision import BaseCopy, ComparisonArguments
    from momlint.deployments.changes.effects.check import ChangeEffects
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.units import Unit
    from momlint.source.decoding import Text
    from momlint.source.revisions.git import EditedFiles


class DeploymentChanges:
    """What one change does to the deployments. `read` returns the text of a file in either revision.

    `kinds` and `units` are the inputs of the work tree, and `used` has the files that they read.
    """

    def __init__(
        self,
        edited: EditedFiles,
        arguments: ComparisonArguments,
        read: Callable[[str], Text | None],
        options: Options,
        *,
        kinds: Mapping[str, str],
        units: Sequence[Unit],
        used: set[str],
    ) -> None:
        self._edited, self._first_path, self._options = edited, arguments.paths[0], options
        self._kinds, self._units = kinds, units
        self._renames = RenameCheck(edited, arguments, used, read, options)
        self._connections = ConnectionCheck(self._renames, kinds, options)
        self._base: BaseCopy | None = None
        self._effects: ChangeEffects | None = None

    @property
    def old_units(self) -> Sequence[Unit]:
        """Return the units of the base that the change touches, once `find_effects` has run."""
        return self._effects.old_units if self._effects else ()

    @property
    def new_units(self) -> Sequence[Unit]:
        """Return the units of the work tree that the change touches, once `find_effects` has run."""
        return self._effects.new_units if self._effects else ()

    def edits_name_or_address(self) -> bool:
        """Return whether the change may break a connection, even if no deployment reads its files."""
        return bool(self._renames.replacements) or self._connections.edits_address

    def find_effects(self, base: BaseCopy, relevant: set[str]) -> FileResult:
        """Find what applying the `relevant` edited files does to the stores and brokers of the base."""
        from momlint.deployments.changes.effects import check as effects

        options = self._options
        if base.workspace.variables != options.variables:  # Any input may use a value of ``--var-file``.
            relevant = relevant.union(self._kinds)
        self._base = base
        self._effects = effects.ChangeEffects(base, relevant, self._kinds, self._units, options.workspace())
        self._effects.compare()
        return FileResult()

    def report_effects(
        self, designs: Iterable[tuple[Sequence[LoadedTopology], Sequence[LoadedTopology]]]
    ) -> FileResult:
        """Report those effects, and the effects of the edited `designs`, which has both revisions of each file."""
        result = FileResult()
        if self._effects is not None:
            for problem in self._effects.problems(designs):
                add_problem(result, problem, self._first_path, self._options)
        return result

    def find_breaks(self, base: BaseCopy | None, results: Sequence[FileResult]) -> list[FileResult]:
        """Report the names that only one side replaces, and the addresses that no longer reach their brokers."""
        checks = partial(self._renames.check, self._units, results), partial(self._connections.check, base)
        return [guarded(check, self._first_path, self._options) for check in checks]

    def find_regressions(self, results: Sequence[FileResult], reported: Sequence[Finding]) -> FileResult:
        """Report what worked in the `old_units` and no longer does, unless it is `reported` already."""
        from momlint.deployments.changes.regressions import Revisions, TouchedDeployments, find_regressions

        assert self._base is not None
        new = TouchedDeployments(self.new_units, self._kinds, self._options.workspace())
        revisions = Revisions(self._base, self.old_units, new, {*self._edited.paths}, self._options)
        return find_regressions(revisions, results, reported, self._options)

    def without_repeats(self, own: Sequence[Finding], results: Sequence[FileResult]) -> list[Finding]:
        """Drop the `own` findings whose connection another rule reports."""
        return self._connections.without_repeats(own, results)

    def proof(self, own: Sequence[Finding]) -> Proof:
        """Count the edits that were judged, and those that the `own` findings name as not compared."""
        return Proof(
            assumed={BASE_RUNS: 0},
            judged_edits=self._effects.judged_edits if self._effects else 0,
            unchecked_edits=_count_unchecked(own),
            lost_clients=sum(map(_is_lost_client, own)),
        )

    def apply_new_ignores(self, result: FileResult) -> None:
        """Remove the findings that an added ``ignore`` entry accepts."""
        if self._effects is not None:
            self._effects.apply_new_ignores(result)

    def with_resulting_state(self, results: list[FileResult], reported: Sequence[Finding]) -> list[FileResult]:
        """Add the findings of the state that the `reported` effects leave."""
        if self._effects is None:
            return results
        return self._effects.with_resulting_state(results, reported, self._options)


def _count_unchecked(findings: Iterable[Finding]) -> int:
    """Count the edits that notes name as not compared. A note without fields is about one object or input."""
    notes = (finding for finding in findings if finding.code == "MOM848" and not _is_lost_client(finding))
    named = (finding.data.get("fields") for finding in notes)
    return sum(len(fields) if isinstance(fields, tuple) else 1 for fields in named)


def _is_lost_client(finding: Finding) -> bool:
    return finding.reason == "client-no-longer-checked"
