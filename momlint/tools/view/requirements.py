"""Relate the routes in a diagram to the requirements of the verdict, and summarise each one in each scenario.

A *record* is the requirement's entry in the verdict. A *scenario* is an index into `Picture.states`, and scenario 0 is
normal operation.

A route is drawn as delivering or as violated only if the verdict agrees. Otherwise its status is ``open``.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from types import MappingProxyType
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.answers.records import Length
from momlint.answers.records import Status as RouteStatus
from momlint.base.phrasing import counted, joined
from momlint.findings.verdict import RequirementState, State
from momlint.tools.view.form import Pair, PairDelivery, Picture, Status
from momlint.tools.view.results import DrawnRequirement, RequirementSummary, Result

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.tools.view.form import SourceLocations

#: A page shows at most this many routes of one requirement, and this many in total.
MAX_ROUTES, MAX_ALL_ROUTES = 200, 2_000
#: The statuses from the worst to the best, each as the predicate of one route and of several.
_PREDICATES: Final[dict[Status, tuple[str, str]]] = {
    "leaks": ("forbidden route carries messages", "forbidden routes carry messages"),
    "lost": ("route does not deliver", "routes do not deliver"),
    "late": ("route exceeds its budget", "routes exceed their budget"),
    "open": ("route is not proved", "routes are not proved"),
    "ok": ("route delivers", "routes deliver"),
    "blocked": ("forbidden route carries nothing", "forbidden routes carry nothing"),
    "exempt": ("route is exempt", "routes are exempt"),
}
VIOLATIONS: Final = frozenset[Status]({"leaks", "lost", "late"})
#: The status with which a diagram shows each answer.
DRAWN: Final[dict[RouteStatus, Status]] = {
    "holds": "ok",
    "late": "late",
    "lost": "lost",
    "in doubt": "open",
    "exempt": "exempt",
    "down": "exempt",
    "blocked": "blocked",
    "leaks": "leaks",
}
_RANKS: Final = {status: rank for rank, status in enumerate(_PREDICATES)}
_RANKS.update({"moved": _RANKS["ok"], "cut": _RANKS["lost"]})


class Traced(NamedTuple):
    """The drawn `routes` of a requirement, and the number of all its routes with each status, by scenario."""

    record: RequirementState
    routes: Sequence[Pair]
    counts: Mapping[int, Counter[Status]]
    #: By scenario, the longest routes against the budgets, and the position in `routes` of the one with least room.
    longest: Mapping[int, tuple[tuple[Length, ...], int]] = MappingProxyType({})


def records_of(
    loaded: LoadedTopology, requirements: Iterable[RequirementState], places: SourceLocations
) -> dict[str, RequirementState]:
    """Return the entries of the verdict that belong to a topology, by their key."""
    assert loaded.topology is not None
    by_place = {(record.topic, record.file, record.line): record for record in requirements}
    if not by_place:
        return {}
    records = {}
    for topic in loaded.topology.topics:
        file, start = places.position(loaded, topic.place.key)
        if (record := by_place.get((topic.name, file, start.line))) is not None:
            records[topic.name] = record
    return records


def drawn_counts(counts: Counter[RouteStatus]) -> Counter[Status]:
    """Convert the numbers of routes with each answer to those with each status of a diagram."""
    drawn: Counter[Status] = Counter()
    for status, count in counts.items():
        drawn[DRAWN[status]] += count
    return drawn


def is_over_budget(record: RequirementState) -> bool:
    """Return whether a finding says that a requirement exceeds its latency or hop budget."""
    return any(evidence.code in ("MOM601", "MOM602") for evidence in record.findings)


def add_requirements(picture: Picture, requirements: Iterable[Traced]) -> None:
    """Add requirements and their routes to a diagram that has all its pairs, and sum up each scenario."""
    for record, routes, counts, longest in requirements:
        first = len(picture.pairs) + len(picture.routes)
        picture.routes += routes
        is_located = _is_located(picture, counts)
        agreed = {scenario: _agreeing(record, picture, scenario, is_located=is_located) for scenario in counts}
        for route in routes:
            deliveries = {scenario: route.others.get(scenario, route.usual) for scenario in counts}
            shown = {scenario: _restated(delivery, agreed[scenario]) for scenario, delivery in deliveries.items()}
            route.usual = shown.get(0, route.usual)
            route.others = {scenario: delivery for scenario, delivery in shown.items() if delivery != route.usual}
        summaries = {}
        for scenario, scenario_counts in counts.items():
            restated = _restated_counts(scenario_counts, agreed[scenario])
            picture.route_counts.setdefault(scenario, Counter()).update(restated)
            lengths, tightest = longest.get(scenario, ((), 0))
            # Among the routes with the worst status, the first one is the example.
            candidates = {first + tightest: routes[tightest]} if routes else {}
            candidates.update(enumerate(routes, first))
            summaries[scenario] = _summary(restated, _worst(candidates, scenario))._replace(lengths=lengths)
        usual = summaries.get(0, RequirementSummary("open", "The routes are too many to trace."))
        others = {scenario: summary for scenario, summary in summaries.items() if summary != usual}
        omitted = counts[0].total() - len(routes) if 0 in counts else 0
        numbers = tuple(range(first, first + len(routes)))
        picture.requirements.append(DrawnRequirement(record, numbers, usual, others, omitted))
    describe_scenarios(picture)


def describe_scenarios(picture: Picture) -> None:
    """Sum up the routes of each scenario that the verdict covers."""
    for scenario, total in picture.route_counts.items():
        if not _is_simulated(picture, scenario):
            picture.states[scenario] = picture.states[scenario]._replace(says=f"Requirements: {_words(total)}.")


def agreed_summaries(
    picture: Picture, record: RequirementState, counts: Mapping[int, Counter[Status]]
) -> dict[int, RequirementSummary]:
    """Sum up the routes of a requirement in each scenario, as far as the verdict supports them. Give no example."""
    is_located = _is_located(picture, counts)
    summaries = {}
    for scenario, statuses in counts.items():
        agreed = _agreeing(record, picture, scenario, is_located=is_located)
        summaries[scenario] = _summary(_restated_counts(statuses, agreed), -1)
    return summaries


def violated_pairs(picture: Picture, scenario: int) -> Iterator[tuple[Pair, PairDelivery]]:
    """Yield the required routes of a routed topology that do not hold in a traced scenario."""
    if picture.states[scenario].is_open:
        return
    for pair in picture.pairs:
        delivery = pair.others.get(scenario, pair.usual)
        is_required = bool(pair.topics) or not picture.needed
        if is_required and delivery.status not in ("ok", "moved") and not delivery.is_exempt:
            yield pair, delivery


def _is_simulated(picture: Picture, scenario: int) -> bool:
    """Return whether a scenario is only simulated, so that the verdict does not cover it."""
    return scenario > 0 and picture.states[scenario].kind == "supposed"


def _is_located(picture: Picture, counts: Mapping[int, Counter[Status]]) -> bool:
    """Return whether a route is violated in a scenario that the verdict covers."""
    return any(
        not VIOLATIONS.isdisjoint(statuses)
        for scenario, statuses in counts.items()
        if not _is_simulated(picture, scenario)
    )


def _agreeing(record: RequirementState, picture: Picture, scenario: int, *, is_located: bool) -> frozenset[Status]:
    """Return the statuses that the verdict supports. A requirement can fail although no drawn route does."""
    record, is_simulated = record.apart_from_duplicates(), _is_simulated(picture, scenario)
    supported: set[Status] = {"exempt"}
    # A scenario that cuts a route only puts its requirement in doubt, because the user may accept the cut.
    is_cut = record.state is State.DOUBTED and picture.kind == "routed" and is_located
    fails = record.state is State.FAILS or is_cut
    if fails or is_simulated:
        supported |= VIOLATIONS
    if record.state is State.HOLDS or (fails and is_located):
        supported |= {"ok", "moved", "blocked"}
    return frozenset(supported)


def _restated(delivery: PairDelivery, agreed: frozenset[Status]) -> PairDelivery:
    """Return `delivery`, with the status ``open`` unless the verdict supports its own status."""
    return delivery if delivery.status in agreed else delivery._replace(status="open")


def _restated_counts(counts: Counter[Status], agreed: frozenset[Status]) -> Counter[Status]:
    """Count the statuses that the verdict does not support as ``open``."""
    restated: Counter[Status] = Counter()
    for status, count in counts.items():
        restated[status if status in agreed else "open"] += count
    return restated


def _worst(routes: Mapping[int, Pair], scenario: int) -> int:
    """Return the index of the route with the worst status in a scenario, or -1 if there are no routes."""
    return min(
        routes, key=lambda number: _RANKS[routes[number].others.get(scenario, routes[number].usual).status], default=-1
    )


def _summary(counts: Counter[Status], example: int) -> RequirementSummary:
    result: Result = "holds"
    if not VIOLATIONS.isdisjoint(counts):
        result = "fails"
    elif "open" in counts or not counts:
        result = "open"
    elif {*counts} == {"exempt"}:
        result = "exempt"
    return RequirementSummary(result, f"{_words(counts)}.", example, has_exemptions=counts["exempt"] > 0)


def _words(counts: Counter[Status]) -> str:
    parts = [counted(counts[status], *words) for status, words in _PREDICATES.items() if counts[status]]
    return joined(parts) or "No route was checked"
