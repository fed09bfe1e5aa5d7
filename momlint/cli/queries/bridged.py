"""Implement ``momlint trace`` and ``momlint why`` for bridged topologies.

`_trace` and `_why` answer for the brokers alone, as if every link could connect. `_over_working_links` then withdraws a
delivery that needs a broken link, and `momlint.cli.queries.client_answers` adds the clients at both ends. The checks of
``check`` have the last word, through `momlint.cli.queries.replaying`.

`start` and `goal` are the broker indices of ``--from`` and ``--to``. A `Relay` is the model of a bridged topology. A
delivery is *certain* unless it depends on a choice at run time, such as which broker answers at a shared address.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial

from momlint.analysers.bridged.choices.certainty import Diversion
from momlint.analysers.bridged.choices.ways import TrafficEnds, Ways
from momlint.analysers.bridged.context import SECONDS
from momlint.analysers.bridged.deliveries.picked_results import Arrival, arriving_scenario
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.delays import described_time, path_time
from momlint.analysers.bridged.model.form import Relay, relay_of
from momlint.analysers.bridged.model.scenarios import Scenario
from momlint.analysers.bridged.search.copy_counts import MAX_COPIES
from momlint.base.clock import limited
from momlint.base.errors import UsageError
from momlint.base.phrasing import arrow, counted, joined
from momlint.cli import exits, topologies
from momlint.cli.console import complain
from momlint.cli.queries.answers import BridgedAnswer, MessageReach, line_data, shorten, table
from momlint.cli.queries.chains import broken_conditions, chain_data, chain_lines, chains_of
from momlint.cli.queries.client_answers import (
    trace_with_clients,
    unless_stopped,
    unreached_client,
    why_with_clients,
    with_routes,
)
from momlint.cli.queries.failures import selected_scenario
from momlint.cli.queries.query import FlowQuery
from momlint.cli.queries.replaying import requirement_report
from momlint.model.facts.clients import Filters
from momlint.model.opened import located_gaps, real_location
from momlint.model.topology.syntaxes import SEPARATORS, WILDCARDS
from momlint.model.topology.takeover import ROLES
from momlint.report.review import brokers_phrase, topics_phrase
from momlint.tools.flow.causes import DeliveryCause, Explanation, explain
from momlint.tools.flow.message import REASONS, BrokerDelivery, TracedHop, TracedMessage, TracedStop
from momlint.tools.flow.prefixed import published_name
from momlint.tools.flow.replay import serving_broker
from momlint.tools.flow.spread import Travelling, travelling
from momlint.tools.flow.topology import OpenedTopology

#: Text output lists at most this many stops with the same broker and reason.
_MAX_ALIKE = 3
_REPEATS = {None: "", "loop": " (loops)", "growth": " (loops with a new topic)", "duplicate": " (continues as above)"}


def trace(query: FlowQuery) -> int:
    """Print every copy of a message, or the topics that travel between brokers. Return the exit code."""
    if answer := unreached_client(query):
        return _print(
            query, answer._replace(data={"failed": [*query.arguments.fail], "loops": False, **answer.data}, chains=())
        )
    return _answer(query, _trace, trace_with_clients)


def why(query: FlowQuery) -> int:
    """Print the lines that deliver or block a message. Return the exit code."""
    topic = query.arguments.topic
    if topic is None:
        raise UsageError("a bridged topology needs --topic; `momlint trace` lists the topics that travel")
    if answer := unreached_client(query):
        nowhere = {"end": "stopped", "walk": [], "lines": [], "either": [], "way": []}
        return _print(query, answer._replace(data=answer.data | nowhere))
    return _answer(query, partial(_why, topic=topic), why_with_clients)


def _answer(
    query: FlowQuery,
    between_brokers: Callable[[FlowQuery], BridgedAnswer],
    with_clients: Callable[[FlowQuery, BridgedAnswer], BridgedAnswer],
) -> int:
    def compute(variant: FlowQuery) -> BridgedAnswer:
        answer = with_routes(variant, _over_working_links(variant, between_brokers))
        return unless_stopped(variant, with_clients(variant, answer))

    arguments = query.arguments
    if arguments.topic is not None:
        _check_topic(query, arguments.topic)
    try:
        result = limited(SECONDS, lambda: _best_answer(query, compute))
    except TooLarge:
        result = None
    if result is None:
        complain("momlint: undecided: there are too many copies or topic names to follow")
        return exits.UNDECIDED
    return _print(query, result)


def _print(query: FlowQuery, result: BridgedAnswer) -> int:
    arguments, fail = query.arguments, query.arguments.fail
    subject = "topics" if arguments.topic is None else f"a message on {arguments.topic}"
    title = f"{topologies.title(query.opened.name)}: {subject} from {arguments.source}"
    title += (f" to {arguments.dest}" if arguments.dest else "") + (f" ({joined(fail)} failed)" if fail else "")
    colour = {} if arguments.colour is None else {"colour": arguments.colour}
    title += f" in scenario {arguments.colour}" if colour else ""
    data = colour | ({"failed": [*fail]} if fail else {}) | result.data | chain_data(result.chains)
    requirement_lines, requirement_data = requirement_report(query, result.routes)
    query.print([title, *result.lines, *requirement_lines, *chain_lines(result.chains)], data | requirement_data)
    return exits.OK if result.success else exits.FINDINGS


def _best_answer(query: FlowQuery, compute: Callable[[FlowQuery], BridgedAnswer]) -> BridgedAnswer:
    """Return the first answer that succeeds over any connections of the clients, or else the first answer."""
    failed = []
    for variant in query.variants():
        answer = compute(variant)
        if answer.success:
            return answer
        failed.append(answer)
    return failed[0]


def _over_working_links(query: FlowQuery, compute: Callable[[FlowQuery], BridgedAnswer]) -> BridgedAnswer:
    """Return the answer between two brokers. A message arrives only over links that can connect."""
    result, topic = compute(query), query.arguments.topic
    if not result.success or topic is None or query.goal is None:
        return result
    from momlint.lint.working_links import without_broken_links

    working, faults = without_broken_links(query.opened.loaded)
    if not faults:
        return result
    scenario = selected_scenario(query, relay_of(working))
    start, goal, _ = _ends(query, scenario)
    assert goal is not None
    topic = _name_at(query, scenario, start, topic)
    scenario, _ = _picked(scenario, start, goal, topic)
    deliveries = TracedMessage(scenario.working, start, topic).deliveries()
    if start == goal or any(delivery.broker == scenario.normal.names[goal] for delivery in deliveries):
        if not broken_conditions(result.chains):
            return result
        # The explained path has a broken link, so explain one that works.
        return compute(query.about(working))
    sources = (query.opened.line_at(fault.file or "", fault.span) for fault in faults)
    reasons = (masked.message for masked in located_gaps(query.opened.opened, faults))
    causes = [*zip(sources, reasons, strict=True)]
    lines = [
        "does not arrive, because a link does not work:",
        *table((line.location, reason) for line, reason in causes),
        "If all links worked:",
        *(f"  {line}" for line in result.lines),
    ]
    broken = [line_data(line, "", reason) for line, reason in causes]
    stopped = {"end": "stopped"} if "end" in result.data else {}
    data = result.data | stopped | {"arrives": False, "broken": broken}
    return result._replace(success=False, lines=lines, data=data)


def _check_topic(query: FlowQuery, topic: str) -> None:
    syntax = query.topology.syntax
    parts = [*topic] if syntax in ("mqtt", "kafka") else topic.split(SEPARATORS[syntax])
    if not topic or ("" in parts and syntax in ("nats", "jms")):
        raise UsageError(f"--topic: `{topic}` is empty or has an empty level")
    if not WILDCARDS[syntax].isdisjoint(parts):
        raise UsageError(f"--topic: `{topic}` has a wildcard; name one topic, or run `momlint trace` without --topic")


def _ends(query: FlowQuery, scenario: Scenario) -> tuple[int, int | None, list[str]]:
    """Return the brokers that serve the clients of ``--from`` and ``--to``, and a line for each one that failed."""
    names, lines, ends = scenario.normal.names, [], {}
    for broker, client, role in zip((query.start, query.goal), (query.sender, query.receiver), ROLES, strict=True):
        if broker is None or broker not in scenario.down:
            continue
        if (target := serving_broker(role, broker, client, scenario)) != broker:
            ends[role] = target
            moving = f"{client.client} moves" if client else f"its {scenario.moved.noun(broker, role)} move"
            lines.append(f"{names[broker]} has failed, and {moving} to {names[target]}")
        else:
            lines.append(f"{names[broker]} has failed in this failure scenario")
    lines += (f"{names[node]} moves to {names[home]}" for node, home in scenario.homes.items() if home is not None)
    goal = None if query.goal is None else ends.get("subscribers", query.goal)
    return ends.get("publishers", query.start), goal, [*dict.fromkeys(lines)]


def _name_at(query: FlowQuery, scenario: Scenario, server: int, topic: str) -> str:
    """Return the name of ``--topic`` at the broker that serves ``--from``. A client's topic is the complete name."""
    return topic if query.sender else published_name(scenario.normal, topic, query.start, server)


