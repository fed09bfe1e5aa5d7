"""Lists the failure scenarios of a topology, whether they have a colour or not.

With ``tolerate: {links: 1}`` and three links, there are three tolerated failures besides normal operation.

A failure must get the same verdict whether a colour declares it or ``tolerate`` covers it. Without recovery tables,
`implied_failures` therefore lists the tolerated failures, which are checked as unnamed colours.

For ``momlint plan``, `planned_colours` orders and names them. Each colour represents exactly one combination of
failures, and colours are numbered without gaps. ``failures.planned`` records what was planned, and `is_outdated`
compares the topology with that record.

`ColourMap` chooses the colour for a set of failed links, as brokers do in the recovery protocol.

A *colour* is a failure scenario with a number. An *implied* failure is one that momlint checks although no colour
declares it. These predicates tell the searches how messages travel, each stricter than the one before:

    always_computes_paths         brokers compute shortest paths again after each failure
    always_takes_shortest_paths   and no static route or choice of hubs leads a message off them
    selects_failures              and budgets or failover need the tolerated failures

A planned colour gets the lowest free number, or a name such as ``1--2+4``. It applies only to the entries that tolerate
its failure, whereas a written colour applies to every entry.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import count
from typing import NamedTuple, TypeAlias

from momlint.base.errors import UsageError
from momlint.findings import Place
from momlint.model.formulas.vocabulary import with_normal_operation
from momlint.model.routed.arcs import Elements
from momlint.model.topology.resolved import Colour, PlanRecord, Topology
from momlint.model.topology.service_levels import has_service_levels
from momlint.model.topology.tolerated import Tolerate, describe_cases, weighted_overlaps
from momlint.model.topology.uplinks import hub_routed
from momlint.source.quoting import yaml_list

#: The maximum number of tolerated failures to check individually.
MAX_IMPLIED = 20_000

#: The maximum number of planned colours. Their number grows exponentially with the tolerated failures.
MAX_COLOURS = 65_536

#: A shared-risk group: its links and its brokers.
GroupMembers: TypeAlias = "tuple[tuple[int, ...], tuple[int, ...]]"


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
        # `tolerated` numbers the links by their position in `links`, which may be a subset.
        failure = FailedElements(tuple(links[link] for link in chosen.links), chosen.brokers)
        if not any(failure) or failure in declared:
            continue
        # Unless all failures matter, keep those that may move a client or move traffic to a slower parallel link.
        if needs_all or (has_failover and failure.brokers) or not slower.isdisjoint(failure.links):
            failures.append(failure)
    return ImpliedFailures((*intact, *failures))


def planned_colours(topology: Topology, most: int = MAX_COLOURS, *, named: bool = False) -> list[PlannedColour]:
    """Return the declared colours, followed by a new colour for each tolerated failure that has none.

    New colours take the smallest free positive integers as names. With `named`, they are named after the failure:
    ``none``, ``1--2``, ``1--2+4``. The no-failure state always has a colour. Raise `UsageError` if the topology has
    neither colours nor ``tolerate``, or needs more than `most` colours.
    """
    colours: list[PlannedColour] = []
    if topology.colours_declared:
        for declared in topology.colours:
            failure = FailedElements(tuple(declared.failed_links), tuple(declared.failed_brokers))
            colours.append(PlannedColour(declared.name, failure, declared.place))
    tolerate = topology.tolerate
    if tolerate is None:
        if not colours:
            raise UsageError(
                "there is nothing to plan for: the topology has no failure scenarios and no `tolerate`; "
                "add, for example, `failures: {tolerate: single-link}`"
            )
        tolerate = Tolerate()
    links, brokers = len(topology.links), len(topology.brokers)
    groups = groups_of(topology)
    required_count = count_tolerated(links, brokers, tolerate, len(groups))
    if required_count > most:
        and_groups = f" and {tolerate.groups} groups" if tolerate.groups else ""
        of_groups = f" and {len(groups)}" if tolerate.groups else ""
        asked = f"{tolerate.links} links and {tolerate.brokers} brokers{and_groups} at once"
        raise UsageError(
            f"`tolerate` of {describe_cases(tolerate.cases) if tolerate.alternatives else asked}, "
            f"out of {links} and {brokers}{of_groups}, needs {required_count:,} failure scenarios, "
            f"but momlint plans at most {most:,}; "
            "tolerate fewer failures at once, or list the combinations that matter under `failures.colours`"
        )
    known = {colour.failure for colour in colours}
    taken = {colour.name for colour in colours}
    numbers = _free_names(frozenset(taken))
    for failure in tolerated(links, brokers, tolerate, groups):
        if failure not in known:
            name = name_of_failure(topology, failure, taken) if named else next(numbers)
            taken.add(name)
            colours.append(PlannedColour(name, failure))
    return colours


class ColourMap:
    """Maps failed links to colours. `downs` holds each colour's failed links, including those of failed brokers."""

    def __init__(self, downs: Sequence[frozenset[int]]) -> None:
        self.downs = tuple(downs)
        self._exact: dict[frozenset[int], int] = {}
        for number, down in enumerate(self.downs):
            self._exact.setdefault(down, number)

    def exactly(self, down: frozenset[int]) -> int | None:
        """Return the colour in which exactly these links have failed, or None."""
        return self._exact.get(down)

    def of(self, down: frozenset[int]) -> int:
        """Return the colour that best matches these failed links.

        An exact match is preferred, then the smallest superset, then the largest subset.
        """
        exact = self._exact.get(down)
        if exact is not None:
            return exact
        supersets = [number for number, other in enumerate(self.downs) if other > down]
        if supersets:
            return min(supersets, key=lambda number: (len(self.downs[number]), number))
        return self.within(down)

    def within(self, down: frozenset[int]) -> int:
        """Return the colour whose failed links are the largest subset of `down`."""
        subsets = [number for number, other in enumerate(self.downs) if other <= down]
        return max(subsets, key=lambda number: (len(self.downs[number]), -number), default=0)

    def reporting(self, down: frozenset[int], own: frozenset[int]) -> int:
        """Return the colour that a broker announces when some of its own links have failed.

        Prefer the smallest colour that matches the state of all its links. Otherwise use the largest subset of `down`.
        """
        matching = [number for number, other in enumerate(self.downs) if other & own == down]
        if matching:
            return min(matching, key=lambda number: (len(self.downs[number]), number))
        return self.within(down)


