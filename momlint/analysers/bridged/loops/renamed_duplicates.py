"""Reports the subscribers that read one message under several names (MOM804).

The links deliver each name once, and other subscribers may need those names. So the finding is at the subscriber, and
it has no automatic fix.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Set
from functools import partial
from typing import NamedTuple

from momlint.analysers.bridged.loops.causes import differing_connections, settled_entries
from momlint.analysers.bridged.loops.recorded_faults import distinct, subscriber_at, topics_of
from momlint.analysers.bridged.model.finding_limits import within_limit
from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.search.graph import RenamedCopies
from momlint.analysers.bridged.search.known_faults import Faults
from momlint.analysers.bridged.search.topic_class import Rewritten
from momlint.base.phrasing import arrow, counted, listed, phrase
from momlint.findings import Draft, RelatedDraft, Witness
from momlint.findings.routes import DetailedRoutes, TopicRoutes


class _Duplicate(NamedTuple):
    origin: int
    renamed: RenamedCopies


class RenamedDuplicates(NamedTuple):
    """Some findings, and the connections `involved` in them.

    `entries` has the requirements that get a duplicate over each connection, also over those without a finding here.
    """

    drafts: list[Draft]
    involved: set[str]
    entries: Mapping[str, set[str]]
    #: Likewise, what a baseline records of the duplicates.
    faults: Mapping[str, list[TopicRoutes]]

    def faults_over(self, connections: Iterable[str]) -> list[TopicRoutes]:
        """Return what a baseline records of the duplicates over some connections."""
        return distinct(fault for name in sorted(connections) for fault in self.faults.get(name, ()))


def renamed_duplicates(outcomes: Outcomes, known: Faults, covered: Set[str]) -> RenamedDuplicates:
    """Return the findings that the `known` faults do not cover. The caller has one for each `covered` connection."""
    net, reported = outcomes.net, known.looping | known.duplicating
    duplicates = []
    faults: dict[str, list[TopicRoutes]] = defaultdict(list)
    for analysed in outcomes.analysed:
        outcome = analysed.class_outcome
        settled = settled_entries(outcomes, analysed, known) if outcome.renamed_copies else frozenset()
        for renamed in outcome.renamed_copies:
            differing = differing_connections(net, renamed.ways)
            is_covered = bool(outcome.cycles or outcome.growth) or not reported.isdisjoint(differing)
            if known.refused.isdisjoint(differing) and not (is_covered and renamed.subscriber.requirement in settled):
                duplicates.append(_Duplicate(analysed.topic_class.origin, renamed))
                subscriber = subscriber_at(net, renamed.subscriber.requirement or "", renamed.subscriber.broker)
                topics = [
                    part for part in topics_of(outcomes, analysed.topic_class) if isinstance(part, DetailedRoutes)
                ]
                for connection in differing:
                    faults[connection] += subscriber, *topics
    shown, involved = [], set[str]()
    entries: dict[str, set[str]] = defaultdict(set)
    for duplicate in sorted(duplicates, key=_rank):
        differing = differing_connections(net, duplicate.renamed.ways)
        for connection in differing:
            entries[connection].add(duplicate.renamed.subscriber.requirement or "")
        if covered.isdisjoint(differing):
            if involved.isdisjoint(differing):
                shown.append(duplicate)
            involved.update(differing)
    found = RenamedDuplicates([], involved, entries, faults)
    return found._replace(drafts=[*within_limit(net, shown, partial(_draft, net, found))])


def _rank(duplicate: _Duplicate) -> tuple[int, int, int]:
    return sum(map(len, duplicate.renamed.ways)), duplicate.origin, duplicate.renamed.subscriber.broker


def _draft(net: BridgedNetwork, found: RenamedDuplicates, duplicate: _Duplicate) -> Draft:
    subscriber, example, copies, ways = duplicate.renamed
    broker, source = net.names[subscriber.broker], net.names[duplicate.origin]
    topic = net.language.text(example)
    names, paths, related = [], [], []
    for path in ways:
        cut, add = path[-1].topic if path else Rewritten()
        names.append(net.language.text((*add, *example[cut:])))
        paths.append(arrow([source, *(net.names[net.arcs[step.arc].head] for step in path)]))
        if path:
            place = net.arcs[path[-1].arc].entries[path[-1].entry].place
            related.append(RelatedDraft(place, f"`{names[-1]}` arrives over this link"))
    message = phrase(
        "duplicate-under-other-names",
        broker=broker,
        copies=counted(copies, "copy", "copies"),
        topic=topic,
        source=phrase("own-publishers") if subscriber.broker == duplicate.origin else f"`{source}`",
        names=listed(names),
    )
    differing = differing_connections(net, ways)
    return Draft(
        "MOM804",
        subscriber.place,
        message,
        help="narrow the subscription so that it matches one of these names, or a filter so that only one arrives",
        witness=Witness(source=source, destination=broker, topic=topic, paths=tuple(paths)),
        related=tuple(related),
        label="reads each copy",
        data={"topic": topic, "broker": broker, "copies": copies},
        faults=found.faults_over(differing),
        repeated=frozenset().union(*(found.entries[connection] for connection in differing)),
    )
