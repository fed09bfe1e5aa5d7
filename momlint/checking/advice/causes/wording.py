"""Builds the root cause that the report shows for a group of findings: its lines, their labels and its advice.

If a trial edit has removed the findings, `cause_from` shows the edited line and advises that edit. It calls the line
the cause only if no other edit works as well.

If no edit works, `add_suspects` groups the findings and shows their *suspects*: the entries that they depend on. It
accuses none of them.

| Findings | Suspects |
|---|---|
| They cut off the same brokers, or brokers of the same entry | The links that cross the cut |
| A latency budget is exceeded | The slowest link of its path |
| A topic is lost at several links that have the same shadowed filter | That filter |

A broker is *stranded* if it is on the smaller side of a cut. The *lead* of a group is its plainest finding. A
*decision* says why ``fix`` cannot make the edit, and is empty if it can.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.phrasing import listed
from momlint.base.rule_files import traits_of
from momlint.base.spelling import WORD
from momlint.checking.advice.edits import as_text
from momlint.checking.advice.proposals.brokers import is_about_members
from momlint.checking.advice.proposals.records import Proposal, Tier
from momlint.checking.advice.trials import Outcome
from momlint.findings import Finding, Related, Severity, plainest_first
from momlint.findings.root_causes import CutExtent, RootCause
from momlint.model.failures import Failure
from momlint.model.topology.written_entries import value_place
from momlint.rules.failures import with_uplink_advice
from momlint.source.yaml_nodes import MappingNode

if TYPE_CHECKING:
    from momlint.checking.advice.symptoms import Estate, Extents


_MAX_RIVALS: Final = 2
_NO_PATCH: Final = "the edit would lose a comment, or change the other uses of an anchor"

#: The searches for cuts follow at most this many links, and this many for each link of the topology.
_BASE_STEPS, _STEPS_PER_LINK = 200_000, 20
_MAX_SUSPECTS: Final = 2


class Repaired(NamedTuple):
    """A proposal that has passed its replay. `after` is its check of the whole topology, if it has had one."""

    proposal: Proposal
    after: Outcome | None
    #: The findings that the whole check lacks.
    removed: frozenset[Finding] = frozenset()

    def removes(self, finding: Finding) -> bool:
        """Return whether the whole check lacks a finding."""
        return finding in self.removed


def cause_from(estate: Estate, repairs: Sequence[Repaired], findings: Sequence[Finding], extents: Extents) -> RootCause:
    """Return the cause of the findings that the first repair removes. With several repairs, it accuses no line."""
    (proposal, after, _), *rivals = repairs
    assert after is not None
    stranded = stranded_names(estate, findings)
    extent = extents.of(findings) if stranded else None
    advice = _advice(proposal, proposal.instruction, after)
    instruction = proposal.instruction
    if not proposal.names_its_lines:
        instruction += f" on line {proposal.span.start.line}"
    edits, lead = as_text(estate.files, proposal.edits), plainest_first(findings)[0]
    if not rivals and proposal.tier.accuses:
        line = _labelled(proposal, "the likely cause" if proposal.proviso else "the cause")
        advice += last_resort(estate, findings, extent)
        if proposal.proviso and traits_of(lead.code).symptoms == ("delay",):
            advice += f"; otherwise {lead.help}"
        decision = _decision(proposal, findings) if edits else _NO_PATCH
        return RootCause(line, advice, edits, instruction, decision, stranded=stranded, extent=extent)
    suspects = []
    for repair in repairs[: 1 + _MAX_RIVALS]:
        label = f"one repair: {repair.proposal.instruction}" if repair.after else "this may be the cause too"
        suspects.append(_labelled(repair.proposal, label))
    advice = _advice(proposal, instruction, after)
    if proposal.tier.accuses:
        decision = "other edits may repair it too"
        advice = f"{advice}; {decision}"
        return RootCause(None, advice, edits, instruction, decision, tuple(suspects), stranded, extent=extent)
    # The edit only silences the findings if the mistake is elsewhere, so the untried advice follows it.
    if stranded:
        advice += f"; if the mistake is elsewhere, {link_advice(estate, findings, stranded, extent)}"
        suspects += cut_suspects(estate, findings, stranded)
    elif proposal.tier is Tier.ADDITION or not lead.help:
        advice += "; the mistake may also be elsewhere"
    else:
        advice += f"; if the mistake is elsewhere, {lead.help}"
    decision = "nothing shows that this line is wrong"
    return RootCause(None, advice, edits, instruction, decision, tuple(suspects), stranded, extent=extent)


def _advice(proposal: Proposal, instruction: str, after: Outcome) -> str:
    condition = f"if {proposal.proviso}, " if proposal.proviso else ""
    outcome = "every requirement then holds" if after.holds else "that adds no other finding"
    return f"{condition}{instruction}; {outcome}"


def _labelled(proposal: Proposal, label: str) -> Related:
    return Related(proposal.file, proposal.span, label)


def _decision(proposal: Proposal, findings: Sequence[Finding]) -> str:
    """Return why only the author can make an edit, or nothing if ``fix`` can."""
    if proposal.changes_requirement:
        return "`fix` never edits a requirement"
    if any(finding.code == "MOM819" for finding in findings):
        return "only you know which other topics the link must keep forwarding"
    return f"only you know whether {proposal.proviso}" if proposal.proviso else ""


def stranded_names(estate: Estate, findings: Sequence[Finding]) -> tuple[str, ...]:
    """Return the brokers that are cut off on the findings' own routes, in the order of the file."""
    stranded = _innermost(_stranded(estate, finding) for finding in findings)
    return tuple(estate.names[broker] for broker in sorted(stranded))


