"""Applies the results of ``check`` to an answer of ``trace`` or ``why``.

Following a message shows its path. The answers for its routes then say whether a client's link or a store stops
it, and the verdict gives the state of each requirement on the route.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from momlint.answers.records import VIOLATIONS, Destination, Reception, ReplayedRoute
from momlint.base.phrasing import arrow
from momlint.cli.queries.answers import BridgedAnswer, line_data, table
from momlint.cli.queries.bridged_failures import BridgedContext
from momlint.cli.queries.evaluating import evaluate
from momlint.cli.queries.query import FlowQuery
from momlint.findings.verdict import State
from momlint.model.facts.stores import Location

#: The JSON name of a status or of the reason for a stop, where that differs.
_RESULTS = {"holds": "ok", "down": "exempt", "in doubt": "unknown", "client": "refused", "store": "stalled"}
_LOST = "the message misses the subscriber, or arrives under another name than required"


def replayed(
    query: FlowQuery, context: BridgedContext, destinations: Sequence[Destination]
) -> list[list[ReplayedRoute]]:
    """Return the routes to each destination, over the links that work. Raise `TooLarge`."""
    topology = query.topology
    if not destinations or not (topology.topics or topology.clusters or topology.client_hops):
        return [[] for _ in destinations]
    return context.working.replayed(query.message, context.scenario, destinations)


def reason_of(route: ReplayedRoute) -> tuple[str, Location | None]:
    """Return why a route loses a message, as a clause, and the setting of the client or the store that does."""
    return (route.stop.clause, route.stop.location) if route.stop and route.stop.clause else (_LOST, None)


def destination_of(query: FlowQuery, reception: Reception) -> Destination:
    """Return the destination for a copy of the message at a client."""
    hop = query.receiver or reception.hop
    return Destination(query.opened.brokers.index(hop.node), hop, reception.copy.topic, reception.name)


def stop_among(routes: Sequence[ReplayedRoute], *, counts_losses: bool) -> ReplayedRoute | None:
    """Return a route that a client or a store stops. With `counts_losses`, also a required one that loses messages."""
    for route in routes:
        if route.stop or (counts_losses and route.answer.status == "lost" and route.requirement):
            return route
    return None


def decided(reception: Reception, routes: Sequence[ReplayedRoute]) -> Reception:
    """Return the outcome that its routes give a client. A broken condition only explains it."""
    stop, fault, hop = stop_among(routes, counts_losses=reception.copy.certain), reception.fault, reception.hop
    if stop is not None:
        reason, location = (fault.reason, fault.location) if fault else reason_of(stop)
        return reception._replace(outcome="refused", reason=reason, location=location or hop.location)
    delivering = [route.requirement for route in routes if route.requirement and route.answer.status == "holds"]
    if fault is not None and delivering:
        # The requirement names a queue or stream that the client's settings do not show.
        reason = f"the requirement `{delivering[0].name}` names where it reads"
        return reception._replace(outcome="may-get", reason=reason, conditions=hop.conditions)
    return reception


def stop_at_sender(query: FlowQuery, context: BridgedContext, routes: Sequence[ReplayedRoute]) -> ReplayedRoute | None:
    """Return a route that the sender's link stops. Unless `routes` decide that, replay the one to its own broker."""
    if not any(route.decides_delivery for route in routes):
        (routes,) = replayed(query, context, [Destination(query.start, arrives_as=query.arguments.topic)])
    for route in routes:
        if route.stop and route.stop.client and route.stop.client.role == "publishers":
            return route
    return None


def stopped_by(query: FlowQuery, answer: BridgedAnswer, stop: ReplayedRoute) -> BridgedAnswer:
    """Return the answer for a message whose path works, but whose route has a `stop`."""
    line = query.opened.line((stop.requirement or query.topology).place.key)
    reason, location = reason_of(stop)
    if location is not None:
        # The text of the line is omitted, because it may be an address with a token.
        line = query.opened.line_at(*location)._replace(text="")
    broken = [line_data(line, arrow((query.arguments.source, query.arguments.dest or "")), reason)]
    data = answer.data | {"arrives": False, "broken": broken}
    if "end" in data:
        data |= {"end": "stopped", "lines": broken, "either": []}
    lines = [f"does not arrive at {query.arguments.dest}:", *table([(line.location, reason)])]
    return answer._replace(success=False, lines=lines, data=data)


def requirement_report(query: FlowQuery, routes: Sequence[ReplayedRoute]) -> tuple[list[str], dict[str, object]]:
    """Describe the requirements on some routes, in text and in JSON. The text omits those without any problem."""
    required = [(route.requirement.name, route) for route in routes if route.requirement is not None]
    if not required:
        return [], {}
    # The search for corrections changes no state, and takes far longer than the query.
    options = replace(query.options, finds_corrections=False, only_keys=frozenset(key for key, _ in required))
    evaluation = evaluate(query.opened, options)
    lines, entries = [], []
    for key, route in required:
        if (entry := evaluation.get(key)) is None:
            continue
        record, (file, line) = entry.record, entry.cause
        status = route.answer.status
        result = route.stop.reason if route.stop and route.is_stopped and status != "exempt" else status
        facts = {"state": record.state, "reason": entry.reason, "result": _RESULTS.get(result, result)}
        entries.append({"topic": key, "file": record.file, "line": record.line, **facts})
        subject = f"The requirement `{key}`"
        if record.state is not State.HOLDS:
            outcome = "fails for" if record.state is State.FAILS else "does not prove"
            lines.append(f"`momlint check` {outcome} `{key}`: {entry.reason} ({file}:{line})")
        elif status in ("exempt", "down"):
            lines.append(f"{subject} holds, because the route is exempt in this scenario.")
        elif status in VIOLATIONS:
            lines.append(f"{subject} holds, because the topology does not require it to survive this failure.")
    return [*dict.fromkeys(lines)], {"requirements": entries}
