"""Add the client applications to an answer of ``trace`` or ``why``, which so far covers only brokers.

A client hop has *conditions*, such as a valid login and the right to read or write the topic. The replayed routes
decide whether a hop stops a message, and its conditions explain why. A *chain* lists the conditions of a hop for the
output. `momlint.cli.queries.bridged` calls this module.
"""

from __future__ import annotations

from collections.abc import Sequence

from momlint.answers.bridged.clients import Clients
from momlint.answers.records import Destination, Reception, ReplayedRoute
from momlint.base.errors import UsageError
from momlint.base.phrasing import arrow, counted, listed
from momlint.cli.queries.answers import BridgedAnswer, Chain, MessageReach, line_data, table
from momlint.cli.queries.bridged_failures import BridgedContext
from momlint.cli.queries.check_results import (
    decided,
    destination_of,
    reason_of,
    replayed,
    stop_among,
    stop_at_sender,
    stopped_by,
)
from momlint.cli.queries.query import FlowQuery
from momlint.findings.verdict import Condition, Standing
from momlint.model.facts.clients import ClientCondition, ClientHop, ClientName, first_broken, obstacles
from momlint.report.review import topics_phrase
from momlint.tools.flow.clients import checked_conditions
from momlint.tools.flow.topology import SourceLine

#: The JSON keys of ``trace`` that describe where a message travels.
_OF_COPIES = ("deliveries", "hops", "stops", "patterns")
_OUTCOMES = {"gets": "gets it", "may-get": "may get it", "refused": "does not get it"}


def unreached_client(query: FlowQuery) -> BridgedAnswer | None:
    """Return the answer if a client of the query has a wrong address. Raise `UsageError` if its broker is unknown."""
    for option, hops in (("--from", query.senders), ("--to", query.receivers)):
        if not hops or hops[0].node in query.opened.brokers:
            continue
        hop = max(hops, key=lambda hop: len(obstacles(hop, "")))
        if not (faults := obstacles(hop, "")):
            raise UsageError(f"{option}: the address of the client `{hop.client}` leads to no checked broker")
        ends = (hop.client, "its broker") if option == "--from" else ("its broker", hop.client)
        chain = _chain(query, *ends, hop, hop.conditions)
        return _stopped(
            query, BridgedAnswer(success=False, lines=[], data={}, chains=[chain]), hop, faults[0], "cannot connect"
        )
    return None


def with_routes(query: FlowQuery, context: BridgedContext, answer: BridgedAnswer) -> BridgedAnswer:
    """Add the results of ``check`` for the routes to ``--to``. Raise `TooLarge`."""
    reach = answer.reach
    if reach is None or reach.goal is None or query.goal is None:
        return answer
    arriving = (copy.topic for copy in reach.copies if copy.broker == query.opened.brokers[reach.goal])
    destination = Destination(query.goal, query.receiver, next(arriving, None))
    receiver = _served(query, query.receiver, reach.goal)
    if receiver is not None and (reception := _reception(context.clients, receiver, reach)):
        destination = destination_of(query, reception)
    return answer._replace(routes=replayed(query, context, [destination])[0])


def unless_stopped(query: FlowQuery, answer: BridgedAnswer) -> BridgedAnswer:
    """Withdraw the arrival of a message that one of its routes stops."""
    stop = stop_among(answer.routes, counts_losses=query.receiver is not None and "certain" not in answer.data)
    if stop is None or not answer.success or query.arguments.topic is None:
        return answer
    return stopped_by(query, answer, stop)


def why_with_clients(query: FlowQuery, context: BridgedContext, answer: BridgedAnswer) -> BridgedAnswer:
    """Add the hops of the query's clients to the answer of ``why``. Raise `TooLarge`."""
    reach = answer.reach
    assert reach is not None
    sender, receiver = _served(query, query.sender, reach.start), _served(query, query.receiver, reach.goal)
    topics = context.clients
    faults: list[tuple[ClientHop, ClientCondition, str]] = []
    if sender is not None:
        conditions = _sending(query, topics, sender)
        answer = answer._replace(chains=[_chain(query, sender.client, sender.node, sender, conditions), *answer.chains])
        if fault := _failed_start(sender) or _sending_fault(query, context, answer, conditions):
            faults.append((sender, fault, "cannot send it"))
    if receiver is not None:
        reception = _reception(topics, receiver, reach)
        reception = reception and decided(reception, answer.routes)
        conditions = reception.conditions if reception else receiver.conditions
        answer = answer._replace(
            chains=[*answer.chains, _chain(query, receiver.node, receiver.client, receiver, conditions)]
        )
        if answer.success and (fault := _failed_start(receiver)):
            faults.append((receiver, fault, "cannot get it"))
        elif answer.success and reception is not None:
            if reception.outcome == "refused" and reception.fault is not None:
                faults.append((receiver, reception.fault, "cannot get it"))
            if reception.outcome == "may-get" and reception.copy.certain and not faults:
                answer.lines.append(f"{receiver.client} may not ask for it: {reception.reason}.")
    if not faults:
        return answer
    stopped = _stopped(query, answer, *faults[0])
    if answer.success:
        return stopped._replace(data=stopped.data | {"end": "stopped", "lines": stopped.data["broken"], "either": []})
    return stopped._replace(lines=[*stopped.lines, "Even then:", *(f"  {line}" for line in answer.lines)])


