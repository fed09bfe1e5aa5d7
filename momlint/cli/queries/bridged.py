"""Implements ``momlint trace`` and ``momlint why`` for bridged topologies.

`_trace` and `_why` answer for the brokers alone, as if every link could connect. `_over_working_links` then withdraws a
delivery that needs a broken link, and `momlint.cli.queries.clients` adds the clients at both ends. The checks of
``check`` have the last word, through `momlint.cli.queries.check_results`.

``why`` also shows the sums of ``max_outage``, and the JetStream streams that store the message. If the message does not
arrive, it suggests the smallest edit that delivers it, at the same line as MOM803.

A delivery is *certain* unless it depends on a choice at run time, such as which broker answers at a shared address.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import NamedTuple, TypeAlias

from momlint.answers.bridged.routes import BridgedAnswers
from momlint.answers.bridged.stores import UNKNOWN, BacklogSum, backlog_sums
from momlint.answers.records import (
    ANSWER_SECONDS,
    REASONS,
    BrokerDelivery,
    DeliveryCause,
    Explanation,
    MessageAnswer,
    ServedEnds,
    TracedHop,
    TracedStop,
    Travelling,
)
from momlint.base.clock import limited, with_timer_paused
from momlint.base.errors import TooLarge, UsageError
from momlint.base.phrasing import arrow, counted, joined, listed
from momlint.checking.advice.corrections import Clues, Corrector, EditedInput
from momlint.cli import exit_codes, topologies
from momlint.cli.console import complain
from momlint.cli.queries.answers import (
    BridgedAnswer,
    MessageReach,
    broken_conditions,
    chain_data,
    chain_lines,
    chains_of,
    line_data,
    shorten,
    table,
)
from momlint.cli.queries.bridged_failures import BridgedContext, selected_scenario
from momlint.cli.queries.check_results import requirement_report
from momlint.cli.queries.clients import (
    trace_with_clients,
    unless_stopped,
    unreached_client,
    why_with_clients,
    with_routes,
)
from momlint.cli.queries.query import FlowQuery
from momlint.model.facts.amounts import UNLIMITED, seconds_of
from momlint.model.failures import Scenario
from momlint.model.opened import located_gaps, real_location
from momlint.model.topology.covering import covers
from momlint.report.review import brokers_phrase, topics_phrase
from momlint.tools.flow.topology import OpenedTopology, SourceLine, topologies_of
from momlint.tools.flow.wording import describe_latency

#: Text output lists at most this many stops with the same broker and reason.
_MAX_ALIKE = 3
#: With ``--to``, text output omits the hops towards other brokers if there are more than this.
_MAX_OTHER_HOPS = 3
_REPEATS = {None: "", "loop": " (loops)", "growth": " (loops with a new topic)", "duplicate": " (continues as above)"}
_BetweenBrokers: TypeAlias = Callable[[FlowQuery, BridgedAnswers, Scenario], BridgedAnswer]

_RESULTS = {"yes": "has room", "no": "has no room", UNKNOWN: "may have no room"}


def trace(query: FlowQuery, *, is_verbose: bool = False) -> int:
    """Print the copies of a message, or the topics that travel between brokers. Return the exit code."""
    if answer := unreached_client(query):
        return _print(
            query, answer._replace(data={"failed": [*query.arguments.fail], "loops": False, **answer.data}, chains=())
        )
    return _answer(query, partial(_trace, is_verbose=is_verbose), trace_with_clients)


def why(query: FlowQuery) -> int:
    """Print the lines that deliver or block a message. Return the exit code."""
    if query.arguments.topic is None:
        raise UsageError("a bridged topology needs --topic; `momlint trace` lists the topics that travel")
    if answer := unreached_client(query):
        nowhere = {"end": "stopped", "walk": [], "lines": [], "either": [], "way": []}
        return _print(query, answer._replace(data=answer.data | nowhere))
    has_max_outage = any(topic.max_outage for topic in query.topology.topics)
    return _answer(query, _why, why_with_clients, shows_backlogs=has_max_outage)


def _answer(
    query: FlowQuery,
    between_brokers: _BetweenBrokers,
    with_clients: Callable[[FlowQuery, BridgedContext, BridgedAnswer], BridgedAnswer],
    *,
    shows_backlogs: bool = False,
) -> int:
    def compute(variant: FlowQuery) -> BridgedAnswer:
        answer = with_routes(variant, context, _over_working_links(variant, context, between_brokers))
        answer = unless_stopped(variant, with_clients(variant, context, answer))
        if not shows_backlogs:
            return answer

        return with_backlogs(variant, answer)

    if query.arguments.topic is not None:
        _check_topic(query, query.arguments.topic)
    context = BridgedContext(query)
    try:
        result = limited(ANSWER_SECONDS, lambda: _best_answer(query, compute))
    except TooLarge:
        result = None
    if result is None:
        complain("momlint: undecided: there are too many copies or topic names to follow")
        return exit_codes.UNDECIDED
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
    return exit_codes.OK if result.success else exit_codes.FINDINGS


def _best_answer(query: FlowQuery, compute: Callable[[FlowQuery], BridgedAnswer]) -> BridgedAnswer:
    """Return the first answer that succeeds over any connections of the clients, or else the first answer."""
    failed = []
    for variant in query.variants():
        answer = compute(variant)
        if answer.success:
            return answer
        failed.append(answer)
    return failed[0]


def _over_working_links(query: FlowQuery, context: BridgedContext, compute: _BetweenBrokers) -> BridgedAnswer:
    """Return the answer between two brokers. A message arrives only over links that can connect."""
    result, faults = compute(query, context.declared, context.scenario), context.faults
    if not (result.success and faults) or query.arguments.topic is None or query.goal is None:
        return result
    route = context.working.message(query.message, context.scenario).route
    if route is not None and route.arrives:
        # If the explained path has a broken link, explain one that works.
        return compute(query, context.working, context.scenario) if broken_conditions(result.chains) else result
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
    syntax = query.topology.syntax_facts
    parts = [*topic] if syntax.reserves_signs else syntax.split(topic)
    if not topic or ("" in parts and not syntax.has_empty_levels):
        raise UsageError(f"--topic: `{topic}` is empty or has an empty level")
    if not syntax.wildcards.isdisjoint(parts):
        raise UsageError(f"--topic: `{topic}` has a wildcard; name one topic, or run `momlint trace` without --topic")


def _end_lines(query: FlowQuery, ends: ServedEnds) -> list[str]:
    """Return a line for each end that has failed, and for each stream that has moved."""
    names, lines = query.opened.brokers, []
    for broker, target, noun, client in ends.failed:
        if target is None:
            lines.append(f"{names[broker]} has failed in this failure scenario")
        else:
            moving = f"{client} moves" if client else f"its {noun} move"
            lines.append(f"{names[broker]} has failed, and {moving} to {names[target]}")
    lines += (f"{names[node]} moves to {names[home]}" for node, home in ends.floating)
    return [*dict.fromkeys(lines)]


def _dest_name(query: FlowQuery, ends: ServedEnds) -> str | None:
    """Name the broker that serves ``--to``, which may be in another deployment."""
    return query.arguments.dest if ends.goal is None else query.opened.brokers[ends.goal]


class _Traced(NamedTuple):
    """The text and the JSON data of a trace, and the brokers that its messages may reach and certainly reach."""

    lines: list[str]
    data: dict[str, object]
    loops: bool
    reached: set[str]
    certain: set[str]
    message: MessageAnswer | None = None


def _trace(query: FlowQuery, answers: BridgedAnswers, scenario: Scenario, *, is_verbose: bool) -> BridgedAnswer:
    """Follow the message on ``--topic``, or else all topics, and describe where the copies arrive."""
    ends, topic = answers.ends(query.message, scenario), query.arguments.topic
    source, dest = query.opened.brokers[ends.start], _dest_name(query, ends)
    if topic is None:
        lines, data, loops, reached, certain, message = _trace_topics(query, answers, scenario, dest)
    else:
        lines, data, loops, reached, certain, message = _trace_message(query, answers, scenario, is_verbose=is_verbose)
    route = None if message is None else message.route
    arrives, is_certain = dest in reached and ends.goal not in scenario.failure.brokers, dest in certain
    if route is not None:
        arrives, is_certain = route.arrives, route.status != "in doubt"
    if loops:
        lines.append(f"{'some topics loop' if topic is None else 'the message loops'} forever")
    if scenario.members and query.opened.loaded.origins.members and (dest is None or topic is None):
        lines.append("Replicas and quorums are checked only with both --to and --topic.")
    if dest is None:
        possible = f", and may reach {len(reached - certain):,} more" if reached - certain else ""
        lines.append(f"reaches {counted(len(certain - {source}), 'other broker')}{possible}")
    elif arrives and not is_certain:
        data |= {"arrives": True, "certain": False}
        lines.append(f"may arrive at {dest}, depending on a choice at run time")
    else:
        data["arrives"] = arrives
        reason = ": no link connects their deployments" if query.goal is None else ""
        lines.append(f"arrives at {dest}" if arrives else f"does not arrive at {dest}{reason}")
        if arrives and route is not None and route.worst.is_timed:
            lines[-1] += describe_latency(route.worst)
            data["latency_ms"] = float(route.worst.latency_ms)
    return BridgedAnswer(
        not loops if dest is None else arrives,
        [*_end_lines(query, ends), *lines],
        {"failed": [*query.arguments.fail], "loops": loops, **data},
        MessageReach(ends.start, ends.goal, () if message is None else message.copies),
    )


def _trace_topics(query: FlowQuery, answers: BridgedAnswers, scenario: Scenario, dest: str | None) -> _Traced:
    patterns, loops = answers.travelling(query.message, scenario, dest)
    reached = {pattern.broker for pattern in patterns}
    certain = {pattern.broker for pattern in patterns if pattern.certain}
    return _Traced(_pattern_lines(patterns), {"patterns": [*map(_pattern, patterns)]}, loops, reached, certain)


def _trace_message(query: FlowQuery, answers: BridgedAnswers, scenario: Scenario, *, is_verbose: bool) -> _Traced:
    message, (hops, stops), towards = answers.traced(query.message, scenario)
    source, deliveries = query.opened.brokers[message.ends.start], message.deliveries
    data: dict[str, object] = {
        "deliveries": [
            {"broker": delivery.broker, "topic": delivery.topic, "copies": delivery.copies} | _doubt(delivery.certain)
            for delivery in deliveries
        ],
        "hops": [
            _step(query.opened, hop) | {"depth": hop.depth, "repeats": hop.repeats} | _doubt(hop.certain)
            for hop in hops
        ],
        "stops": [_step(query.opened, stop) | {"reason": stop.reason} for stop in stops],
    }
    others = len(hops) - len(towards.hops)
    if is_verbose or others <= _MAX_OTHER_HOPS:
        lines = [*_route_lines(query.opened, hops, stops, deliveries, dead_ends=_dead_ends(hops, stops))]
        if not (hops or stops):
            lines.append("The broker has no outgoing link.")
    else:
        dest = _dest_name(query, message.ends)
        lines = [
            *_route_lines(query.opened, *towards, [copy for copy in deliveries if copy.broker == dest], dead_ends=[])
        ]
        lines.append(f"`--verbose` also lists {counted(others, 'other hop')}.")
    reached = {source, *(delivery.broker for delivery in deliveries)}
    certain = {source, *(delivery.broker for delivery in deliveries if delivery.certain)}
    return _Traced(lines, data, message.loops, reached, certain, message)


def _dead_ends(hops: Sequence[TracedHop], stops: Sequence[TracedStop]) -> list[tuple[str, str]]:
    """Return each broker that gets a copy and has no outgoing link, with the copy's topic."""
    senders = {hop.source for hop in hops} | {stop.source for stop in stops}
    return [*dict.fromkeys((hop.target, hop.topic) for hop in hops if hop.target not in senders)]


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
    dead_ends: Sequence[tuple[str, str]],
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
    rows += [(broker, topic, "", "the broker has no outgoing link") for broker, topic in dead_ends]
    if rows:
        yield from ("Not forwarded:", *table(rows))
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


