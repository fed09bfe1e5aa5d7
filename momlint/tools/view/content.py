"""Draws a topology whose links select messages by their content, such as SNS subscriptions with filter policies.

Such a topology has no failure scenarios. The diagram shows the filter of each link, and one route for each publisher
and subscriber of a requirement. `momlint.tools.view.gathering` calls `draw`. The label of a link describes its AWS
filter policy or event pattern.
"""

from __future__ import annotations

import json
import math
from collections import Counter
from collections.abc import Mapping
from itertools import islice
from typing import TYPE_CHECKING, Final

from momlint.base.clock import limited
from momlint.base.rule_files import traits_of
from momlint.findings.masking import mask
from momlint.findings.verdict import Condition, Standing
from momlint.model.network.content import passage_of
from momlint.readers.products.aws.filters.model import (
    AnythingBut,
    FieldAbsent,
    Keyword,
    OneOf,
    Present,
    Range,
    TextTest,
    UnknownTest,
)
from momlint.readers.products.aws.messages import field_name
from momlint.readers.products.aws.model import AwsLink
from momlint.rules.content import RouteCheck
from momlint.tools.flow.conditions import CheckedCondition
from momlint.tools.view.conditions import FORWARDS, HopConditions
from momlint.tools.view.diagram import (
    DrawnPath,
    DrawnScenario,
    Pair,
    PairDelivery,
    Picture,
    RouteEnd,
    SourceLocations,
    Status,
)
from momlint.tools.view.drawing import add_topics, drawn
from momlint.tools.view.requirements import MAX_ROUTES, Traced, add_requirements

if TYPE_CHECKING:
    from momlint.findings.verdict import RequirementState
    from momlint.model.network.content import ContentNetwork, Path
    from momlint.model.network.model import Passage
    from momlint.model.network.network import Link
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topic
    from momlint.readers.products.aws.filters.model import FilterCondition, Test


_UNSTATED: Final = CheckedCondition(Condition.FILTER, Standing.ASSUMED, "it is unknown whether the message passes")

#: A field with several values has a line for each if they need more characters than this.
_ONE_LINE = 40


def draw(
    loaded: LoadedTopology, records: Mapping[str, RequirementState], seconds: float, places: SourceLocations
) -> Picture:
    """Build the diagram of a topology that has a content network."""
    topology, network = loaded.topology, loaded.content
    assert topology is not None
    assert network is not None
    picture = drawn(loaded, "relayed", places)
    picture.states = [DrawnScenario("", "supposed", (), ())]
    add_topics(picture, loaded, topology.topics, places)
    routes = _Routes(loaded, network, picture, places)
    for link in network.links:
        if (number := routes.number_of(link)) is not None:
            passage = passage_of(link)
            lines = filter_lines(passage)
            picture.links[number] = picture.links[number]._replace(
                about="; ".join(lines), filters=lines, kind="dead-letter" if passage.is_fallback else ""
            )
    required = [(number, topic) for number, topic in enumerate(topology.topics) if topic.name in records]
    traced = limited(seconds, lambda: [routes.of(topic, number, records[topic.name]) for number, topic in required])
    if traced is None:
        picture.notes.append("The routes of the requirements are not shown: the search space is too large.")
    add_requirements(picture, traced or ())
    return picture


