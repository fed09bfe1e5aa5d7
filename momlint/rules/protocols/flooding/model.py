"""Defines the input and output of the bounded recovery check: the model, its steps and counterexamples.

A broker that detects a dead link floods a *notice* with its dead links. Each broker picks its colour from the newest
notice of every *origin*. Suppose that the link a–b fails and recovers, so a sends two notices. If c takes the second
for the older one, it stays in the colour of the failure. A notice's *version* is its true position, and its *number* is
the sequence number that it carries, which wraps around.

`parts` builds the models: the whole network if it is small, and otherwise its small subnetworks.

docs/routed/simulate-traffic.md describes the protocol. The engines `explore` and `smt` share only these types. `replay`
validates their counterexamples.

A broker resends a notice until each neighbour acknowledges it. Retransmissions and messages on a failing link do not
count against the bound on losses. For a failure that no colour describes, the check requires only the acknowledgements.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import chain, permutations, product
from typing import TYPE_CHECKING, Any, Final, Literal, NamedTuple, TypeAlias

from momlint.base.components import connected
from momlint.prove.routed.recovery.colours import ColourMap

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Link
    from momlint.prove.routed.recovery.colours import FailedElements


#: The largest sequence number. The next one wraps around to 1.
LARGEST: Final = 255

#: The kinds of protocol step:
#:
#: - ``strike``: an element fails or recovers.
#: - ``notice``: a broker detects a link change and announces it.
#: - ``send``: a port sends a copy of a notice. This step is implicit without retransmission.
#: - ``arrive``, ``lose``: the copy arrives or is lost.
#: - ``answered``, ``unanswered``: its acknowledgement arrives or is lost.
Kind: TypeAlias = Literal["strike", "notice", "send", "arrive", "lose", "answered", "unanswered"]

#: The ways in which the protocol can fail:
#:
#: - ``colour``: the final failure has a colour, but connected brokers disagree or use a colour that does not match what
#:   they can know.
#: - ``waiting``: a notice is never acknowledged.
Fault: TypeAlias = Literal["colour", "waiting"]
FAULTS: Final[tuple[Fault, ...]] = ("colour", "waiting")

#: A callback that the search calls regularly. It raises an exception to stop the search.
Tick: TypeAlias = Callable[[], None]


class RecoveryBound(NamedTuple):
    """The search bound: the maximum numbers of brokers, of failures and recoveries, and of randomly lost messages.

    Messages on a failing link are lost in addition. With retransmission, any number of notice copies may be delayed or
    lost, and only lost acknowledgements count.
    """

    brokers: int = 4
    failures: int = 2
    losses: int = 1


class ProtocolOptions(NamedTuple):
    """The protocol options.

    The defaults are the real protocol. A topology can set `wrap`; only tests vary the others.

    - `wrap`: how sequence numbers are compared after wraparound.
    - `acknowledge`: whether brokers acknowledge all notices, only new ones, or none.
    - `matched`: an acknowledgement applies only to the notice with the same number.
    - `retransmit`: a notice is retransmitted until it is acknowledged.
    - `newest`: stale notices are ignored.
    - `keep`: notices for a dead link stay queued until it recovers.
    """

    wrap: Literal["serial", "naive"] = "serial"
    acknowledge: Literal["always", "new", "never"] = "always"
    matched: bool = True
    retransmit: bool = True
    newest: bool = True
    keep: bool = True


#: The default protocol options and search bound.
PROTOCOL: Final = ProtocolOptions()
BOUND: Final = RecoveryBound()


class ProtocolElement(NamedTuple):
    """A link or broker that can fail."""

    is_link: bool
    number: int


@dataclass(frozen=True)
class RecoveryWorld:
    """The model of a network with brokers 0 to `n` - 1.

    `links` holds the two ends of each link, and `downs` the dead links of each colour. A port is one end of a link,
    numbered ``2 * link + side``. `elements` holds the links and brokers that may fail.
    """

    n: int
    links: tuple[tuple[int, int], ...]
    elements: tuple[ProtocolElement, ...]
    downs: tuple[frozenset[int], ...]
    options: ProtocolOptions = PROTOCOL
    bound: RecoveryBound = BOUND

    @cached_property
    def colours(self) -> ColourMap:
        """Return the colour map that all brokers share."""
        return ColourMap(self.downs)

    @cached_property
    def own(self) -> tuple[frozenset[int], ...]:
        """Return the links of each broker."""
        return tuple(
            frozenset(link for link, ends in enumerate(self.links) if broker in ends) for broker in range(self.n)
        )

    @cached_property
    def ports(self) -> tuple[tuple[int, ...], ...]:
        """Return the ports of each broker."""
        return tuple(
            tuple(2 * link + side for link, ends in enumerate(self.links) for side in (0, 1) if ends[side] == broker)
            for broker in range(self.n)
        )

    def end(self, port: int) -> int:
        """Return the broker that owns a port."""
        return self.links[port >> 1][port & 1]

    def announced(self, broker: int, dead: frozenset[int]) -> frozenset[int]:
        """Return the links that others consider dead when a broker announces `dead`. A notice carries only a colour."""
        if not self.downs:
            return dead
        colour = self.colours.reporting(dead, self.own[broker])
        return self.downs[colour] & self.own[broker]

    def works(self, down: frozenset[ProtocolElement]) -> tuple[bool, ...]:
        """Return for each link whether it is up while the elements in `down` have failed."""
        return tuple(
            ProtocolElement(is_link=True, number=link) not in down
            and not any(ProtocolElement(is_link=False, number=end) in down for end in ends)
            for link, ends in enumerate(self.links)
        )

    def sequences(self) -> list[tuple[ProtocolElement, ...]]:
        """Return all failure sequences within the bound. Each entry toggles its element between failed and working."""
        return [
            sequence for count in range(1, self.bound.failures + 1) for sequence in product(self.elements, repeat=count)
        ]


@dataclass(frozen=True, slots=True)
class Subnetwork:
    """The model of a subnetwork, with the topology's ids of its brokers, links and colours."""

    world: RecoveryWorld
    brokers: tuple[int, ...]
    links: tuple[int, ...]
    colours: tuple[int, ...]