def trace_with_clients(query: FlowQuery, context: BridgedContext, answer: BridgedAnswer) -> BridgedAnswer:
    """Add the clients that get the message, or the topics, to the answer of ``trace``. Raise `TooLarge`."""
    reach = answer.reach
    if reach is None or not query.topology.client_hops:
        return answer
    sender, receiver = _served(query, query.sender, reach.start), _served(query, query.receiver, reach.goal)
    topics = context.clients
    hops = [hop for hop in query.topology.client_hops if hop is not query.sender] if receiver is None else [receiver]
    if sender is not None:
        conditions = _sending(query, topics, sender)
        if fault := _failed_start(sender) or _sending_fault(query, context, answer, conditions):
            nothing: dict[str, object] = {key: [] for key in _OF_COPIES if key in answer.data}
            unsent = answer._replace(data=answer.data | nothing | {"loops": False})
            return _stopped(query, unsent, sender, fault, "cannot send it")
    if receiver is not None and answer.success and (fault := _failed_start(receiver)):
        return _stopped(query, answer, receiver, fault, "cannot get it")
    if query.arguments.topic is None:
        answer, has_arrived = _with_topics(query, context, answer, hops, reach)
    else:
        answer, has_arrived = _with_receptions(query, context, answer, hops, reach)
    if sender is not None:
        line = query.opened.line_at(*sender.location)
        sent = query.arguments.topic or _writable_words(sender)
        answer.lines[:0] = table([(arrow((sender.client, sender.node)), sent, line.location)])
    if receiver is None:
        return answer
    # Without a topic, the answer about the brokers has only the topics that travel between two of them.
    arrives = has_arrived and (answer.success or query.arguments.topic is None)
    answer.lines.append(f"{'arrives' if arrives else 'does not arrive'} at {receiver.client}")
    return answer._replace(success=arrives, data=answer.data | {"arrives": arrives})


def _with_receptions(
    query: FlowQuery, context: BridgedContext, answer: BridgedAnswer, hops: Sequence[ClientHop], reach: MessageReach
) -> tuple[BridgedAnswer, bool]:
    """Return the answer with a table of the clients, and whether any of them may get the message."""
    all_receptions = context.clients.receptions(hops, reach.copies)
    shown = [reception for reception in all_receptions if reception.is_interested or query.receiver is not None]
    routes: Sequence[Sequence[ReplayedRoute]] = [answer.routes] * len(shown)
    if query.receiver is None:
        routes = replayed(query, context, [destination_of(query, reception) for reception in shown])
    shown = [*map(decided, shown, routes)]
    rows, data = [], []
    for reception in shown:
        hop, copy, line = reception.hop, reception.copy, query.opened.line_at(*reception.location)
        rows.append((hop.client, f"at {hop.node}", _OUTCOMES[reception.outcome], line.location, reception.reason))
        facts = {"topic": copy.topic, "outcome": reception.outcome, "reason": reception.reason}
        data.append(_client_data(hop, line) | facts)
    lines = ["Clients:", *table(rows)] if rows else []
    unchecked = [reception for reception in all_receptions if not (reception.fault or reception.is_interested)]
    if unchecked and query.receiver is None:
        lines.append(
            f"The input does not show whether {counted(len(unchecked), 'client')} at these brokers can get it."
        )
    has_arrived = any(reception.outcome != "refused" for reception in shown)
    return _with_table(query, answer, lines, {"clients": data}), has_arrived


