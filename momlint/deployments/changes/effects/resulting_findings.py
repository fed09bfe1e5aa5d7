"""Checks the state that a change leaves, and adds the findings that a fresh installation lacks.

The findings of the fresh installation stay, so an old object never hides a mistake in the new files.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from typing import Final

from momlint.base.old_files import is_old
from momlint.base.phrasing import phrase
from momlint.checking.merging import add_supplement, locations_of
from momlint.checking.options import Options
from momlint.checking.pipeline import lint_unit
from momlint.checking.results import FileResult
from momlint.checking.units import units_of
from momlint.deployments.changes.effects.findings import locate
from momlint.deployments.changes.effects.resulting import KeptObject, ResultingState
from momlint.findings import Finding, Related, Severity
from momlint.model.units import Deployment
from momlint.readers.inputs.kinds import IGNORED
from momlint.source.values import Table
from momlint.source.workspace import Workspace

_MAX_CAUSES: Final = 3
_HELP: Final = "follow the help for the old object, and ignore its finding once the object is gone"


@dataclass(frozen=True, slots=True)
class _ResultingOptions(Options):
    """Options under which the readers build the resulting state. They never go to a worker or the cache."""

    kept: Mapping[tuple[str, ...], Table] = field(default_factory=dict)

    def workspace(self, contents: Mapping[str, bytes] | None = None) -> Workspace:
        return Options.workspace(self, contents)._replace(kept=self.kept)


def with_resulting_state(
    results: Sequence[FileResult], state: ResultingState, kinds: Mapping[str, str], options: Options
) -> list[FileResult]:
    """Return the results with the findings of the resulting state. `kinds` has the inputs of the run.

    The inputs are grouped again, because a link that is left behind can join two deployments.
    """
    extended = [*results]
    settings = {setting.name: getattr(options, setting.name) for setting in fields(options)}
    options = replace(_ResultingOptions(**settings), kept=state.kept, certificate_folder=None, finds_corrections=False)
    for unit in units_of([file for file, kind in kinds.items() if kind != IGNORED], options.workspace(), kinds):
        if not isinstance(unit, Deployment):
            continue
        files = {file for file in unit.files if not is_old(file)}
        if unit.timed_out is not None:
            extended.append(lint_unit(unit, options))
        elif objects := [kept for kept in state.objects if kept.project in files]:
            _add(extended, lint_unit(unit, options), files, objects)
    return extended


def _add(results: list[FileResult], resulting: FileResult, files: set[str], objects: Sequence[KeptObject]) -> None:
    """Add the new findings of one deployment to the result that has the most similar files."""
    overlapping = [number for number, result in enumerate(results) if not files.isdisjoint(result.inputs)]
    if resulting.failure is not None or not overlapping:
        results.append(FileResult(failure=resulting.failure))
        return
    known = {key for number in overlapping for finding in results[number].findings for key in _identities(finding)}
    added = [
        finding
        for finding in resulting.findings
        if finding.severity is not Severity.NOTE and known.isdisjoint(_identities(finding))
    ]
    if not added:
        return
    nearest = min(overlapping, key=lambda number: _distance(results[number], resulting))
    fresh = results[nearest]
    violated = {entry.id: entry for entry in resulting.proof.requirements if entry.violated}
    requirements = tuple(violated.get(entry.id, entry) for entry in fresh.proof.requirements)
    merged = replace(
        fresh,
        findings=[],
        summary=replace(fresh.summary),
        proof=replace(fresh.proof, requirements=requirements),
        sources=fresh.sources | {file: lines for file, lines in resulting.sources.items() if lines},
    )
    add_supplement(merged, replace(resulting, findings=added), known=())
    merged.findings = [*fresh.findings, *(_attributed(finding, objects) for finding in added)]
    results[nearest] = merged


def _identities(finding: Finding) -> Iterator[Hashable]:
    yield finding.severity, finding.code, finding.message
    yield from ((finding.severity, *location) for location in locations_of(finding))


def _distance(fresh: FileResult, resulting: FileResult) -> tuple[bool, int, int]:
    missing = {entry.id for entry in resulting.proof.requirements} - {entry.id for entry in fresh.proof.requirements}
    return fresh.is_supplement, len(missing), len(set(fresh.inputs) ^ set(resulting.inputs))


def _attributed(finding: Finding, objects: Sequence[KeptObject]) -> Finding:
    """Name the old objects behind a finding, and move it from an old value to the edit that has no effect."""
    places = [Related(finding.file, finding.span, ""), *finding.related, *finding.steps]
    lines = {(place.file, place.span.start.line) for place in places}
    touched = [kept for kept in objects if not kept.lines.isdisjoint(lines)]
    causes = {kept.title: kept for kept in touched or [kept for kept in objects if kept.change] or objects}
    titles = [*causes][:_MAX_CAUSES]
    if len(titles) == len(causes) and (touched or len(causes) == 1):
        message = phrase("caused-by-old-object", fault=finding.phrase, objects=" and ".join(titles))
    else:
        message = phrase("caused-by-old-objects", fault=finding.phrase)
    old_places = [
        Related(causes[title].at.source.file, causes[title].at.span, f"{title} stays as it is here") for title in titles
    ]
    change = causes[titles[0]].change
    if is_old(finding.file) and change is not None and change.new is not None:
        file, span = locate(change)
        finding = replace(finding, file=file, span=span, label="this edit does not take effect")
    return replace(
        finding,
        message=message,
        help=_HELP,
        related=(*old_places, *finding.related),
        anchor=None,
        repair=None,
        fix=None,
        causes=(),
        cause=None,
    )