def _innermost(sides: Iterable[Sequence[int]]) -> set[int]:
    """Join the smallest sides that do not overlap. In a one-way ring, each larger side has the end of the gap too."""
    brokers: set[int] = set()
    for side in sorted(sides, key=len):
        if brokers.isdisjoint(side):
            brokers.update(side)
    return brokers


def _stranded(estate: Estate, finding: Finding) -> Sequence[int]:
    graph = estate.graph
    if finding.code == "MOM203":
        return [graph.numbers[str(finding.data["broker"])]]
    if "loss" not in traits_of(finding.code).symptoms:
        return ()
    if graph.steps > _BASE_STEPS + _STEPS_PER_LINK * len(estate.topology.links):
        return ()
    return graph.reach(finding, graph.failure_of(finding)).stranded


def add_suspects(estate: Estate, findings: Mapping[int, Finding], extents: Extents) -> dict[int, Finding]:
    """Return those of the findings that get a root cause, by the same index."""
    explained: dict[int, Finding] = {}
    for indices, stranded in _by_cut(estate, findings):
        members = [findings[index] for index in indices]
        cause = _missing_link(estate, members, stranded, extents.of(members))
        indices += [index for index, finding in findings.items() if _is_starved(finding, members)]
        explained |= {index: replace(findings[index], root_cause=cause) for index in indices}
    explained |= _by_members_entry(estate, findings)
    explained |= _by_shadowed_filter({index: found for index, found in findings.items() if index not in explained})
    slow: dict[Related, RootCause] = {}
    for index, finding in findings.items():
        if index not in explained and (suspect := _slowest_link(estate, finding)):
            cause = RootCause(None, suspects=(suspect,))
            explained[index] = replace(finding, root_cause=slow.setdefault(replace(suspect, message=""), cause))
    return explained


def _by_members_entry(estate: Estate, findings: Mapping[int, Finding]) -> dict[int, Finding]:
    """Join the stores that stop at the clusters of one ``for_each``, if one of them needs other members."""
    stopped = {index: finding for index, finding in findings.items() if finding.code == "MOM504"}
    explained: dict[int, Finding] = {}
    candidates = estate.brokers if len(stopped) > 1 else ()
    for entry in candidates:
        for_each = entry.node.get("for_each") if isinstance(entry.node, MappingNode) else None
        clusters = {estate.names[broker] for broker in entry.members}
        own = {index: finding for index, finding in stopped.items() if finding.data.get("cluster") in clusters}
        if for_each is None or len(own) < 2 or not any(is_about_members(estate, each) for each in own.values()):
            continue
        lead, *others = plainest_first(own.values())
        stores = {finding.help: finding.data["store"] for finding in others if finding.help != lead.help}
        further = (
            f"for `{store}`, {help_}" if store else f"for the quorum, {help_}" for help_, store in stores.items()
        )
        advice = "; ".join([lead.help, *further])
        cause = RootCause(Related(entry.file, for_each.key.span, "declares the brokers"), advice)
        explained |= {index: replace(finding, root_cause=cause) for index, finding in own.items()}
    return explained


