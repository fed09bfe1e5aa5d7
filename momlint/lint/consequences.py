"""Merges a fault with its consequences, so that one wrong line gives one finding.

A client with a wrong port cannot connect (MOM808), and so each of its requirements fails (MOM803). The report keeps the
fault, which lists those requirements. Suppressions, the baseline and the verdict have already seen every finding.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Sequence
from dataclasses import replace
from typing import Final

from momlint.base.phrasing import fields_of, listed
from momlint.findings import Affected, Finding, Related, Severity, Span
from momlint.findings.citations import citation
from momlint.findings.folded import abridged, unabridged
from momlint.findings.meaning import FindingRole
from momlint.findings.verdict import Evidence, Property, Verdict

_OF_HOPS: Final = frozenset({Property.LINKS, Property.CLIENT_ACCESS})
_MISSPELT_KEY: Final = "unknown-setting-ignored"
_UNUSABLE_LOGIN: Final = "login-fits-no-listener"
_SEVERITIES: Final = (Severity.ERROR, Severity.WARNING, Severity.NOTE)
#: A merged finding has at most this many related locations, and names this many clients.
_MAX_RELATED, _MAX_NAMES = 50, 5


def with_consequences_merged(findings: Sequence[Finding]) -> list[Finding]:
    """Return one finding for each cause, in the same order. Its `repeats` holds the others."""
    causes = [_cause(finding, position) for position, finding in enumerate(findings)]
    _join_at_listeners(findings, causes)
    faults: dict[tuple[str, Span], Hashable] = {}
    for finding, cause in zip(findings, causes, strict=True):
        if _stops_hop(finding):
            for copy in (finding, *finding.repeats):
                faults.setdefault(copy.stable_location, cause)
        if finding.reason == "client-near-miss" and finding.related:  # The writer may have the misspelt name.
            faults.setdefault((finding.related[0].file, finding.related[0].span), cause)
    _join_at_grants(findings, causes)
    _join_at_stores(findings, causes)
    _join_at_lost_routes(findings, causes)
    groups: dict[Hashable, list[int]] = defaultdict(list)
    for position, (finding, cause) in enumerate(zip(findings, causes, strict=True)):
        is_consequence = Property.DELIVERY in finding.meaning.refutes and not finding.is_at_cause
        is_ignored = finding.code == "MOM840"  # The default of an ignored key may cause a fault.
        groups[faults.get(finding.stable_location, cause) if is_consequence or is_ignored else cause].append(position)
    _add_lost_tolerance(groups, findings)
    kept = {}
    for positions in groups.values():
        first, *others = sorted(positions, key=lambda position: _rank(findings[position]))
        kept[first] = _merged(findings[first], [findings[position] for position in others])
    return [kept[position] for position in sorted(kept)]


def with_merged_evidence(verdict: Verdict, findings: Sequence[Finding]) -> Verdict:
    """Return a verdict that cites the reported findings in place of their `repeats`."""
    reported = {_evidence(repeat): _evidence(finding) for finding in findings for repeat in finding.repeats}
    if not reported:
        return verdict
    reported |= {evidence: evidence for evidence in map(_evidence, findings)}
    reasons = {citation(repeat): citation(finding) for finding in findings for repeat in finding.repeats}
    reasons |= {reason: reason for reason in map(citation, findings)}

    def cited(evidence: Sequence[Evidence]) -> tuple[Evidence, ...]:
        return tuple(dict.fromkeys(reported.get(entry, entry) for entry in evidence))

    requirements = (
        entry._replace(findings=cited(entry.findings), reason=reasons.get(entry.reason, entry.reason))
        for entry in abridged(verdict.requirements)
    )
    return verdict._replace(
        properties=tuple(entry._replace(findings=cited(entry.findings)) for entry in verdict.properties),
        requirements=unabridged(verdict.requirements, requirements),
    )


def _join_at_grants(findings: Sequence[Finding], causes: list[Hashable]) -> None:
    """Give a requirement that fails at a user's grants the cause of the same client's missing right."""
    missing = {
        (finding.related[0].file, finding.related[0].span, finding.data["client"]): cause
        for finding, cause in zip(findings, causes, strict=True)
        if finding.reason == "client-lacks-right" and finding.related
    }
    for position, finding in enumerate(findings):
        if finding.reason == "required-client-stopped":
            causes[position] = missing.get((finding.file, finding.span, finding.data["client"]), causes[position])


def _join_at_listeners(findings: Sequence[Finding], causes: list[Hashable]) -> None:
    """Give a refused client the cause of its listener, if no user can log in there."""
    unusable = {
        (finding.file, finding.span): cause
        for finding, cause in zip(findings, causes, strict=True)
        if finding.reason == _UNUSABLE_LOGIN and finding.severity is Severity.ERROR
    }
    replacements: dict[Hashable, Hashable] = {}
    for finding, cause in zip(findings, causes, strict=True):
        if finding.reason == "client-refused":
            places = [(finding.file, finding.span), *((other.file, other.span) for other in finding.related)]
            for place in filter(unusable.__contains__, places):
                replacements[cause] = unusable[place]
    causes[:] = [replacements.get(cause, cause) for cause in causes]


def _join_at_stores(findings: Sequence[Finding], causes: list[Hashable]) -> None:
    """Give a weak store the cause of a requirement that the same setting fails in another environment."""
    failing = {
        (finding.file, finding.span): cause
        for finding, cause in zip(findings, causes, strict=True)
        if finding.code == "MOM504"
    }
    for position, finding in enumerate(findings):
        if finding.code == "MOM505":
            causes[position] = failing.get((finding.file, finding.span), causes[position])


def _join_at_lost_routes(findings: Sequence[Finding], causes: list[Hashable]) -> None:
    """Give an old duplicate the cause of the new route that takes it out of the baseline."""
    reopened = {}
    for finding, cause in zip(findings, causes, strict=True):
        if finding.reason == "route-repeated":
            reopened.update({(place.file, place.span): cause for place in finding.related})
    for position, finding in enumerate(findings):
        if finding.meaning.is_about_repeats:
            causes[position] = reopened.get((finding.file, finding.span), causes[position])


def _evidence(finding: Finding) -> Evidence:
    return Evidence(finding.code, finding.file, finding.span.start.line)


def _add_lost_tolerance(groups: dict[Hashable, list[int]], findings: Sequence[Finding]) -> None:
    """Move each failure that is not tolerated to the group of a setting that already stops the same publisher."""
    untolerated = [position for position, finding in enumerate(findings) if finding.code == "MOM502"]
    if not untolerated:
        return
    for members in [*groups.values()]:
        if any(findings[member].is_at_cause for member in members):
            copies = [copy for member in members for copy in (findings[member], *findings[member].repeats)]
            publishers = {_publisher(copy) for copy in copies}
            failed = {requirement for copy in copies for requirement in copy.concerns or ()}
            for position in untolerated:
                finding = findings[position]
                if finding.concerns and finding.concerns <= failed and _publisher(finding) in publishers:
                    members.extend(groups.pop(position, ()))


def _publisher(finding: Finding) -> str | None:
    return None if finding.witness is None else finding.witness.source


def _cause(finding: Finding, position: int) -> Hashable:
    """Return a key that is equal for the findings of one wrong setting."""
    if finding.is_at_cause:
        return finding.file, finding.span
    if finding.reason == "client-refused":  # Several clients can share one setting.
        return finding.file, finding.span, fields_of(finding.phrase)["why"]
    if "client" in finding.data and Property.DELIVERY in finding.meaning.refutes:
        return finding.file, finding.span, finding.data["client"], finding.help
    return position


def _stops_hop(finding: Finding) -> bool:
    """Return whether a finding is about a link or a client that does not work."""
    meaning = finding.meaning
    is_about_hop = meaning.link is not None or not _OF_HOPS.isdisjoint(meaning.doubts)
    return is_about_hop and meaning.role is FindingRole.FAULT and Property.DELIVERY not in meaning.refutes


def _rank(finding: Finding) -> tuple[object, ...]:
    """Put the most severe finding first, so that the exit code stays. Then prefer the fault, and normal operation."""
    kind = not _stops_hop(finding), not finding.is_at_cause, "colour" in finding.data, "client" in finding.data
    return _SEVERITIES.index(finding.severity), finding.is_enforced, kind, finding.stable_location, finding.sort_key


def _merged(first: Finding, others: Sequence[Finding]) -> Finding:
    if not others:
        return first
    repeats = (*first.repeats, *(repeat for other in others for repeat in (other, *other.repeats)))
    impacts = [finding.affected for finding in (first, *repeats) if finding.affected is not None]
    topics = tuple(dict.fromkeys(topic for impact in impacts for topic in impact.topics))
    related: dict[tuple[str, int], Related] = {}
    for finding in (first, *others):
        if finding.is_at_cause and not first.is_at_cause:
            related[finding.file, finding.span.start.line] = Related(finding.file, finding.span, finding.label)
        elif first.reason == _UNUSABLE_LOGIN and finding.reason == "client-refused":
            related[finding.file, finding.span.start.line] = Related(finding.file, finding.span, "a refused client")
            continue  # Its own related location is the listener.
        for place in finding.related:
            related.setdefault((place.file, place.span.start.line), place)
    clients = sorted({str(finding.data["client"]) for finding in (first, *repeats) if "client" in finding.data})
    # A failed requirement repeats the advice of its broken link, but only the link's finding counts the hosts.
    help_ = next(filter(_stops_hop, others), first).help if first.causes else first.help
    help_ = next((f"{other.message}; {other.help}" for other in others if other.reason == _MISSPELT_KEY), help_)
    if len(clients) > 1:
        help_ = f"the same cause affects {len(clients)} clients ({listed(clients, _MAX_NAMES)}); {help_}"
    return replace(
        first,
        help=help_,
        affected=Affected(topics) if len(impacts) > 1 else next(iter(impacts), None),
        related=tuple(related.values())[:_MAX_RELATED],
        repeats=repeats,
    )
