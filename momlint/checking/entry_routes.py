"""Gives a finding about whole entries of ``topics`` their routes and filters, so that a baseline accepts only those.

Suppose that a store loses the acknowledged messages of ``orders``. The check lists no routes, because the fault affects
them all. If the entry gains a subscriber, or its ``topic`` becomes ``orders/#``, the finding has grown all the same.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import TYPE_CHECKING

from momlint.base.phrasing import fields_of
from momlint.findings import Affected, CheckedRequirement, Finding, Severity
from momlint.findings.meaning import FindingRole
from momlint.findings.routes import DetailedRoutes, PackedRoutes, RouteSet, shows_one_combination
from momlint.findings.verdict import REQUIRED, Property

if TYPE_CHECKING:
    from momlint.findings.routes import Subset
    from momlint.model.topology.resolved import Topic, Topology


def with_entry_routes(findings: Sequence[Finding], topology: Topology) -> list[Finding]:
    """Add to `Finding.faults` what the checks have not listed of each finding's entries."""
    about_entries = {position for position, finding in enumerate(findings) if _is_about_entries(finding)}
    if not (about_entries and topology.topics):
        return [*findings]
    topics = {topic.name: topic for topic in topology.topics}
    routes_of = cache(lambda key, client, *, forbids: [*_routes(topology, topics[key], client, forbids=forbids)])
    subset_of = partial(_subset, topology)

    def extended(finding: Finding) -> Finding:
        affected = finding.affected or Affected()
        keys = dict.fromkeys((*affected.topics, *(fault.topic for fault in finding.faults)))
        entries = [topics[key] for key in keys if key in topics]
        parts = *affected.routes, *finding.faults
        if any(isinstance(part, DetailedRoutes) for part in parts):
            return finding
        has_routes = any(isinstance(part, PackedRoutes) or getattr(part, "publishers", 0) for part in parts)
        further: list[DetailedRoutes] = []
        # A lower count shows that the fault spares some routes. The baseline then compares the counts.
        affects_all = not has_routes and affected.pairs in (0, sum(topic.routes for topic in entries))
        if affects_all or shows_one_combination(finding.data):
            forbids = Property.FORBIDDEN_DELIVERY in finding.meaning.refutes
            for topic in entries:
                further += routes_of(topic.name, finding.data.get("client"), forbids=forbids)
        if has_routes or further:
            labelled = (topic for topic in entries if topic.stated_filter is not None)
            further += (DetailedRoutes(RouteSet(topic.name), subset_of(topic)) for topic in labelled)
        return replace(finding, faults=(*finding.faults, *further)) if further else finding

    return [extended(finding) if position in about_entries else finding for position, finding in enumerate(findings)]


def with_unchecked_entries(findings: Sequence[Finding], requirements: Sequence[CheckedRequirement]) -> list[Finding]:
    """Add to each gap of an entry the unchecked entries that no finding names. Several entries may need one setting."""
    unchecked = dict.fromkeys(entry.topic for entry in requirements if entry.unchecked and entry.input_error is None)
    if not unchecked:
        return [*findings]
    subjects = [str(finding.data.get("topic") or fields_of(finding.phrase).get("topic")) for finding in findings]
    named = {*subjects}.union(*((finding.affected or Affected()).topics for finding in findings))
    unnamed = [DetailedRoutes(RouteSet(key)) for key in unchecked if key not in named]
    extended = []
    for finding, subject in zip(findings, subjects, strict=True):
        is_gap = finding.meaning.role is FindingRole.GAP and subject in unchecked
        faults = *finding.faults, DetailedRoutes(RouteSet(subject)), *(unnamed if is_gap else ())
        extended.append(replace(finding, faults=faults) if is_gap else finding)
    return extended


def _is_about_entries(finding: Finding) -> bool:
    meaning = finding.meaning
    return finding.severity is not Severity.NOTE and not REQUIRED.isdisjoint(meaning.refutes | meaning.doubts)


def _routes(topology: Topology, topic: Topic, client: object, *, forbids: bool) -> Iterator[DetailedRoutes]:
    """Yield the routes of an entry, or only those of a `client`. If the finding `forbids`, only publishers matter."""
    publishers = [topology.brokers[number].id for number in topic.named_publishers]
    publishers += (end.name for end in topic.clients_in("publishers"))
    subscribers = [topology.brokers[number].id for number in (*topic.named_subscribers, *topic.wildcard_subscribers)]
    subscribers += (queue.name for queue in topic.named_queues)
    subscribers += (end.name for end in topic.clients_in("subscribers"))
    if forbids:
        subscribers = [""]
    elif client in subscribers:
        subscribers = [str(client)]
    elif client in publishers:
        publishers = [str(client)]
    everyone = (1 << len(publishers)) - 1
    for subscriber in subscribers:
        yield DetailedRoutes(RouteSet(topic.name, subscriber, everyone, publishers))


def _subset(topology: Topology, topic: Topic) -> Subset:
    from momlint.model.bridged.topic_subsets import TopicSubset

    return TopicSubset.of_filter(topology.syntax, topic.filter)