def _by_shadowed_filter(findings: Mapping[int, Finding]) -> dict[int, Finding]:
    """Join the equal warnings about a shadowed filter, and the errors for its topic at the same links."""
    equal: dict[str, dict[int, Finding]] = defaultdict(dict)
    for index, finding in findings.items():
        if finding.reason == "shadowed-filter":
            equal[finding.message][index] = finding
    explained: dict[int, Finding] = {}
    for warnings in equal.values():
        topic = next(iter(warnings.values())).data["filter"]
        lines = {line for warning in warnings.values() for line in _lines_of(warning)}
        members = {**warnings}
        for index, finding in findings.items():
            is_lost = finding.severity is Severity.ERROR and finding.data.get("topic") == topic
            if is_lost and (finding.file, finding.span.start.line) in lines:
                members[index] = finding
        if len(members) > 1:
            filters = [Related(warning.file, warning.span, warning.label) for warning in warnings.values()]
            cause = RootCause(None, suspects=(*plainest_first(members.values())[0].related, *filters))
            explained |= {index: replace(finding, root_cause=cause) for index, finding in members.items()}
    return explained


def _lines_of(finding: Finding) -> list[tuple[str, int]]:
    return [
        (finding.file, finding.span.start.line),
        *((place.file, place.span.start.line) for place in finding.related),
    ]


def _by_cut(estate: Estate, findings: Mapping[int, Finding]) -> Iterator[tuple[list[int], set[int]]]:
    """Yield the indices of each group of findings, and the brokers that they cut off."""
    entry_of = {broker: position for position, entry in enumerate(estate.brokers) for broker in entry.members}
    cuts = {index: _stranded(estate, finding) for index, finding in findings.items()}
    # The key has positions in `estate.brokers`. Findings join a group if their stranded brokers share such an entry.
    groups: dict[frozenset[int], list[int]] = {}
    for index, stranded in cuts.items():
        entries = frozenset(entry_of[broker] for broker in stranded if broker in entry_of)
        if entries:
            overlapping = [others for others in groups if not others.isdisjoint(entries)]
            joined = [member for others in overlapping for member in groups.pop(others)]
            groups[entries.union(*overlapping)] = [*joined, index]
    for indices in groups.values():
        yield sorted(indices), _innermost(cuts[index] for index in indices)


def _is_starved(finding: Finding, losses: Sequence[Finding]) -> bool:
    """Return whether a finding is an unused filter for the first level of a topic that never arrives."""
    if finding.code != "MOM805":
        return False
    lost = (str(loss.data.get("topic", "")) for loss in losses if loss.code == "MOM803")
    return WORD.findall(str(finding.data.get("filter")))[:1] in (WORD.findall(topic)[:1] for topic in lost)


def last_resort(estate: Estate, findings: Sequence[Finding], extent: CutExtent | None) -> str:
    """Return the way to promise less, to follow other advice. It must not hide the missing link of a standby."""
    lead = plainest_first(findings)[0]
    stranded = _stranded(estate, lead)
    failure, takeover = estate.graph.failure_of(lead), estate.topology.takeover
    targets = {target for broker in failure.brokers & takeover.keys() for target in takeover[broker].brokers}
    has_failover = not targets.isdisjoint(estate.graph.ends_of(lead, failure) or ())
    if has_failover or len(stranded) != 1 or any(finding.code != "MOM502" for finding in findings):
        return ""
    if extent is not None and len(extent.brokers) > 1:
        return "; if the cut is acceptable, list the cut-off brokers under `failures.unprotected`"
    return with_uplink_advice("", [estate.names[stranded[0]]])


def _missing_link(
    estate: Estate, findings: Sequence[Finding], stranded: set[int], extent: CutExtent | None
) -> RootCause:
    names = tuple(estate.names[broker] for broker in sorted(stranded))
    suspects = cut_suspects(estate, findings, names)
    advice = link_advice(estate, findings, names, extent)
    return RootCause(None, advice, suspects=tuple(suspects), stranded=names, extent=extent)