def parts(
    n: int,
    links: Sequence[Link],
    failures: Sequence[FailedElements],
    options: ProtocolOptions,
    bound: RecoveryBound,
    tick: Tick,
) -> Iterator[Subnetwork]:
    """Yield the whole network if it fits the bound, otherwise each connected subnetwork of the bound's size.

    Isomorphic subnetworks are yielded once. `failures` holds each colour's failure. A subnetwork gets the colours whose
    dead links all lie inside it.
    """
    ends = [(link.tail, link.head) for link in links]
    links_of: list[list[int]] = [[] for _ in range(n)]
    for link, link_ends in enumerate(ends):
        for broker in link_ends:
            links_of[broker].append(link)
    downs = []
    elements: list[ProtocolElement] = []
    for failure in failures:
        tick()
        elements += [ProtocolElement(is_link=True, number=link) for link in failure.links]
        elements += [ProtocolElement(is_link=False, number=broker) for broker in failure.brokers]
        downs.append(frozenset(failure.links).union(*(links_of[broker] for broker in failure.brokers)))
    whole = _Whole(ends, tuple(dict.fromkeys(elements)), downs, options, bound)
    if n <= bound.brokers:
        yield whole.part(tuple(range(n)))
        return
    seen: set[Any] = set()
    for brokers in chain(_small(n, ends, bound.brokers), _connected(n, ends, bound.brokers)):
        tick()
        part = whole.part(brokers)
        shape = _shape(part.world)
        if shape not in seen:
            seen.add(shape)
            yield part


