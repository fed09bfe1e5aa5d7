"""Relates each finding to the requirements that it affects. A requirement is an entry of ``topics``.

`with_concerns` fills `Finding.concerns`, from which the verdict takes the state of each entry. Most findings name their
topics, but one about a link does not. Suppose that a bridge dials the wrong port. Its link stays in the topology,
because repairing it could close a loop. So the requirements are checked again while that link forwards nothing,
and each one that then fails gets an error (MOM803).

`with_entry_routes` gives a finding about whole entries their routes and filters, so that a baseline accepts only those.
Suppose that a store loses the acknowledged messages of ``orders``. The check lists no routes, because the fault affects
them all. If the entry gains a subscriber, or its ``topic`` becomes ``orders/#``, the finding has grown all the same.

The functions fill two fields of a finding:

- `Finding.concerns` is for the verdict. An empty set means that the finding affects no entry. None means that its
  entries are unknown, so its doubts apply to all of them.
- `Finding.faults` is for the baseline. It lists the topics and routes that the finding stands for.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.phrasing import fields_of, phrase
from momlint.checking.broken_links import (
    WorkingLinks,
    working_links_of,
)
from momlint.checking.results import make_finding
from momlint.checking.suppressions import FindingFilter
from momlint.findings import Affected, CheckedRequirement, Finding, Related, RequirementId, Severity
from momlint.findings.catalogue import selector_of
from momlint.findings.meaning import FindingRole, LinkEffect
from momlint.findings.routes import DetailedRoutes, PackedRoutes, RouteSet, shows_one_combination
from momlint.findings.verdict import REQUIRED, Condition, Property
from momlint.model.network.faulty_links import LinkPart, Part

if TYPE_CHECKING:
    from momlint.findings.routes import Subset
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topic, Topology


#: The search for the cause of each failed requirement repeats the check this often, and on at most this many links.
MAX_RECHECKS: Final = 40
MAX_RECHECKED_LINKS: Final = 50_000
#: The number of requirements or causes that a finding locates.
_MAX_RELATED: Final = 5


def with_concerns(
    findings: Sequence[Finding],
    requirements: Sequence[CheckedRequirement],
    loaded: LoadedTopology,
    selection: FindingFilter,
) -> list[Finding]:
    """Return a topology's findings with `Finding.concerns`, and an error for each link that fails a requirement."""
    if not requirements:
        return [*findings]
    by_topic = {requirement.topic: requirement for requirement in requirements}
    has_subscriptions = bool(loaded.topology and loaded.topology.links and loaded.topology.subscriptions)
    concerned = [_with_named(finding, by_topic, has_subscriptions=has_subscriptions) for finding in findings]
    concerned = _with_refusals(_with_unnamed(concerned, requirements))
    concerned = [_with_looping(finding, by_topic, loaded) for finding in concerned]
    if loaded.topology is not None and any(map(_is_duplicate_of_reader, concerned)):
        concerned = _with_duplicates_of_readers(concerned, requirements, loaded, selection)
    about_links = [index for index, finding in enumerate(concerned) if finding.meaning.link is not None]
    if not about_links or not any(entry.routes for entry in requirements):
        return concerned
    if loaded.content is not None:  # This analyser already treats a faulty link as closed.
        for index in about_links:
            concerned[index] = replace(concerned[index], concerns=frozenset())
        return concerned

    if (links := working_links_of(loaded)) is None:
        return concerned
    search = _BrokenLinkSearch(loaded, links, requirements, selection)
    causes = search.causes({index: concerned[index] for index in about_links})
    # The links of these findings are known, so each concerns only the entries that `blame` gives it below.
    for cause in causes:
        concerned[cause.position] = replace(cause.finding, concerns=frozenset())
    broken_parts = [part for cause in causes if _is_broken(cause) for part in cause.parts]
    broken = {part.link for part in broken_parts if isinstance(part, LinkPart)}
    for position, finding in enumerate(concerned):
        if finding.concerns and finding.meaning.is_about_repeats:
            crossed = {part.link for part in links.parts_of(finding) if isinstance(part, LinkPart)}
            if not broken.isdisjoint(crossed):  # The second copy arrives only once that link is repaired.
                concerned[position] = replace(finding, concerns=None)
    for suspects, lost, fails in search.blame(causes):
        for cause in suspects:
            finding = concerned[cause.position]
            concerned[cause.position] = replace(finding, concerns=_ids(lost).union(finding.concerns or ()))
        if fails:
            concerned.append(_broken_link_error([cause.finding for cause in suspects], lost, selection))
    return concerned


