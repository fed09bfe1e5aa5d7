"""Finds the routes of a routed topology that may take a *marked* hop, such as a link without a latency.

The rules about latency limits already follow every path that a message may take: in each scenario and tolerated
failure, over each uplink, and for each way to break a tie. A *probe* is a copy of the topology in which a marked hop
takes 1 ms, and everything else takes none. A route exceeds a limit of 0.5 ms there exactly if it may take such a hop.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import Final, TypeAlias

from momlint.analysers.interface import Request
from momlint.analysers.routed.checks import find_latency_budget_exceeded, find_tie_exceeds_budget, find_unsafe_uplink
from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.levels import contexts_of
from momlint.analysers.routed.query_runner import QueryRunner
from momlint.base.errors import InputTooLarge
from momlint.model.topology.resolved import Link, Topic

#: Says whether a link is marked in the direction that enters a broker.
IsMarked: TypeAlias = Callable[[Link, int], bool]
#: The limit of a topic whose routes must take no marked hop.
NO_MARKS: Final = 0.5
_ADVICE: Final = "give each link its `latency_ms`, and each relay its `zone` or `site`, so that no search is needed"
_CHECKS: Final = find_latency_budget_exceeded.find, find_tie_exceeds_budget.find, find_unsafe_uplink.only_findings


def marked_walks(
    context: CheckContext, topics: Sequence[Topic], is_marked: IsMarked
) -> Iterator[tuple[str, list[int]]]:
    """Yield the name of each topic with more marked hops than its latency limit, and the brokers of such a path.

    Raises `InputTooLarge` if the search does not finish.
    """
    topology = context.topology
    links = []
    for link in topology.links:
        back = None if link.one_way else float(is_marked(link, link.tail))
        links.append(replace(link, latency_ms=float(is_marked(link, link.head)), latency_ms_back=back))
    probe = replace(
        topology,
        brokers=[replace(broker, processing_ms=0.0) for broker in topology.brokers],
        links=links,
        topics=[replace(topic, max_hops=None) for topic in topics],
    )
    ask = QueryRunner("graph", context.ask.timeout)
    numbers = {broker.id: number for number, broker in enumerate(topology.brokers)}
    _, levels = contexts_of(probe, ask, Request(lambda _: True, engine="graph"), is_large=True)
    for _, level in levels:
        for draft in (draft for check in _CHECKS for draft in check(level)):
            is_late = draft.code == "MOM601" or draft.data.get("measure") == "latency"
            if is_late and draft.witness is not None:
                yield str(draft.data["topic"]), [numbers[name] for name in draft.witness.walk]
    if ask.undecided:
        raise InputTooLarge(ask.undecided[0][1], _ADVICE)
