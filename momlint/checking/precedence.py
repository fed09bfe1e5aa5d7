"""Drops each finding that another finding about the same subject supersedes.

A rule's ``yields_to`` lists the rules that supersede it, and `Draft.about` lists a finding's subjects, such as routes
or hops. Suppose that rule B yields to rule A. If A reports a route, `settle` drops the finding of B about that route,
and keeps those of B about other routes.

Only a reported finding supersedes others, so suppressing it reveals the next one. The only cycles in the
rules' files are among MOM302, MOM303 and MOM403, where the earliest failure scenario decides.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial

from momlint.base.errors import InternalError, ReplayError
from momlint.findings import Draft, Finding, Subject

#: Maps a rule code to the codes that supersede it, each with the kinds of subject to which that applies.
Yields = Callable[[str], Mapping[str, frozenset[str]]]


def settle(
    candidates: Iterable[CandidateFinding], yields: Yields, failed: Callable[[str, ReplayError], None]
) -> list[Draft]:
    """Return the findings that no other finding supersedes, in order of precedence.

    If two rules supersede each other, the lower `Draft.rank` wins, and then the lower code. A draft is dropped if all
    its subjects are already reported. A draft with `Draft.without` is reduced to its remaining subjects instead. If
    that raises `ReplayError`, the draft is dropped and `failed` is called with its code.

    Raises `InternalError` if the rules' precedence has a cycle.
    """
    ordered = list(candidates)
    level = _levels({candidate.draft.code for candidate in ordered}, yields)
    ordered.sort(key=lambda candidate: (level[candidate.draft.code], candidate.draft.rank, candidate.draft.code))
    reported: dict[str, set[Subject]] = {}
    kept: list[Draft] = []
    for candidate in ordered:
        superseding = [
            (kinds, reported[code]) for code, kinds in yields(candidate.draft.code).items() if code in reported
        ]
        try:
            draft = (
                _remainder(candidate.draft, partial(_is_superseded, superseding)) if superseding else candidate.draft
            )
        except ReplayError as error:
            failed(candidate.draft.code, error)
            continue
        if draft is None:
            continue
        kept.append(draft)
        if candidate.is_reported:
            reported.setdefault(draft.code, set()).update(*draft.about)
    return kept


@dataclass(frozen=True, slots=True)
class CandidateFinding:
    """A draft finding of a selected rule. `is_reported` is False if the finding is suppressed at its location."""

    draft: Draft
    is_reported: bool


def without_superseded(findings: Sequence[Finding], yields: Yields, hides: Callable[[Finding], bool]) -> list[Finding]:
    """Drop each finding of a product reader that a reported finding at the same ``setting`` supersedes.

    `settle` does not see these findings, because they have no drafts.
    """
    reported = {(finding.code, finding.file, finding.span) for finding in findings if not hides(finding)}

    def is_superseded(finding: Finding) -> bool:
        codes = (code for code, kinds in yields(finding.code).items() if "setting" in kinds)
        return any((code, finding.file, finding.span) in reported for code in codes)

    return [finding for finding in findings if not is_superseded(finding)]


def _is_superseded(superseding: Iterable[tuple[frozenset[str], set[Subject]]], subject: Subject) -> bool:
    """Return whether a rule with higher precedence has already reported the same route, hop or other subject."""
    return any(subject[0] in kinds and subject in subjects for kinds, subjects in superseding)


def _remainder(draft: Draft, is_superseded: Callable[[Subject], bool]) -> Draft | None:
    """Return what is left of a draft, or None. Each item of `Draft.about` has all the names of one subject."""
    if draft.without is not None:
        return draft.without(is_superseded)
    if draft.about and all(any(map(is_superseded, names)) for names in draft.about):
        return None
    return draft


def _levels(codes: set[str], yields: Yields) -> dict[str, int]:
    """Map each code to the length of its longest chain of superseding rules. Mutual pairs share a level."""
    yielding_to = {code: codes.intersection(yields(code)) for code in codes}
    peers = {code: {other for other in yielding_to[code] if code in yielding_to[other]} for code in codes}
    known: dict[str, int] = {}

    def level(code: str, path: tuple[str, ...]) -> int:
        if code in path:
            raise InternalError(f"rule precedence has a cycle: {', '.join((*path, code))}")
        if code not in known:
            first = yielding_to[code].union(*(yielding_to[peer] for peer in peers[code])) - peers[code] - {code}
            known[code] = 1 + max((level(other, (*path, code)) for other in first), default=-1)
        return known[code]

    return {code: level(code, ()) for code in codes}


def identity_of(finding: Finding) -> Hashable:
    """Identify a finding, whichever severity the settings give it."""
    return finding.code, finding.file, finding.span, finding.message
