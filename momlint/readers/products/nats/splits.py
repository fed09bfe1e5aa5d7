"""Finds the servers of a cluster that may never join, because their routes name an address that several share.

A server dials one of the addresses behind a name, and stays connected to it. A server introduces only the servers that
it is connected with. Consider a division of the cluster into two sides. The sides can stay apart if each route has a
server to reach on its own side.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import chain, combinations, islice
from typing import NamedTuple

from momlint.base.components import connected
from momlint.model.facts.choices import ChoiceCause

#: The search tries this many sides, smallest first. Replicas are alike, so a small side shows each of their splits.
_MAX_SIDES = 6_000


class RouteDial(NamedTuple):
    """A route of the server `source`, which reaches any one of the servers `targets`. A choice has a `cause`."""

    source: str
    targets: frozenset[str]
    cause: ChoiceCause | None = None


def separable(servers: Sequence[str], dials: Sequence[RouteDial]) -> Mapping[frozenset[str], ChoiceCause]:
    """Return the pairs of a cluster's servers that may end up apart, each with a route that allows it."""
    choices = [dial for dial in dials if len(dial.targets) > 1]
    if not choices:
        return {}
    fixed = [(dial.source, target) for dial in dials if len(dial.targets) == 1 for target in dial.targets]
    groups = sorted(map(sorted, connected(set(servers), fixed)))
    pairs: dict[frozenset[str], ChoiceCause] = {}
    for side in islice(_sides(groups), _MAX_SIDES):
        if all(_may_stay(dial, side) for dial in choices):
            crossing = (dial.cause for dial in choices if dial.targets & side and dial.targets - side)
            if (cause := next(filter(None, crossing), None)) is not None:
                for inside in side:
                    pairs.update((frozenset((inside, other)), cause) for other in servers if other not in side)
            if len(pairs) == len(servers) * (len(servers) - 1) // 2:
                break
    return pairs


def _sides(groups: Sequence[Sequence[str]]) -> Iterator[frozenset[str]]:
    for size in range(1, len(groups) // 2 + 1):
        yield from (frozenset(chain.from_iterable(side)) for side in combinations(groups, size))


def _may_stay(dial: RouteDial, side: frozenset[str]) -> bool:
    """Return whether a route has a target on the same side as its server."""
    return not dial.targets.isdisjoint(side) if dial.source in side else not dial.targets <= side
