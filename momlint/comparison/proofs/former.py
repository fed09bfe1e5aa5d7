"""Checks a topology file of the base revision, with its own deployment and its own settings."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import cache, cached_property, partial
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.errors import UsageError
from momlint.comparison.opened_files import OpenedFiles
from momlint.findings import Severity
from momlint.findings.meaning import FindingRole
from momlint.findings.verdict import Status, Verdict
from momlint.lint.failures import guarded
from momlint.lint.merging import verdict_alone
from momlint.lint.options import Options
from momlint.lint.pipeline import analyse_and_adjust
from momlint.lint.results import FileResult
from momlint.model.opened import Opened
from momlint.model.units import Deployment, Unit, first_file
from momlint.readers.inputs.kinds import TOPOLOGY
from momlint.revisions.affected import names_in
from momlint.revisions.base_copy import BaseCopy
from momlint.units.listing import units_of

if TYPE_CHECKING:
    from momlint.lint.trials.narrowing import Narrowing


class FormerProof(NamedTuple):
    """The result of a topology file in the base, and what was read, unless that has failed."""

    result: FileResult
    verdict: Verdict
    opened: Opened | None = None

    @property
    def brokers(self) -> set[str]:
        """Return the ids of the configured brokers."""
        parts = self.opened.joined.values() if self.opened else ()
        return {broker.id for part in parts for broker in part.network.brokers.values()}

    @property
    def obstacle(self) -> str:
        """Return why the base shows nothing about the change, or an empty string."""
        if self.verdict.status is Status.UNDECIDED:
            return "its check is undecided"
        unread = (finding for finding in self.result.findings if finding.meaning.role is FindingRole.UNREAD)
        has_input_error = any(finding.severity is Severity.ERROR and not finding.is_hidden for finding in unread)
        return "it cannot be read" if self.result.failure or has_input_error else ""


class FormerProofs:
    """The topology files of a base. With `has_other_settings`, the change edits the settings file."""

    def __init__(self, base: BaseCopy, options: Options, files: OpenedFiles, *, has_other_settings: bool) -> None:
        self._files = OpenedFiles() if has_other_settings else files
        self._base, self._run_options, self._has_other_settings = base, options, has_other_settings
        self.units = cache(self._units)
        self._checked: dict[int, tuple[Unit, FormerProof]] = {}

    @cached_property
    def _options(self) -> Options:
        """Return the options for the base. Raise `UsageError` if its settings are invalid."""
        workspace = self._base.with_own_settings() if self._has_other_settings else self._base.workspace
        return replace(
            self._run_options,
            base=self._base.mirrored(self._run_options.base),
            root=workspace.root,
            folders=workspace.folders,
            values=workspace.values,
            variables=workspace.variables,
            exclude=workspace.exclude,
            images=workspace.images,
            sections=(),
            finds_corrections=False,
            finds_root_causes=False,
        )

    def _units(self, topology_file: str) -> list[Unit]:
        """Return the topology file itself, or the deployments that it names. Raise `UsageError` as `_options` does."""
        workspace = self._options.workspace()
        with self._base.entered():
            return units_of([topology_file], workspace, {topology_file: TOPOLOGY})

    def files_of(self, unit: Unit) -> set[str]:
        """Return the files that one of the `units` reads."""
        with self._base.entered():
            return names_in(unit, self._options.workspace())

    def checked(self, unit: Unit) -> FormerProof:
        """Check one of the `units`, or return its earlier result."""
        if id(unit) not in self._checked:
            self._checked[id(unit)] = unit, self._proof_of(unit)
        return self._checked[id(unit)][1]

    def _proof_of(self, unit: Unit) -> FormerProof:
        read: list[Opened] = []
        with self._base.entered():
            try:
                result = guarded(partial(self._check, unit, read), first_file(unit), self._options)
            except UsageError as error:
                result = FileResult(failure=str(error))
            return FormerProof(result, verdict_alone(result, self._options), read[0] if read else None)

    def checked_in_part(self, unit: Unit, narrowing: Narrowing) -> FormerProof | None:
        """Like `checked`, but repeat only the topics that the change can affect. Return None if that is impossible.

        The result has no notes, and the other requirements have their locations in the work tree.
        """
        from momlint.lint.trials.outcome import Outcome

        opened = self._files.known(unit)
        part = None if opened is None else narrowing.part_of(opened)
        # The claims of the base are those of the run only if `topics` is the same.
        if opened is None or part is None or part.has_edited_topics:
            return None

        def check(version: Opened) -> Outcome:
            return Outcome.of(analyse_and_adjust(version, replace(self._options, engine="graph")), version)

        with self._base.entered():
            outcome = narrowing.outcome(opened, check, needs_locations=True)
            if outcome is None or not outcome.is_decided:
                return None
            return FormerProof(outcome.result, verdict_alone(outcome.result, self._options), opened)

    def _check(self, unit: Unit, read: list[Opened]) -> FileResult:
        opened = self._files.open(unit, self._options)
        read.append(opened)
        # The solver would mostly just confirm the result.
        result = analyse_and_adjust(opened, replace(self._options, engine="graph"))
        return analyse_and_adjust(opened, self._options) if result.summary.undecided else result


def topology_file_of(unit: Unit) -> str | None:
    """Return the topology file that states the requirements of a unit, if it has one."""
    if isinstance(unit, str):
        return unit
    return None if unit.described_by is None or unit.is_supplement else unit.described_by.file


def predecessor(unit: Unit, formers: Sequence[Unit]) -> Unit | None:
    """Return the unit of the base with the same deployment. Each document of a topology file can name another."""
    if len(formers) == 1:
        return formers[0]
    if isinstance(unit, str) or unit.described_by is None:
        return None
    deployments = [former for former in formers if isinstance(former, Deployment)]
    namesakes = [former for former in deployments if former.name == unit.name] or deployments
    if len(namesakes) == 1:
        return namesakes[0]
    for former in namesakes:
        if former.described_by is not None and former.described_by.number == unit.described_by.number:
            return former
    return None