class FailedElements(NamedTuple):
    """The indices of the failed links and the failed brokers, each ascending."""

    links: tuple[int, ...] = ()
    brokers: tuple[int, ...] = ()


class ImpliedFailures(NamedTuple):
    """The failure scenarios that are checked without a declared colour, starting with normal operation.

    `beyond` is their number if it exceeds the limit.
    """

    failures: tuple[FailedElements, ...] = ()
    beyond: int = 0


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

    `momlint.prove.routed.cases` then selects the failures that matter, and `implied_failures` need not list any.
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


def network_digest(topology: Topology, colours: Iterable[PlannedColour]) -> str:
    """Return a digest of everything that decides the planned routes. Users store it, so its input must not change."""
    tolerate = topology.tolerate or Tolerate()
    network = [
        [(broker.id, broker.transit) for broker in topology.brokers],
        [(link.id, link.tail, link.head, link.one_way, link.cost, link.cost_back) for link in topology.links],
        [(group.links, group.brokers) for group in topology.groups],
        (tolerate.links, tolerate.brokers, tolerate.groups),
        sorted((colour.name, colour.failure) for colour in colours),
    ]
    cases = [[(limit.most, sorted(limit.among or ())) for limit in case] for case in tolerate.alternatives]
    # The order of the entries of `topics` changes no route.
    network += sorted(cases) if has_service_levels(topology) else cases
    return hashlib.sha256(json.dumps(network).encode()).hexdigest()[:12]


def is_outdated(topology: Topology) -> bool:
    """Return whether the network has changed since ``plan`` wrote its recovery tables."""
    if topology.planned is None or topology.recovery_rows is None:
        return False
    colours = (PlannedColour(colour.name, _failure(colour)) for colour in topology.colours)
    return topology.planned.network != network_digest(topology, colours)


def record_lines(topology: Topology, colours: Sequence[PlannedColour]) -> list[str]:
    """Return the YAML of the ``planned`` entry for a new plan, without its indentation."""
    earlier = topology.planned.scenarios if topology.planned else frozenset()
    added = (colour.name for colour in colours if colour.place is None or colour.name in earlier)
    return [
        "planned:",
        f'  network: "{network_digest(topology, colours)}"',
        f"  added: {yaml_list(added)}",
    ]


