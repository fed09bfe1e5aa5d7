"""Finds the faults that have grown under a suppression of the base.

A comment cannot say which topics and routes it accepts, so the finding of the base does:

    -  - {from: plant, to: cloud, topics: [plant/debug]}  # momlint: ignore[MOM819]
    +  - {from: plant, to: cloud, topics: ["plant/#"]}  # momlint: ignore[MOM819]

The two findings are compared as with a baseline. A suppression that the change adds or rewords accepts any fault.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.checking.suppressions import FindingFilter, comments_on, with_severity
from momlint.checking.verdict import enforced_severities
from momlint.comparison.proofs.verdicts import PROOF_LOST
from momlint.comparison.renames import Renames, successors_of
from momlint.findings import Finding, Problem, Severity, Span
from momlint.findings.catalogue import selector_of
from momlint.findings.masking import unmasked
from momlint.findings.meaning import FindingRole
from momlint.findings.routes import shows_one_combination
from momlint.findings.shown_faults import ShownFaults, faults_of

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.checking.results import FileResult
    from momlint.comparison.proofs.routes import Version
    from momlint.comparison.versions import FileVersions

#: The keys of ``data`` that tell findings with the same routes apart. One comment at ``tolerate`` hides every failure.
_SUBJECTS: Final = ("element", "link", "store")
_NOTHING: Final = ShownFaults(frozenset(), {}, details={})
_OF_COMMENT: Final = "undo that, or accept it too: write the reason after the comment, or reword that reason"
_OF_ENTRY: Final = f"undo that, or accept it too: add an `ignore` entry for {PROOF_LOST} in the same change"


class Suppressed(NamedTuple):
    """A finding with topics or routes, and the comments and ``ignore`` entries that hide it or its causes."""

    finding: Finding
    #: The file and line of each comment, by its `_wording`.
    comments: dict[str, tuple[str, int]]
    entries: frozenset[str]

    @classmethod
    def of(cls, result: FileResult, options: Options) -> list[Suppressed]:
        """Return the suppressed findings of a result, unless the settings or the baseline hide them too."""
        selection = FindingFilter(options, result.suppressions)
        by_location = {(finding.code, finding.file, finding.span): finding for finding in result.findings}
        suppressed = []
        for finding in result.findings:
            causes = [by_location[cause] for cause in finding.causes if cause in by_location]
            hidden = [finding, *causes] if all(map(selection.hides, causes)) else [finding]
            places = [(file, span) for other in hidden for file, span, _ in comments_on(other, selection)]
            entries = frozenset(entry for other in hidden for entry in other.ignored_by)
            if not (places or entries) or not options.selects_in(finding.file, selector_of(finding)):
                continue
            if (finding.affected or finding.faults) and not options.baseline.knows(finding.file, finding):
                comments = {_wording(result, file, span): (file, span.start.line) for file, span in places}
                suppressed.append(cls(finding, comments, entries))
        return suppressed


def wider_faults(
    suppressed: Sequence[Suppressed], old: Version, new: Version, versions: FileVersions, options: Options
) -> Iterator[Problem]:
    """Yield MOM858 for each suppression that hides more in the `new` version than in the `old` one."""
    renames = [*_renames(old, new)]
    accepted = _accepted(old.result, renames)
    old_comments, new_comments = _comments(old.result), _comments(new.result)
    old_entries = {entry for finding in old.result.findings for entry in finding.ignored_by}
    enforced = enforced_severities(new.result, options)
    reported: set[object] = set()
    for finding, comments, entries in suppressed:
        # A comment that has only moved has another place, but is no more frequent than before.
        added = (wording for wording in comments if new_comments[wording] > old_comments[wording])
        is_new = any(not old_comments[wording] or versions.is_new_comment(*comments[wording]) for wording in added)
        severity = enforced.get(finding, finding.severity)
        severity = with_severity(replace(finding, severity=severity), options.severities).severity
        if finding.meaning.role is FindingRole.GAP:
            severity = Severity.ERROR  # The change adds a requirement that cannot be proved.
        # A latent fault grows if a route is no longer required. Such advice concerns no proof.
        is_advice = severity is Severity.NOTE or (severity is Severity.WARNING and not finding.meaning.affects_verdict)
        shown = faults_of(finding)
        if is_new or not entries <= old_entries or is_advice or shown is None:
            continue
        fault = shown.first_beyond(accepted.get(_subject(finding, ()), _NOTHING))
        if fault is not None and (place := (finding.file, finding.span)) not in reported:
            reported.add(place)
            yield Problem(
                PROOF_LOST,
                finding.span,
                phrase("suppressed-fault-widened", code=finding.code, fault=fault),
                f"{finding.message}; {_OF_COMMENT if comments else _OF_ENTRY}",
                file=finding.file,
                label="the suppressed fault has grown",
                severity=severity,
            )


def _accepted(former: FileResult, renames: Sequence[Renames]) -> dict[Hashable, ShownFaults]:
    """Return the faults of the base by their `_subject`, under the new names of the brokers."""
    accepted: dict[Hashable, ShownFaults] = {}
    for finding in former.findings:
        if (shown := faults_of(finding)) is not None:
            recorded, subject = shown.recorded(), _subject(finding, renames)
            for rename in renames:
                recorded = recorded.renamed(rename.names)
            accepted[subject] = accepted.get(subject, _NOTHING).joined(recorded)
    return accepted


def _subject(finding: Finding, renames: Sequence[Renames]) -> Hashable:
    names = [str(finding.data.get(key, "")) for key in _SUBJECTS]
    if not shows_one_combination(finding.data):
        names.append(str(finding.data.get("elements", "")))
    for rename in renames:
        names = [*map(rename.in_text, names)]
    return finding.code, *names


def _renames(old: Version, new: Version) -> Iterator[Renames]:
    for loaded in old.opened.topologies:
        if loaded.topology is not None:
            successors = (successor.topology for successor in successors_of(loaded, new.opened.topologies))
            yield Renames(loaded.topology, [*filter(None, successors)])


def _comments(result: FileResult) -> Counter[str]:
    """Count the suppression comments of a result by their wording."""
    places = {(file, span) for file, comments in result.suppressions.items() for _, _, span in comments}
    return Counter(_wording(result, file, span) for file, span in places)


def _wording(result: FileResult, file: str, span: Span) -> str:
    """Return a comment with the reason that follows it, without white space."""
    lines = unmasked(result.sources.get(file, ()))[span.start.line - 1 : span.start.line]
    return "".join("".join(lines)[span.start.column - 1 :].split())
