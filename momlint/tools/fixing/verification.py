"""Compare the findings before and after an edit to decide whether it is an acceptable fix."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from fractions import Fraction

from momlint.findings import OWN_FAULT, Finding, Severity

#: A fix may leave an ignore comment unused. Such comments are removed last.
UNUSED_SUPPRESSIONS = ("MOM109",)
#: Missing delivery, single point of failure, and suspicious topic rewrite.
_UNDELIVERED, SINGLE_POINT_OF_FAILURE, _MISDIRECTED = "MOM803", "MOM501", "MOM812"
#: The rules for broker configuration that momlint could not evaluate.
_NOT_UNDERSTOOD = ("MOM814", "MOM815", "MOM816")


def identity(finding: Finding) -> tuple[object, ...]:
    """Return a key that identifies a finding even if its line moves."""
    data, file = finding.data, finding.stable_location[0]
    if "broker" in data:
        return finding.code, file, data["broker"], data.get("via"), data.get("destinations"), data.get("colour")
    if "topic" in data:
        return finding.code, file, data["topic"]
    return finding.code, file, finding.message


def _weight(finding: Finding) -> tuple[int, Fraction]:
    """Return a finding's impact: the number of affected broker pairs and the amount of budget used."""
    takes = [Fraction(str(value)) for name, value in finding.data.items() if name.startswith("takes_")]
    return finding.affected.pairs if finding.affected is not None else 0, max(takes, default=Fraction(0))


def is_advisory(finding: Finding) -> bool:
    """Return whether a finding is an advisory note on a conventional topic rewrite, which needs no fix."""
    return finding.code == _MISDIRECTED and finding.severity is Severity.NOTE


def is_no_worse(before: Iterable[Finding], after: Iterable[Finding], ignored: Sequence[str] = ()) -> bool:
    """Return whether no finding is new or has more impact, ignoring the codes in `ignored`."""
    return first_regression(before, after, ignored) is None


def first_regression(before: Iterable[Finding], after: Iterable[Finding], ignored: Sequence[str]) -> Finding | None:
    """Return the first finding that is new or has more impact than before."""
    known: dict[tuple[object, ...], list[Finding]] = {}
    for finding in before:
        known.setdefault(identity(finding), []).append(finding)
    for finding in after:
        if finding.code in (OWN_FAULT, "MOM901"):
            return finding
        if finding.code in ignored:
            continue
        same = known.get(identity(finding))
        if not same:
            return finding
        old = same.pop()
        new_weight, old_weight = _weight(finding), _weight(old)
        if new_weight[0] > old_weight[0] or new_weight[1] > old_weight[1] or finding.severity.rank < old.severity.rank:
            return finding
    return None


def ignored_codes(before: Sequence[Finding], after: Sequence[Finding], codes: Sequence[str]) -> tuple[str, ...]:
    """Return the rule codes to ignore in a comparison. A restored delivery may depend on a single link (MOM501)."""
    unreached, now = (sum(finding.code == _UNDELIVERED for finding in findings) for findings in (before, after))
    return (*codes, SINGLE_POINT_OF_FAILURE) if now < unreached else tuple(codes)


def is_better(before: Sequence[Finding], after: Sequence[Finding], ignored: Sequence[str] = ()) -> bool:
    """Return whether a finding is fixed and none is added. New notes are allowed if an error or warning is fixed."""
    ignored = ignored_codes(before, after, ignored)
    if _count_serious(after) < _count_serious(before):
        before, after = ([finding for finding in findings if _is_serious(finding)] for findings in (before, after))
    old, new = (sum(finding.code not in ignored for finding in findings) for findings in (before, after))
    return new < old and is_no_worse(before, after, ignored)


def _count_serious(findings: Iterable[Finding]) -> int:
    return sum(map(_is_serious, findings))


def _is_serious(finding: Finding) -> bool:
    """Return whether a fix must never introduce this finding: an error, a warning or unevaluated input."""
    return finding.severity is not Severity.NOTE or finding.code in _NOT_UNDERSTOOD


def fixed_findings(before: Iterable[Finding], after: Iterable[Finding]) -> list[Finding]:
    """Return the findings of `before` that have no counterpart in `after`."""
    remaining = Counter(map(identity, after))
    fixed = []
    for finding in before:
        if remaining[identity(finding)]:
            remaining[identity(finding)] -= 1
        else:
            fixed.append(finding)
    return fixed


def gone_findings(before: Sequence[Finding], after: Sequence[Finding]) -> list[Finding]:
    """Return the findings to report as fixed. One whose rule now gives another message about its subject remains."""
    reworded = fixed_findings(after, before)
    gone = []
    for finding in fixed_findings(before, after):
        successor = next((other for other in reworded if _has_same_subject(finding, other)), None)
        if successor is None:
            gone.append(finding)
        else:
            reworded.remove(successor)
    return gone


def _has_same_subject(old: Finding, new: Finding) -> bool:
    if (old.code, old.file) != (new.code, new.file):
        return False
    return old.span.start.line == new.span.start.line or (bool(old.data) and old.data == new.data)