def cut_suspects(estate: Estate, findings: Sequence[Finding], names: Sequence[str]) -> list[Related]:
    """Return the links that cross the cut around some brokers. If there is none, return the first of the brokers."""
    lead = plainest_first(findings)[0]
    # A cut that needs no failure has no critical link: those that cross it lead the other way.
    is_critical = estate.graph.failure_of(lead) != Failure()
    stranded = {estate.graph.numbers[name] for name in names}
    suspects = _crossing(estate, stranded, is_critical=is_critical)
    if not suspects:
        # Several cuts together can hold both ends of every link.
        stranded = set(_stranded(estate, lead)) or stranded
        suspects = _crossing(estate, stranded, is_critical=is_critical)
    if not suspects:
        file, span, _ = estate.loaded.locate(estate.topology.brokers[min(stranded)].place.key)
        side = listed([estate.names[broker] for broker in sorted(stranded)])
        suspects.append(Related(file, span, f"no link joins {side} to the others"))
    return suspects


def _crossing(estate: Estate, stranded: set[int], *, is_critical: bool) -> list[Related]:
    crossing: dict[tuple[str, int], Related] = {}
    for link in estate.topology.links:
        if (link.tail in stranded) != (link.head in stranded) and len(crossing) < _MAX_SUSPECTS:
            file, span, _ = estate.loaded.locate(link.place)
            crossing.setdefault((file, span.start.line), Related(file, span, "this link crosses the cut", is_critical))
    return list(crossing.values())


def link_advice(estate: Estate, findings: Sequence[Finding], stranded: Sequence[str], extent: CutExtent | None) -> str:
    """Return the advice for brokers that lack a link."""
    if all(traits_of(finding.code).explains_accepting_cut for finding in findings):
        return plainest_first(findings)[0].help
    subject = f"{listed(stranded)} {'needs' if len(stranded) == 1 else 'need'}"
    if extent is not None and not set(stranded).issuperset(extent.brokers):
        subject = "the cut-off brokers need"
    advice = f"{subject} a further link to the rest of the network{last_resort(estate, findings, extent)}"
    if (forbidding := _forbidding_source(estate, findings)) is not None:
        return (
            f"narrow the filter of the entry `{forbidding}`, because the entries that it overlaps also require the "
            f"messages of its publishers; if those must arrive, {advice}"
        )
    if not _are_outages_of_durable_links(estate, findings):
        return advice
    affected = {name for finding in findings if finding.affected for name in finding.affected.topics}
    if all(topic.durable for topic in estate.topology.topics if topic.name in affected):
        return (
            "`durable` already covers the outage of a link, because the messages arrive afterwards, so remove the "
            f"failure of links from `tolerate`; if they must also arrive during the outage, {advice}"
        )
    return (
        f"{advice}; if the messages may wait for the link, give their entries `durable: true`, and remove the failure "
        "of links from `tolerate`"
    )


def _forbidding_source(estate: Estate, findings: Sequence[Finding]) -> str | None:
    """Return the key of an entry with only ``never``, if all the lost routes start at publishers that it has shared."""
    sharing = estate.topology.sharing
    keys = {key for finding in findings if finding.affected for key in finding.affected.topics}
    sources = {sharing[key].source if key in sharing else None for key in keys}
    if len(sources) != 1:
        return None
    entries = (topic for topic in estate.topology.topics if topic.name in sources)
    return next((topic.name for topic in entries if topic.forbids and not topic.subscribers), None)


def _are_outages_of_durable_links(estate: Estate, findings: Sequence[Finding]) -> bool:
    """Return whether only links fail in some findings about ``tolerate``, and all those keep their messages."""
    for finding in findings:
        failure = estate.graph.failure_of(finding)
        if finding.code != "MOM502" or failure.brokers or not failure.links:
            return False
        if not all(estate.topology.links[link].durable for link in failure.links):
            return False
    return True


def _slowest_link(estate: Estate, finding: Finding) -> Related | None:
    budget = finding.data.get("allowed_ms")
    if finding.witness is None or budget is None:
        return None
    graph, links = estate.graph, estate.topology.links
    walk = [graph.numbers[name] for name in finding.witness.walk if name in graph.numbers]
    hops = []
    for tail, head in pairwise(walk):
        parallel = [number for neighbour, number in graph.inward[head] if neighbour == tail]
        hops += sorted(parallel, key=lambda number: links[number].latency_ms)[:1]
    slowest = max((links[number] for number in hops), key=lambda link: link.latency_ms, default=None)
    if slowest is None or not slowest.latency_ms:
        return None
    file, span, _ = estate.loaded.locate(value_place(slowest.place, "latency_ms"))
    return Related(file, span, f"the slowest link takes {slowest.latency_ms:g} ms, and the budget is {budget} ms")