def _why(query: FlowQuery, answers: BridgedAnswers, scenario: Scenario) -> BridgedAnswer:
    """List the lines that deliver a message. If it does not arrive, list the edits or obstacles instead."""
    message, explanation = answers.explained(query.message, scenario)
    ends, dest = message.ends, _dest_name(query, message.ends)
    choices = [] if message.choice is None else [message.choice._replace(hop=arrow(explanation.path))]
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
    if message.route is not None and message.route.status == "lost":
        source = query.opened.brokers[ends.start]
        edits = smallest_edits(query, message.topic, source, dest or "", explanation.lines)
    if explanation.path:
        lines = [f"{'may arrive' if choices else 'arrives'}: {arrow(query.with_clients(explanation.path))}"]
        if choices:
            lines += ["A choice at run time may keep it away:", *rows(choices)]
        if explanation.lines:
            lines += ["Delivery depends on:", *rows(explanation.lines)]
        if explanation.alternatives:
            lines += ["It takes several paths, and needs at least one of these lines:", *rows(explanation.alternatives)]
        lines += stream_lines(query, message.topic)
        if explanation.crossings and all(
            copy.subscribed is False for copy in message.deliveries if copy.broker == dest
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
    elif ends.goal == ends.start:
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
    reach = MessageReach(ends.start, ends.goal, message.copies)
    return BridgedAnswer(bool(explanation.path), [*_end_lines(query, ends), *lines], data, reach, chains)


def _end_of(explanation: Explanation, message: MessageAnswer) -> str:
    if explanation.path:
        return "arrived"
    return "looped" if message.loops else "stopped"


def _copies(count: int | None) -> str:
    if count is None:
        return "endless copies"
    return ("at least " if count >= BridgedAnswers.most_copies else "") + counted(count, "copy", "copies")


def with_backlogs(query: FlowQuery, answer: BridgedAnswer) -> BridgedAnswer:
    """Add the queues of a delivered message, for the longest ``max_outage`` among the requirements on its route."""
    arguments = query.arguments
    entries = [route.requirement for route in answer.routes if route.requirement and route.requirement.max_outage]
    # The outage happens in normal operation.
    if not (entries and answer.success) or arguments.fail or arguments.colour:
        return answer
    assert arguments.topic is not None
    assert query.goal is not None
    entry = max(entries, key=lambda topic: seconds_of(topic.max_outage))
    try:
        sums = [*backlog_sums(query.opened.loaded, entry, arguments.topic, query.start, query.goal)]
    except TooLarge:
        return answer._replace(lines=[*answer.lines, "The copies in its queues are too many to count."])
    if not sums:
        return answer
    rows, data = [], []
    for each in sums:
        line = query.opened.line(each.place)
        rows.append((line.location, f"{each.queue} {_RESULTS[each.room]}: {', '.join(_clauses(each))}"))
        rows += (("", f"  {sender}") for sender in each.senders)
        facts = {name: value for name, value in each._asdict().items() if name not in ("queue", "place")}
        data.append(facts | {"senders": [*each.senders], "file": line.file, "line": line.span.start.line})
    lines = [*answer.lines, f"In an outage of {entry.max_outage}:", *table(rows)]
    return answer._replace(lines=lines, data=answer.data | {"backlogs": data})


def _clauses(each: BacklogSum) -> Iterator[str]:
    if each.messages is not None:
        yield f"{each.load} for {each.outage} is {'at least ' if each.is_lower_bound else ''}{each.messages:,} messages"
    if UNKNOWN in (each.max_messages, each.max_age):
        yield "its limits are unknown"
    elif each.max_messages == each.max_age == UNLIMITED:
        yield "it has no limit"
    if isinstance(each.max_messages, int):
        yield f"it holds {each.max_messages:,}"
    if each.max_age not in (UNKNOWN, UNLIMITED):
        yield f"it keeps messages for {each.max_age}"


def smallest_edits(
    query: FlowQuery, topic: str, source: str, dest: str, obstacles: Sequence[DeliveryCause]
) -> list[tuple[SourceLine, str]]:
    """Return the line and the instruction of each smallest edit after which a message arrives."""
    if query.is_sample:
        return []  # An edit could break a topic that the sample lacks.

    def delivers(trial: EditedInput) -> bool:
        for edited in topologies_of([trial.opened]):
            if edited.bridged and source in edited.brokers:
                try:
                    answers = BridgedAnswers(edited.topology)
                    scenario = selected_scenario(query, answers)
                    deliveries = answers.deliveries(edited.brokers.index(source), topic, scenario)
                except (TooLarge, UsageError):
                    return False  # An edit that makes too many copies, or renames what fails, is no correction.
                return any(delivery.broker == dest for delivery in deliveries)
        return False

    lines = {(line.file, line.span.start.line) for line in (query.opened.line(cause.place) for cause in obstacles)}
    at_limit = any(cause.kind == "hops" for cause in obstacles[:1])
    corrector = Corrector(query.opened.opened, query.options)
    clues = Clues([topic], [source, dest], lines)
    # The search counts its own trials, so it must not use the time of the query.
    answer = with_timer_paused(lambda: corrector.search(clues, delivers, at_limit=at_limit))
    return [
        (query.opened.quoted(edit.file, edit.replacements[0].span, corrector.near_misses.text_at(edit.line)), advice)
        for edit, advice in ((correction.edit, correction.advice) for correction in answer.corrections)
    ]


def stream_lines(query: FlowQuery, topic: str) -> list[str]:
    """Return a heading and a row for each entry that declares an origin of a subject, or nothing without one."""
    rows = []
    entry_stores = query.opened.topology.entry_stores.values()
    for entry in dict.fromkeys(entry for entries in entry_stores for entry in entries):
        if entry.stream is None or not covers(entry.stream.subject, topic, "nats"):
            continue
        places = [" or ".join(origin.brokers) for origin in entry.stream.origins if origin.entry == entry.name]
        if places:
            line = query.opened.line_at(*(entry.placement_location or entry.location))
            rows.append((line.location, f"a stream listens to {entry.stream.subject} in {listed(places, plain=True)}"))
    return ["It is stored on its way:", *table(rows)] if rows else []