class _Routes:
    """Checks and draws the routes of the requirements of one content network."""

    def __init__(
        self, loaded: LoadedTopology, network: ContentNetwork, picture: Picture, places: SourceLocations
    ) -> None:
        topology = loaded.topology
        assert topology is not None
        self._network, self._picture = network, picture
        self._ids = [broker.id for broker in topology.brokers]
        self._conditions = HopConditions(picture, loaded, places)
        # The id of a link is the name of its owner and the id of its route, which names both ends.
        self._between: dict[tuple[str, str], list[tuple[int, str]]] = {}
        for number, link in enumerate(topology.links):
            self._between.setdefault((self._ids[link.tail], self._ids[link.head]), []).append((number, link.id))

    def number_of(self, link: Link) -> int | None:
        """Return the index of a link in the diagram."""
        parallel = self._between.get((link.tail, link.head), ())
        return next((number for number, id_ in parallel if id_.endswith(f".{link.route.id}")), None)

    def of(self, topic: Topic, number: int, record: RequirementState) -> Traced:
        """Check and draw the routes of the requirement `topic`, whose index is `number`. Violated routes come first."""
        goals = [*((goal, False) for goal in topic.subscribers), *((goal, True) for goal in topic.never)]
        is_readable = topic.message is None or topic.message.is_usable
        routes = [
            Pair(
                source,
                goal,
                f"never {topic.name}" if is_forbidden else topic.name,
                (number,) if number < len(self._picture.topics) else (),
                self._delivery(topic, source, goal, is_forbidden=is_forbidden),
                ends=(RouteEnd(), RouteEnd()),
            )
            for source in topic.publishers
            for goal, is_forbidden in goals
            if is_readable and goal != source
        ]
        counts = Counter(route.usual.status for route in routes)
        routes.sort(key=lambda route: route.usual.status in ("ok", "blocked"))
        return Traced(record, [*islice(routes, MAX_ROUTES)], {0: counts})

    def _delivery(self, topic: Topic, source: int, goal: int, *, is_forbidden: bool) -> PairDelivery:
        """Check one route, and describe its path. `source` and `goal` are broker indices."""
        check = RouteCheck(self._network, topic, self._ids[source], self._ids[goal], topic.place)
        breach = check.forbidden() if is_forbidden else check.required()
        name = self._picture.brokers[goal].id
        if breach is None and is_forbidden:
            return PairDelivery(
                "blocked", (self._picture.way(DrawnPath((), (), (), f"no message reaches {name}", arrives=True)),)
            )
        status: Status = "ok" if breach is None else traits_of(breach.draft.code).route_status
        description = f"arrives at {name}" if breach is None else self._network.names.in_text(breach.draft.message)
        network = self._network.repaired if is_forbidden else self._network

        # Find the path, and list the conditions of each hop. An obstacle is at the last hop.
        path, obstacle = _path(network, topic, self._ids[source], self._ids[goal])
        checks = []
        numbers = [number for number in map(self.number_of, path) if number is not None]
        for link, number in zip(path, numbers, strict=False):
            filter_ = _UNSTATED if status == "open" and passage_of(link).filter else FORWARDS
            if obstacle and link is path[-1]:
                filter_ = CheckedCondition(Condition.FILTER, Standing.BROKEN, self._network.names.in_text(obstacle))
            checks.append(self._conditions.of_link(number, filter_))
        links = [self._picture.links[number] for number in numbers]
        way = DrawnPath(
            stops=(source, *(link.head for link in links)),
            cables=tuple(numbers),
            lines=tuple(link.at for link in links),
            says=description,
            arrives=status in ("ok", "open"),
            refused=bool(obstacle),
            checks=tuple(checks),
        )
        return PairDelivery(status, (self._picture.way(way),))


def _path(network: ContentNetwork, topic: Topic, source: str, goal: str) -> tuple[Path, str]:
    """Return a path of the required message. If none arrives, it ends at the first obstacle, which the text names."""
    if topic.message is None:
        path = network.delivery(network.paths_between(source, goal), topic.name)[0]
        obstacles = [] if path else network.obstacles(source, goal, topic.name)
    else:
        path = next((arrival.path for arrival in network.arrivals(source, topic.message.value, goal)), None)
        obstacles = [] if path else network.obstacles_of(source, goal, topic.message.value)
    if not obstacles:
        return path or (), ""
    link, cause = obstacles[0]
    before = _path(network, topic, source, link.tail)[0] if link.tail != source else ()
    return (*before, link), cause.reason


def filter_lines(passage: Passage) -> tuple[str, ...]:
    """Describe the messages that a link selects, with secrets masked. A link without a filter has no lines."""
    link = passage.selector
    if not isinstance(link, AwsLink) or link.selector is None:
        return ("unknown filter",) if passage.filter else ()
    lines: list[str] = []
    for alternatives in link.selector.pattern.filters:
        for position, conditions in enumerate(alternatives):
            alternative_lines = [line for condition in conditions for line in _lines(condition)]
            if position > 0 and alternative_lines:
                alternative_lines[0] = f"or {alternative_lines[0]}"
            lines += alternative_lines
    return tuple(map(mask, lines))


def _lines(condition: FilterCondition) -> list[str]:
    field, values = field_name(condition.field), [*map(_words, condition.tests)]
    line = f"{field}: {', '.join(values)}" if field else ", ".join(values)
    if len(line) <= _ONE_LINE or len(values) == 1:
        return [line]
    return [f"{field}: {values[0]}", *(f"or {value}" for value in values[1:])]


def _words(test: Test) -> str:
    match test:
        case TextTest():
            return "*".join(test.parts) + (" (any case)" if test.ignore_case else "")
        case Range():
            return _range(test)
        case Keyword():
            return json.dumps(test.value)
        case AnythingBut():
            return "not " + " or ".join(map(_words, test.tests))
        case OneOf():
            return ", ".join(map(_words, test.tests))
        case Present() | FieldAbsent():
            return "(present)" if isinstance(test, Present) else "(absent)"
    return "(unknown)" if isinstance(test, UnknownTest) else str(test)


def _range(test: Range) -> str:
    if test.low == test.high:
        return f"{test.low:.15g}"
    bounds = []
    if math.isfinite(test.low):
        bounds.append(f"{'≥' if test.includes_low else '>'} {test.low:.15g}")
    if math.isfinite(test.high):
        bounds.append(f"{'≤' if test.includes_high else '<'} {test.high:.15g}")
    return " and ".join(bounds) or "(any number)"
