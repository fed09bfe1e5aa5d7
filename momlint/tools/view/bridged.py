"""Draw a bridged topology, with the message paths of each topic pattern.

`momlint.tools.view.gathering` calls `draw`, and `momlint.tools.view.form` defines the data.

- A *pair* is one topic pattern from a publishing broker to one receiving broker.
- A *state* is the index of a failure scenario in the diagram. State 0 is normal operation.

The pairs are traced in normal operation first, and then again in each scenario while there is time.
"""

from __future__ import annotations

from collections import defaultdict
from functools import partial
from typing import TYPE_CHECKING

from momlint.answers.bridged.patterns import PairAnswer, Patterns
from momlint.answers.bridged.routes import BridgedAnswers
from momlint.base.clock import cpu_seconds
from momlint.base.phrasing import counted, joined
from momlint.checking.broken_links import without_broken_links
from momlint.findings.masking import mask
from momlint.model.failures import Failure, Scenario
from momlint.report.causes import by_cause
from momlint.tools.view.bridged_routes import BridgedRoutes, within
from momlint.tools.view.damage import add_damage
from momlint.tools.view.drawing import MAX_TOPICS, add_topics, drawn
from momlint.tools.view.form import (
    DrawnFlow,
    DrawnFlows,
    DrawnLanguage,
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
from momlint.tools.view.scenarios import failure_in, has_same_effect, state_of, tolerated_failures, witnessed_states
from momlint.tools.view.showing import first_error
from momlint.tools.view.standbys import Standbys

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from momlint.findings import Finding
    from momlint.findings.verdict import RequirementState
    from momlint.model.topology.load import LoadedTopology

#: The maximum number of (topic pattern, receiving broker) pairs in a page.
MAX_PAIRS = 4_000
#: The number of findings whose lost message is followed, times the directions of links.
_WITNESS_WORK = 50_000
#: Of the brokers in ``never`` that no message reaches, the page lists this many over all requirements.
_MAX_BLOCKED = 2_000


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
    most_blocked = max(1, _MAX_BLOCKED // max(1, len(topology.topics)))
    declared = BridgedAnswers(topology, most_blocked=most_blocked)
    unbroken, faults = without_broken_links(loaded)
    working = BridgedAnswers(unbroken, topology, most_blocked) if faults else declared

    # List the scenarios: normal operation, the declared ones and the tolerated failures.
    scenarios = [declared.scenario(), *map(_accepting_cuts, declared.declared())]
    tolerated, has_more = _offered_failures(declared, findings, sight)
    if topology.tolerate is not None:
        # The page offers only the reported failures of machines, zones and drains.
        picture.tolerated = "some" if has_more or topology.clusters else "all"
    if has_more:
        picture.notes.append(f"The page offers {len(tolerated):,} of the tolerated failures. The verdict covers all.")
    kinds: list[StateKind] = ["supposed"]
    kinds += ("colour" for _ in scenarios[1:])
    kinds += ("promised" for _ in tolerated)
    scenarios += tolerated
    if sight.failed:
        picture.asked = len(scenarios)
        scenarios.append(declared.scenario(sight.failed))
        kinds.append("supposed")
    for scenario, kind in zip(scenarios, kinds, strict=True):
        at = -1 if scenario.colour is None else places.of(loaded, topology.colours[scenario.colour].place)
        picture.states.append(state_of(working, scenario, kind, standbys, at))
    picture.witnessed = witnessed_states(declared, scenarios, findings)
    if not sight.has_paths:
        add_topics(picture, loaded, topology.topics, places)
        return picture

    # Trace the pairs in normal operation, and then in the other scenarios.
    patterns = Patterns(declared)
    copies = _Copies(loaded, picture, patterns, places, standbys)
    is_simulating = sight.failure is not None and any(sight.failure)
    has_failures = is_simulating or "colour" in kinds
    is_traced = _shows_pairs(findings, sight) and copies.trace(findings, seconds, has_failures=has_failures)
    deadline = cpu_seconds() + seconds
    for state, scenario in enumerate(scenarios[1:], 1):
        is_affordable = is_traced and (scenario.colour is not None or patterns.is_small)
        if not (is_affordable and copies.fail(state, scenario, deadline)):
            picture.states[state] = picture.states[state]._replace(lacks_pairs=True)
    omitted = sum(state.lacks_pairs and state.kind == "colour" for state in picture.states)
    if is_traced and omitted:
        picture.notes.append(f"The search space is too large for {counted(omitted, 'failure scenario')}.")

    # Add the simulated failure, unless it is too large to trace.
    if is_traced and is_simulating and sight.failure is not None:
        simulated = declared.scenario_of(Failure.of(*sight.failure))
        described = state_of(working, simulated, "supposed", standbys)
        picture.states.append(described._replace(links=sight.failure[0], brokers=sight.failure[1]))
        if copies.fail(len(scenarios), simulated, cpu_seconds() + seconds):
            scenarios.append(simulated)
        else:
            picture.states.pop()

    add_topics(picture, loaded, topology.topics, places)
    arcs = len(declared.links_in_use(scenarios[0]))
    pathless = _without_path(findings, most=max(1, _WITNESS_WORK // max(1, arcs)))
    if sight.is_one_case:
        pathless = pathless[:1]
    if records or pathless:
        routes = BridgedRoutes(loaded, picture, places, standbys, working)
        for finding in pathless:
            if finding.witness and (failure := declared.witnessed(finding.witness)) is not None:
                routes.trace_witness(finding, failure, seconds)
        if records:
            add_requirements(picture, list(routes.trace(scenarios, records, seconds)))
            copies.mark_covered()
    traced = {state: scenario for state, scenario in enumerate(scenarios) if not picture.states[state].lacks_routes}
    add_damage(picture, working, traced, findings)
    return picture


def _offered_failures(
    answers: BridgedAnswers, findings: Sequence[Finding], sight: DrawOptions
) -> tuple[list[Scenario], bool]:
    """Return the tolerated failures to draw, and whether there are more.

    An image of one case needs only that of the first error, and the one that the command line names.
    """
    if not sight.is_one_case:
        return tolerated_failures(answers, findings)
    error = first_error(findings)
    shown = [answers.scenario(sight.failed)]
    if error and error.witness and (failure := failure_in(answers, error.witness)):
        shown.append(failure)
    tolerated, _ = tolerated_failures(answers, [error, *findings] if error else findings)
    return [scenario for scenario in tolerated if any(has_same_effect(scenario, own) for own in shown)], True


def _shows_pairs(findings: Sequence[Finding], sight: DrawOptions) -> bool:
    """Return whether the pairs are worth tracing. An image of one case needs them only for its error's message."""
    if not sight.is_one_case:
        return True
    error = first_error(findings)
    return bool(error and error.witness and (error.witness.source or error.witness.walk or error.witness.paths))


def _accepting_cuts(scenario: Scenario) -> Scenario:
    """Draw the routes that a declared scenario cuts as exempt. A finding shows if the check does not accept that."""
    return scenario._replace(accepts_cuts=True)


def _without_path(findings: Sequence[Finding], most: int) -> list[Finding]:
    """Return the worst findings of a report whose witness names only the ends of a route."""
    pathless = []
    for finding in by_cause(findings):
        witness = finding.witness
        if witness is None or witness.walk or witness.paths or witness.whole_cut:
            continue
        if witness.source and witness.destination:
            pathless.append(finding)
    return sorted(pathless, key=lambda finding: finding.severity.rank)[:most]


class _Copies:
    """Adds the path of each copy of a message to a diagram, in normal operation and after failures."""

    def __init__(
        self, loaded: LoadedTopology, picture: Picture, patterns: Patterns, places: SourceLocations, standbys: Standbys
    ) -> None:
        assert loaded.topology is not None
        self._loaded, self._picture, self._patterns = loaded, picture, patterns
        self._places, self._standbys, self._topology = places, standbys, loaded.topology

    def trace(self, findings: Sequence[Finding], seconds: float, *, has_failures: bool) -> bool:
        """Add the flows and the pairs of normal operation. Return False if the search is too large for the pairs."""
        picture, patterns = self._picture, self._patterns
        if patterns.are_too_many:
            picture.notes.append("The page shows only the routes of requirements: the brokers are too many.")
            picture.lacks_pairs = True
            return False
        is_done = patterns.search(seconds, has_failures=has_failures)
        picture.flows = self._flows()
        if not is_done:
            picture.notes.append("Message paths are not shown: the search space is too large.")
            return False
        if not patterns.list_pairs(MAX_TOPICS, MAX_PAIRS):
            picture.notes.append(f"Only some paths of the {counted(patterns.count, 'topic pattern')} are shown.")
            picture.lacks_pairs = True
        for name, origin, receivers in patterns.patterns:
            picture.topics.append(DrawnTopic(name, (origin,), receivers, -1, is_example=True))
        for number, received_name, usual in patterns.pairs:
            name = patterns.patterns[number].name
            label = name if received_name == name else f"{name} as {received_name}"
            picture.pairs.append(Pair(usual.answer.source, usual.answer.dest, label, (number,), self._delivery(usual)))
        self._add_losses(findings)
        return True

    def _flows(self) -> DrawnFlows | None:
        """Return where each set of topics goes, for the page to look up any topic, unless a filter has a secret."""
        # Constraints are split into tokens, in which a secret can no longer be recognised.
        texts = self._patterns.declared_filters()
        for link in self._topology.links:
            for entry in link.filters or ():
                texts.update((entry.filter, entry.strip, entry.add, entry.to or ""))
        if any(mask(text) != text for text in texts):
            return None
        flows, is_complete, constraints, separator, glued = self._patterns.flows()
        classes = []
        for origin, example, inside, outside, links, looping, duplicated, arrivals in flows:
            receivers = [(cut, add, f"{brokers:x}") for cut, add, brokers in arrivals]
            bit_sets = f"{links:x}", f"{looping:x}", f"{duplicated:x}"
            classes.append(DrawnFlow(origin, example, inside, outside, *bit_sets, receivers))
        prefixes = [broker.prefix for broker in self._topology.brokers]
        return DrawnFlows([DrawnLanguage(0, separator, glued)], is_complete, prefixes, constraints, classes)

    def mark_covered(self) -> None:
        """Mark the pairs whose messages are on the route of a requirement."""
        keys: dict[tuple[int, int], list[str]] = defaultdict(list)
        for route in self._picture.routes:
            keys[route.tail, route.head].append(route.label)
        for pair in self._picture.pairs:
            if (pair.tail, pair.head) in keys:
                name = self._picture.topics[pair.topics[0]].name if pair.topics else pair.label
                pair.is_covered = self._patterns.is_required(name, pair.tail, keys[pair.tail, pair.head])

    def _add_losses(self, findings: Sequence[Finding]) -> None:
        """Add a pair for each delivery that a finding misses."""
        picture, names = self._picture, [broker.id for broker in self._topology.brokers]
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

    def fail(self, state: int, scenario: Scenario, deadline: float) -> bool:
        """Trace the pairs in the scenario with the index `state`, or return False if it is too large."""
        result = within(deadline, partial(self._patterns.after, scenario))
        if result is None:
            return False
        answers, lost = result
        for pair, known, answer in zip(self._picture.pairs, self._patterns.pairs, answers, strict=False):
            if answer != known.usual and (delivery := self._delivery(answer)) != pair.usual:
                pair.others[state] = delivery._replace(status="moved") if delivery.status == "ok" else delivery
        # Without declared subscriptions, the page shows losses per broker pair.
        self._picture.states[state] = self._picture.states[state]._replace(lost=None if lost is None else tuple(lost))
        return True

    def _delivery(self, pair: PairAnswer) -> PairDelivery:
        """Draw each copy that arrives, or the reason why none does."""
        (answer, copies), brokers = pair, self._topology.brokers
        name = brokers[answer.dest].id
        if answer.down:
            says = f"exempt: no broker takes over the clients of {joined([brokers[end].id for end in answer.down])}"
            return PairDelivery("exempt", (self._picture.way(DrawnPath((), (), (), says, arrives=False)),))
        if answer.status == "lost":
            says = f"no links lead to {name} any more" if answer.is_cut else f"does not reach {name}"
            way = self._picture.way(DrawnPath((answer.source,), (), (), says, arrives=False))
            return PairDelivery("cut" if answer.is_cut else "lost", (way,))
        status: Status = "ok"
        says = f"both ends are now at {name}" if answer.source == answer.dest else f"arrives at {name}"
        if copies is None:
            status, says = "endless", f"loops and reaches {name} repeatedly"
        elif copies > 1:
            status, says = "many", f"{says}, {counted(copies, 'copy', 'copies')}"
        ways = []
        for walk in answer.walks:
            lines = tuple(self._places.of(self._loaded, hop.place) for hop in walk.hops)
            cables = tuple(map(self._standbys.of, walk.hops))
            ways.append(self._picture.way(DrawnPath(walk.brokers, cables, lines, says, arrives=True)))
        return PairDelivery(status, tuple(ways))
