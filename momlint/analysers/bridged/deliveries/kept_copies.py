"""Finds the routes on which no single copy meets all budgets, because the copy with few hops is the slow one.

For example, a plant reaches the cloud directly in 100 ms, and through a relay in 2 ms. If both links to the cloud are
``deduplicated``, the cloud keeps the copy with two hops, which exceeds ``max_hops: 1``.

If copies tie, the worst one counts for a requirement with a latency budget, and otherwise the one with the fewest hops.
A set of publishers is an integer with one bit per broker. A subscriber is its position in the requirement.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from momlint.analysers.bridged.choices.timing import unpicked_arcs
from momlint.analysers.bridged.model.delays import Time, arc_time
from momlint.analysers.bridged.model.form import Relay
from momlint.analysers.bridged.search.arrivals import members_of
from momlint.analysers.bridged.search.earliest import Ties, TimedCopy, timed_runs
from momlint.analysers.bridged.search.following import Followed
from momlint.analysers.bridged.search.races import meets_deduplication
from momlint.analysers.bridged.search.states import Path, Spot
from momlint.base.components import strong_components


def may_keep_long_copy(relay: Relay, followed: Followed, max_hops: int, *, has_time_limit: bool) -> bool:
    """Return whether the latencies may decide between copies, of which one has more than `max_hops`."""
    steps = followed.found.steps
    has_two_names = has_time_limit and any(len(spots) > 1 for spots in followed.accepted.values())
    if not (has_two_names or meets_deduplication(relay, followed.found)):
        return False
    arcs = (relay.arcs[step.arc] for outgoing in steps.values() for step in outgoing)
    if not (has_time_limit or any(arc_time(relay, arc) for arc in arcs)):
        return False
    # Bound the hops to each spot. No kept copy passes a spot twice.
    numbers = {spot: number for number, spot in enumerate(steps)}
    senders: dict[int, list[int]] = {number: [] for number in numbers.values()}
    for spot, outgoing in steps.items():
        for step in outgoing:
            senders.get(numbers.get((relay.arcs[step.arc].head, step.topic), -1), []).append(numbers[spot])
    most_hops: dict[int, int] = {}
    for component in strong_components(senders, senders):
        hops_on_entry = 0
        for number in component:
            for sender in senders[number]:
                if sender in most_hops:
                    hops_on_entry = max(hops_on_entry, most_hops[sender] + 1)
        most_hops.update(dict.fromkeys(component, hops_on_entry + len(component) - 1))
    return any(most_hops[numbers[spot]] > max_hops for spots in followed.accepted.values() for spot in spots)


def long_copies(
    relay: Relay, followed: Followed, routes: Mapping[int, int], max_hops: int, time_limit: Time | None
) -> Iterator[tuple[int, int, Path]]:
    """Yield the publisher, the subscriber and the path of each of some `routes` whose copy has too many hops.

    `routes` has the publishers of each subscriber. A route that is only too slow is left out. Raises `TooLarge`.
    """
    publishers = 0
    for origins in routes.values():
        publishers |= origins
    all_picks = unpicked_arcs(relay, followed.found)
    ties: Ties = "fewest" if time_limit is None else "most"
    for source in members_of(publishers):
        waiting = [number for number, origins in routes.items() if origins >> source & 1]
        if source not in followed.arrivals.senders:
            continue
        orders = followed.arrivals.orders_from(source)
        for unpicked in all_picks:
            runs = timed_runs(
                relay, orders, drops=True, ties=ties, has_race=followed.arrivals.has_race, unpicked=unpicked
            )
            for number in [*waiting]:
                paths = [_long_path(relay, run, followed.accepted[number], max_hops, time_limit) for run in runs]
                is_late = all(paths) if time_limit is None else any(paths)
                if is_late:
                    waiting.remove(number)
                    yield source, number, next(filter(None, paths))


def _long_path(
    relay: Relay, run: Mapping[Spot, TimedCopy], spots: Sequence[Spot], max_hops: int, time_limit: Time | None
) -> Path:
    """Return the path of the earliest timely copy if all timely copies have too many hops, or else an empty path."""
    copies = [run[spot] for spot in spots if spot in run]
    timely = [copy for copy in copies if time_limit is None or copy.time <= time_limit]
    hops = (sum(relay.is_hop(relay.arcs[step.arc]) for step in copy.path) for copy in timely)
    return min(timely).path if timely and min(hops) > max_hops else ()
