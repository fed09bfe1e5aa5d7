"""Finds the ``durable`` entries whose messages wait in a queue that a loop fills.

Suppose that ``news`` circles between ``hq`` and ``shop``, and that ``orders`` crosses one of those links. The copies of
``news`` have no rate, so no limit of that queue is known to leave room for ``orders``.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from momlint.model.bridged.requirements import Requirement, requirements_of
from momlint.model.bridged.topic_class import Junction, Move
from momlint.prove.bridged.durability.queues import Approaches, Queues
from momlint.prove.bridged.graph.arrivals import Follower, with_demand
from momlint.prove.bridged.graph.copies import MAX_STATES, Guards, StateSearch
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.loops.shards import AnalysedClass
from momlint.prove.conclusions import Unchecked


def flooded_entries(outcomes: Outcomes, durable: Sequence[Requirement], queues: Queues) -> Iterator[Unchecked]:
    """Yield each entry that shares a queue with a loop, unless that queue is unlimited. Raises `TooLarge`."""
    net = outcomes.net
    flooded = set()
    for analysed in outcomes.analysed:
        for number in _endless_arcs(outcomes, analysed):
            if queues.has_queue(net.arcs[number]) and queues.is_bounded(number):
                flooded.add(queues.queue_of(number))
    if not flooded:
        return
    follower = Follower(with_demand(net, requirements_of(net)), durable)
    for requirement in durable:
        for followed in follower.follow(requirement):
            delivered = (spot for spots in followed.accepted.values() for spot in spots)
            leaving = Approaches(followed.arrivals).steps_towards(delivered).values()
            shared = [step.arc for steps in leaving for step in steps if queues.queue_of(step.arc) in flooded]
            if shared:
                link = net.topology.links[net.arcs[min(shared)].link]
                yield Unchecked(f"a loop may fill the queue of the link `{link.shown_id}`", [requirement.topic.name])
                break


def _endless_arcs(outcomes: Outcomes, analysed: AnalysedClass) -> Iterator[int]:
    """Yield the arcs that a message of a class crosses again and again."""
    topic_class, outcome = analysed
    yield from (step.arc for step in outcome.growth)
    yield from (ways[0][-1].arc for spot, ways in outcome.ways.items() if outcome.is_from_later_round(spot))
    if not outcome.endless:
        return
    search = StateSearch(outcomes.net, topic_class, Guards(), MAX_STATES + len(outcomes.net.arcs))
    search.explore([topic_class.origin])
    # The paths to a state can be counted unless it lies on or behind a cycle.
    finite = {state for state, _, _ in search.graph.count_paths(1)}
    untaken: dict[Junction, list[Move]] = {}
    for state, copy in enumerate(search.copies):
        if state not in finite and copy.spot in outcome.endless:
            yield from (move.passed.arc for move in search.graph.take_moves(state, untaken))
