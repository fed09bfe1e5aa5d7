"""Enumerates the mixes of old and new routing tables."""

from __future__ import annotations

from itertools import product

from momlint.model.routed.overlay import Overlay
from momlint.prove.routed.graph.transient_loops import Phase
from tests.support.oracles import Oracle
from tests.support.strategies import F, make_overlay


class Mixes:
    """A brute-force model of every mix of old and new routing tables."""

    def __init__(self, overlay: Overlay) -> None:
        self.oracle = Oracle(overlay)
        self.n = overlay.n
        self.declared = {(arc.tail, arc.head) for arc in self.oracle.arcs}

    def carries(self, phase: Phase, colour: int, at: int, to: int) -> bool:
        if at == to:
            return phase == "back" or at not in self.oracle.failed_brokers[colour]
        return (at, to) in (self.declared if phase == "back" else self.oracle.live_hops(colour))

    def loops(self, phase: Phase, colour: int, dest: int, column: dict[int, int]) -> bool:
        for source in range(self.n):
            at, seen = source, set[int]()
            while at != dest and at not in seen:
                seen.add(at)
                to = column[at]
                if to == -1 or not self.carries(phase, colour, at, to):
                    break
                at = to
            else:
                if at != dest:
                    return True
        return False

    def column(self, colour: int, dest: int, changed: set[int]) -> dict[int, int]:
        oracle = self.oracle
        return {at: oracle.entry(colour, dest, at) if at in changed else oracle.base[dest, at] for at in range(self.n)}

    def expected(self, phase: Phase) -> set[tuple[int, int]]:
        found = set()
        for colour, dest in product(range(self.oracle.colours), range(self.n)):
            normal, other = self.column(colour, dest, set()), self.column(colour, dest, set(range(self.n)))
            if self.loops("back", colour, dest, normal) or self.loops(phase, colour, dest, other):
                continue  # one table loops by itself
            differing = [at for at in range(self.n) if normal[at] != other[at]]
            for chosen in product((False, True), repeat=len(differing)):
                changed = {at for at, has in zip(differing, chosen, strict=True) if has}
                if self.loops(phase, colour, dest, self.column(colour, dest, changed)):
                    found.add((colour, dest))
                    break
        return found


RING = [(0, 1), (1, 2), (2, 3), (3, 0)]


def ring_to_zero() -> Overlay:
    """Build a ring 0-1-2-3; destination 0; normal 1 → 0, 2 → 1, 3 → 0; without link 0-1: 1 → 2 → 3 → 0."""
    return make_overlay(
        4,
        RING,
        {(0, 1): 0, (0, 2): 1, (0, 3): 0},
        colours=[F(), F(links=[0])],
        deltas={(1, 0, 1): 2, (1, 0, 2): 3},
    )


def ring_of(n: int) -> Overlay:
    """Build a ring with one colour per link, using the oracle's shortest paths."""
    links = [(at, (at + 1) % n) for at in range(n)]
    colours = [F(), *(F(links=[link]) for link in range(n))]
    bare = Oracle(make_overlay(n, links, colours=colours))
    base = bare.shortest(0)[1]
    deltas = {}
    for colour in range(1, n + 1):
        healed = bare.shortest(colour)[1]
        deltas.update({(colour, *cell): healed[cell] for cell in base if healed[cell] != base[cell]})
    return make_overlay(n, links, base, colours=colours, deltas=deltas)
