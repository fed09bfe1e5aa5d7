"""Finds the findings that follow from a difference, by checking the topology again with the designed links.

A finding follows from a mistake if it disappears once all mistakes are corrected, and stays if only the others are. A
fault that the design itself has therefore keeps its own finding. A finding at the value that differs needs no check.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence, Set
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from momlint.checking.analysing import analyse_topologies
from momlint.deployments.designs.context import DIFFERS, Difference, Sides
from momlint.deployments.designs.link_settings import LinkSettings
from momlint.findings import Finding, Severity
from momlint.findings.meaning import FindingRole
from momlint.findings.verdict import REQUIRED
from momlint.model.opened import Opened
from momlint.model.topology.covering import covers
from momlint.model.topology.design import Ends, directions
from momlint.model.topology.resolved import Link, Topic, Topology
from momlint.rules.interface import FleetServices

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.checking.results import TopologyFindings

#: Several mistakes each need a check of their own. These limit the number of those checks, and of their links.
MAX_RECHECKS: Final = 10
MAX_RECHECKED_LINKS: Final = 5_000


def consequences_of(
    mistakes: Mapping[str, Sequence[Difference]], findings: Sequence[Finding], sides: Sides, options: Options
) -> dict[int, list[str]]:
    """Return the mistakes behind each finding that has any, by its position. `mistakes` groups the differences."""
    if not mistakes or not options.selects(DIFFERS):
        return {}
    of_readers = {(problem.code, problem.file, problem.span) for problem in sides.loaded.problems}
    causes: dict[int, list[str]] = defaultdict(list)
    analysed: dict[int, Finding] = {}
    lines = _lines_of_extra_links(mistakes, sides)
    explained = {name: {key for each in group for key in each.topics} for name, group in mistakes.items()}
    wrong_settings = {each.draft.place.setting: name for name, group in mistakes.items() for each in group}
    for position, finding in enumerate(findings):
        if finding.is_hidden or finding.severity is Severity.NOTE or finding.meaning.role is not FindingRole.FAULT:
            continue
        if (finding.file, finding.span) in wrong_settings:
            causes[position] = [wrong_settings[finding.file, finding.span]]
            continue
        keys = _entries_of(finding, sides.topology) if any(explained.values()) else set()
        if explaining := [name for name, topics in explained.items() if keys and keys <= topics]:
            causes[position] = explaining
            continue
        if (finding.code, *finding.stable_location) not in of_readers and not finding.causes:
            analysed[position] = finding
            continue
        # A reader's finding cannot be checked again. It disappears with an extra link that it points at.
        places = [(place.file, place.span) for place in (*finding.related, *finding.steps)]
        for file, span in ((finding.file, finding.span), *places):
            if (file, span.start.line) in lines:
                causes[position] = [lines[file, span.start.line]]
    limit = min(MAX_RECHECKS, MAX_RECHECKED_LINKS // (len(sides.topology.links) + 1))
    if not analysed or len(mistakes) > max(limit, 1):
        return causes
    corrected = _check_without(mistakes.values(), sides, options)
    following = {position: finding for position, finding in analysed.items() if not _has(corrected, finding)}
    if not following:
        return causes
    for mistake in mistakes:
        others = [differences for other, differences in mistakes.items() if other != mistake]
        alone = _check_without(others, sides, options) if others else None
        for position, finding in following.items():
            if alone is None or _has(alone, finding):
                causes[position].append(mistake)
    return causes


def _entries_of(finding: Finding, topology: Topology) -> set[str]:
    """Return the keys of the entries that a finding concerns. A finding about duplicates names only an example."""
    if finding.concerns:
        return {topic for _, _, topic in finding.concerns}
    example = finding.data.get("topic")
    if not isinstance(example, str):
        return set()
    return {topic.name for topic in topology.topics if covers(topic.filter, example, topology.syntax)}


def _lines_of_extra_links(mistakes: Mapping[str, Sequence[Difference]], sides: Sides) -> dict[tuple[str, int], str]:
    design, lines = sides.design, {}
    for mistake, differences in mistakes.items():
        for difference in differences:
            lines.update(dict.fromkeys(difference.fault_lines, mistake))
        for ends in (ends for difference in differences for ends in difference.ends):
            if ends not in design.designed and ends[::-1] not in design.designed:
                lines.update(dict.fromkeys(sides.lines_of(ends), mistake))
    return lines


def _has(result: TopologyFindings, finding: Finding) -> bool:
    """Return whether another check has the same fault, or could not decide that. The fault may be at another link."""
    if any(other.meaning.role in (FindingRole.UNDECIDED, FindingRole.BUG) for other in result.findings):
        return True
    if finding.concerns and finding.meaning.refutes & REQUIRED:
        return any(finding.code in entry.violated for entry in result.requirements if entry.id in finding.concerns)
    alike = [other for other in result.findings if other.code == finding.code]
    if finding.meaning.refutes:
        return bool(alike)
    return any(other.stable_location == finding.stable_location or other.message == finding.message for other in alike)


def _check_without(mistakes: Iterable[Sequence[Difference]], sides: Sides, options: Options) -> TopologyFindings:
    """Check the topology in which some mistakes are corrected."""
    topology = _corrected([difference for differences in mistakes for difference in differences], sides)
    loaded = replace(sides.loaded, topology=topology, problems=[])
    # Only the solver decides many tolerated failures.
    is_simple = topology.tolerate is None or all(case.size <= 1 for case in topology.tolerate.cases)
    options = replace(options, engine="graph" if is_simple else options.engine, certificate_folder=None, sections=())
    return analyse_topologies(Opened(loaded.source, [loaded]), options, FleetServices()).by_topology[0]


def _corrected(differences: Sequence[Difference], sides: Sides) -> Topology:
    """Return the topology with the designed links and ``transit`` in place of those that differ."""
    topology, design = sides.topology, sides.design
    wrong = dict.fromkeys(ends for difference in differences for ends in difference.ends)
    links: list[Link] = []
    replacements: dict[Ends, range] = {}
    settings = LinkSettings(sides)
    for ends in wrong:
        first = len(links)
        for link in design.designed.get(ends, ()):
            links.append(_as_deployed(replace(link, max_hops=settings.hop_limit(link)), len(links), sides))
        replacements[ends] = range(first, len(links))
    # Scenarios refer to links by index, so record what each link has become.
    successors: dict[int, list[int]] = defaultdict(list)
    for index, link in enumerate(topology.links):
        halves = [*directions(link)]
        kept = [half for half in halves if design.ends_of(half) not in wrong]
        for half in halves:
            successors[index] += replacements.get(design.ends_of(half), ())
        if kept:
            successors[index].append(len(links))
            links.append(link if len(kept) == len(halves) else kept[0])

    def moved(indices: Iterable[int]) -> tuple[int, ...]:
        return tuple(sorted({successor for index in indices for successor in successors[index]}))

    brokers, extra = [*topology.brokers], set()
    for broker in {difference.broker for difference in differences if difference.broker is not None}:
        written = design.brokers.get(broker)
        if written is None:
            brokers[broker] = replace(brokers[broker], external=True)  # Removing it would change the indices.
            extra.add(broker)
        elif written.entry is not None:
            brokers[broker] = replace(brokers[broker], transit=written.entry.transit)
    return replace(
        topology,
        brokers=brokers,
        links=links,
        topics=[_without_ends(topic, extra) for topic in topology.topics] if extra else topology.topics,
        colours=[replace(colour, failed_links=moved(colour.failed_links)) for colour in topology.colours],
        groups=[replace(group, links=moved(group.links)) for group in topology.groups],
    )


def _without_ends(topic: Topic, brokers: Set[int]) -> Topic:
    """Return a requirement without some brokers that its selectors have matched."""
    publishers = [number for number, broker in enumerate(topic.publishers) if broker not in brokers]
    subscribers = [number for number, broker in enumerate(topic.subscribers) if broker not in brokers]
    return replace(
        topic,
        publishers=tuple(topic.publishers[number] for number in publishers),
        subscribers=tuple(topic.subscribers[number] for number in subscribers),
        publisher_index=_at_positions(topic.publisher_index, publishers),
        subscriber_index=_at_positions(topic.subscriber_index, subscribers),
        wildcard_subscribers=tuple(broker for broker in topic.wildcard_subscribers if broker not in brokers),
    )


def _at_positions(indices: Sequence[int], positions: Sequence[int]) -> list[int]:
    return [indices[position] for position in positions] if indices else []


def _as_deployed(designed: Link, number: int, sides: Sides) -> Link:
    """Complete a designed link with what its connection has, or would have."""
    design = sides.design
    ends = design.ends_of(designed)
    link = replace(designed, id=f"{designed.id} (designed {number})", durable=designed.durable is not False)
    deployed = design.deployed.get(ends) or design.deployed.get(ends[::-1])
    if not deployed:
        return replace(link, connection=f"designed {sorted(ends)}")
    model = deployed[0]
    tail, head = (model.tail, model.head) if ends in design.deployed else (model.head, model.tail)
    link = replace(link, connection=model.connection, counter=model.counter)
    if link.max_hops is None:
        link = replace(link, max_hops=model.max_hops)
    if not link.alternatives:  # A link to a cluster may fail over to its other members.
        inside = tuple((end, others) for end, others in model.alternatives if not design.standbys_of(model, end))
        link = replace(link, tail=tail, head=head, alternatives=inside)
    return link
