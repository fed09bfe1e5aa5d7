"""Implements ``momlint why``: lists the lines that a delivery depends on, or the fewest lines that would fix it.

For a routed topology, ``why`` lists the lines of the path, and each next hop, link and scenario whose change alone
could stop the delivery. It does not consider changes of costs, brokers, topics or groups. With computed paths, it lists
only the links that every path uses.

If a topic has a budget for the route, ``why`` shows the latency or the hops, and the links without which the route
would exceed it. A message that is ``over budget`` still arrives, so the exit code is 0. JSON then has ``"holds":
false``.

A route that meets its budgets in the selected scenario may exceed them in another. ``why`` then names the first such
scenario or tolerated failure (``over_budget_in`` in JSON). If there is none, it names the first in which an equally
short path puts the route in doubt (``in_doubt_in``). It skips the tolerated failures if more than 1,000 can change the
path.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from momlint.answers.records import ANSWER_SECONDS, Crossing, Route, RouteAnswer
from momlint.base.decimals import written
from momlint.base.errors import UsageError
from momlint.base.phrasing import arrow, counted, joined
from momlint.cli import exit_codes, topologies
from momlint.cli.queries.answers import Chain, broken_conditions, chain_data, chain_lines, chains_of, table
from momlint.cli.queries.query import FlowQuery, QueryArguments
from momlint.cli.queries.routed import Distribution, choice_data, selected_scenario, tie_data
from momlint.model.failures import Scenario
from momlint.model.topology.takeover import split_brokers
from momlint.report.changes import describe_overruns, overrun_object
from momlint.rules.config_lines import ConfigLine, Lines
from momlint.run import settings
from momlint.tools.flow.wording import describe_choices, describe_exemption, describe_moves, describe_ties

if TYPE_CHECKING:
    from momlint.answers.routed.routes import RoutedAnswers
    from momlint.answers.routed.why import DeliveryExplanation, Engine
    from momlint.model.topology import Topology
    from momlint.model.topology.resolved import Link, Topic

_ROW_SHOWN = 80
_ENGINES: tuple[Engine, ...] = ("auto", "graph", "smt")


def why(arguments: QueryArguments, engine: str | None) -> int:
    """Print why a message arrives or how to fix its route. Return 0 if it arrives, or else 1."""
    chosen_engine: Engine = settings.choice("--engine", engine or "auto", _ENGINES)
    query = FlowQuery(arguments)
    arguments = query.arguments
    loaded, topology, start, goal = query.opened.loaded, query.topology, query.start, query.goal
    if start == goal and not _has_stores(topology, start) and start not in split_brokers(topology.takeover):
        raise UsageError(f"--from and --to name the same broker `{arguments.source}`; choose two different brokers")
    if network := loaded.content:
        from momlint.cli.queries import content

        return content.why(query, network)
    if query.opened.bridged:
        from momlint.cli.queries import bridged

        if chosen_engine == "smt":
            raise UsageError("--engine smt does not apply to `momlint why` on bridged topologies")
        return bridged.why(query)
    assert goal is not None
    return _why_routed(query, Route(start, goal), chosen_engine)


def _why_routed(query: FlowQuery, route: Route, engine: Engine) -> int:
    """Explain a route of a routed topology."""
    from momlint.answers.routed.routes import RoutedAnswers
    from momlint.answers.routed.why import answers_without

    arguments, topology = query.arguments, query.topology
    answers = RoutedAnswers(topology)
    selected = selected_scenario(answers, arguments)
    scenario = selected.scenario
    moves = answers.of(route, scenario).moves
    answer = _explain(query, answers, route, scenario, engine)
    if answer.success and broken_conditions(answer.chains):
        # The routers route around the links that cannot connect.
        all_chains = chains_of(query.opened, (_crossing(topology, link, link.tail) for link in topology.links))
        broken = {chain.link for chain in all_chains if broken_conditions([chain])}
        working = answers_without(answers, (number for number, link in enumerate(topology.links) if link.id in broken))
        if working.of(route, scenario).walks[0].arrives:
            answer = _explain(query, working, route, scenario, engine)
        else:
            answer = _stopped_by_link(answer)
    if answer.success:
        answer = _with_distribution(
            answer, Distribution.of(answers, arguments.topic, route.publisher, route.subscriber)
        )
    title = f"{topologies.title(topology.name)}: a message from {arguments.source} to {arguments.dest}"
    data = ({"failed": [*selected.failed]} if selected.failed else {}) | selected.data
    lines = [title + selected.when, *selected.notes, *describe_moves(topology, moves)]
    lines += [*answer.lines, *chain_lines(answer.chains)]
    query.print(lines, data | answer.data | chain_data(answer.chains))
    return exit_codes.OK if answer.success else exit_codes.FINDINGS


class _Answer(NamedTuple):
    """Whether a message arrives, the text and the JSON data that explain it, and the conditions of its hops."""

    success: bool
    lines: list[str]
    data: dict[str, Any]
    chains: list[Chain]


def _with_distribution(answer: _Answer, distribution: Distribution) -> _Answer:
    """Add the distribution of the topics to the answer for a working path."""
    if not distribution.is_lost:
        return answer._replace(lines=[*answer.lines, *distribution.lines])
    lines = ["does not always arrive", *distribution.lines]
    data = answer.data | distribution.data | {"holds": False, "end": "stopped", "lines": [], "either": [], "way": []}
    return _Answer(success=False, lines=lines, data=data, chains=[])


def _explain(query: FlowQuery, answers: RoutedAnswers, route: Route, scenario: Scenario, engine: Engine) -> _Answer:
    from momlint.answers.routed.why import explain, needed_by_budgets
    from momlint.solvers.sessions import GaveUp

    loaded, topology, answer = query.opened.loaded, answers.topology, answers.of(route, scenario)
    try:
        result = explain(loaded, answers, route, scenario, engine, ANSWER_SECONDS)
    except GaveUp as reason:
        raise UsageError(f"{reason}; `--engine graph` needs no solver") from reason
    if lost := next((walk.stop for walk in answer.choices if walk.stop), None):
        advice = f"Correct the routes on that path, so that they lead to {topology.brokers[lost.goal].id}."
        if lost.reason == "cut":
            advice = "Link the hubs of the edge to each other."
        lines = ["does not arrive over every uplink", *describe_choices(topology, answer)]
        lines.append(describe_exemption(answer) if answer.is_unbound else advice)
        data = _as_json(result) | choice_data(topology, answer) | {"arrives": False, "holds": False, "end": "stopped"}
        return _Answer(success=False, lines=lines, data=data | {"lines": [], "either": [], "way": []}, chains=[])
    data = _as_json(result) | {"holds": answer.status in ("holds", "in doubt")} | choice_data(topology, answer)
    hops = answer.walks[0].hops if answer.walks else ()
    crossings = (_crossing(topology, topology.links[hop.link], hop.tail) for hop in hops if hop.link >= 0)
    chains = chains_of(query.opened, crossings)
    if not answer.arrives:
        lines = [*_describe_loss(result)]
        if answer.status == "exempt":
            lines.append(describe_exemption(answer))
            data["exempt"] = True
        return _Answer(success=False, lines=lines, data=data, chains=chains)

    topics = answers.topics_of(route, scenario)
    amounts = _amounts(topics, answer)
    if any(topic.has_latency_budget for topic in topics):
        data["latency_ms"] = float(answer.measures[1])
    path = arrow(result.walk) if len(result.walk) > 1 else f"both ends are at {result.walk[0]}"
    lines = [f"{'over budget' if answer.overruns else 'arrives'}: {path}"]
    budget_lines: Sequence[ConfigLine] = ()
    if answer.overruns:
        takes = "Over its worst uplinks, it takes" if answer.choices else "It takes"
        lines.append(f"{takes} {joined(amounts)}, {describe_overruns(answer.overruns)}.")
        data["exceeds"] = [*map(overrun_object, answer.overruns)]
    elif amounts:
        lines.append(f"It takes {joined(amounts)}{' on this path' if answer.ties else ', within its budgets'}.")
        budget_lines = [*map(Lines(loaded, topology).link, needed_by_budgets(answers, route, scenario))]
        lines += describe_ties(topology, answer)
        other_lines, other_data = _other_scenarios(answers, route, mentions_ties=not answer.ties)
        lines += other_lines
        data |= other_data | {"budget_lines": [line.plain() for line in budget_lines]}
    else:
        lines += describe_ties(topology, answer)
    lines += describe_choices(topology, answer)
    lines += _describe_dependencies(result, budget_lines)
    return _Answer(success=True, lines=lines, data=data, chains=chains)


def _amounts(topics: Sequence[Topic], answer: RouteAnswer) -> list[str]:
    """Describe the measurements of a route for which one of its topics has a budget."""
    hops, latency_ms = answer.measures
    amounts = []
    if any(topic.has_latency_budget for topic in topics):
        amounts.append(f"{written(latency_ms)} ms")
    if any(topic.max_hops is not None for topic in topics):
        amounts.append(counted(hops, "hop"))
    return amounts


def _other_scenarios(
    answers: RoutedAnswers, route: Route, *, mentions_ties: bool
) -> tuple[list[str], dict[str, object]]:
    """Describe the first scenario in which a route is late, or else the first with a doubt, in text and in JSON."""
    topology = answers.topology
    scenarios, is_complete = answers.changing(route)
    answers.prepare([route], scenarios)
    doubted = None
    for scenario in scenarios:
        answer = answers.of(route, scenario)
        if answer.status == "late":
            when, data = _when(topology, scenario, {"exceeds": [*map(overrun_object, answer.overruns)]})
            amounts = joined(_amounts(answers.topics_of(route, scenario), answer))
            return [f"But {when} it takes {amounts}, {describe_overruns(answer.overruns)}."], {"over_budget_in": data}
        if answer.status == "in doubt" and mentions_ties:
            doubted = doubted or (scenario, answer)
    if not is_complete:
        return ["Too many tolerated failures affect it to measure here: run `momlint check`."], {"unmeasured": True}
    if doubted is None:
        return [], {}
    scenario, answer = doubted
    when, data = _when(topology, scenario, {"ties": tie_data(topology, answer)})
    return [*describe_ties(topology, answer, f" {when}")], {"in_doubt_in": data}


def _when(topology: Topology, scenario: Scenario, facts: dict[str, object]) -> tuple[str, dict[str, object]]:
    """Name a scenario in text, and in JSON with some `facts` about it."""
    data = {"failed": [*scenario.names], **facts}
    if scenario.colour is not None:
        name = topology.colours[scenario.colour].name
        return f"in scenario {name}", data | {"colour": name}
    return f"after the failure of {joined(scenario.names)}" if scenario.names else "in normal operation", data


def _stopped_by_link(answer: _Answer) -> _Answer:
    """Return the answer for a message that would arrive if all its links worked."""
    lines = [
        "does not arrive, because a link does not work:",
        *table((condition.location, condition.reason) for condition in broken_conditions(answer.chains)),
    ]
    data = answer.data | {"arrives": False, "holds": False, "end": "stopped"}
    return answer._replace(success=False, lines=lines, data=data)


def _has_stores(topology: Topology, broker: int) -> bool:
    """Return whether a store or a member can stop a message inside a broker."""
    clusters = (cluster for cluster in topology.clusters if topology.brokers[broker].id in cluster.nodes)
    return any(cluster.stores or cluster.default_topic or len(cluster.members) > 1 for cluster in clusters)


def _crossing(topology: Topology, link: Link, source: int) -> Crossing:
    target = link.head if source == link.tail else link.tail
    return Crossing(topology.brokers[source].id, topology.brokers[target].id, link.id, link.place)


def _describe_dependencies(result: DeliveryExplanation, budget_lines: Sequence[ConfigLine]) -> Iterator[str]:
    """Describe the lines that a delivery needs, and the other lines of its path."""
    if not result.path:
        return
    kinds = {line.kind for line in result.lines}
    if not {*result.path} <= {*result.lines}:
        yield "The path uses:"
        yield from _listed(result.path)
    if kinds - {"colour"}:
        yield f"Delivery depends on {counted(len(result.lines), 'line')}; changing any of them can break it:"
        yield from _listed(result.lines)
    if "link" not in kinds:
        purpose = " for delivery" if budget_lines else ""
        yield f"No single link is needed{purpose}: if one is removed, the message takes another path."
    for group in result.either:
        yield f"It also needs at least one of these {len(group)} lines:"
        yield from _listed(group)
    if budget_lines:
        yield f"It exceeds a budget without {'this link' if len(budget_lines) == 1 else 'any one of these links'}:"
        yield from _listed(budget_lines)


def _describe_loss(result: DeliveryExplanation) -> Iterator[str]:
    match result.end:
        case "failed":
            yield "does not arrive: one of the two brokers has failed"
        case "looped":
            yield f"does not arrive: it loops, {arrow(result.walk)}"
        case _:
            path = f", {arrow(result.walk)}" if len(result.walk) > 1 else ""
            yield f"does not arrive: it ends at {result.walk[-1]}{path}"
    yield f"The smallest fix changes {counted(len(result.lines), 'line')} and delivers it via {arrow(result.way)}:"
    yield from _listed(result.lines)


def _listed(lines: Iterable[ConfigLine]) -> list[str]:
    """Format source lines in columns: location, name and text, followed by any suggested change."""
    entries = list(lines)
    places = [line.location for line in entries]
    widths = max(map(len, places)), max(len(line.name) for line in entries)
    listed = []
    for place, line in zip(places, entries, strict=True):
        text = line.text if len(line.text) <= _ROW_SHOWN else line.text[: _ROW_SHOWN - 3] + "..."
        listed.append(f"  {place:{widths[0]}}  {line.name:{widths[1]}}  {text}".rstrip())
        if line.change:
            listed.append(f"  {'':{widths[0]}}  → {line.change}")
    return listed


def _as_json(result: DeliveryExplanation) -> dict[str, Any]:
    return {
        "arrives": result.arrives,
        "end": result.end,
        "walk": list(result.walk),
        "lines": [line.plain() for line in result.lines],
        "either": [[line.plain() for line in group] for group in result.either],
        "way": list(result.way),
        "path": [line.plain() for line in result.path],
    }
