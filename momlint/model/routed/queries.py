"""Defines the queries that an engine answers about an overlay, and the forms of its answers and proofs.

A `RoutingQuery` asks, for example, whether a's messages reach b in the colours 0 and 1. An `Engine` answers
`QueryProved`, `Refuted` with all failed deliveries, or `QueryUndecided`. A `Survey` lists the single points of failure.
Workers answer a `DestinationQuery` in blocks of destinations.

An SMT solver checks a proof much faster than it searches. There are two kinds. A *witness* labels a graph, for example
with the hop count of each routing entry (`Witnesses`). A *proof by cases* covers all tolerated failures (`Case`).
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, Generic, Literal, NamedTuple, Protocol, TypeAlias, TypeVar

from momlint.model.routed.excerpt import LoopSummary

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

    from momlint.model.formulas.syntax import Formula
    from momlint.model.formulas.vocabulary import SpecVocabulary
    from momlint.model.routed.arcs import Elements
    from momlint.model.routed.overlay import Overlay
    from momlint.model.topology.resolved import Topology


#: The brokers of a publisher and a subscriber.
Route: TypeAlias = tuple[int, int]
#: The sorted elements that fail together.
FailedIndices: TypeAlias = tuple[int, ...]
#: Selects the failures that stop no home of a route, the publisher's home, or only the subscriber's home.
Moved: TypeAlias = Literal["nobody", "publishers", "subscribers"]

#: ``arrive``: the routes deliver the message. ``arrive-within``: they deliver it in at most `RoutingQuery.bound` hops.
#: ``connected``: a path over live links exists, regardless of the routes.
Kind: TypeAlias = Literal["arrive", "arrive-within", "connected"]

#: The hop count of a message that does not arrive.
NEVER: Final = 1 << 40


Answer = TypeVar("Answer")


@dataclass(frozen=True, slots=True, eq=False)
class RoutingQuery:
    """A query whether a property holds for all the given broker pairs in all the given colours.

    `sources` and `dests` (int32[P]) are distinct pairs, and `colours` (int32[K]) are distinct colours. The property
    holds trivially if the source is the destination or if either has failed. `bound` is the hop limit for
    ``arrive-within``.
    """

    kind: Kind
    sources: NDArray[np.int32]
    dests: NDArray[np.int32]
    colours: NDArray[np.int32]
    bound: int | None = None


@dataclass(frozen=True, slots=True)
class QueryProved:
    """The result that the property holds for every queried pair and colour."""


@dataclass(frozen=True, slots=True, eq=False)
class Refuted:
    """The result that the property fails, with all failed deliveries in `failing`.

    Each delivery is encoded as ``(colour * n + dest) * n + source``, in a sorted int64 array.
    """

    failing: NDArray[np.int64]


@dataclass(frozen=True, slots=True)
class QueryUndecided:
    """The result that the engine gave up, which never counts as a pass. `reason` is a clause shown to the user."""

    reason: str
    #: What the user can do, if more time would not help.
    advice: str | None = None


class Engine(Protocol):
    """An engine that decides queries on an overlay. Faults in the topology never make it raise."""

    name: str

    def decide(self, overlay: Overlay, question: RoutingQuery) -> Verdict:
        """Decide the query. A `Refuted` result lists every failing pair."""
        ...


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

    A *case* stands for each tolerated failure that contains some elements. Suppose that one link may fail, and that a →
    b → d and a → c → d join the ends of a route. The case without any element then lists both paths, because no failure
    stops both. If both paths began with one link, the case would *branch* on that link, which gets a case of its own.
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


class InitialState(NamedTuple):
    """A failing initial state. The field order determines which one is reported."""

    colour: int
    source: int
    dest: int
    topic: int


class DestinationQuery(NamedTuple):
    """What each block checks on a partial `overlay`, for the ascending `dests`. A block may take `seconds`.

    It scans the first `loop_colours` colours for transient loops.
    """

    overlay: Overlay
    dests: Sequence[int]
    loop_colours: int
    names: SpecVocabulary
    formulas: Sequence[Formula]
    seconds: float


class DestinationReport(NamedTuple):
    """The transient loops, and the first initial state in which each formula is false, if there is one."""

    loops: LoopSummary
    failing: Sequence[InitialState | None]

    @classmethod
    def joined(cls, parts: Sequence[DestinationReport]) -> DestinationReport:
        """Merge the reports of one or more blocks."""
        failing = []
        for states in zip(*(part.failing for part in parts), strict=True):
            failing.append(min(filter(None, states), default=None))
        return cls(LoopSummary.joined([part.loops for part in parts]), failing)


@dataclass(frozen=True, slots=True)
class Cut:
    """A single point of failure, with the number of required pairs that it disconnects and the first such pair."""

    element: int
    pairs: int
    source: int
    dest: int


#: All single points of failure, sorted by element.
Survey: TypeAlias = tuple[Cut, ...]


Verdict: TypeAlias = QueryProved | Refuted | QueryUndecided


class WrongWitness(Exception):
    """The solver refuses a witness. This is a momlint bug, and the message is a clause for MOM902."""


class Witnesses(Protocol):
    """Computes witnesses for the graphs that the SMT encoders build."""

    def hop_counts(self, onward: NDArray[np.int64], hops: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the hops from each routing entry to its destination, or `NEVER`.

        Entry i leads to entry ``onward[i]`` in ``hops[i]`` hops. A path ends where `onward` is negative, and it has
        arrived if `hops` is 0 there.
        """
        ...

    def representatives(self, nodes: int, tail: NDArray[np.int64], head: NDArray[np.int64]) -> NDArray[np.int64]:
        """Map each node of an undirected graph to one node that represents its connected component."""
        ...


class InParts(NamedTuple, Generic[Answer]):
    """The merged answer to a distributed query, with a reason for each undecided part."""

    answer: Answer
    undecided: tuple[str, ...] = ()


class PartSolver(Engine, Protocol):
    """An SMT engine that travels to the workers. It has `timeout` seconds for each part."""

    timeout: float | None

    def survey(self, overlay: Overlay, elements: Elements, asked: Sequence[int]) -> Survey | QueryUndecided:
        """Return the single points of failure among the given links, brokers and groups, which must be sorted."""
        ...
