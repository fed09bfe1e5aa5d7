"""Draw a routed topology, with the message path of every broker pair in every failure scenario.

A path is traced again only if the scenario fails one of its elements or changes one of its routing entries. A *colour*
is the index of a scenario in the routing model, and a *state* is its index in the diagram.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache, cached_property, partial
from itertools import compress
from types import MappingProxyType
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.outcomes import RouteOutcome, RouteOutcomes
from momlint.analysers.routed.overlay.build import build
from momlint.analysers.routed.overlay.elements import Elements
from momlint.analysers.routed.overlay.following import reached_from, walk
from momlint.analysers.routed.overlay.form import NO_HOP, NO_ROW, Overlay
from momlint.analysers.routed.overlay.needs import Needs
from momlint.analysers.routed.overlay.routing import with_routes
from momlint.analysers.routed.overlay.unprotected import unprotected_cuts
from momlint.analysers.routed.query_runner import QUESTION_SECONDS
from momlint.analysers.routed.recovery.colours import FailedElements, count_tolerated, groups_of, tolerated
from momlint.analysers.routed.walk_ends import end_of, have_failed, link_of, served_ends
from momlint.base.decimals import written
from momlint.model.topology.takeover import ROLES, server_of, targets_of
from momlint.report.changes import describe_overruns
from momlint.tools.view.drawing import add_topics, drawn
from momlint.tools.view.form import DrawnPath, DrawnScenario, DrawOptions, Pair, PairDelivery, Picture, SourceLocations
from momlint.tools.view.routed_results import MAX_REQUIREMENTS, RoutedResults, summed_topics
from momlint.tools.view.routed_samples import sampled_topics, with_sampled_ends
from momlint.tools.view.routed_worst import add_longest_routes

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.uplinks.network import UplinkPath
    from momlint.findings import Finding
    from momlint.findings.verdict import RequirementState
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topic, Topology

#: The maximum number of pairs in a page, and of pairs times scenarios.
MAX_PAIRS = 4_000
MAX_DELIVERIES = 6_000_000
#: The maximum number of next hops to compute: broker pairs times scenarios.
MAX_ENTRIES = 600_000_000
#: Up to this many pairs times scenarios, the page also includes pairs that no topic needs.
FEW_DELIVERIES = 60_000
#: The studio includes those pairs only if they fit into its own limit divided by this number.
FEW_AT_ONCE = 3
#: The maximum number of `tolerate` scenarios to list.
MAX_PROMISED = 2_000
#: If they are too many, the page offers this many.
_SAMPLED = 6


def draw(
    loaded: LoadedTopology,
    witnessed: Collection[tuple[str, str]],
    places: SourceLocations,
    sight: DrawOptions = DrawOptions(),  # noqa: B008 - it is a tuple
    *,
    findings: Sequence[Finding] = (),
    records: Mapping[str, RequirementState] = MappingProxyType({}),
    seconds: float = QUESTION_SECONDS,
) -> Picture:
    """Build the diagram of a routed topology. `witnessed` names the broker pairs that findings refer to.

    The failure in `sight` gets a scenario, unless the topology has recovery routes that do not cover it.
    `records` holds the results of the requirements, and `seconds` limits the search for their worst failures.
    """
    topology = loaded.topology
    assert topology is not None
    picture = drawn(loaded, "routed", places)
    add_topics(picture, loaded, topology.topics, places)
    whole, topology = topology, with_sampled_ends(topology, witnessed)
    if topology is not whole:
        picture.lacks_pairs = True
        picture.notes.append("The page traces the routes of a sample of the brokers. The verdict covers all.")
    needs = Needs.of(len(topology.brokers), topology.topics)
    supposed = None if sight.failure is None else FailedElements(*sight.failure)
    states, beyond, start = _states(loaded, picture, needs, places, supposed, sight.most)
    if picture.tolerated == "some" and sight.most is None:
        known = {FailedElements(state.links, state.brokers) for state in states}
        sampled = [failure for failure in _sampled_failures(topology, findings) if failure not in known]
        beyond += sampled
        states += (DrawnScenario(_named(topology, failure), "promised", *failure) for failure in sampled)
        picture.notes.append(f"The page offers {len(sampled)} of the tolerated failures. The verdict covers all.")
    # Normal operation is the first scenario.
    order = [start, *(number for number in range(len(states)) if number != start)]
    picture.states = [_with_takeovers(topology, states[number]) for number in order]
    _classify_states(picture, findings, topology)
    picture.needed = bool(topology.topics)
    if sight.most is not None and len(states) * _most_pairs(topology, needs) > sight.most:
        # There are too many paths. Trace only normal operation and the simulated failure.
        followed = [start]
        for number in order[1:]:
            if supposed == FailedElements(states[number].links, states[number].brokers):
                followed.append(number)
                break
        picture.states = [
            state._replace(is_open=number not in followed) for number, state in zip(order, picture.states, strict=True)
        ]
        if topology.recovery_rows is None:
            # Compute next hops only for the scenarios that are traced.
            topology = replace(topology, colours=(), colours_declared=False)
            simulated = [FailedElements(states[number].links, states[number].brokers) for number in followed[1:]]
            overlay = build(topology, needs, simulated, routed=())[0]
            colours = [followed.index(number) if number in followed else -1 for number in order]
        else:
            overlay = build(topology, needs)[0]
            colours = [number if number in followed else -1 for number in order]
    else:
        overlay, colours = build(topology, needs, beyond, routed=())[0], order
    topics = summed_topics(topology, records)
    tracer = _PathTracer(
        replace(loaded, topology=topology), picture, overlay, needs, order=colours, places=places, most=sight.most
    )
    results = tracer.run(witnessed, topics, sight.before)
    for number, state in enumerate(picture.states):
        if state.is_tolerated and topology.unprotected and colours[number] >= 0:
            picture.states[number] = state._replace(cut_off=_cut_off(picture, topology, overlay, colours[number]))
    if results is not None:
        results.add_requirements(records, sampled_topics(whole, topology))
    if len(records) > MAX_REQUIREMENTS:
        picture.notes.append(f"The table of topics has the worst {len(topics):,} of {len(records):,} requirements.")
    # The studio redraws after each edit, so it does not repeat the search of the check.
    if picture.tolerated == "some" and sight.most is None:
        add_longest_routes(picture, whole, overlay, summed_topics(whole, records), seconds)
    return picture


def without_paths(loaded: LoadedTopology, places: SourceLocations, reason: str) -> Picture:
    """Build a diagram with only the brokers and links, for a topology that is too large to trace."""
    picture = drawn(loaded, "routed", places)
    picture.states = [DrawnScenario("", "supposed", (), (), lacks_pairs=True, lacks_routes=True)]
    picture.notes.append(f"The page has no scenarios or paths: {reason}.")
    return picture


def _with_paths(topology: Topology, overlay: Overlay, pairs: Iterable[tuple[int, int]]) -> Overlay:
    """Add the next hops that some pairs need, wherever failover moves their ends."""
    sources, dests = [], []
    for publisher, subscriber in pairs:
        for source in (publisher, *targets_of(topology.takeover, publisher, "publishers")):
            for dest in (subscriber, *targets_of(topology.takeover, subscriber, "subscribers")):
                sources.append(source)
                dests.append(dest)
    return with_routes(overlay, dests, sources)


def _sampled_failures(topology: Topology, findings: Sequence[Finding]) -> list[FailedElements]:
    """Choose a few tolerated failures: those that findings name, and then some from all parts of the file."""
    assert topology.tolerate is not None
    elements = Elements.of(topology)
    links = {link.id: number for number, link in enumerate(topology.links)}
    brokers = {broker.id: number for number, broker in enumerate(topology.brokers)}
    failures: list[tuple[Collection[int], Collection[int]]] = []
    for finding in findings:
        cut = finding.witness.cut if finding.witness and finding.severity == "error" else ()
        failure = [links[name] for name in cut if name in links], [brokers[name] for name in cut if name in brokers]
        if any(failure) and elements.promises(topology.tolerate, *failure):
            failures.append(failure)
    single = [elements.kills([element]) for element in elements.within(topology.tolerate)]
    of_brokers = [failure for failure in single if failure[1]]
    for candidates in (of_brokers, single):
        failures += candidates[:: 2 * len(candidates) // _SAMPLED + 1]
    distinct = dict.fromkeys(FailedElements(*(tuple(sorted(part)) for part in failure)) for failure in failures)
    return [*distinct][:_SAMPLED]


def _classify_states(picture: Picture, findings: Sequence[Finding], topology: Topology) -> None:
    """Mark the tolerated failures, and the other colours in which a route without a path is exempt."""
    errors = (finding for finding in findings if finding.severity == "error" and finding.code in ("MOM503", "MOM506"))
    reported = {finding.data.get("colour") for finding in errors}
    elements = Elements.of(topology)
    for number, state in enumerate(picture.states):
        if topology.tolerate is not None and elements.promises(topology.tolerate, state.links, state.brokers):
            picture.states[number] = state._replace(is_tolerated=bool(state.links or state.brokers))
        elif state.kind == "colour" and state.name not in reported:
            picture.states[number] = state._replace(accepts_cuts=True)


def _cut_off(picture: Picture, topology: Topology, overlay: Overlay, colour: int) -> tuple[tuple[int, int], ...]:
    """Return the ends of the routes that have a path in normal operation, and that a colour exempts as unprotected."""
    ends = [(pair.tail, pair.head) for pair in picture.pairs if pair.usual.status != "cut"]
    routes = np.array([overlay.keys.pair(*pair) for pair in ends], np.int64)
    return tuple(compress(ends, unprotected_cuts(topology, overlay, colour, routes).exempt))


def _with_takeovers(topology: Topology, state: DrawnScenario) -> DrawnScenario:
    """Add to a scenario the brokers that take over the clients of its failed brokers."""
    moves = (
        (failed, target, topology.takeover[failed].noun(role))
        for failed in state.brokers
        for role in ROLES
        if (target := server_of(topology.takeover, failed, role, state.brokers.__contains__)) is not None
    )
    return state._replace(takeover=tuple(dict.fromkeys(moves)))


def _most_pairs(topology: Topology, needs: Needs) -> int:
    return max(1, min(MAX_PAIRS, len(needs.pairs) if topology.topics else len(topology.brokers) ** 2))


def _states(
    loaded: LoadedTopology,
    picture: Picture,
    needs: Needs,
    places: SourceLocations,
    supposed: FailedElements | None,
    most: int | None,
) -> tuple[list[DrawnScenario], list[FailedElements], int]:
    """Return the scenarios in colour order, the failures without a colour, and the index of normal operation."""
    topology = loaded.topology
    assert topology is not None
    declared = topology.colours if topology.colours_declared else ()
    states = [
        DrawnScenario(
            colour.name,
            "colour",
            tuple(colour.failed_links),
            tuple(colour.failed_brokers),
            places.of(loaded, colour.place.key),
        )
        for colour in declared
    ]
    if not states:
        states.append(DrawnScenario("", "supposed", (), ()))
    known = {FailedElements(state.links, state.brokers) for state in states}
    extra: list[FailedElements] = []
    if topology.tolerate is not None:
        picture.tolerated = "all"
    # Recovery routes exist only for the declared scenarios. Without them, any failure can be traced.
    if topology.recovery_rows is None:
        if supposed is not None and supposed not in known:
            known.add(supposed)
            extra.append(supposed)
            states.append(DrawnScenario(_named(topology, supposed), "supposed", *supposed))
        deliveries = MAX_DELIVERIES if most is None else most
        most_states = min(deliveries // _most_pairs(topology, needs), MAX_ENTRIES // max(1, len(topology.brokers)) ** 2)
        tolerated_failures = [failure for failure in _tolerated_by(topology, picture) if failure not in known]
        if FailedElements() in tolerated_failures or FailedElements() not in known:
            extra.append(FailedElements())
            states.append(DrawnScenario("", "supposed", (), ()))
            tolerated_failures = [failure for failure in tolerated_failures if failure != FailedElements()]
        # Add the tolerated failures, and then all single failures. Each group is added only if it fits as a whole.
        single = [FailedElements((link,)) for link in range(len(topology.links))]
        single += [FailedElements((), (broker,)) for broker in range(len(topology.brokers))]
        listed = {*known, *tolerated_failures}
        for kind, failures in (
            ("promised", tolerated_failures),
            ("supposed", [failure for failure in single if failure not in listed]),
        ):
            if kind == "promised" and failures and len(states) + len(failures) > most_states:
                picture.tolerated = "some"
                continue
            if kind == "supposed" and (picture.tolerated == "some" or len(states) + len(failures) > most_states):
                instead = "" if most is None else " Simulate a failure to see its effect."
                picture.notes.append(f"The failures of single links and brokers are too many to show.{instead}")
                continue
            extra += failures
            states += [
                DrawnScenario(_named(topology, failure), "promised" if kind == "promised" else "supposed", *failure)
                for failure in failures
            ]
    usual = next((number for number, state in enumerate(states) if not state.links and not state.brokers), 0)
    return states, extra, usual


def _tolerated_by(topology: Topology, picture: Picture) -> list[FailedElements]:
    tolerance = topology.tolerate
    if tolerance is None:
        return []
    number = count_tolerated(len(topology.links), len(topology.brokers), tolerance, len(topology.groups))
    if number > MAX_PROMISED:
        picture.tolerated = "some"
        return []
    return list(tolerated(len(topology.links), len(topology.brokers), tolerance, groups_of(topology)))


def _named(topology: Topology, failure: FailedElements) -> str:
    return " + ".join(
        [topology.links[link].id for link in failure.links]
        + [topology.brokers[broker].id for broker in failure.brokers]
    )


class _PathTracer:
    """Trace the paths of a diagram. `order` holds the colour index of each scenario, or -1 to skip it."""

    def __init__(
        self,
        loaded: LoadedTopology,
        picture: Picture,
        overlay: Overlay,
        needs: Needs,
        order: list[int],
        places: SourceLocations,
        most: int | None,
    ) -> None:
        assert loaded.topology is not None
        self.loaded = loaded
        self.topology = loaded.topology
        self.picture = picture
        self.overlay = overlay
        self.needs = needs
        self.order = order
        self.places = places
        self.most = most
        self._topics = {topic.name: number for number, topic in enumerate(picture.topics)}
        self._link_of = cache(partial(link_of, overlay))
        self._lines: dict[tuple[int, int], int] = {}
        self._reached: dict[tuple[int, int], set[int]] = {}

    def run(
        self, witnessed: Collection[tuple[str, str]], topics: Sequence[Topic], before: Picture | None
    ) -> RoutedResults | None:
        """Trace every pair in normal operation and in the scenarios that affect it. Reuse the paths of `before`.

        Return the results of `topics`, if there are any. Their worst routes become pairs too.
        """
        keys, broker_count = self.overlay.keys, self.overlay.n
        ends = self._pairs(witnessed) if before is None else [(pair.tail, pair.head) for pair in before.pairs]
        required = Needs.of(broker_count, topics, range(broker_count)).pairs
        routes = np.union1d(required, np.array([keys.pair(*pair) for pair in ends], np.int64))
        self.overlay = _with_paths(self.topology, self.overlay, map(keys.split_pair, routes.tolist()))
        outcomes = RouteOutcomes(self.topology, self.overlay, routes)
        traced = {state: colour for state, colour in enumerate(self.order) if colour >= 0}
        results = RoutedResults(self.picture, outcomes, topics, traced) if topics else None
        if results is not None:
            listed = set(ends)
            ends += [example for example in dict.fromkeys(results.examples()) if example not in listed][:MAX_PAIRS]

        positions = np.searchsorted(routes, [keys.pair(*pair) for pair in ends]).tolist()
        pair_at = {position: number for number, position in enumerate(positions)}
        if before is not None:
            self.picture.pairs = [self._known(before, pair) for pair in before.pairs]
        self.picture.pairs += [self._pair(outcomes, position) for position in positions[len(self.picture.pairs) :]]
        for state, colour in [*traced.items()][1:]:
            unsafe = (pair_at[position] for position in outcomes.unsafe_uplinks(colour) if position in pair_at)
            for number in sorted({*self._touched(colour), *unsafe}):
                pair = self.picture.pairs[number]
                delivery = self._delivery(outcomes, colour, positions[number], pair.usual)
                if delivery != pair.usual:
                    pair.others[state] = delivery
        return results

    def _pairs(self, witnessed: Collection[tuple[str, str]]) -> list[tuple[int, int]]:
        """Select the pairs to trace: the required pairs that fit, or all pairs in a small topology."""
        broker_count, states = self.overlay.n, len(self.order)
        most = max(1, min(MAX_PAIRS, MAX_DELIVERIES // states))
        needed = self.overlay.pair_source.size
        ends = (self.overlay.pair_source[:most].tolist(), self.overlay.pair_dest[:most].tolist())
        pairs = list(zip(*ends, strict=True))
        if needed > most:
            self.picture.lacks_pairs = True
            self.picture.notes.append(
                f"This page shows paths for {most:,} of {needed:,} source-destination pairs. "
                "Use `momlint trace` for the others."
            )
        seen = set(pairs)
        index = {broker.id: number for number, broker in enumerate(self.topology.brokers)}
        for source, dest in sorted(witnessed):
            pair = (index.get(source, -1), index.get(dest, -1))
            if -1 not in pair and pair[0] != pair[1] and pair not in seen:
                seen.add(pair)
                pairs.append(pair)
        is_few = broker_count * (broker_count - 1) * states <= FEW_DELIVERIES
        if is_few and (self.most is None or broker_count * (broker_count - 1) * states <= self.most // FEW_AT_ONCE):
            pairs += [
                (tail, head)
                for tail in range(broker_count)
                for head in range(broker_count)
                if tail != head and (tail, head) not in seen
            ]
        return pairs

    def _pair(self, outcomes: RouteOutcomes, number: int) -> Pair:
        tail, head = self.overlay.keys.split_pair(int(outcomes.routes[number]))
        topics = self.needs.topics_of_pair(tail * self.overlay.n + head).tolist() if self.topology.topics else []
        shown = tuple(topic for topic in topics if topic < len(self.picture.topics))
        return Pair(tail, head, "", shown, self._delivery(outcomes, self.order[0], number, None))

    def _known(self, before: Picture, pair: Pair) -> Pair:
        """Copy a pair and its path in normal operation from an earlier diagram."""
        ways = tuple(self.picture.way(before.ways[way]) for way in pair.usual.ways)
        return Pair(pair.tail, pair.head, pair.label, pair.topics, pair.usual._replace(ways=ways))

    def _touched(self, colour: int) -> Iterator[int]:
        """Yield the indices of the pairs whose path may change in `colour`."""
        overlay, usual = self.overlay, self.order[0]
        if overlay.failed_link[usual].any() or overlay.failed_broker[usual].any():
            # The first scenario has failures, so any path may use an element that works again.
            yield from range(len(self.picture.pairs))
            return
        # A step is affected if its link or one of its brokers fails, or if its routing entry changes.
        owner, dest, tail, link = self._steps
        is_affected = np.append(overlay.failed_link[colour], False)[link]
        is_affected |= overlay.failed_broker[colour][tail]
        is_affected |= overlay.failed_broker[colour][dest]
        for_colour = overlay.keys.pack(colour, dest, tail)
        if overlay.delta_key.size:
            at = np.minimum(np.searchsorted(overlay.delta_key, for_colour), overlay.delta_key.size - 1)
            is_affected |= overlay.delta_key[at] == for_colour
        # An undelivered pair may lose or regain connectivity, and a late one may have another budget.
        undelivered = [number for number, pair in enumerate(self.picture.pairs) if pair.usual.status != "ok"]
        yield from sorted({*owner[is_affected].tolist(), *undelivered})

    @cached_property
    def _steps(self) -> tuple[NDArray[np.int64], ...]:
        """Return every broker that each message visits in normal operation.

        The result holds arrays of pair, destination, broker and outgoing link (or -1).
        """
        rows = []
        for number, pair in enumerate(self.picture.pairs):
            for way in pair.usual.ways:
                path = self.picture.ways[way]
                rows += [(number, pair.head, *step) for step in zip(path.stops, (*path.cables, -1), strict=False)]
        return tuple(np.array(rows, np.int64).reshape(len(rows), 4).T)

    def _delivery(self, outcomes: RouteOutcomes, colour: int, number: int, usual: PairDelivery | None) -> PairDelivery:
        """Trace the message of a pair in `colour`, and compare its path with the `usual` one."""
        overlay, outcome = self.overlay, outcomes.outcome(colour, number)
        homes = overlay.keys.split_pair(int(outcomes.routes[number]))
        tail, head, _ = served_ends(self.topology, overlay, colour, *homes)
        if outcome.status == "down":
            down = [self.topology.brokers[end].id for end in (tail, head) if overlay.failed_broker[colour, end]]
            return PairDelivery(
                "cut", (self.picture.way(DrawnPath((), (), (), f"no path: {have_failed(down)}", arrives=False)),)
            )
        if (unsafe := outcomes.unsafe_uplinks(colour).get(number)) is not None:
            return self._over_uplinks(unsafe.path, outcomes.uplinks.routes.describe(unsafe, colour), outcome)
        taken = walk(overlay, colour, tail, head)
        stops = (*taken.brokers, taken.refused) if taken.refused != NO_HOP else taken.brokers
        cables = tuple(
            self._link_of(colour, start, end)[0] for start, end in zip(taken.brokers, stops[1:], strict=False)
        )
        lines = tuple(self._line(row, head) for row in taken.rows[: len(cables)])
        description = end_of(self.topology, overlay, colour, taken, head)
        if outcome.latency_ms:
            description += f" and {written(outcome.latency_ms)} ms"
        if outcome.overruns:
            description += f", {describe_overruns(outcome.overruns)}"
        way = self.picture.way(
            DrawnPath(
                stops, cables, lines, says=description, arrives=taken.end == "arrived", refused=taken.refused != NO_HOP
            )
        )
        if outcome.status == "lost":
            return PairDelivery("lost" if head in self._reach(colour, tail) else "cut", (way,))
        if outcome.status == "late":
            return self._late(way, outcome)
        before = None if usual is None else self.picture.ways[usual.ways[0]]
        same = before is None or (before.arrives and before.stops == stops)
        return PairDelivery("ok" if same else "moved", (way,))

    def _over_uplinks(self, path: UplinkPath, description: str, outcome: RouteOutcome) -> PairDelivery:
        """Draw the path over the uplinks that lose or delay a message."""
        if outcome.overruns:
            description += f", {describe_overruns(outcome.overruns)}"
        cables = tuple(arc.link for arc in path.arcs)
        way = self.picture.way(DrawnPath(path.brokers, cables, (-1,) * len(cables), description, arrives=path.arrives))
        return self._late(way, outcome) if path.arrives else PairDelivery("lost", (way,))

    def _late(self, way: int, outcome: RouteOutcome) -> PairDelivery:
        names = dict.fromkeys(overrun.topic for overrun in outcome.overruns)
        return PairDelivery("late", (way,), tuple(self._topics[name] for name in names if name in self._topics))

    def _reach(self, colour: int, source: int) -> set[int]:
        key = (colour, source)
        if key not in self._reached:
            self._reached[key] = reached_from(self.overlay, *key)
        return self._reached[key]

    def _line(self, row: int, goal: int) -> int:
        """Return the index of the source line of a routing entry for the destination `goal`, or -1."""
        if row == NO_ROW:
            return -1
        if (row, goal) not in self._lines:
            if self.topology.recovery_rows is not None:
                place = self.topology.recovery_rows[row].place
            else:
                place = self.topology.table_rows[row].destination_place(goal)
            self._lines[row, goal] = self.places.of(self.loaded, place)
        return self._lines[row, goal]
