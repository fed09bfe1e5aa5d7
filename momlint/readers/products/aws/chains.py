"""Finds the faults of several links in a row.

`chain_problems` finds cycles of dead-letter queues, and second hops between buses. `destination_problems` starts at
functions: it finds failure targets that get nothing, and cycles of destinations.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.base.search import reachable
from momlint.findings import Problem, Severity
from momlint.readers.products.aws.graph import LinkGraph
from momlint.readers.products.aws.link_problems import link_fault, link_gap
from momlint.readers.products.aws.model import AwsLink, Entity
from momlint.readers.products.aws.paths import example_for, is_one_place, is_second_hop
from momlint.readers.products.aws.permissions import is_poll

#: The result of `example_for` when it has proved that no message passes.
_NOTHING = ("", True)
#: The fields that are the same in every event that a destination puts on a bus.
_CONSTANT_FIELDS = ("source", "detail-type")


def chain_problems(link: AwsLink, graph: LinkGraph) -> Iterator[Problem]:
    """Yield the faults of the chains that end with a link."""
    if link.source.kind == link.target.kind == "queue":
        yield from _redrive_cycle(link, graph)
        return
    previous_links = [link] if link.source is link.target else graph.incoming[link.source]
    for before in previous_links:
        if is_second_hop(before, link) and not graph.judgements[before].is_refused:
            yield from _second_hop(before, link)


def destination_problems(link: AwsLink, graph: LinkGraph) -> Iterator[Problem]:
    """Yield the faults of a link from a function to a destination or dead-letter target."""
    if link.source.kind != "function":
        return
    if link.is_dead_letter:
        yield from _unused_failure_target(link, graph)
    yield from _cycle_problems(link, graph)


def _redrive_cycle(link: AwsLink, graph: LinkGraph) -> Iterator[Problem]:
    """Report a cycle at its first queue. Each queue has one dead-letter queue."""
    source = link.source

    def dead_letter_queues(queue: Entity) -> Iterator[Entity]:
        return (hop.target for hop in graph.outgoing[queue] if hop.is_dead_letter)

    queues = [*reachable([link.target], dead_letter_queues)]
    if source in queues and source.title == min(queue.title for queue in queues):
        message = phrase("aws-redrive-cycle", queue=source.title)
        problem = link_fault("MOM801", link, message, "end the chain at a queue that has no redrive policy")
        cycle = [hop for queue in queues for hop in graph.outgoing[queue] if hop.target.kind == "queue"]
        yield _if_all_exist(problem, link, cycle)


def _second_hop(before: AwsLink, link: AwsLink) -> Iterator[Problem]:
    source, target = link.source, link.target
    example = example_for([before, link])
    if example == _NOTHING or target.is_external:
        return
    related = (before.at.related(f"events from {before.source.title} arrive here"),)
    why = phrase("aws-second-hop")
    if not (example.message and is_one_place(before, link)):
        yield link_gap(link, phrase("aws-chain-unknown", bus=before.source.title), related)
        return
    if before.source is not target:
        message = phrase("aws-not-forwarded", source=before.source.title, target=target.title, why=why)
        help_ = f"add `{target.title}` as a target of the rule on `{before.source.title}`"
        problem = link_fault("MOM803", link, message, help_, related)
    elif source.title <= target.title:
        message = phrase("aws-bus-cycle", source=source.title, target=target.title, why=why)
        help_ = f"narrow one of the patterns, so that only one matches an event such as {example.message}"
        problem = link_fault("MOM801", link, message, help_, related)
    else:
        return
    yield _if_all_exist(replace(problem, severity=Severity.WARNING), link, (before, link))


def _if_all_exist(problem: Problem, link: AwsLink, chain: Iterable[AwsLink]) -> Problem:
    """Downgrade a chain's fault to a note if its links depend on different unknown values, and so may never coexist."""
    doubts = {hop.doubt for hop in chain if hop.doubt}
    if len(doubts) < 2:
        return problem
    why = phrase("aws-if-exists", doubt=link.doubt or min(doubts), fault=problem.message)
    return link_gap(link, why, problem.related)