def _trace(query: FlowQuery) -> BridgedAnswer:
    """Follow the message on ``--topic``, or else all topics, and describe where the copies arrive."""
    scenario = selected_scenario(query, relay_of(query.topology))
    relay, topic = scenario.normal, query.arguments.topic
    start, goal, notes = _ends(query, scenario)
    source, dest = relay.names[start], query.arguments.dest if goal is None else relay.names[goal]
    data: dict[str, object]
    copies: list[BrokerDelivery] = []
    timed_arcs = None
    if topic is None:
        patterns, loops = _travelling(scenario, start, goal, dest, query.sender.writable if query.sender else None)
        reached = {pattern.broker for pattern in patterns}
        certain = {pattern.broker for pattern in patterns if pattern.certain}
        lines = _pattern_lines(patterns)
        data = {"patterns": [*map(_pattern, patterns)]}
    else:
        topic = _name_at(query, scenario, start, topic)
        scenario, picked = _picked(scenario, start, goal, topic)
        message = TracedMessage(scenario.working, start, topic)
        deliveries, loops = message.deliveries(), message.loops
        hops, stops = message.route()
        if picked is not None:
            deliveries = [copy._replace(certain=copy.certain and copy.broker != dest) for copy in deliveries]
        reached = {source, *(delivery.broker for delivery in deliveries)}
        certain = {source, *(delivery.broker for delivery in deliveries if delivery.certain)}
        if goal is not None and picked is None and message.diversion(goal) is None:
            certain.add(relay.names[goal])  # The choices may only decide the name.
        timed_arcs = None if goal is None else message.timed_arcs(goal)
        copies = _copies_of(message, scenario, deliveries)
        lines = [*_route_lines(query.opened, hops, stops, deliveries)]
        data = {
            "deliveries": [
                {"broker": delivery.broker, "topic": delivery.topic, "copies": delivery.copies}
                | _doubt(delivery.certain)
                for delivery in deliveries
            ],
            "hops": [
                _step(query.opened, hop) | {"depth": hop.depth, "repeats": hop.repeats} | _doubt(hop.certain)
                for hop in hops
            ],
            "stops": [_step(query.opened, stop) | {"reason": stop.reason} for stop in stops],
        }
    arrives = dest in reached and goal not in scenario.down
    if loops:
        lines.append(f"{'some topics loop' if topic is None else 'the message loops'} forever")
    if dest is None:
        possible = f", and may reach {len(reached - certain):,} more" if reached - certain else ""
        lines.append(f"reaches {counted(len(certain - {source}), 'other broker')}{possible}")
    elif arrives and dest not in certain:
        data |= {"arrives": True, "certain": False}
        lines.append(f"may arrive at {dest}, depending on a choice at run time")
    else:
        data["arrives"] = arrives
        reason = ": no link connects their deployments" if query.goal is None else ""
        lines.append(f"arrives at {dest}" if arrives else f"does not arrive at {dest}{reason}")
        if arrives and timed_arcs is not None and (time := described_time(scenario.working, start, timed_arcs)):
            lines[-1] += f", in {time}"
            data["latency_ms"] = float(path_time(scenario.working, start, timed_arcs))
    data = {"failed": [*query.arguments.fail], "loops": loops, **data}
    return BridgedAnswer(
        not loops if dest is None else arrives,
        [*notes, *lines],
        data,
        MessageReach(scenario.working, start, goal, copies),
    )


