"""Merges the findings that have one cause, so that one wrong line gives one finding in the report.

`with_repeats_merged` applies five merges. The finding that stays holds the others in its `repeats`.

| Merge | Example |
|---|---|
| Mistakes | One wrong setting makes a deployment differ from its design in several places |
| Hosts | One line of a template repeats a fault for each host |
| Consequences | A client with a wrong port cannot connect (MOM808), so each of its requirements fails (MOM803) |
| Topics | Many topics break one clause of a ``topics-match`` rule in the same way |
| Notes | Many gaps come from one remote module, or from one unset variable |

The suppressions, the baseline and the verdict have already seen every finding. The most severe finding of a cause
stays, so a merge does not change the exit code.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import replace
from typing import Final

from momlint.base.faults import FaultTrait, fault_of
from momlint.base.phrasing import counted, fields_of, listed
from momlint.base.rule_files import traits_of
from momlint.findings import Affected, Finding, Problem, Related, Severity, Span
from momlint.findings.citations import citation
from momlint.findings.folded import abridged, unabridged
from momlint.findings.meaning import FindingRole
from momlint.findings.verdict import Evidence, Property, Verdict
from momlint.source.gaps import Gap

#: Up to this many notes of one cause stay separate.
MAX_SEPARATE: Final = 10
#: Up to this many topics with one cause keep their own findings.
_MAX_SEPARATE_TOPICS: Final = 3
#: A merged note locates this many of the others.
_MAX_RELATED_REPEATS: Final = 5
#: A merged finding names this many of its hosts.
_MAX_REPEATED_NAMES: Final = 5
_IP_ADDRESS: Final = re.compile(r"\d+(?:\.\d+){3}")

#: A *hop* is a link, or the connection of a client. A finding about one that does not work doubts such a property.
_OF_HOPS: Final = frozenset({Property.LINKS, Property.CLIENT_ACCESS})
_MISSPELT_KEY: Final = "unknown-setting-ignored"
_UNUSABLE_LOGIN: Final = "login-fits-no-listener"
_SEVERITIES: Final = (Severity.ERROR, Severity.WARNING, Severity.NOTE)
#: A merged finding has at most this many related locations, and names this many clients.
_MAX_RELATED, _MAX_CLIENT_NAMES = 50, 5

#: A merged finding locates this many further differences, and this many consequences.
_MAX_DIFFERENCES, _MAX_CONSEQUENCES = 20, 3
_MAX_NAMES_OF_MISTAKE: Final = 4


def with_repeats_merged(findings: Sequence[Finding], gaps: Iterable[Problem]) -> list[Finding]:
    """Return the first finding of each cause. Its `repeats` holds the others."""
    if any(finding.mistake for finding in findings):
        findings = with_mistakes_merged(findings)
    return _with_notes_merged(with_consequences_merged(_with_hosts_merged(_with_topics_merged(findings))), gaps)


def _with_topics_merged(findings: Sequence[Finding]) -> list[Finding]:
    """Return the findings with only the first of many that differ only in their topics."""
    positions: dict[Hashable, list[int]] = defaultdict(list)
    for position, finding in enumerate(findings):
        if finding.affected is not None and FaultTrait.JOINS_TOPICS in fault_of(finding.phrase).traits:
            data = tuple(sorted(item for item in finding.data.items() if item[0] != "topic"))
            positions[finding.code, finding.severity, data].append(position)
    kept = dict(enumerate(findings))
    for first, *others in positions.values():
        if 1 + len(others) > _MAX_SEPARATE_TOPICS:
            repeats = [kept.pop(position) for position in others]
            impacts = (finding.affected or Affected() for finding in (kept[first], *repeats))
            related = [Related(other.file, other.span, "the same cause") for other in repeats[:_MAX_RELATED_REPEATS]]
            kept[first] = replace(
                kept[first],
                affected=Affected(tuple(dict.fromkeys(topic for impact in impacts for topic in impact.topics))),
                related=(*kept[first].related, *related),
                repeats=(*kept[first].repeats, *repeats),
            )
    return [*kept.values()]


def _with_hosts_merged(findings: Sequence[Finding]) -> list[Finding]:
    positions: dict[Hashable, list[int]] = defaultdict(list)
    for position, finding in enumerate(findings):
        if finding.cause is not None:
            positions[finding.cause.key, finding.severity, finding.file, finding.span].append(position)
    kept = dict(enumerate(findings))
    for first, *others in positions.values():
        hosts, noun = _affected_hosts([findings[position] for position in (first, *others)])
        if len(hosts) > 1:
            names = listed(_short_host_names(hosts), _MAX_REPEATED_NAMES)
            advice = [f"the same cause affects {counted(len(hosts), noun)} ({names})", findings[first].help]
            repeats = tuple(kept.pop(position) for position in others)
            kept[first] = replace(findings[first], help="; ".join(filter(None, advice)), repeats=repeats)
    return [*kept.values()]


def _affected_hosts(findings: Sequence[Finding]) -> tuple[list[str], str]:
    """Return what has a fault, and its noun. For a shared text, these are the first names that differ."""
    causes = [finding.cause for finding in findings if finding.cause is not None]
    if all(cause.hosts for cause in causes):
        return sorted({host for cause in causes for host in cause.hosts}), "host"
    for names in zip(*(cause.named for cause in causes), strict=False):
        if len(set(names)) > 1:
            return sorted(set(names)), "instance"
    return [], "instance"


def _short_host_names(hosts: Sequence[str]) -> Sequence[str]:
    """Remove the domains from host names, if they stay distinct."""
    short = [host if _IP_ADDRESS.search(host) else host.partition(".")[0] for host in hosts]
    return short if len(set(short)) == len(hosts) else hosts


def _with_notes_merged(findings: Sequence[Finding], gaps: Iterable[Problem]) -> list[Finding]:
    """Return the findings with only the first note of each frequent cause. That note counts the others."""
    causes = {(gap.code, gap.file, gap.span): gap.cause for gap in gaps if isinstance(gap, Gap) and gap.cause}
    positions: dict[str, list[int]] = defaultdict(list)
    for position, finding in enumerate(findings):
        cause = causes.get((finding.code, finding.file, finding.span))
        if cause and finding.severity is Severity.NOTE:
            positions[cause].append(position)
    kept = dict(enumerate(findings))
    for first, *others in positions.values():
        if 1 + len(others) > MAX_SEPARATE:
            kept[first] = _merged_notes(kept[first], [kept.pop(position) for position in others])
    return [*kept.values()]


def _merged_notes(note: Finding, others: Sequence[Finding]) -> Finding:
    related = (Related(other.file, other.span, "the same cause") for other in others[:_MAX_RELATED_REPEATS])
    count = counted(len(others), "more note")
    help_ = f"{note.help}; {count} have the same cause, and `momlint inspect` lists their files"
    repeats = (*note.repeats, *(repeat for other in others for repeat in (other, *other.repeats)))
    return replace(note, help=help_, related=(*note.related, *related), repeats=repeats)


def with_consequences_merged(findings: Sequence[Finding]) -> list[Finding]:
    """Return one finding for each cause, in the same order. Its `repeats` holds the others.

    `causes` has a key for each finding, and findings with equal keys merge. The ``_join_at_`` functions change that
    list in place: they give a consequence the key of its cause.
    """
    causes = [_cause_key(finding, position) for position, finding in enumerate(findings)]
    _join_at_listeners(findings, causes)
    # The key of the broken link or client at each location. An undelivered message at that location takes it.
    faults: dict[tuple[str, Span], Hashable] = {}
    for finding, cause in zip(findings, causes, strict=True):
        if _stops_hop(finding):
            for copy in (finding, *finding.repeats):
                faults.setdefault(copy.stable_location, cause)
        if finding.kind == "unmatched-grant":
            faults.setdefault(finding.stable_location, cause)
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
        kept[first] = _merged_consequences(findings[first], [findings[position] for position in others])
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
        if finding.reason in ("client-lacks-right", "client-without-rights") and finding.related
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
                    members.extend(groups.pop(position, ()))  # The key of a lone finding is its position.


def _publisher(finding: Finding) -> str | None:
    return None if finding.witness is None else finding.witness.source


def _cause_key(finding: Finding, position: int) -> Hashable:
    """Return a key that is equal for the findings of one wrong setting. Any other finding gets its own `position`."""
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


def _merged_consequences(first: Finding, others: Sequence[Finding]) -> Finding:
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
        help_ = f"the same cause affects {len(clients)} clients ({listed(clients, _MAX_CLIENT_NAMES)}); {help_}"
    return replace(
        first,
        help=help_,
        affected=Affected(topics) if len(impacts) > 1 else next(iter(impacts), None),
        related=tuple(related.values())[:_MAX_RELATED],
        repeats=repeats,
    )


def with_mistakes_merged(findings: Sequence[Finding]) -> list[Finding]:
    """Return the first difference of each mistake. Its `repeats` holds the others, and their consequences."""
    groups: dict[str, list[tuple[int, int]]] = defaultdict(list)
    for position, finding in enumerate(findings):
        if finding.mistake is not None:
            name, rank = finding.mistake
            groups[name].append((rank, position))
    kept = dict(enumerate(findings))
    for group in groups.values():
        first, *others = (position for _, position in sorted(group))
        if traits_of(findings[first].code).compares_with_design:
            # A more severe consequence stays, so that the exit code does.
            rank = findings[first].severity.rank
            repeats = [kept.pop(position) for position in others if findings[position].severity.rank >= rank]
            kept[first] = _merged_mistakes(findings[first], repeats)
    return [*kept.values()]


def _merged_mistakes(first: Finding, others: Sequence[Finding]) -> Finding:
    differences = [other for other in others if traits_of(other.code).compares_with_design]
    # The matches of one entry share a location, so the first stands for them.
    by_location: dict[object, Finding] = {}
    for other in others:
        if not traits_of(other.code).compares_with_design:
            by_location.setdefault(other.stable_location, other)
    consequences = [*by_location.values()]
    related = [*first.related]
    related += (
        Related(*other.stable_location, f"as a result, {other.message}") for other in consequences[:_MAX_CONSEQUENCES]
    )
    lines = {(first.file, first.span.start.line), *((place.file, place.span.start.line) for place in first.related)}
    for other in differences:
        if (other.file, other.span.start.line) not in lines and len(lines) <= _MAX_DIFFERENCES:
            lines.add((other.file, other.span.start.line))
            related.append(Related(other.file, other.span, other.message))
    help_ = first.help
    if extent := _extent_of_mistake([first, *differences]):
        help_ = f"the same cause affects {extent}; {help_}"
    return replace(first, help=help_, related=tuple(related), repeats=tuple(others), cause=None)


def _extent_of_mistake(differences: Sequence[Finding]) -> str:
    """Count and name the brokers or links that differ like the first, or return an empty string if it is alone."""
    is_about_links = "source" in differences[0].data
    names: dict[str, None] = {}
    for finding in differences:
        if finding.reason == differences[0].reason:
            ends = [finding.data["source"], finding.data["broker"]] if is_about_links else [finding.data["broker"]]
            names["->".join(map(str, ends))] = None
    if len(names) == 1:
        return ""
    return f"{counted(len(names), 'link' if is_about_links else 'broker')} ({listed([*names], _MAX_NAMES_OF_MISTAKE)})"
