"""Finds the routes that two versions of a bridged topology require, and that only the old one serves.

It uses the two comparisons of ``diff``: `RouteStatuses` for the deliveries, and `VersionComparison` for the copies.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import cached_property
from itertools import islice, product
from typing import TYPE_CHECKING, Final

from momlint.answers.bridged.difference import VersionComparison, homes_of
from momlint.answers.bridged.routes import BridgedAnswers
from momlint.base.errors import TooLarge
from momlint.base.steps import add_steps
from momlint.findings.change_records import FailureScenario, FlowChange, LossKind, RouteLoss
from momlint.model.bridged.scenarios import MAX_FAILURES, Scenario, colours_of, tolerated
from momlint.model.bridged.topic_sets import TopicSets
from momlint.model.topology.covering import covers

if TYPE_CHECKING:
    from momlint.answers.bridged.results import NamedRoute, RouteStatuses
    from momlint.answers.records import Status
    from momlint.model.bridged.requirements import Requirement
    from momlint.model.topology import Topology


_DELIVERED: Final[frozenset[Status]] = frozenset({"holds", "late"})
#: The steps that stand for applying a failure to one link of both versions.
_STEPS_PER_ARC: Final = 20


class RouteLosses:
    """Compares two versions without their broken links. `renamed` puts the new names of brokers into an old text.

    The flags say what the check of the new version has found, so that the other search is skipped. The methods raise
    `TooLarge`.
    """

    def __init__(
        self, old: Topology, new: Topology, renamed: Callable[[str], str], *, may_lose: bool, may_repeat: bool
    ) -> None:
        self._old, self._new = BridgedAnswers(old), BridgedAnswers(new)
        self._renamed = renamed
        self._may_lose = may_lose
        self._may_repeat = may_repeat
        self._names = {name: renamed(name) for name in self._old.net.names if renamed(name) in self._new.net.numbers}
        self._versions = VersionComparison(old, new, self._names)

    def found(self, only: FailureScenario | None = None) -> Iterator[list[RouteLoss]]:
        """Yield the losses of normal operation, and then those of each failure that both versions cover."""
        for scenario in self._scenarios():
            failure = FailureScenario(scenario.names, scenario.colour.name if scenario.colour else None)
            if only is not None and failure != only:
                continue
            former = self._versions.in_old(scenario)
            if len(former.failed) == len(scenario.failed) and self._old.requires(former):
                yield [*self._losses(former, scenario, failure)]
            if only is not None:
                return

    def _scenarios(self) -> Iterator[Scenario]:
        net = self._new.net
        yield Scenario(net, ())
        # A failure adds a copy only if a link or a client moves.
        has_standby = any(link.alternatives or link.choice for link in net.topology.links)
        if not (self._may_lose or has_standby or net.topology.takeover):
            return
        yield from (scenario for scenario in colours_of(net) if scenario.failed)
        failures = tolerated(net)
        yield from islice(failures, MAX_FAILURES)
        if next(failures, None) is not None:
            raise TooLarge

    def _losses(self, former: Scenario, scenario: Scenario, failure: FailureScenario) -> Iterator[RouteLoss]:
        add_steps(_STEPS_PER_ARC * len(self._new.net.arcs))
        changes = self._versions.changes_in(scenario) if self._may_repeat else ()
        repeats = [change for change in changes if change.breaking and change.kind in ("duplicated", "looping")]
        if not (repeats or self._may_lose):
            return
        after = self._new.route_statuses(self._new.described(scenario))
        violated = [*after.having(("lost", "leaks"))]
        if not (repeats or violated):
            return
        described = self._old.described(former)
        before = self._old.route_statuses(described, self._names)
        for route, requirement, status in violated:
            if requirement.entry in described.unbound:
                continue  # The old service level lacks this failure.
            statuses = self._former_statuses(before, route, requirement)
            if status not in statuses and not statuses.isdisjoint(_DELIVERED if status == "lost" else ["blocked"]):
                kind: LossKind = "lost" if status == "lost" else "leaked"
                yield RouteLoss(kind, requirement.entry, requirement.label, route.source, route.destination, failure)
        for change in repeats:
            yield from self._echoes(change, failure)
            for route, requirement in self._repeated(change, scenario, after):
                if not _DELIVERED.isdisjoint(self._former_statuses(before, route, requirement)):
                    ends = route.source, route.destination
                    yield RouteLoss("repeated", requirement.entry, requirement.label, *ends, failure)

    def _echoes(self, change: FlowChange, failure: FailureScenario) -> Iterator[RouteLoss]:
        """Yield the copies that return to a broker which both publishes and subscribes. That is no listed route."""
        for old_name, name in self._names.items():
            if name not in change.sources or name not in change.destinations:
                continue
            formers = _local_requirements(self._old, old_name)
            for requirement in _local_requirements(self._new, name):
                was_required = any(self._has_messages_of(former, requirement) for former in formers)
                if was_required and self._forbids(requirement, self._new.net.numbers[name], change):
                    yield RouteLoss("repeated", requirement.entry, requirement.label, name, name, failure)

    def _former_statuses(self, before: RouteStatuses, route: NamedRoute, requirement: Requirement) -> set[Status]:
        """Return the statuses of a route in the old requirements that include the messages of a new one."""
        statuses = set()
        for former, status in before.of(route):
            add_steps(1)
            if self._has_messages_of(former, requirement):
                statuses.add(status)
        return statuses

    def _has_messages_of(self, former: Requirement, requirement: Requirement) -> bool:
        filters = zip(_filters_of(former), _filters_of(requirement), strict=True)
        return all(self._includes(old, new) for old, new in filters)

    def _includes(self, old: str, new: str) -> bool:
        syntax = self._new.topology.syntax
        if not (old and new):
            return old == new
        return covers(old, new, syntax) or covers(self._renamed(old), new, syntax)

    def _repeated(
        self, change: FlowChange, scenario: Scenario, after: RouteStatuses
    ) -> Iterator[tuple[NamedRoute, Requirement]]:
        """Yield the required routes that carry the further copies of a change."""
        numbers, moved = self._new.net.numbers, scenario.moved
        for origin, destination in product(change.sources, change.destinations):
            sources = homes_of(numbers[origin], moved.publishers)
            for source, dest in product(sources, homes_of(numbers[destination], moved.subscribers)):
                for route, requirement in after.between(source, dest):
                    if self._forbids(requirement, numbers[origin], change):
                        yield route, requirement

    def _forbids(self, requirement: Requirement, broker: int, change: FlowChange) -> bool:
        """Return whether a requirement forbids some of the copies that a change adds for a publishing broker."""
        if requirement.topic.allows_duplicates and change.kind == "duplicated":
            return False
        if requirement.publication is not None and requirement.publication.pattern is None:
            return True
        language = self._new.net.language
        published = language.published(self._new.topology.brokers[broker].prefix, _filters_of(requirement)[0])
        if any(covers(excluded, published, language.syntax) for excluded in change.topics.excluded):
            return False
        changed = map(language.filter, change.topics.filters or [change.topics.example])
        return any(self._sets.overlap(language.filter(published), pattern) for pattern in changed)

    @cached_property
    def _sets(self) -> TopicSets:
        return TopicSets(self._new.net.language)


def _local_requirements(version: BridgedAnswers, name: str) -> list[Requirement]:
    """Return the requirements that have a broker among both their publishers and their subscribers."""
    broker = version.net.numbers[name]
    published = (entry for entry in version.required.checker.requirements if broker in entry.publishers)
    return [entry for entry in published if any(subscriber.broker == broker for subscriber in entry.subscribers)]


def _filters_of(requirement: Requirement) -> tuple[str, str]:
    """Return what a requirement publishes, and the name under which that must arrive. The latter may be empty."""
    publication, subscription = requirement.publication, requirement.subscription
    published = requirement.topic.filter if publication is None else publication.name
    return published, (requirement.topic.arrives_as or "") if subscription is None else subscription.name