class _Cause(NamedTuple):
    """A finding about links. `position` is its index among the findings, and `parts` are what it says is faulty."""

    position: int
    finding: Finding
    parts: frozenset[Part]


def _ids(requirements: Sequence[CheckedRequirement]) -> frozenset[RequirementId]:
    return frozenset(requirement.id for requirement in requirements)


def _with_named(finding: Finding, by_topic: Mapping[str, CheckedRequirement], *, has_subscriptions: bool) -> Finding:
    """Return a finding with the requirements that it names.

    A finding that puts requirements in doubt without naming any stays unchanged, and so concerns them all. The
    exception is one that counts only routes to the listed ``subscriptions``.
    """
    meaning = finding.meaning
    if REQUIRED.isdisjoint(meaning.refutes | meaning.doubts):
        return finding
    affected = [by_topic[topic] for topic in (finding.affected or Affected()).topics if topic in by_topic]
    if meaning.refutes & REQUIRED:
        # A subscription can have the same name as a requirement.
        named = [requirement for requirement in affected if requirement.violated]
        if (key := fields_of(finding.phrase).get("key", "")) in by_topic:
            named.append(by_topic[key])
        if key:
            named += (requirement for requirement in by_topic.values() if requirement.stated_filter == key)
        return replace(finding, concerns=_ids(named))
    impact = finding.affected or Affected()
    is_about_subscriptions = has_subscriptions and impact.pairs > 0 and not impact.topics
    return replace(finding, concerns=_ids(affected)) if affected or is_about_subscriptions else finding


def _with_looping(finding: Finding, by_topic: Mapping[str, CheckedRequirement], loaded: LoadedTopology) -> Finding:
    """Relate a loop over a standby address to the entries whose messages enter it. Other such loops are errors."""
    if finding.reason != "after-failover" or Property.LOOP_FREEDOM not in finding.meaning.refutes:
        return finding
    from momlint.model.topology.covering import covers

    assert loaded.topology is not None
    keys = {fault.topic for fault in finding.faults if not fault.subscriber}
    if isinstance(example := finding.data.get("topic"), str):
        syntax, ends = loaded.topology.syntax, finding.witness.walk if finding.witness else ()
        for topic in loaded.topology.topics:
            names = (loaded.topology.brokers[publisher].id for publisher in topic.publishers)
            if any(name in ends for name in names) and covers(topic.filter, example, syntax):
                keys.add(topic.name)
    entries = [by_topic[key] for key in keys if key in by_topic and by_topic[key].routes]
    return replace(finding, concerns=_ids(entries).union(finding.concerns or ())) if entries else finding


def _is_duplicate_of_reader(finding: Finding) -> bool:
    """Return whether a broker's settings make a second copy that the search of the links does not see."""
    return Property.DUPLICATE_FREEDOM in finding.meaning.refutes and finding.witness is None


def _with_duplicates_of_readers(
    findings: Sequence[Finding],
    requirements: Sequence[CheckedRequirement],
    loaded: LoadedTopology,
    selection: FindingFilter,
) -> list[Finding]:
    """Relate each such duplicate to the entries that list its queue, or that need its link."""
    assert loaded.topology is not None
    refusing = [topic for topic in loaded.topology.topics if not topic.allows_duplicates]
    by_topic = {requirement.topic: requirement for requirement in requirements}
    links = working_links_of(loaded)
    search = None if links is None else _BrokenLinkSearch(loaded, links, requirements, selection)

    def with_entries(finding: Finding) -> Finding:
        queue = fields_of(finding.phrase).get("other")
        keys = {topic.name for topic in refusing if any(own.name == queue for own in topic.queues)}
        if search is not None:
            keys.update(key for _, _, key in search.needing(finding))
        entries = [by_topic[topic.name] for topic in refusing if topic.name in keys and topic.name in by_topic]
        return replace(finding, concerns=_ids(entries) or None)

    return [with_entries(finding) if _is_duplicate_of_reader(finding) else finding for finding in findings]


