"""Draw a bridged topology, with the message paths that the graph engine finds for each topic pattern.

`momlint.tools.view.gathering` calls `draw`, and `momlint.tools.view.form` defines the data.

- A *pair* is one topic pattern from a publishing broker to one receiving broker.
- A *state* is the index of a failure scenario in the diagram. State 0 is normal operation.
- A *footprint* lists the links and brokers that a pattern reaches (see `momlint.tools.view.footprints`).

The pairs are traced in normal operation first, and then again in each scenario while there is time.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from functools import cache, cached_property, reduce
from itertools import islice
from operator import or_
from typing import TYPE_CHECKING

from momlint.analysers.bridged.deliveries.delivery import check_requirements
from momlint.analysers.bridged.fault_tolerance.resilience import interrupted_deliveries
from momlint.analysers.bridged.fault_tolerance.single_failures import NormalDeliveries
from momlint.analysers.bridged.matching.patterns import Constrained, Tokens, TooLarge, whole
from momlint.analysers.bridged.model.form import relay_of
from momlint.analysers.bridged.model.prefixes import PrefixIndex, prefix_of
from momlint.analysers.bridged.model.requirements import Requirement
from momlint.analysers.bridged.model.scenarios import Scenario, colours_of, scenario_of
from momlint.analysers.bridged.propagation.outcomes import REDUCE_FROM, AnalysedClass, Outcomes
from momlint.analysers.bridged.search.arrivals import members_of
from momlint.analysers.bridged.search.classes import Passed, Rewritten
from momlint.base.clock import cpu_seconds, limited
from momlint.base.errors import ReplayError
from momlint.base.phrasing import counted, joined
from momlint.base.search import reachable
from momlint.lint.working_links import without_broken_links
from momlint.report.causes import by_cause
from momlint.tools.view.bridged_routes import BridgedRoutes
from momlint.tools.view.drawing import MAX_TOPICS, add_topics, drawn
from momlint.tools.view.flows import flows_of
from momlint.tools.view.footprints import Footprint, analyse, footprint_of, leaves_of, search
from momlint.tools.view.form import (
    DrawnPath,
    DrawnTopic,
    DrawOptions,
    Pair,
    PairDelivery,
    Picture,
    SourceLocations,
    StateKind,
    Status,
)
from momlint.tools.view.requirements import add_requirements
from momlint.tools.view.scenarios import FailuresByName, state_of, tolerated_failures
from momlint.tools.view.standbys import Standbys

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from momlint.findings import Finding
    from momlint.findings.verdict import RequirementState
    from momlint.model.topology.load import LoadedTopology

#: The maximum number of (topic pattern, receiving broker) pairs in a page.
MAX_PAIRS = 4_000
#: The maximum number of searches for the paths from leaves whose footprint comes from another leaf.
_MAX_SEARCHES = 50
#: The number of findings whose lost message is followed, times the directions of links.
_WITNESS_WORK = 50_000
#: The flows from each broker have a bit for every broker and link. Above this many bits, a page has no flows.
_MAX_FLOW_BITS = 40_000_000
#: Outcomes from best to worst.
_RANKS: tuple[Status, ...] = ("ok", "moved", "many", "endless", "lost", "cut")


def draw(
    loaded: LoadedTopology,
    findings: Sequence[Finding],
    records: Mapping[str, RequirementState],
    seconds: float,
    places: SourceLocations,
    sight: DrawOptions,
) -> Picture:
    """Build the diagram of a bridged topology.

    `findings` supplies the undelivered messages, and `records` the results of the requirements. `seconds` limits each
    search. The scenarios are the declared ones, some tolerated failures, and the simulated failure in `sight` if it is
    not too large.
    """
    topology = loaded.topology
    assert topology is not None
    picture = drawn(loaded, "relayed", places)
    standbys = Standbys(picture, topology)
    outcomes = Outcomes(relay_of(topology), "graph")
    relay = outcomes.relay
    unbroken, faults = without_broken_links(loaded)
    working = relay_of(unbroken) if faults else relay

    # List the scenarios: normal operation, the declared ones and the tolerated failures.
    scenarios = [Scenario(relay, ()), *colours_of(relay)]
    tolerated, has_more = tolerated_failures(outcomes, findings)
    if topology.tolerate is not None:
        # The page offers only the reported failures of machines, zones and drains.
        picture.tolerated = "some" if has_more or topology.clusters else "all"
    if has_more:
        picture.notes.append(f"The page offers {len(tolerated):,} of the tolerated failures. The verdict covers all.")
    kinds: list[StateKind] = ["supposed"]
    kinds += ("colour" for _ in scenarios[1:])
    kinds += ("promised" for _ in tolerated)
    scenarios += tolerated
    for scenario, kind in zip(scenarios, kinds, strict=True):
        at = places.of(loaded, scenario.colour.place) if scenario.colour else -1
        picture.states.append(state_of(replace(scenario, normal=working), kind, standbys, at))

    # Trace the pairs in normal operation, and then in the other scenarios.
    copies = _Copies(loaded, picture, outcomes, places, standbys)
    is_simulating = sight.failure is not None and any(sight.failure)
    is_traced = copies.trace(findings, seconds, has_failures=is_simulating or "colour" in kinds)
    deadline = cpu_seconds() + seconds
    for state, scenario in islice(enumerate(scenarios), 1, None):
        is_affordable = is_traced and (scenario.colour is not None or outcomes.size <= REDUCE_FROM)
        if not (is_affordable and copies.fail(state, replace(scenario), deadline - cpu_seconds())):
            picture.states[state] = picture.states[state]._replace(lacks_pairs=True)
    omitted = sum(state.lacks_pairs and state.kind == "colour" for state in picture.states)
    if is_traced and omitted:
        picture.notes.append(f"The search space is too large for {counted(omitted, 'failure scenario')}.")

    # Add the simulated failure, unless it is too large to trace.
    if is_traced and is_simulating and sight.failure is not None:
        simulated = scenario_of(relay, *sight.failure)
        described = state_of(replace(simulated, normal=working), "supposed", standbys)
        picture.states.append(described._replace(links=sight.failure[0], brokers=sight.failure[1]))
        if copies.fail(len(scenarios), simulated, seconds):
            scenarios.append(simulated)
        else:
            picture.states.pop()

    add_topics(picture, loaded, topology.topics, places)
    pathless = _without_path(findings, most=max(1, _WITNESS_WORK // max(1, len(relay.arcs))))
    if records or pathless:
        routes = BridgedRoutes(loaded, picture, places, standbys, declared=relay, working=working)
        failures = FailuresByName(relay)
        for finding in pathless:
            if finding.witness and (failure := failures.of(finding.witness)) is not None:
                routes.trace_witness(finding, replace(failure, normal=working), seconds)
        if records:
            working_scenarios = [replace(drawn_scenario, normal=working) for drawn_scenario in scenarios]
            add_requirements(picture, list(routes.trace(working_scenarios, records, seconds)))
            copies.mark_covered()
    return picture


def _without_path(findings: Sequence[Finding], most: int) -> list[Finding]:
    """Return the worst findings of a report whose witness names only the ends of a route."""
    pathless = []
    for finding in by_cause(findings):
        witness = finding.witness
        if witness and witness.source and witness.destination and not (witness.walk or witness.paths):
            pathless.append(finding)
    return sorted(pathless, key=lambda finding: finding.severity.rank)[:most]


class _Copies:
    """Adds the path of each copy of a message to a diagram, in normal operation and after failures."""

    def __init__(
        self, loaded: LoadedTopology, picture: Picture, outcomes: Outcomes, places: SourceLocations, standbys: Standbys
    ) -> None:
        self.standbys = standbys
        self.loaded = loaded
        self.picture = picture
        self.outcomes = outcomes
        self.places = places
        #: For each pair, the topic pattern and its rewritten name at the receiving broker.
        self.analysed: list[tuple[AnalysedClass, Rewritten]] = []
        self._searches = 0
        #: The subscriptions of the latest outcomes, by broker and prefix.
        self._wanted: tuple[Outcomes, dict[int, PrefixIndex]] | None = None
        #: Broadcasts from different origins reach the same brokers.
        self._members = cache(lambda brokers: tuple(members_of(brokers)))

    def trace(self, findings: Sequence[Finding], seconds: float, *, has_failures: bool) -> bool:
        """Add the flows and the pairs of normal operation. Return False if the search is too large for the pairs."""
        outcomes, relay = self.outcomes, self.outcomes.relay
        if len(relay.outs) * (len(relay.outs) + len(relay.arcs)) > _MAX_FLOW_BITS:
            self.picture.notes.append("The page shows only the routes of requirements: the brokers are too many.")
            self.picture.lacks_pairs = True
            return False
        rank = outcomes.rank
        # The pairs after a failure need the outcomes of every origin.
        needs_all = outcomes.size <= REDUCE_FROM or (relay.wanted and has_failures)
        footprints: list[Footprint] = []
        try:
            done = limited(seconds, lambda: search(outcomes, {} if needs_all else leaves_of(relay), footprints))
        except (TooLarge, ReplayError):
            done = None
        # After a timeout, the classes that were analysed in time are still valid.
        footprints += (footprint_of(relay, searched) for searched in outcomes.analysed)
        footprints.sort(key=lambda footprint: rank[footprint.origin])
        self.picture.flows = flows_of(outcomes, footprints)
        if done is None:
            self.picture.notes.append("Message paths are not shown: the search space is too large.")
            return False
        self._add_pairs(footprints, findings)
        return True

    def mark_covered(self) -> None:
        """Mark the pairs whose messages are on the route of a requirement."""
        relay = self.outcomes.relay
        required = defaultdict(list)
        for requirement in self.outcomes.listed.required:
            required[requirement.entry].append(requirement)
        between: dict[tuple[int, int], list[Requirement]] = defaultdict(list)
        for route in self.picture.routes:
            if route.label in required:
                between[route.tail, route.head] += required[route.label]
        for pair in self.picture.pairs:
            name = self.picture.topics[pair.topics[0]].name if pair.topics else pair.label
            topic = whole(relay.language.topic(name))
            pair.is_covered = any(
                self.outcomes.classes.sets.example(Constrained((topic, whole(entry.published(relay, pair.tail))), ()))
                is not None
                for entry in between.get((pair.tail, pair.head), ())
            )

    def _add_pairs(self, footprints: Sequence[Footprint], findings: Sequence[Finding]) -> None:
        """Add each topic pattern and its deliveries to the diagram, then the missing deliveries from `findings`."""
        picture, names = self.picture, self.outcomes.relay.names
        for footprint in footprints[:MAX_TOPICS]:
            self._add_pattern(footprint)
        if len(footprints) > MAX_TOPICS or len(picture.pairs) > MAX_PAIRS or self._searches > _MAX_SEARCHES:
            picture.notes.append(f"Only some paths of the {counted(len(footprints), 'topic pattern')} are shown.")
            del picture.pairs[MAX_PAIRS:]
            picture.lacks_pairs = True
        index = {name: number for number, name in enumerate(names)}
        topics = {(subject.name, subject.publishers): number for number, subject in enumerate(picture.topics)}
        for finding in findings:
            witness = finding.witness
            if (
                # Draw only the deliveries that are missing in normal operation, between two known brokers.
                finding.code != "MOM803"
                or witness is None
                or witness.colour is not None
                or witness.source not in index
                or witness.destination not in index
            ):
                continue
            tail, head = index[witness.source], index[witness.destination]
            topic = topics.get((witness.topic or "", (tail,)), -1)
            way = picture.way(DrawnPath((tail,), (), (), finding.message, arrives=False))
            picture.pairs.append(
                Pair(tail, head, witness.topic or "", (topic,) if topic >= 0 else (), PairDelivery("lost", (way,)))
            )

    def _add_pattern(self, footprint: Footprint) -> None:
        """Add a topic pattern to the diagram, and a pair for each subscribed broker while there is room."""
        picture, outcomes = self.picture, self.outcomes
        origin, analysed = footprint.origin, footprint.searched
        number = len(picture.topics)
        name = outcomes.name(analysed.topic_class)
        if len(picture.pairs) > MAX_PAIRS and not outcomes.relay.wanted:
            # No more pairs fit and every broker subscribes, so list all receivers but the origin.
            brokers = self._members(reduce(or_, footprint.receivers.values(), 1 << origin))
            position = brokers.index(origin)
            picture.topics.append(
                DrawnTopic(name, (origin,), brokers[:position] + brokers[position + 1 :], -1, is_example=True)
            )
            return
        reached = []
        places = [(broker, topic) for topic, brokers in footprint.receivers.items() for broker in members_of(brokers)]
        for broker, topic in sorted(places):
            if broker == origin or not self._is_subscribed(outcomes, analysed, broker, topic):
                continue
            reached.append(broker)
            if len(picture.pairs) > MAX_PAIRS:
                continue
            if analysed.topic_class.origin != origin:  # The paths start at another leaf.
                self._searches += 1
                if self._searches > _MAX_SEARCHES:
                    continue
                analysed = analyse(
                    outcomes.relay, next(outcomes.classes.split(origin, [analysed.topic_class.topics.rest()]))
                )
            received_name = outcomes.name(footprint.searched.topic_class, topic)
            label = name if received_name == name else f"{name} as {received_name}"
            delivery = self._delivery(self.outcomes, analysed, broker, topic)
            picture.pairs.append(Pair(origin, broker, label, (number,), delivery))
            self.analysed.append((analysed, topic))
        picture.topics.append(DrawnTopic(name, (origin,), tuple(dict.fromkeys(reached)), -1, is_example=True))

    def _is_subscribed(self, outcomes: Outcomes, analysed: AnalysedClass, broker: int, topic: Rewritten) -> bool:
        """Return whether `broker` subscribes to a pattern that arrives as `topic`. By default, all brokers do."""
        return not outcomes.relay.wanted or bool(self._subscriptions(outcomes, analysed, broker, topic))

    def _subscriptions(self, outcomes: Outcomes, analysed: AnalysedClass, broker: int, topic: Rewritten) -> list[int]:
        """Return the positions in `Relay.wanted` of the subscriptions at `broker` that match a pattern there."""
        if self._wanted is None or self._wanted[0] is not outcomes:
            self._wanted = outcomes, defaultdict(PrefixIndex)
            for number, need in enumerate(outcomes.relay.wanted):
                self._wanted[1][need.broker].add(prefix_of(need.pattern), number)
        prefix = topic.add if topic.is_fixed else analysed.topic_class.prefix(topic)
        numbers, wanted = self._wanted[1][broker].along(prefix), outcomes.relay.wanted
        return [number for number in numbers if outcomes.classes.meets(analysed.topic_class, topic, wanted[number])]

    def _delivery(self, outcomes: Outcomes, analysed: AnalysedClass, broker: int, topic: Rewritten) -> PairDelivery:
        """Describe how a pattern arrives at `broker` as `topic`: by one loop, or by a path for each copy."""
        outcome, name = analysed.class_outcome, outcomes.relay.names[broker]
        paths = []
        if (broker, topic) in outcome.endless:
            status: Status = "endless"
            description = f"loops and reaches {name} repeatedly"
            arcs = outcomes.relay.arcs
            for cycle in outcome.cycles:
                if any(arcs[step.arc].head == broker for step in cycle):
                    paths.append(self._drawn_path(outcomes, arcs[cycle[0].arc].tail, cycle, description))
                    break
        else:
            copies = outcome.arrivals.get((broker, topic), 0)
            status = "many" if copies > 1 else "ok"
            description = f"arrives at {name}"
            if copies > 1:
                description += f", {counted(copies, 'copy', 'copies')}"
            for steps in outcome.ways.get((broker, topic), ()):
                paths.append(self._drawn_path(outcomes, analysed.topic_class.origin, steps, description))
        return PairDelivery(status, tuple(self.picture.way(path) for path in paths))

    def _drawn_path(self, outcomes: Outcomes, origin: int, steps: Sequence[Passed], description: str) -> DrawnPath:
        arcs = [outcomes.relay.arcs[step.arc] for step in steps]
        stops = (origin, *(arc.head for arc in arcs))
        lines = tuple(
            self.places.of(self.loaded, arc.entries[step.entry].place) for arc, step in zip(arcs, steps, strict=True)
        )
        return DrawnPath(stops, tuple(map(self.standbys.of, arcs)), lines, description, arrives=True)

    # Failures

    def fail(self, state: int, scenario: Scenario, seconds: float) -> bool:
        """Trace the pairs in the scenario with the index `state`, or return False if it is too large."""
        if not self.outcomes.whole or seconds <= 0:
            return False
        relay = self.outcomes.relay
        try:
            result = limited(seconds, lambda: self._failed(scenario))
        except (TooLarge, ReplayError):
            result = None
        if result is None:
            return False
        lost, deliveries = result
        # Without declared subscriptions, the page shows losses per broker pair.
        interrupted = tuple((source, relay.wanted[number].broker, relay.wanted[number].name) for source, number in lost)
        for pair, delivery in zip(self.picture.pairs, deliveries, strict=False):
            if delivery != pair.usual:
                pair.others[state] = delivery
        self.picture.states[state] = self.picture.states[state]._replace(lost=interrupted if relay.wanted else None)
        return True

    def _failed(self, scenario: Scenario) -> tuple[list[tuple[int, int]], list[PairDelivery]]:
        """Return the lost subscriptions and the outcome for each pair after a failure."""
        after_failure = Outcomes(scenario.relay, "graph")
        if not self.outcomes.relay.wanted:
            shown = {scenario.moved.publishers.get(pair.tail, pair.tail) for pair in self.picture.pairs}
            after_failure.origins = [origin for origin in after_failure.origins if origin in shown]
        after_failure.compute()
        parts = _Parts(self.outcomes, after_failure)
        deliveries = [
            self._worst_delivery(after_failure, known=parts, usual=analysed, pair=pair, topic=topic, scenario=scenario)
            for pair, (analysed, topic) in zip(self.picture.pairs, self.analysed, strict=False)
        ]
        if self.outcomes.relay.publishes_anything:
            return self._lost_pairs(deliveries), deliveries
        return interrupted_deliveries(self._normal_deliveries, scenario), deliveries

    @cached_property
    def _normal_deliveries(self) -> NormalDeliveries:
        relay, required = self.outcomes.relay, self.outcomes.listed.required
        return NormalDeliveries(relay, required, check_requirements(relay, requirements=required))

    def _lost_pairs(self, deliveries: Sequence[PairDelivery]) -> list[tuple[int, int]]:
        """Return the broker and the subscription of each lost pair, if no publications are declared."""
        lost: set[tuple[int, int]] = set()
        for pair, (analysed, topic), delivery in zip(self.picture.pairs, self.analysed, deliveries, strict=False):
            if delivery.status in ("lost", "cut"):
                numbers = self._subscriptions(self.outcomes, analysed, pair.head, topic)
                lost.update((pair.tail, number) for number in numbers)
        return sorted(lost)

    def _worst_delivery(
        self,
        after_failure: Outcomes,
        known: _Parts,
        usual: AnalysedClass,
        pair: Pair,
        topic: Rewritten,
        scenario: Scenario,
    ) -> PairDelivery:
        """Return the outcome of a pair after a failure and after failover.

        The failure can split the pair's topic pattern, `usual`, into several patterns. The worst of their outcomes
        counts.
        """
        names = after_failure.relay.names
        tail = scenario.moved.publishers.get(pair.tail, pair.tail)
        head = scenario.moved.subscribers.get(pair.head, pair.head)
        if tail is None or head is None:
            failed = [names[end] for end, target in ((pair.tail, tail), (pair.head, head)) if target is None]
            description = f"exempt: no broker takes over the clients of {joined(failed)}"
            return PairDelivery("exempt", (self.picture.way(DrawnPath((), (), (), description, arrives=False)),))
        if tail == head:
            description = f"both ends are now at {names[head]}"
            return PairDelivery("moved", (self.picture.way(DrawnPath((head,), (), (), description, arrives=True)),))
        is_moved = (tail, head) != (pair.tail, pair.head)
        parts = known.overlapping(usual, tail) if is_moved else known.of(usual)
        if parts is None:
            return pair.usual
        pair = replace(pair, tail=tail, head=head)
        deliveries = [
            self._part(after_failure, other, pair, (*topic.add, *example[topic.cut :]), example)
            for other, example in parts
        ]
        return max(deliveries, key=lambda delivery: _RANKS.index(delivery.status), default=pair.usual)

    def _part(
        self, after_failure: Outcomes, other: AnalysedClass, pair: Pair, normal_name: Tokens, example: Tokens
    ) -> PairDelivery:
        """Return the outcome for the topic `example` after a failure.

        `other` is the pattern that contains it. `normal_name` is its name at the receiver in normal operation.
        """
        for broker, topic in sorted({*other.class_outcome.arrivals, *other.class_outcome.endless}):
            if broker != pair.head:
                continue
            has_same_name = (*topic.add, *example[topic.cut :]) == normal_name
            if has_same_name or (
                after_failure.relay.wanted and self._is_subscribed(after_failure, other, broker, topic)
            ):
                delivery = self._delivery(after_failure, other, broker, topic)
                if delivery.status == "ok" and delivery != pair.usual:
                    return delivery._replace(status="moved")
                return delivery
        names = after_failure.relay.names
        is_cut = pair.head not in _reached(after_failure, pair.tail)
        description = (
            f"no links lead to {names[pair.head]} any more" if is_cut else f"does not reach {names[pair.head]}"
        )
        way = DrawnPath((pair.tail,), (), (), description, arrives=False)
        return PairDelivery("cut" if is_cut else "lost", (self.picture.way(way),))


class _Parts:
    """Maps each topic pattern of normal operation to the patterns that overlap it after a failure.

    `outcomes` holds the results of normal operation, and `left` holds those after the failure.
    """

    def __init__(self, outcomes: Outcomes, left: Outcomes) -> None:
        self.left = left
        self._known: dict[int, list[tuple[AnalysedClass, Tokens]] | None] = {}
        self._classes: dict[int, list[AnalysedClass]] = {}
        for analysed in left.analysed:
            self._classes.setdefault(analysed.topic_class.origin, []).append(analysed)
        before, after = outcomes.relay, left.relay
        alive = {number for arcs in after.outs for number in arcs}
        # The link directions that are down or now connect different brokers.
        self._other = {
            number for number, arc in enumerate(before.arcs) if number not in alive or after.arcs[number] != arc
        }
        self._tails = {after.arcs[number].tail for number in self._other & alive}

    def of(self, analysed: AnalysedClass) -> list[tuple[AnalysedClass, Tokens]] | None:
        """Return the topic patterns after a failure that overlap a pattern of normal operation.

        Each comes with an example topic. The result is None if the failure does not affect `analysed`.
        """
        if id(analysed) not in self._known:
            self._known[id(analysed)] = (
                self.overlapping(analysed, analysed.topic_class.origin) if self._is_touched(analysed) else None
            )
        return self._known[id(analysed)]

    def _is_touched(self, analysed: AnalysedClass) -> bool:
        """Return whether the failure can change where the messages of a pattern go."""
        if self.left.relay.asks:
            return True  # forwarding also depends on subscriptions at other brokers
        steps = analysed.topic_class.steps
        return any(broker in self._tails for broker, _ in steps) or any(
            passed.arc in self._other for passes in steps.values() for passed in passes
        )

    def overlapping(self, analysed: AnalysedClass, origin: int) -> list[tuple[AnalysedClass, Tokens]]:
        """Return the result of `of` for the messages that are published at `origin` after the failure."""
        overlaps = []
        normal_topics = analysed.topic_class.topics
        for other in self._classes.get(origin, ()):
            other_topics = other.topic_class.topics
            if any(left != right for left, right in zip(normal_topics.beginning, other_topics.beginning, strict=False)):
                continue
            both = Constrained(
                (*normal_topics.inside, *other_topics.inside), (*normal_topics.outside, *other_topics.outside)
            )
            example = self.left.classes.sets.example(both)
            if example is not None:
                overlaps.append((other, example))
        return overlaps


def _reached(outcomes: Outcomes, source: int) -> set[int]:
    """Return the brokers that are reachable from `source`, ignoring topic filters."""
    relay = outcomes.relay
    return set(reachable([source], lambda broker: (relay.arcs[number].head for number in relay.outs[broker])))