def _unused_failure_target(link: AwsLink, graph: LinkGraph) -> Iterator[Problem]:
    """Report the failure target of a function that only polls, if a queue has no dead-letter queue of its own."""
    function = link.source
    polls = graph.incoming[function]
    # A permission shows that some service invokes the function.
    if function.is_external or function.policies or not all(map(is_poll, polls)):
        return
    for poll in polls:
        queue = poll.source
        has_redrive = any(hop.is_dead_letter for hop in graph.outgoing[queue])
        # Skip a queue that has a dead-letter queue, that unread code may configure, or that is the failure target.
        if not (has_redrive or queue.is_external or queue.opening or queue.receiver or queue is link.target):
            message = phrase(
                "aws-inert-dead-letters", target=link.target.title, function=function.title, queue=queue.title
            )
            help_ = (
                f"give `{queue.title}` a redrive policy with a dead-letter queue of the same type; "
                "keep this setting if applications invoke the function asynchronously"
            )
            yield link_fault("MOM811", link, message, help_, (poll.at.related("the function polls the queue here"),))


def _cycle_problems(link: AwsLink, graph: LinkGraph) -> Iterator[Problem]:
    """Report a cycle that leads from a function's destination back to the function (MOM801).

    The finding is a warning if the cycle needs a failure, and a gap if filters or unknown values may break the cycle.
    """
    function = link.source.title
    certain = _cycle(link, graph, _always_follows)
    cycle = certain or _cycle(link, graph, _may_follow)
    if not cycle:
        return
    # Report each cycle once, at the destination whose names sort first.
    destinations = [hop for hop in cycle if hop.source.kind == "function"]
    if link is not min(destinations, key=_titles):
        return
    related = tuple(hop.at.related(f"{hop.source.title} sends to {hop.target.title}") for hop in cycle[1:])
    if not certain or len({hop.doubt for hop in cycle if hop.doubt}) > 1:
        yield link_gap(link, phrase("aws-destination-cycle-unknown", function=function), related)
        return
    needs_failure = any(hop.is_dead_letter for hop in cycle)
    if needs_failure:
        consequence = phrase("aws-destination-cycle-on-failure")
    else:
        consequence = phrase("aws-destination-cycle-always")
    message = phrase("aws-destination-cycle", function=function, consequence=consequence)
    problem = link_fault("MOM801", link, message, "choose a destination that does not invoke the function", related)
    yield replace(problem, severity=Severity.WARNING) if needs_failure else problem


def _cycle(start: AwsLink, graph: LinkGraph, follows: Callable[[AwsLink, AwsLink], bool]) -> list[AwsLink]:
    """Return the shortest cycle from a link on which each link `follows` the one before, or an empty list."""
    pending, seen = deque([[start]]), {start}
    while pending:
        path = pending.popleft()
        last = path[-1]
        # A queue leads on only to pollers, whose invocations have no destinations.
        if last.target.kind == "queue" or graph.judgements[last].is_refused:
            continue
        if last.target is start.source:
            return path
        for hop in graph.outgoing[last.target]:
            if hop not in seen and not is_second_hop(last, hop) and follows(last, hop):
                seen.add(hop)
                pending.append([*path, hop])
    return []


def _may_follow(before: AwsLink, link: AwsLink) -> bool:
    return link.selector is None or example_for([before, link]) != _NOTHING


def _always_follows(before: AwsLink, link: AwsLink) -> bool:
    if link.selector is None:
        return True
    if before.source.kind != "function" or link.source.kind != "bus":
        return False
    if any(condition.field.split(".")[1] not in _CONSTANT_FIELDS for condition in link.selector.pattern.conditions):
        return False
    example = example_for([before, link])
    return bool(example.message) and example.is_certain


def _titles(link: AwsLink) -> tuple[str, str]:
    return link.source.title, link.target.title