def _pattern_lines(patterns: Sequence[Travelling]) -> list[str]:
    """Format the topics that travel. Brokers that get the same topics in the same way share a line."""
    groups: dict[tuple[str, str, str, str], list[str]] = defaultdict(list)
    for pattern in patterns:
        renamed = ""
        if pattern.names != pattern.topics.filters:
            renamed = " as " + joined([f"`{name}`" for name in pattern.names], "or")
        verb = "reaches" if pattern.certain else "may reach"
        groups[topics_phrase(pattern.topics), verb, renamed, _copies(pattern.copies)].append(pattern.broker)
    return table(
        [f"{topics} {verb} {brokers_phrase(brokers)}{renamed} ({copies})"]
        for (topics, verb, renamed, copies), brokers in groups.items()
    )


def _copies_of(
    message: TracedMessage, scenario: Scenario, deliveries: Sequence[BrokerDelivery]
) -> list[BrokerDelivery]:
    """Return the original message and its deliveries, at the brokers that are up."""
    relay = message.relay
    original = BrokerDelivery(
        relay.names[message.start.broker], relay.language.text(message.topic_class.example), 1, None
    )
    return [copy for copy in (original, *deliveries) if relay.numbers[copy.broker] not in scenario.down]


def _travelling(
    scenario: Scenario, start: int, goal: int | None, dest: str | None, writable: Filters | None
) -> tuple[list[Travelling], bool]:
    """Return the topics that travel, and whether any loops.

    An address may lead to several brokers. A delivery to `goal` is certain only if it happens for every such choice.
    """
    ways = [] if goal is None else Ways(scenario.normal).covering([TrafficEnds([start], [goal], merges_topics=True)])
    if not ways:
        return travelling(scenario.working, start, dest, writable)
    results = [travelling(replace(scenario, way=way).working, start, dest, writable) for way in ({}, *ways)]
    certain = set.intersection(
        *({(pattern.topics, pattern.names) for pattern in patterns if pattern.certain} for patterns, _ in results)
    )
    merged = (
        pattern._replace(certain=(pattern.topics, pattern.names) in certain)
        for patterns, _ in results
        for pattern in patterns
    )
    return [*dict.fromkeys(merged)], any(loops for _, loops in results)


