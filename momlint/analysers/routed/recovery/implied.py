"""List the states that are checked although they have no colour: normal operation and tolerated failures.

A failure must get the same verdict whether a colour declares it or ``tolerate`` covers it. Without recovery tables,
tolerated failures are therefore checked as unnamed colours.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.routed.recovery.colours import FailedElements, count_tolerated, groups_of, tolerated
from momlint.analysers.temporal.vocabulary import with_normal_operation
from momlint.model.topology.uplinks import hub_routed

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Topology

#: The maximum number of tolerated failures to check individually.
MAX_IMPLIED = 20_000


class ImpliedFailures(NamedTuple):
    """The failure scenarios that are checked without a declared colour, starting with normal operation.

    `beyond` is their number if it exceeds the limit.
    """

    failures: tuple[FailedElements, ...] = ()
    beyond: int = 0


def implied_failures(
    topology: Topology, most: int = MAX_IMPLIED, *, walks: bool = False, every: bool = False
) -> ImpliedFailures:
    """Return the failures to check in addition to the declared colours. Set `walks` if the message paths matter.

    A topology with recovery tables has none; MOM402 reports its missing colours. Separate checks find disconnected
    pairs and broken static routes. Without `every`, tolerated failures are listed only if more can go wrong:

    * A topic has a budget, static routes override computed next hops, or clients fail over.
    * Static routes are withdrawn, or edges change their hubs, while the other next hops stay fixed.
    * Next hops stay fixed, a topic has a latency budget, and traffic can move to a slower parallel link.
    """
    if topology.recovery_rows is not None or topology.recovery_file is not None:
        return ImpliedFailures()
    declared = {
        FailedElements(tuple(colour.failed_links), tuple(colour.failed_brokers))
        for colour in topology.colours
        if not colour.incomplete
    }
    intact = (FailedElements(),) if topology.colours_declared and FailedElements() not in declared else ()
    tolerate = topology.tolerate
    if tolerate is None or not topology.incomplete.isdisjoint(("brokers", "links", "groups", "failures.tolerate")):
        return ImpliedFailures(intact)
    has_failover = bool(topology.takeover)
    has_latency_budget = any(topic.max_latency_ms is not None for topic in topology.topics)
    has_static_routes = topology.protocol == "shortest-path" and bool(topology.table_rows or hub_routed(topology))
    links, brokers = list(range(len(topology.links))), len(topology.brokers)
    slower: frozenset[int] = frozenset()
    if topology.heals:
        has_hop_budget = any(topic.max_hops is not None for topic in topology.topics)
        needs_all = walks or has_failover or has_latency_budget or has_static_routes or has_hop_budget
    else:
        needs_all = changes_kept_routes(topology)
        slower = _with_different_parallel_latency(topology) if has_latency_budget else frozenset()
    needs_all = needs_all or every
    if not (needs_all or has_failover or slower):
        return ImpliedFailures(intact)
    groups = groups_of(topology)
    if not (needs_all or has_failover or tolerate.groups):
        # Other simultaneous failures cannot slow down a message that still arrives.
        links, brokers = sorted(slower), 0
    number = count_tolerated(len(links), brokers, tolerate, len(groups))
    if number > most:
        return ImpliedFailures(intact, number)
    failures = []
    for chosen in tolerated(len(links), brokers, tolerate, groups):
        failure = FailedElements(tuple(links[link] for link in chosen.links), chosen.brokers)
        if not any(failure) or failure in declared:
            continue
        # Unless all failures matter, keep those that may move a client or move traffic to a slower parallel link.
        if needs_all or (has_failover and failure.brokers) or not slower.isdisjoint(failure.links):
            failures.append(failure)
    return ImpliedFailures((*intact, *failures))


def with_normal_colour(topology: Topology) -> Topology:
    """Return a topology whose colours are the declared ones, and then normal operation if it is an implied failure.

    Recovery tables have no routes for normal operation unless it has a colour. MOM402 reports that.
    """
    if topology.recovery_rows is not None or topology.recovery_file is not None:
        return topology
    return with_normal_operation(topology)


def changes_kept_routes(topology: Topology) -> bool:
    """Return whether a failure can change a next hop although the brokers keep their routes."""
    withdraws = topology.protocol == "shortest-path" and topology.withdraws_rows and bool(topology.table_rows)
    return withdraws or bool(hub_routed(topology))


def always_computes_paths(topology: Topology) -> bool:
    """Return whether each broker takes a shortest working path, unless it has a static route."""
    has_recovery = topology.recovery_rows is not None or topology.recovery_file is not None
    return topology.protocol == "shortest-path" and topology.heals and not has_recovery and not topology.incomplete


def budget_destinations(topology: Topology) -> set[int]:
    """Return the brokers that may serve the subscribers of a budget that the rules measure in the overlay."""
    if always_computes_paths(topology):
        return set()
    budgeted = [topic for topic in topology.topics if topic.has_latency_budget or topic.max_hops is not None]
    homes = {broker for topic in budgeted for broker in topic.subscribers}
    return homes.union(*(topology.takeover[home].brokers for home in homes & topology.takeover.keys()))


def always_takes_shortest_paths(topology: Topology) -> bool:
    """Return whether messages follow the shortest working paths, so that they arrive whenever a path exists."""
    return always_computes_paths(topology) and not topology.table_rows and not hub_routed(topology)


def selects_failures(topology: Topology) -> bool:
    """Return whether budgets or failover need tolerated failures, and brokers always compute shortest paths.

    `momlint.analysers.routed.cases` then selects the failures that matter, and `implied_failures` need not list any.
    """
    if topology.tolerate is None or not always_takes_shortest_paths(topology):
        return False
    has_budget = any(topic.max_latency_ms is not None or topic.max_hops is not None for topic in topology.topics)
    return has_budget or bool(topology.takeover)


def _with_different_parallel_latency(topology: Topology) -> frozenset[int]:
    """Return the links that have a parallel link with a different latency."""
    hops: dict[tuple[int, int], dict[int, float]] = {}
    for index, link in enumerate(topology.links):
        back = link.latency_ms if link.latency_ms_back is None else link.latency_ms_back
        hops.setdefault((link.tail, link.head), {})[index] = link.latency_ms
        if not link.one_way:
            hops.setdefault((link.head, link.tail), {})[index] = back
    return frozenset(index for links in hops.values() if len(set(links.values())) > 1 for index in links)