@dataclass(frozen=True, slots=True)
class _Whole:
    """The whole network, from which subnetworks are cut."""

    ends: list[tuple[int, int]]
    elements: tuple[ProtocolElement, ...]
    downs: list[frozenset[int]]
    options: ProtocolOptions
    bound: RecoveryBound

    def part(self, brokers: tuple[int, ...]) -> Subnetwork:
        """Return the subnetwork of the given brokers, with its brokers and links renumbered from 0."""
        local_id = {broker: number for number, broker in enumerate(brokers)}
        links = tuple(link for link, (tail, head) in enumerate(self.ends) if tail in local_id and head in local_id)
        number = {link: index for index, link in enumerate(links)}
        colours = tuple(colour for colour, down in enumerate(self.downs) if down <= number.keys())
        elements = []
        for element in self.elements:
            renumbered = number if element.is_link else local_id
            if element.number in renumbered:
                elements.append(ProtocolElement(element.is_link, renumbered[element.number]))
        world = RecoveryWorld(
            n=len(brokers),
            links=tuple((local_id[self.ends[link][0]], local_id[self.ends[link][1]]) for link in links),
            elements=tuple(elements),
            downs=tuple(frozenset(number[link] for link in self.downs[colour]) for colour in colours),
            options=self.options,
            bound=self.bound,
        )
        return Subnetwork(world, brokers, links, colours)


def _small(n: int, ends: Sequence[tuple[int, int]], size: int) -> Iterator[tuple[int, ...]]:
    """Yield the connected components with fewer than `size` brokers."""
    return (tuple(component) for component in connected(range(n), ends) if len(component) < size)


def _connected(n: int, ends: Sequence[tuple[int, int]], size: int) -> Iterator[tuple[int, ...]]:
    """Yield each connected set of `size` brokers once, grown from its lowest member (ESU, Wernicke 2006)."""
    neighbours: list[set[int]] = [set() for _ in range(n)]
    for tail, other in ends:
        neighbours[tail].add(other)
        neighbours[other].add(tail)

    def grow(members: tuple[int, ...], open_: frozenset[int], around: frozenset[int]) -> Iterator[tuple[int, ...]]:
        # `open_` holds the brokers that may still be added. `around` holds all that this branch has considered.
        if len(members) == size:
            yield tuple(sorted(members))
            return
        remaining = set(open_)
        while remaining:
            broker = remaining.pop()
            new = {other for other in neighbours[broker] if other > members[0]} - around
            yield from grow((*members, broker), frozenset(remaining | new), around | new)

    for first in range(n):
        above = frozenset(other for other in neighbours[first] if other > first)
        yield from grow((first,), above, above | {first})


def _shape(world: RecoveryWorld) -> tuple[object, ...]:
    """Return a value that is equal for subnetworks that differ only in their numbering.

    It is the minimum over all numberings of the brokers and links.
    """
    numberings = []
    for order in permutations(range(world.n)):
        # `order` renumbers the brokers. The links are then renumbered in the order of their ends.
        drawn = [tuple(sorted((order[tail], order[head]))) for tail, head in world.links]
        by_ends = sorted(range(len(drawn)), key=lambda link: drawn[link])
        number = {link: index for index, link in enumerate(by_ends)}
        elements = [
            (element.is_link, number[element.number] if element.is_link else order[element.number])
            for element in world.elements
        ]
        downs = tuple(tuple(sorted(number[link] for link in down)) for down in world.downs)
        numberings.append((tuple(sorted(drawn)), tuple(sorted(elements)), downs))
    return min(numberings)


class RecoveryStep(NamedTuple):
    """One protocol step. `version` counts `origin`'s notices from 1, and only a ``strike`` has an `element`.

    `port` is the port that sent the notice. In a ``notice`` step, it is the port whose link has changed.
    """

    kind: Kind
    port: int = -1
    origin: int = -1
    version: int = 0
    element: ProtocolElement | None = None


class RecoveryCounterexample(NamedTuple):
    """A run that ends in a fault. `numbers` holds each broker's sequence number at the start."""

    fault: Fault
    numbers: tuple[int, ...]
    steps: tuple[RecoveryStep, ...]