def with_inferred_record(topology: Topology, written: Mapping[str, Sequence[str] | None]) -> Topology:
    """Give a record to tables that have none. `written` holds the list of each colour as the file spells it.

    A colour counts as planned if it is named after its failures, unless it is valid and not tolerated.
    """
    if topology.planned is not None or topology.tolerate is None or "failures.recovery" not in topology.section_places:
        return topology
    elements = Elements.of(topology)
    planned = frozenset(
        colour.name
        for colour in topology.colours
        if colour.name == "+".join(written.get(colour.name) or ())
        and (colour.incomplete or elements.promises(topology.tolerate, *_failure(colour)))
    )
    return replace(topology, planned=PlanRecord("", planned, topology.section_places["failures.recovery"]))


def without_obsolete_colours(topology: Topology) -> Topology:
    """Remove the colours that ``plan`` has added, and that it would not add today."""
    if topology.planned is None or not topology.colours_declared:
        return topology
    planned, elements = topology.planned.scenarios, Elements.of(topology)
    declared = {_failure(colour) for colour in topology.colours if colour.name not in planned}

    def is_needed(colour: Colour) -> bool:
        failure = _failure(colour)
        if colour.incomplete or failure in declared:
            return False
        return not any(failure) or elements.promises(topology.tolerate or Tolerate(), *failure)

    kept = [colour for colour in topology.colours if colour.name not in planned or is_needed(colour)]
    return replace(topology, colours=kept, colours_declared=bool(kept))


def _failure(colour: Colour) -> FailedElements:
    return FailedElements(colour.failed_links, colour.failed_brokers)


@dataclass(frozen=True, slots=True)
class PlannedColour:
    """A colour in a plan. `place` is the location of its declaration, or None if the planner added it."""

    name: str
    failure: FailedElements
    place: Place | None = None


def count_tolerated(links: int, brokers: int, tolerate: Tolerate, groups: int = 0) -> int:
    """Count the colours that `tolerate` requires, including the colour without failures.

    Single link failures need ``links + 1`` colours. With groups the result is an upper bound, because combinations that
    fail the same links and brokers share a colour.
    """
    return sum(
        weight * case.combinations(links, brokers, groups) for case, weight in weighted_overlaps(tolerate.cases).items()
    )


def tolerated(
    links: int, brokers: int, tolerate: Tolerate, groups: Sequence[GroupMembers] = ()
) -> Iterator[FailedElements]:
    """Yield each failure that `tolerate` covers once, in colour order.

    The no-failure state comes first, then single links, single brokers and single groups. Combinations follow by size.
    Within one size, those with more links come first, then those with more brokers, in the order of
    ``itertools.combinations``. A broker together with one of its own links also counts as a combination.
    """
    elements = Elements(links, brokers, tuple(groups))
    seen: set[FailedElements] = set()
    for size in range(elements.largest(tolerate) + 1):
        for failed in elements.failures(tolerate, size):
            failed_links, failed_brokers = elements.kills(failed)
            failure = FailedElements(tuple(sorted(failed_links)), tuple(sorted(failed_brokers)))
            if failure not in seen:
                yield failure
            if tolerate.groups:  # Only groups give one failure in several ways.
                seen.add(failure)


def groups_of(topology: Topology) -> list[GroupMembers]:
    """Return the members of each shared-risk group."""
    return [(tuple(group.links), tuple(group.brokers)) for group in topology.groups]


def has_named_colours(topology: Topology) -> bool:
    """Return whether a declared colour has a name and not a number, so that new colours should have names too."""
    return topology.colours_declared and any(not colour.name.isdigit() for colour in topology.colours)


def name_of_failure(topology: Topology, failure: FailedElements, taken: set[str]) -> str:
    """Name a colour after its failed links and brokers. Append a number if the name is taken."""
    parts = [topology.links[link].id for link in failure.links]
    parts += [topology.brokers[broker].id for broker in failure.brokers]
    name = "+".join(parts) or "none"
    if name not in taken:
        return name
    return next(other for other in (f"{name} ({number})" for number in count(2)) if other not in taken)


def _free_names(taken: frozenset[str]) -> Iterator[str]:
    return (name for name in map(str, count(1)) if name not in taken)