def _with_unnamed(findings: list[Finding], requirements: Sequence[CheckedRequirement]) -> list[Finding]:
    """Add to `Finding.faults` the entries that violate a finding's rule, unless another finding of it names them.

    A check reports each cause once, so such an entry may have no finding of its own. A baseline must not hide it.
    """
    violating: dict[str, dict[str, None]] = defaultdict(dict)
    for requirement in requirements:
        for code in requirement.violated:
            violating[code][requirement.topic] = None
    if not violating:
        return findings
    unnamed = {code: dict(topics) for code, topics in violating.items()}
    for finding in findings:
        if unnamed.get(finding.code):
            for topic in (*(finding.affected or Affected()).topics, str(finding.data.get("topic"))):
                unnamed[finding.code].pop(topic, None)
    shared = {code: tuple(map(RouteSet, topics)) for code, topics in unnamed.items()}
    extended = []
    for finding in findings:
        further = shared.get(finding.code, ())
        topic = str(finding.data.get("topic"))
        if finding.affected is None and topic in violating.get(finding.code, ()):
            further = (RouteSet(topic), *further)
        extended.append(replace(finding, faults=(*finding.faults, *further)) if further else finding)
    return extended


def _with_refusals(findings: list[Finding]) -> list[Finding]:
    """Add the missing permissions as related locations to each undelivered requirement.

    The topology omits the routes that they refuse, so the finding alone does not show them.
    """
    refusals = [
        finding for finding in findings if Property.LINKS in finding.meaning.doubts and not finding.meaning.link
    ]
    if not refusals:
        return findings
    for index, finding in enumerate(findings):
        if finding.concerns and Property.DELIVERY in finding.meaning.refutes:
            ends = finding.data.get("source"), finding.data.get("broker")
            nearest = sorted(refusals, key=lambda refusal: refusal.data.get("broker") not in ends)[:_MAX_RELATED]
            related = (Related(refusal.file, refusal.span, refusal.message) for refusal in nearest)
            findings[index] = replace(finding, related=(*finding.related, *related))
    return findings


