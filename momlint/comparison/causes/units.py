"""Decides what each search for a changed line covers: a unit with a fault, and its files in either revision."""

from __future__ import annotations

import posixpath
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.checking.base_revision import names_in
from momlint.checking.results import FileResult
from momlint.comparison.proofs.check import CheckedUnit, LostProofs, topology_file_of
from momlint.findings import Severity
from momlint.model.units import Deployment, Unit
from momlint.source.revisions.hunks import ChangedTexts
from momlint.source.workspace import Workspace

if TYPE_CHECKING:
    from momlint.comparison.proofs.routes import RouteFindings


class Subject(NamedTuple):
    """A unit with its `result`, and with its result in the base if that was checked.

    A mistake can divide a deployment, so that its topology file no longer finds it. `pieces` has the parts' results.
    """

    unit: Unit
    result: FileResult
    former: FileResult | None
    files: Sequence[str]
    pieces: Sequence[FileResult] = ()
    lost_routes: RouteFindings | None = None

    @property
    def is_deployment(self) -> bool:
        """Return whether it has the configuration of brokers."""
        return bool(self.pieces) or not isinstance(self.unit, str)


def subjects_of(
    checked: Sequence[CheckedUnit],
    proofs: LostProofs,
    old_units: Sequence[Unit],
    texts: ChangedTexts,
    workspace: Workspace,
) -> Iterator[Subject]:
    """Yield the units that have a fault and read an edited file."""
    old_deployments = [unit for unit in old_units if isinstance(unit, Deployment)]
    for unit, result in checked:
        if not _has_fault(result):
            continue
        former, files, pieces = proofs.former_results.get(id(result)), names_in(unit, workspace), []
        former_names = {texts.former_name(file) for file in files}
        deployed = {*former.inputs} if former else set()
        for old in old_deployments:
            if not former_names.isdisjoint([topology_file_of(old)] if isinstance(unit, str) else old.files):
                deployed.update(old.files)
        if isinstance(unit, str):
            folders = {posixpath.dirname(file) for file in deployed}
            nearby = deployed.union(file for file in texts.edited.added if posixpath.dirname(file) in folders)
            for other, piece in checked:
                if isinstance(other, Deployment) and other.described_by is None and not nearby.isdisjoint(other.files):
                    files.update(other.files)
                    pieces.append(piece)
        files.update(deployed, former.sources if former else ())
        if not texts.edited.paths.isdisjoint(files):
            yield Subject(
                unit, result, former, sorted(files & texts.edited.present), pieces, proofs.lost_routes.get(id(result))
            )


def _has_fault(result: FileResult) -> bool:
    """Return whether a result has an error or a warning that is not disabled."""
    return any(finding.severity is not Severity.NOTE and not finding.is_hidden for finding in result.findings)
