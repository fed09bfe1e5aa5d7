"""List, order and name the colours (failure scenarios) for the failures that a topology must tolerate.

Each colour represents exactly one combination of failures. Colours are numbered without gaps.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import count
from typing import NamedTuple, TypeAlias

from momlint.analysers.routed.overlay.elements import Elements
from momlint.base.errors import UsageError
from momlint.findings import Place
from momlint.model.topology.resolved import Tolerate, Topology
from momlint.model.topology.tolerated import describe_cases, weighted_overlaps

#: The maximum number of planned colours. Their number grows exponentially with the tolerated failures.
MAX_COLOURS = 65_536


class FailedElements(NamedTuple):
    """The indices of the failed links and the failed brokers, each ascending."""

    links: tuple[int, ...] = ()
    brokers: tuple[int, ...] = ()


@dataclass(frozen=True, slots=True)
class PlannedColour:
    """A colour in a plan. `place` is the location of its declaration, or None if the planner added it."""

    name: str
    failure: FailedElements
    place: Place | None = None


#: A shared-risk group: its links and its brokers.
GroupMembers: TypeAlias = "tuple[tuple[int, ...], tuple[int, ...]]"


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