def _with_topics(
    query: FlowQuery, context: BridgedContext, answer: BridgedAnswer, hops: Sequence[ClientHop], reach: MessageReach
) -> tuple[BridgedAnswer, bool]:
    """Return the answer with the published topics that reach each client, and whether there are any."""
    writable = query.sender.writable if query.sender else None
    rows, data = {}, {}
    stopped = {route.requirement.filter for route in answer.routes if route.requirement and route.is_stopped}
    for interest, published in context.clients.topics_at(hops, reach.start, writable):
        hop, name = interest.hop, interest.name
        if query.receiver is not None and published.filters == (published.example,) and published.example in stopped:
            continue
        line = query.opened.line_at(*(hop.grants_at or hop.location if name is None else name.location))
        verb = "gets" if interest.is_certain else "may get"
        key = hop.client, hop.node, published
        rows[key] = hop.client, f"at {hop.node}", f"{verb} {topics_phrase(published)}", line.location
        outcome = "gets" if interest.is_certain else "may-get"
        data[key] = _client_data(hop, line) | {"topics": published._asdict(), "outcome": outcome}
    lines = ["Clients:", *table(rows[key] for key in sorted(rows))] if rows else []
    return _with_table(query, answer, lines, {"clients": [data[key] for key in sorted(data)]}), bool(rows)


def _with_table(
    query: FlowQuery, answer: BridgedAnswer, lines: Sequence[str], data: dict[str, object]
) -> BridgedAnswer:
    """Insert lines before the last line of an answer. If the destination is a client, they replace that line."""
    *before, verdict = answer.lines
    after = [verdict] if query.receiver is None else []
    return answer._replace(lines=[*before, *lines, *after], data=answer.data | data)


def _client_data(hop: ClientHop, line: SourceLine) -> dict[str, object]:
    return {"client": hop.client, "broker": hop.node, "file": line.file, "line": line.span.start.line}


def _writable_words(sender: ClientHop) -> str:
    if sender.writable is None:
        return "its rights are unknown"
    allowed, denied = ([text for text, denies in sender.writable if denies == side] for side in (False, True))
    exceptions = f" (except {listed(denied)})" if allowed and denied else ""
    return f"may write {listed(allowed) or 'nothing'}{exceptions}"


def _served(query: FlowQuery, hop: ClientHop | None, broker: int | None) -> ClientHop | None:
    """Return a client's hop to the broker that serves it. Its rights are known only where its addresses lead."""
    if hop is None or broker is None:
        return hop
    node = query.opened.brokers[broker]
    for known in (hop, *hop.standbys):
        if known.node == node:
            return known
    names = tuple(ClientName(name.kind, name.name, name.location, name.direction) for name in hop.names)
    return ClientHop(hop.client, hop.location, node, hop.user, names=names, protocol=hop.protocol)


def _sending(query: FlowQuery, topics: Clients, sender: ClientHop) -> Sequence[ClientCondition]:
    topic = query.arguments.topic
    return sender.conditions if topic is None else topics.sending(sender, topic)


def _reception(topics: Clients, receiver: ClientHop, reach: MessageReach) -> Reception | None:
    return next(iter(topics.receptions([receiver], reach.copies)), None)


def _failed_start(hop: ClientHop) -> ClientCondition | None:
    """Return why a client's broker does not start, if it does not."""
    return hop.start if hop.start is not None and hop.start.standing is Standing.BROKEN else None


def _sending_fault(
    query: FlowQuery, context: BridgedContext, answer: BridgedAnswer, conditions: Sequence[ClientCondition]
) -> ClientCondition | None:
    """Return why the sender's link stops the message, if it does. Without a topic, only its connection counts."""
    if query.arguments.topic is None:
        return first_broken(conditions)
    if (stop := stop_at_sender(query, context, answer.routes)) is None:
        return None
    return first_broken(conditions) or ClientCondition(Condition.FILTER, Standing.BROKEN, *reason_of(stop))


def _chain(query: FlowQuery, source: str, target: str, hop: ClientHop, conditions: Sequence[ClientCondition]) -> Chain:
    with_start = conditions if hop.start is None else (hop.start, *conditions)
    return Chain(source, target, f"client:{hop.client}", checked_conditions(query.opened.opened, with_start))


def _stopped(
    query: FlowQuery, answer: BridgedAnswer, hop: ClientHop, fault: ClientCondition, failure: str
) -> BridgedAnswer:
    """Return the answer for a message that a client's own hop stops."""
    # The text of the line is omitted, because it may be an address with a token.
    line = query.opened.line_at(*(fault.location or hop.location))._replace(text="")
    lines = [f"does not arrive, because {hop.client} {failure}:", *table([(line.location, fault.reason)])]
    data = answer.data | {"arrives": False, "broken": [line_data(line, hop.client, fault.reason)]}
    return answer._replace(success=False, lines=lines, data=data)