class _BrokenLinkSearch:
    """Finds the requirements that fail without the faulty links, and the finding to blame for each.

    Call `causes`, and pass its result to `blame`. Suppose that a requirement holds without the links of the first two
    causes, and fails without those of the first three. A binary search finds that out, and blames the third.
    """

    def __init__(
        self,
        loaded: LoadedTopology,
        links: WorkingLinks,
        requirements: Sequence[CheckedRequirement],
        selection: FindingFilter,
    ) -> None:
        assert loaded.topology is not None
        self._loaded, self._links, self._selection = loaded, links, selection
        self._requirements = {requirement.id: requirement for requirement in requirements}
        self._rechecks_left = min(MAX_RECHECKS, MAX_RECHECKED_LINKS // (len(loaded.topology.links) + 1))

    def causes(self, findings: Mapping[int, Finding]) -> list[_Cause]:
        """Return the findings whose links are known.

        Broken links come first, then the reported findings, and then those that a message meets earlier.
        """
        causes = []
        for index, finding in findings.items():
            if parts := self._links.parts_of(finding):
                causes.append(_Cause(index, finding, parts))
        return sorted(causes, key=self._rank) if len(causes) > 1 else causes

    def needing(self, finding: Finding) -> set[RequirementId]:
        """Return the requirements that fail without the links of a finding."""
        causes = self.causes({0: finding})
        return self._recheck(causes)[0] if causes else set()

    def _rank(self, cause: _Cause) -> tuple[bool, bool, int, int]:
        condition = [*Condition].index(self._links.condition_of(cause.finding))
        is_hidden = self._selection.hides(cause.finding)
        return not _is_broken(cause), is_hidden, self._links.distance(cause.parts), condition

    def blame(self, causes: Sequence[_Cause]) -> Iterator[tuple[Sequence[_Cause], list[CheckedRequirement], bool]]:
        """Yield some causes, the requirements that need their links, and whether those requirements certainly fail.

        `causes` starts with the links that are certainly broken. The others are only in doubt, and so are the
        requirements that need them.
        """
        broken = sum(map(_is_broken, causes))
        failed, unsure = self._recheck(causes[:broken]) if broken else (set(), set())
        for suspects, lost in self._bisect(causes, 0, broken, failed):
            yield suspects, lost, True
        if broken < len(causes):
            lost_too, unsure = self._recheck(causes)
            for suspects, lost in self._bisect(causes, broken, len(causes), lost_too - failed):
                yield suspects, lost, False
            failed |= lost_too
        # Any faulty connection may be a part of a link that stands for a chain of connections.
        if causes and (chained := self._links.chained):
            unsure = unsure.union(*self._recheck(causes, chained)) - failed
        if unsure:
            yield causes, self._in_order(unsure), False

    def _bisect(
        self, causes: Sequence[_Cause], start: int, end: int, lost: set[RequirementId]
    ) -> Iterator[tuple[Sequence[_Cause], list[CheckedRequirement]]]:
        """Yield the first cause with which each of the `lost` requirements fails, or a range if the limit is reached.

        The requirements fail with the first `end` causes, and not with the first `start`.
        """
        if not lost:
            return
        if end - start == 1 or self._rechecks_left <= 0:
            yield causes[start:end], self._in_order(lost)
            return
        self._rechecks_left -= 1
        middle = (start + end) // 2
        early, _ = self._recheck(causes[:middle])
        yield from self._bisect(causes, start, middle, lost & early)
        yield from self._bisect(causes, middle, end, lost - early)

    def _in_order(self, ids: set[RequirementId]) -> list[CheckedRequirement]:
        return [self._requirements[id_] for id_ in sorted(ids)]

    def _recheck(
        self, causes: Sequence[_Cause], more: frozenset[Part] = frozenset()
    ) -> tuple[set[RequirementId], set[RequirementId]]:
        """Return the requirements that fail only without some links, and those that are then undecided."""
        from momlint.rules.bridged.analyser import check_only_requirements

        parts = more.union(*(cause.parts for cause in causes))
        loaded = replace(self._loaded, topology=self._links.without(parts))
        at_faulty_brokers = self._links.topics_at(parts)
        at_faulty_members = self._links.topics_at(parts, partly=True)
        failed, unsure = set(), set()
        request = self._selection.options.request()
        # Only the solver decides many tolerated failures.
        if loaded.topology is None or loaded.topology.tolerate is None:
            request = replace(request, engine="graph")
        for after in check_only_requirements(loaded, request):
            before = self._requirements[after.id]
            if before.violated:
                continue
            is_less_decided = (after.undecided, after.unchecked) != (before.undecided, before.unchecked)
            # A route becomes exempt if it survived a failure only through a faulty standby address.
            if after.violated or after.exempt > before.exempt or after.topic in at_faulty_brokers:
                failed.add(after.id)
            elif after.topic in at_faulty_members or is_less_decided:
                unsure.add(after.id)
        return failed, unsure


def _is_broken(cause: _Cause) -> bool:
    return cause.finding.meaning.link is LinkEffect.BROKEN


def _broken_link_error(
    causes: Sequence[Finding], lost: Sequence[CheckedRequirement], selection: FindingFilter
) -> Finding:
    """Return the error for requirements that need a broken link. It is located at its cause, if that is known."""
    first, cause = lost[0], causes[0]
    if len(causes) == 1:
        file, span, label = cause.file, cause.span, "the required messages stop here"
        message = phrase("required-link-broken", key=first.topic, why=cause.phrase)
        related = [Related(entry.file, entry.span, "required here") for entry in lost[:_MAX_RELATED]]
        help_ = cause.help
    else:
        file, span, label = first.file, first.span, "required here"
        message = phrase("required-links-broken", key=first.topic)
        related = [Related(other.file, other.span, other.message) for other in causes[:_MAX_RELATED]]
        help_ = f"correct the links that {cause.code} reports"
    finding = make_finding("MOM803", file, span, message, help_, related=related)
    return replace(
        finding,
        label=label,
        affected=Affected(tuple(entry.topic for entry in lost)),
        concerns=_ids(lost),
        causes=tuple((other.code, other.file, other.span) for other in causes),
        is_hidden=not selection.options.selects_in(file, selector_of(finding)),
    )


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
    everyone = (1 << len(publishers)) - 1  # Bit `n` stands for `publishers[n]`.
    for subscriber in subscribers:
        yield DetailedRoutes(RouteSet(topic.name, subscriber, everyone, publishers))


def _subset(topology: Topology, topic: Topic) -> Subset:
    from momlint.model.bridged.topic_subsets import TopicSubset

    return TopicSubset.of_filter(topology.syntax, topic.filter)
