"""Implements ``momlint why``: lists the lines that a delivery depends on, or the fewest lines that would fix it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING, Any, NamedTuple

from momlint.base.decimals import written
from momlint.base.errors import InternalError, UsageError
from momlint.base.phrasing import arrow, counted, joined
from momlint.cli import exits, topologies
from momlint.cli.queries.answers import table
from momlint.cli.queries.chains import Chain, broken_conditions, chain_data, chain_lines, chains_of
from momlint.cli.queries.query import FlowQuery, QueryArguments
from momlint.model.topology.takeover import split_brokers
from momlint.run import config
from momlint.tools.flow.conditions import Crossing

if TYPE_CHECKING:
    from momlint.analysers.routed.outcomes import RouteOutcome
    from momlint.analysers.routed.why.answers import DeliveryExplanation, Engine
    from momlint.analysers.routed.why.lines import ConfigLine
    from momlint.analysers.routed.why.question import WhyQuery
    from momlint.cli.queries.distribution import DistributionAnswer
    from momlint.model.topology import Topology
    from momlint.model.topology.resolved import Link, Topic

_ROW_SHOWN = 80
_ENGINES: tuple[Engine, ...] = ("auto", "graph", "smt")


def why(arguments: QueryArguments, engine: str | None) -> int:
    """Print why a message arrives or how to fix its route. Return 0 if it arrives, or else 1."""
    chosen_engine: Engine = config.choice("--engine", engine or "auto", _ENGINES)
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
    return _why_routed(query, (start, goal), chosen_engine)


def _why_routed(query: FlowQuery, homes: tuple[int, int], engine: Engine) -> int:
    """Explain the route between the brokers that serve the clients of `homes`."""
    from momlint.analysers.routed.walk_ends import describe_moves, served_ends
    from momlint.analysers.routed.why.question import WhyQuery
    from momlint.cli.queries.distribution import distribution_answer
    from momlint.cli.queries.routed_failures import selected_scenario

    arguments, topology = query.arguments, query.topology
    scenario = selected_scenario(topology, arguments, [homes[1]])
    start, goal, moves = served_ends(topology, scenario.overlay, scenario.colour, *homes)
    question = WhyQuery(topology, scenario.overlay, scenario.colour, start, goal)
    answer = _explain(query, question, homes, engine)
    if answer.success and broken_conditions(answer.chains):
        # The routers route around the links that cannot connect.
        all_chains = chains_of(query.opened, (_crossing(topology, link, link.tail) for link in topology.links))
        broken = {chain.link for chain in all_chains if broken_conditions([chain])}
        working = question.without_links(number for number, link in enumerate(topology.links) if link.id in broken)
        answer = _explain(query, working, homes, engine) if working.arrives else _stopped_by_link(answer)
    if answer.success:
        answer = _with_distribution(answer, distribution_answer(topology, arguments.topic, *homes))
    title = f"{topologies.title(topology.name)}: a message from {arguments.source} to {arguments.dest}"
    data = ({"failed": [*scenario.failed]} if scenario.failed else {}) | scenario.data
    lines = [title + scenario.when, *scenario.notes, *describe_moves(topology, moves)]
    lines += [*answer.lines, *chain_lines(answer.chains)]
    query.print(lines, data | answer.data | chain_data(answer.chains))
    return exits.OK if answer.success else exits.FINDINGS


class _Answer(NamedTuple):
    """Whether a message arrives, the text and the JSON data that explain it, and the conditions of its hops."""

    success: bool
    lines: list[str]
    data: dict[str, Any]
    chains: list[Chain]


def _with_distribution(answer: _Answer, distribution: DistributionAnswer) -> _Answer:
    """Add the distribution of the topics to the answer for a working path."""
    if not distribution.is_lost:
        return answer._replace(lines=[*answer.lines, *distribution.lines])
    lines = ["does not always arrive", *distribution.lines]
    data = answer.data | distribution.data | {"holds": False, "end": "stopped", "lines": [], "either": [], "way": []}
    return _Answer(success=False, lines=lines, data=data, chains=[])


def _explain(query: FlowQuery, question: WhyQuery, homes: tuple[int, int], engine: Engine) -> _Answer:
    from momlint.analysers.routed.why.answers import answer, needed_by_budgets, with_needed_links
    from momlint.analysers.solving.limits import GaveUp
    from momlint.cli.queries.uplinks import UplinkAnswer, UplinkQueries
    from momlint.report.changes import describe_overruns, overrun_object

    loaded = query.opened.loaded
    try:
        result = answer(loaded, question, engine, 60.0)
    except GaveUp as reason:
        raise UsageError(f"{reason}; `--engine graph` needs no solver") from reason
    uplinks = UplinkQueries(question.topology, question.overlay, question.colour)
    choices = UplinkAnswer()
    if not question.failed_ends:
        choices = uplinks.answer(question.source, question.dest, arrives=result.arrives)
    if choices.is_lost:
        data = _as_json(result) | choices.data | {"arrives": False, "holds": False, "end": "stopped"}
        lines = ["does not arrive over every uplink", *choices.lines, choices.advice]
        return _Answer(success=False, lines=lines, data=data | {"lines": [], "either": [], "way": []}, chains=[])
    if result.arrives:
        result = with_needed_links(loaded, question, result, uplinks.needed_links(question.source, question.dest))
    outcome = question.outcome(homes)
    if result.arrives != (outcome.status in ("holds", "late")):
        raise InternalError("the explanation of the route does not agree with its check; please report the file")
    data = _as_json(result) | {"holds": outcome.status == "holds"} | choices.data
    chains = chains_of(query.opened, _crossings(question))
    if not result.arrives:
        lines = [*_describe_loss(result)]
        if question.is_cut_off(homes):
            lines.append("The route is exempt in this failure, because `failures.unprotected` lists one of its ends.")
            data["exempt"] = True
        return _Answer(success=False, lines=lines, data=data, chains=chains)

    topics = [
        topic for topic in query.topology.topics if homes[0] in topic.publishers and homes[1] in topic.subscribers
    ]
    amounts = _amounts(topics, outcome)
    if any(topic.has_latency_budget for topic in topics):
        data["latency_ms"] = float(outcome.latency_ms)
    path = arrow(result.walk) if len(result.walk) > 1 else f"both ends are at {result.walk[0]}"
    lines = [f"{'over budget' if outcome.overruns else 'arrives'}: {path}"]
    budget_lines: Sequence[ConfigLine] = ()
    if outcome.overruns:
        takes = "Over its worst uplinks, it takes" if "uplinks" in choices.data else "It takes"
        lines.append(f"{takes} {joined(amounts)}, {describe_overruns(outcome.overruns)}.")
        data["exceeds"] = [*map(overrun_object, outcome.overruns)]
    elif amounts:
        lines.append(f"It takes {joined(amounts)}, within its budgets.")
        other_lines, other_data = _other_scenarios(question, homes, topics)
        lines += other_lines
        data |= other_data
        budget_lines = needed_by_budgets(loaded, question, homes)
        data["budget_lines"] = [line.plain() for line in budget_lines]
    lines += choices.lines
    lines += _describe_dependencies(result, budget_lines)
    return _Answer(success=True, lines=lines, data=data, chains=chains)


def _amounts(topics: Sequence[Topic], outcome: RouteOutcome) -> list[str]:
    """Describe the measurements of a route for which one of its topics has a budget."""
    amounts = []
    if any(topic.has_latency_budget for topic in topics):
        amounts.append(f"{written(outcome.latency_ms)} ms")
    if any(topic.max_hops is not None for topic in topics):
        amounts.append(counted(outcome.hops, "hop"))
    return amounts


def _other_scenarios(
    question: WhyQuery, homes: tuple[int, int], topics: Sequence[Topic]
) -> tuple[list[str], dict[str, object]]:
    """Describe the first scenario in which a route exceeds a budget, in text and in JSON."""
    from momlint.analysers.routed.why.overruns import find_overruns
    from momlint.report.changes import describe_overruns, overrun_object

    late, is_complete = find_overruns(question, homes)
    if late is None and is_complete:
        return [], {}
    if late is None:
        return ["Too many tolerated failures affect it to measure here: run `momlint check`."], {"unmeasured": True}
    data: dict[str, object] = {"failed": late.failed, "exceeds": [*map(overrun_object, late.outcome.overruns)]}
    when = f"after the failure of {joined(late.failed)}" if late.failed else "in normal operation"
    if late.colour is not None:
        when, data["colour"] = f"in scenario {late.colour}", late.colour
    line = f"But {when} it takes {joined(_amounts(topics, late.outcome))}, {describe_overruns(late.outcome.overruns)}."
    return [line], {"over_budget_in": data}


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


def _crossings(question: WhyQuery) -> Iterator[Crossing]:
    """Yield the link of each hop of a walk between routers."""
    if question.failed_ends:
        return
    for hop in pairwise(question.walk.brokers):
        if hop in question.live:
            yield _crossing(question.topology, question.topology.links[question.live[hop][0]], hop[0])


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
