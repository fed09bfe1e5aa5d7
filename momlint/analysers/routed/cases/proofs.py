"""Define the proofs by cases that this package finds, and that a solver checks.

A *case* stands for each tolerated failure that contains some elements. Suppose that one link may fail, and that
a → b → d and a → c → d join the ends of a route. The case without any element then lists both paths, because no failure
stops both. If both paths began with one link, the case would *branch* on that link, which gets a case of its own.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Literal, NamedTuple, TypeAlias

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

    from momlint.model.topology.resolved import Topology

#: The brokers of a publisher and a subscriber.
Route: TypeAlias = tuple[int, int]
#: The sorted elements that fail together.
FailedIndices: TypeAlias = tuple[int, ...]
#: Selects the failures that stop no home of a route, the publisher's home, or only the subscriber's home.
Moved: TypeAlias = Literal["nobody", "publishers", "subscribers"]


class Path(NamedTuple):
    """The brokers of a path in order, and the links between them."""

    brokers: tuple[int, ...]
    links: tuple[int, ...]


class Enclosure(NamedTuple):
    """An end of a route, and all the transit `brokers` that it reaches. Without `is_source`, they reach it."""

    is_source: bool
    brokers: Collection[int]


class Labels(NamedTuple):
    """Bounds all cheapest paths of a route. They were followed from the source if `is_forward`, or else backwards.

    `remaining` has a lower bound on the cost from each transit broker to the other end. `reached` has the cost, the
    highest latency and the most hops up to each broker that a cheapest path might visit.
    """

    is_forward: bool
    remaining: Mapping[int, int]
    reached: Mapping[int, tuple[int, int, int]]


class Case(NamedTuple):
    """Each failure of a case spares one of its `paths`, contains one of its `branches`, or leaves an end unserved.

    A case without a path may have an `enclosure`. `labels` concern the paths that are as cheap as the first.
    """

    paths: Sequence[Path] = ()
    branches: Sequence[int] = ()
    enclosure: Enclosure | None = None
    labels: Labels | None = None


Cases: TypeAlias = dict[FailedIndices, Case]


@dataclass(slots=True)
class Backbone:
    """Transit brokers that reach each other while they work, and the homes that stay joined to one of them.

    `members` holds the cases in which each broker reaches an earlier member, and those for the way back. The latter are
    None if all links are two-way.
    """

    members: dict[int, tuple[Cases, Cases | None]] = field(default_factory=dict)
    senders: dict[int, Cases] = field(default_factory=dict)
    receivers: dict[int, Cases] = field(default_factory=dict)


@dataclass(slots=True)
class CutProof:
    """Shows that routes keep a path. Each has its own cases, or a sender and a receiver of one backbone as its ends."""

    routes: dict[Route, Cases] = field(default_factory=dict)
    backbones: list[Backbone] = field(default_factory=list)


class CutClaim(NamedTuple):
    """The routes between some homes keep a path or are exempt, in the tolerated failures that `moved` selects.

    Each of the `standbys` lists brokers that no tolerated failure stops together.
    """

    topology: Topology
    moved: Moved
    sources: NDArray[np.integer]
    dests: NDArray[np.integer]
    proof: CutProof
    standbys: Sequence[Sequence[int]] = ()
