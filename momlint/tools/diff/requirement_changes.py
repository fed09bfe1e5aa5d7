"""Compares the requirements of two versions, for ``momlint diff``. The checks of ``check`` decide each version."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import NamedTuple

from momlint.analysers.bridged.deliveries.delivery import DeliveryVerdict, Trip
from momlint.analysers.bridged.matching.patterns import Constrained, exactly, whole
from momlint.analysers.bridged.model.client_names import ClientNames
from momlint.analysers.bridged.model.form import Relay, relay_of
from momlint.analysers.bridged.model.scenarios import Scenario, scenario_in
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.route_results import VIOLATIONS, Result, RouteResults, RouteSet
from momlint.analysers.bridged.search.arrivals import members_of
from momlint.findings import Severity
from momlint.findings.change_records import (
    ChangedLine,
    ClientChange,
    FailureScenario,
    RequirementChange,
    TopicDescription,
)
from momlint.findings.verdict import State
from momlint.model.topology import Topology as ResolvedTopology
from momlint.model.topology.resolved import Topic
from momlint.model.topology.resolved_clients import ClientEnd
from momlint.tools.flow.evaluation import EvaluatedRequirement, Evaluation
from momlint.tools.flow.filters import sets_of
from momlint.tools.flow.topology import OpenedTopology


class _Route(NamedTuple):
    """A required or forbidden route, by the names of its ends."""

    source: str
    destination: str
    queue: str


class _ViolatedEnd(NamedTuple):
    """A client at a violated route of a requirement. `leaks` has the forbidden copies that it gets."""

    relay: Relay
    topic: Topic
    client: ClientEnd
    leaks: Sequence[Trip]

    def is_harmed_by(self, change: ClientChange, published: TopicDescription | None) -> bool:
        """Return whether a change concerns the messages of the requirement. See `RequirementVersion.attributed`."""
        relay, client, names = self.relay, self.client, ClientNames(self.relay)
        harm = "gained" if client.role == "never" else "lost"
        is_alike = change.kind == harm and change.direction in ("", client.direction)
        if not is_alike or change.names is None or change.broker != relay.names[client.broker]:
            return False
        if published is None:
            leaked = (whole(exactly(trip.name)) for trip in self.leaks)
            required = [names.required(self.topic, client), *leaked]
        else:
            sources = (relay.topology.brokers[origin] for origin in self.topic.publishers)
            prefixes = {broker.prefix for broker in sources if broker.id in change.sources}
            required = [whole(relay.language.filter(prefix + self.topic.filter)) for prefix in prefixes]
        return any(
            names.sets.example(Constrained((*inside, constraint), outside)) is not None
            for inside, outside in sets_of(relay.language, published or change.names)
            for constraint in required
        )


class RequirementVersion:
    """The requirements of some topologies in one version. `working` removes the broken links of a topology."""

    def __init__(
        self,
        topologies: Sequence[OpenedTopology],
        evaluations: Mapping[OpenedTopology, Evaluation],
        working: Callable[[OpenedTopology], ResolvedTopology],
        colour: str | None,
    ) -> None:
        self._topologies = [topology for topology in topologies if topology in evaluations]
        self._working = working
        self.colour = colour
        self.requirements = {
            key: entry for topology in self._topologies for key, entry in evaluations[topology].items()
        }

    @cached_property
    def incomplete(self) -> set[str]:
        """Return the requirements with a publisher or subscriber that could not be resolved."""
        return {topic.name for topology in self._topologies for topic in topology.topology.topics if topic.incomplete}

    @cached_property
    def _results(self) -> list[tuple[RouteSet, dict[Result, int], DeliveryVerdict]]:
        """Return the publishers with each result for all routes, in `colour` or else in normal operation."""
        rows = []
        for topology in self._topologies:
            if topology.loaded.content or not topology.bridged:
                continue
            relay = relay_of(self._working(topology))
            declared = (scenario_in(relay, colour) for colour in relay.topology.colours if colour.name == self.colour)
            checker = RouteResults(Outcomes(relay, "graph"), declared=topology.topology)
            results = checker.of(next(declared, Scenario(relay, ())))
            for routes, by_result in zip(checker.sets, results.publishers, strict=True):
                rows.append((routes, by_result, results.verdict))
        return rows

    @cached_property
    def violated(self) -> Mapping[str | None, Mapping[_Route, bool]]:
        """Return whether each route of an entry is violated. None stands for ``subscriptions``."""
        violated: dict[str | None, dict[_Route, bool]] = defaultdict(dict)
        for routes, by_result, verdict in self._results:
            names, (broker, _, queue, client) = verdict.relay.names, routes.subscriber
            destination = client.name if client else names[broker]
            for result, publishers in by_result.items():
                for publisher in members_of(publishers):
                    source = routes.client.name if routes.client else names[publisher]
                    route = _Route(source, destination, queue.name if queue else "")
                    by_route = violated[routes.requirement.entry]
                    by_route[route] = by_route.get(route, False) or result in VIOLATIONS
        return violated

    @cached_property
    def _violated_ends(self) -> Mapping[str, Mapping[tuple[str, str], _ViolatedEnd]]:
        """Return the ends of the violated routes by client, and then by requirement and role."""
        ends: dict[str, dict[tuple[str, str], _ViolatedEnd]] = defaultdict(dict)
        if all(entry.record.state is State.HOLDS for entry in self.requirements.values()):
            return ends
        for routes, by_result, verdict in self._results:
            if VIOLATIONS.isdisjoint(by_result) and "unknown" not in by_result:
                continue
            topic = routes.requirement.topic
            for client in filter(None, (routes.client, routes.subscriber.client)):
                leaks = [trip for trip in verdict.forbidden if trip.route == (topic.name, client)]
                ends[client.name][topic.name, client.role] = _ViolatedEnd(verdict.relay, topic, client, leaks)
        return ends

    def attributed(self, change: ClientChange, published: TopicDescription | None = None) -> ClientChange:
        """Make a change of a client's topics breaking if it lies behind a violated route. Raise `TooLarge`.

        If a link is the cause, `published` holds the topics under the names that their publishers use.
        """
        if change.breaking or change.noun != "topic":
            return change
        for (key, role), end in self._violated_ends.get(change.client, {}).items():
            if end.is_harmed_by(change, published):
                reason = f"{change.reason}, against `{role}` of the requirement `{key}`"
                return change._replace(breaking=True, reason=reason)
        return change


def requirement_changes(old: RequirementVersion, new: RequirementVersion) -> Iterator[RequirementChange]:
    """Yield the requirements that newly fail, fail on a further route, or are no longer proved. Raise `TooLarge`."""
    for key, after in new.requirements.items():
        before = old.requirements[key].record.state if key in old.requirements else None
        state = after.record.state
        if state is State.FAILS and (before is State.FAILS or new.colour is not None):
            yield from _newly_violated(after, before, old, new)
            if new.colour is None:
                yield from _newly_exposed(old.requirements[key], after)
        elif state is State.FAILS:
            yield change_of(after, before, breaking=True)
        elif before is State.HOLDS and state is not State.HOLDS:
            is_error = after.finding is not None and after.finding.severity is Severity.ERROR
            yield change_of(after, before, breaking=is_error and key in new.incomplete)


def _newly_violated(
    after: EvaluatedRequirement, before: State | None, old: RequirementVersion, new: RequirementVersion
) -> Iterator[RequirementChange]:
    """Yield a change for the first route of a failing requirement that only the new version violates."""
    record = after.record
    for route, is_violated in new.violated[record.topic].items():
        # A route that a failing requirement lacked may only have been renamed.
        was_violated = before is State.FAILS and old.violated[record.topic].get(route, True)
        if is_violated and not was_violated:
            yield change_of(after, before, breaking=True)._replace(
                reason=f"the route from `{route.source}` to `{route.destination}` newly violates the requirement",
                code=None,
                cause=ChangedLine(record.file, record.line),
                failure=None if new.colour is None else FailureScenario((), new.colour),
            )
            return


def _newly_exposed(before: EvaluatedRequirement, after: EvaluatedRequirement) -> Iterator[RequirementChange]:
    """Yield a change for each further one of ``machines``, ``zones`` and ``drains`` that a requirement fails under."""
    if any(finding.witness and len(finding.witness.cut) == 1 for finding in before.by_domain.values()):
        return  # What stops with one member survives no key, and gets one finding for all.
    for domain, finding in after.by_domain.items():
        if domain not in before.by_domain:
            yield change_of(after._replace(finding=finding), State.FAILS, breaking=True)


def change_of(after: EvaluatedRequirement, before: State | None, *, breaking: bool) -> RequirementChange:
    """Describe the new state of a requirement by its finding."""
    record, finding = after.record, after.finding
    witness = None if finding is None else finding.witness
    failure = None
    if witness is not None and (witness.cut or witness.colour):
        failure = FailureScenario(tuple(witness.cut), witness.colour)
    return RequirementChange(
        topic=record.topic,
        breaking=breaking,
        old_state=before,
        new_state=record.state,
        file=record.file,
        line=record.line,
        reason=after.reason,
        code=None if finding is None else finding.code,
        cause=ChangedLine(*after.cause),
        failure=failure,
    )
