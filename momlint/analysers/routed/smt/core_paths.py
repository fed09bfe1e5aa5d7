"""Let the solver decide whether an unprotected end is cut off, with ``_core_paths.smt2.j2``.

An end that reaches the core has a path there, and the solver must choose its arcs. It enters or starts at each broker
at most once, and leaves each broker that it enters. The arcs from a start therefore form no cycle, and end in the core.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence, Set
from typing import Literal


class CorePaths:
    """The paths between the `unprotected` brokers and the core, on one `side` of a route.

    Each of the `arcs` is (tail, head, the term that it is down), and `relays` has a flag for each broker.

    - `steps`: the symbol of each arc that a path may take, with the term that it is down.
    - `brokers`: for each unprotected broker, the symbols that start or enter there, and those that leave it.
    """

    def __init__(
        self,
        side: Literal["sends", "receives"],
        arcs: Iterable[tuple[int, int, str]],
        relays: Sequence[bool],
        unprotected: Set[int],
    ) -> None:
        self._side = side
        self._unprotected = unprotected
        self.steps: list[tuple[str, str]] = []
        entering: dict[int, list[str]] = defaultdict(list)
        leaving: dict[int, list[str]] = defaultdict(list)
        for tail, head, is_down in arcs:
            # A subscriber's path is followed backwards.
            near, far = (tail, head) if side == "sends" else (head, tail)
            if near in unprotected and relays[far]:
                symbol = f"{side}_over_{len(self.steps)}"
                self.steps.append((symbol, is_down))
                leaving[near].append(symbol)
                entering[far].append(symbol)
        self.brokers = [([self.joined(broker), *entering[broker]], leaving[broker]) for broker in sorted(unprotected)]

    def joined(self, broker: int) -> str:
        """Return a term that can be true unless a broker is unprotected and cut off."""
        return f"{self._side}_{broker}" if broker in self._unprotected else "true"


def core_paths(
    arcs: Sequence[tuple[int, int, str]], relays: Sequence[bool], unprotected: Set[int]
) -> tuple[CorePaths, CorePaths]:
    """Return the paths from the unprotected publishers to the core, and those to the unprotected subscribers."""
    return CorePaths("sends", arcs, relays, unprotected), CorePaths("receives", arcs, relays, unprotected)