def _pattern(pattern: Travelling) -> dict[str, object]:
    broker, topics, names, copies, is_certain = pattern
    return {"broker": broker, "topics": topics._asdict(), "names": names, "copies": copies} | _doubt(is_certain)


def _doubt(is_certain: bool) -> dict[str, object]:
    """Return the JSON key that marks what depends on a choice at run time."""
    return {} if is_certain else {"certain": False}


def _route_lines(
    topology: OpenedTopology,
    hops: Sequence[TracedHop],
    stops: Sequence[TracedStop],
    deliveries: Sequence[BrokerDelivery],
) -> Iterator[str]:
    """Yield the tables of the hops, of the links that do not forward the message, and of the deliveries."""
    rows = []
    for hop in hops:
        line = topology.line(hop.place)
        step = "  " * (hop.depth - 1) + arrow((hop.source, hop.target))
        remarks = ("" if hop.certain else " (may take it)") + _REPEATS[hop.repeats]
        rows.append((step, hop.topic + remarks, line.location, shorten(line.text)))
    yield from table(rows)
    alike: dict[tuple[str, str, str], list[TracedStop]] = defaultdict(list)
    for stop in stops:
        alike[stop.source, stop.topic, stop.reason].append(stop)
    rows = []
    for (source, topic, reason), group in alike.items():
        more = f" and {len(group) - 1:,} more" if len(group) > _MAX_ALIKE else ""
        shown = group[:1] if more else group
        for stop in shown:
            location = topology.line(stop.place).location
            rows.append((arrow((source, stop.target)) + more, topic, location, REASONS[reason]))
    senders = {hop.source for hop in hops} | {stop.source for stop in stops}
    ends = dict.fromkeys((hop.target, hop.topic) for hop in hops if hop.target not in senders)
    rows += [(broker, topic, "", "the broker has no outgoing link") for broker, topic in ends]
    if rows:
        yield from ("Not forwarded:", *table(rows))
    elif not hops:
        yield "The broker has no outgoing link."
    if deliveries:
        yield "Deliveries:"
        yield from table(
            (
                delivery.broker,
                delivery.topic,
                _copies(delivery.copies) if delivery.certain else f"may get {_copies(delivery.copies)}",
                "no subscription matches" if delivery.subscribed is False else "",
            )
            for delivery in deliveries
        )


def _step(topology: OpenedTopology, step: TracedHop | TracedStop) -> dict[str, object]:
    file, span = real_location(topology.opened, *topology.loaded.locate(step.place)[:2])
    location = {"file": file, "line": span.start.line}
    return {"from": step.source, "to": step.target, "topic": step.topic, "link": step.link, **location}


def _arrival(start: int, goal: int, topic: str, relay: Relay) -> Arrival:
    message = TracedMessage(relay, start, topic)
    if not any(copy.broker == goal for copy in message.graph):
        return Arrival.NEVER
    return Arrival.CERTAIN if message.diversion(goal) is None else Arrival.POSSIBLE


