"""Define the input and output of the bounded recovery check: the model, its steps and counterexamples.

docs/routed/simulate-traffic.md describes the protocol. The engines `explore` and `smt` share only these types. `replay`
validates their counterexamples.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property
from itertools import product
from typing import Final, Literal, NamedTuple, TypeAlias

from momlint.analysers.routed.recovery.colour_map import ColourMap

#: The largest sequence number. The next one wraps around to 1.
LARGEST: Final = 255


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
    numbered ``2 * link + side``.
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


#: The kinds of protocol step:
#:
#: - ``strike``: an element fails or recovers.
#: - ``notice``: a broker detects a link change and announces it.
#: - ``send``: a port sends a copy of a notice. This step is implicit without retransmission.
#: - ``arrive``, ``lose``: the copy arrives or is lost.
#: - ``answered``, ``unanswered``: its acknowledgement arrives or is lost.
Kind: TypeAlias = Literal["strike", "notice", "send", "arrive", "lose", "answered", "unanswered"]


class RecoveryStep(NamedTuple):
    """One protocol step. `port` is the port that sent the notice. `version` counts `origin`'s notices from 1."""

    kind: Kind
    port: int = -1
    origin: int = -1
    version: int = 0
    element: ProtocolElement | None = None


#: The ways in which the protocol can fail:
#:
#: - ``colour``: the final failure has a colour, but connected brokers disagree or use a colour that does not match what
#:   they can know.
#: - ``waiting``: a notice is never acknowledged.
Fault: TypeAlias = Literal["colour", "waiting"]
FAULTS: Final[tuple[Fault, ...]] = ("colour", "waiting")


class RecoveryCounterexample(NamedTuple):
    """A run that ends in a fault. `numbers` holds each broker's sequence number at the start."""

    fault: Fault
    numbers: tuple[int, ...]
    steps: tuple[RecoveryStep, ...]


#: A callback that the search calls regularly. It raises an exception to stop the search.
Tick: TypeAlias = Callable[[], None]