def _picked(scenario: Scenario, start: int, goal: int | None, topic: str) -> tuple[Scenario, Diversion | None]:
    """Choose the brokers behind ambiguous addresses so that a message arrives.

    Return the scenario with those choices, and the address whose other choice may prevent the delivery.
    """
    if goal is None or goal == start:
        return scenario, None
    return arriving_scenario(scenario, start, goal, partial(_arrival, start, goal, topic))


def _why(query: FlowQuery, topic: str) -> BridgedAnswer:
    """List the lines that deliver a message. If it does not arrive, list the edits or obstacles instead."""
    scenario = selected_scenario(query, relay_of(query.topology))
    start, goal, notes = _ends(query, scenario)
    topic = _name_at(query, scenario, start, topic)
    scenario, picked = _picked(scenario, start, goal, topic)
    message = TracedMessage(scenario.working, start, topic)
    dest = query.arguments.dest if goal is None else scenario.normal.names[goal]
    if goal is None or goal == start:
        # There is no path to explain: the destination is in another deployment, or both ends share a broker.
        path = [] if goal is None or goal in scenario.down else [dest or ""]
        explanation, diversion = Explanation(path, [], []), None
    else:
        explanation, diversion = explain(message, goal), picked or message.diversion(goal)
    choices = (
        [] if diversion is None else [DeliveryCause(diversion.place, arrow(explanation.path), str(diversion.reason))]
    )
    sources = {
        cause: query.opened.line(cause.place) for cause in (*explanation.lines, *explanation.alternatives, *choices)
    }

    def rows(causes: Sequence[DeliveryCause]) -> list[str]:
        return table(
            (sources[cause].location, cause.hop, shorten(sources[cause].text), cause.reason) for cause in causes
        )

    def as_json(cause: DeliveryCause) -> dict[str, object]:
        return line_data(sources[cause], cause.hop, cause.reason)

    edits = []
    # Search for edits only if the message fails to reach a broker of this deployment. Two ends on the same broker need
    # no link.
    if goal is not None and goal != start and not explanation.path and scenario.down.isdisjoint((start, goal)):
        from momlint.cli.queries.edits import smallest_edits

        edits = smallest_edits(
            query, topic, scenario.normal.names[start], scenario.normal.names[goal], explanation.lines
        )
    if explanation.path:
        lines = [f"{'may arrive' if choices else 'arrives'}: {arrow(query.with_clients(explanation.path))}"]
        if choices:
            lines += ["A choice at run time may keep it away:", *rows(choices)]
        if explanation.lines:
            lines += ["Delivery depends on:", *rows(explanation.lines)]
        if explanation.alternatives:
            lines += ["It takes several paths, and needs at least one of these lines:", *rows(explanation.alternatives)]
        if explanation.crossings and all(
            copy.subscribed is False for copy in message.deliveries() if copy.broker == dest
        ):
            lines.append(f"No subscription at {dest} matches it.")
    elif edits:
        heading = "The smallest edit that delivers it:" if len(edits) == 1 else "Each of these edits delivers it:"
        lines = [
            "does not arrive",
            heading,
            *table((line.location, shorten(line.text), advice) for line, advice in edits),
        ]
    elif explanation.lines:
        lines = ["does not arrive", "The path with the fewest obstacles is blocked by:", *rows(explanation.lines)]
    elif goal == start:
        lines = [f"does not arrive: {dest} has failed"]
    else:
        lines = [f"does not arrive: found no links that lead to {dest}"]
    if message.loops:
        lines.append("The message loops forever; `momlint trace` shows where.")
    chains = chains_of(query.opened, explanation.crossings)
    route = arrow((query.arguments.source, dest or ""))
    data: dict[str, object] = {
        "arrives": bool(explanation.path),
        "end": _end_of(explanation, message),
        "walk": explanation.path,
        "lines": [line_data(line, route, advice) for line, advice in edits] or [*map(as_json, explanation.lines)],
        "either": [[*map(as_json, explanation.alternatives)]] if explanation.alternatives else [],
        "way": [],
    }
    if choices:
        data |= {"certain": False, "choices": [*map(as_json, choices)]}
    reach = MessageReach(scenario.working, start, goal, _copies_of(message, scenario, message.deliveries()))
    return BridgedAnswer(bool(explanation.path), [*notes, *lines], data, reach, chains)


def _end_of(explanation: Explanation, message: TracedMessage) -> str:
    if explanation.path:
        return "arrived"
    return "looped" if message.loops else "stopped"


def _copies(count: int | None) -> str:
    if count is None:
        return "endless copies"
    return ("at least " if count >= MAX_COPIES else "") + counted(count, "copy", "copies")
