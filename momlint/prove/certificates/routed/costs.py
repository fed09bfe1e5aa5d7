"""Checks the path costs in a certificate with exact arithmetic.

The checker computes no paths. It shares no code with the engines, the planner or their overlay. A message for broker d
may use a live arc that leads to d or to a transit broker. In one failure state, let D(v) be the potential (the
remaining cost) of broker v for d, w(v, u) the cost of the cheapest usable arc to u, and f(v) the next hop. For every v
≠ d, the checker tests these claims:

* Delivery: D(d) = 0 and D(v) = w(v, f(v)) + D(f(v)). Costs are positive, so D falls with every hop and the message
  reaches d without a loop. For computed next hops, D(v) = min over u of w(v, u) + D(u).
* Disconnection: v is marked `CUT`, and so is every broker that a usable arc reaches from v. No path leaves the marked
  brokers, and d is not marked.
* Shortest paths, if claimed: D(v) ≤ w(v, u) + D(u) for every usable arc, and every broker has a potential or is
  disconnected.
* The tie-break, if claimed: f(v) is the smallest u with D(v) = w(v, u) + D(u).

Each condition involves only one broker and its neighbours. The base is checked once, without failures. Each state then
rechecks the cells next to a changed potential, a changed next hop or a failed link, and the cells that failed the base
check. Time grows with the differences between states. Memory grows with brokers² and the certificate's size.

A *cell* is ``destination * N + broker``, so the cell of a destination itself is a multiple of N + 1. The *base* holds
the potentials without failures. A *level* says how many claims hold beyond the first: 0 for delivery or disconnection,
1 for shortest paths, and 2 for the tie-break. The *grade* of a cell is the level that it proves, or -1.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import numpy as np
from numpy.typing import NDArray

from momlint.prove.certificates.routed.form import CUT, NONE, ClaimedCosts, InvalidCertificate
from momlint.prove.certificates.routed.inputs import NO_HOP, Bools, CheckerInput, Ints, NextHops

#: The number of cells checked in one batch.
_BLOCK = 1 << 17


def verify(
    given: CheckerInput, claim: ClaimedCosts, hops: NextHops | None, levels: Ints, states: Iterable[int]
) -> tuple[Ints, NextHops]:
    """Check the claimed path costs in the given failure states (ascending). Raise `InvalidCertificate` if one is wrong.

    The potentials are path costs along `hops`, or shortest distances if `hops` is None. `levels` gives the claim for
    each destination (see `Record`).

    Return the number of disconnected required pairs in each state (int64, ignoring pairs with a failed end), and the
    smallest next hops on shortest paths. These next hops are verified only for the given states and covered cells.
    """
    n, cells = given.n, np.flatnonzero(given.covered)
    if (claim.base[:: n + 1] != 0).any() or (claim.cells % (n + 1) == 0).any():
        raise InvalidCertificate("the path cost from a destination to itself is not 0")
    if (claim.base[~given.covered] != NONE).any() or not given.covered[claim.cells].all():
        raise InvalidCertificate("the record has a path cost for a broker pair that it does not cover")
    # This exceeds every claimed cost plus one arc, and so represents infinity.
    never = 1 + int(max(claim.base.max(), claim.values.max(initial=0))) + max(given.cost, default=0)
    dtype: Any = np.int64 if never < 2**62 else np.object_
    base, values = claim.base.astype(dtype, copy=False), claim.values.astype(dtype, copy=False)
    base_hops = None if hops is None else hops.base.copy()
    checker = _CellChecker(given, base.copy(), base_hops, np.array(given.cost, dtype), never)
    # Check every cell once without failures. Cells that prove too little there are rechecked in every state.
    nearest = np.full(n * n, NO_HOP)
    grade, nearest[cells] = checker(cells, np.zeros(given.tail.size, bool))
    always_checked = cells[(grade < levels[cells // n]) | (given.needed & (base == CUT))[cells]]
    cut = []
    keys, changed_hops = [cells[:0]], [nearest[:0]]
    for state in states:
        # Apply the state's path costs and next hops to the checker.
        part = slice(*claim.bounds[state : state + 2])
        changed = rerouted = claim.cells[part]
        checker.value[changed], checker.needed = values[part], given.needed_in[state]
        if hops is not None and checker.hop is not None:
            state_hops = slice(*np.searchsorted(hops.key, (state * n * n, (state + 1) * n * n)))
            rerouted = hops.key[state_hops] - state * n * n
            checker.hop[rerouted] = hops.next[state_hops]
        # Recheck the cells that changed, the cells that lead to them and the cells that lost an arc.
        failed_brokers, dead = given.down(state)
        upstream, lost_arc = given.cells_before(changed), given.cells_using(dead)
        recheck = np.concatenate((changed, rerouted, upstream, lost_arc, always_checked))
        recheck = np.sort(recheck[given.covered[recheck]])
        is_first = np.diff(recheck, prepend=-1) > 0
        ends_are_up = ~failed_brokers[recheck // n] & ~failed_brokers[recheck % n]
        recheck = recheck[is_first & ends_are_up & (recheck % (n + 1) != 0)]  # a destination's own cell needs no check
        grade, hop = checker(recheck, dead)
        if (is_unproved := grade < levels[recheck // n]).any():
            wrong = np.argmax(is_unproved)
            given.refuse(state, int(recheck[wrong]), int(grade[wrong]), int(checker.value[recheck[wrong]]))
        cut.append(np.count_nonzero(checker.needed[recheck] & (checker.value[recheck] == CUT)))
        differs = hop != nearest[recheck]
        keys.append(state * n * n + recheck[differs])
        changed_hops.append(hop[differs])
        # Restore the base for the next state.
        checker.value[changed] = base[changed]
        if hops is not None and checker.hop is not None:
            checker.hop[rerouted] = hops.base[rerouted]
    return np.array(cut, np.int64), NextHops(nearest, np.concatenate(keys), np.concatenate(changed_hops))


class _CellChecker:
    """Checks each broker's claimed path cost against those of its neighbours, in one failure state.

    `value` and `hop` hold the claimed cost and the next hop of each cell. `hop` is None if next hops are computed.
    """

    def __init__(
        self, given: CheckerInput, value: NDArray[Any], hop: Ints | None, cost: NDArray[Any], never: int
    ) -> None:
        self.given, self.value, self.hop, self.cost, self.never = given, value, hop, cost, never
        #: The pairs that the state requires.
        self.needed = given.needed

    def __call__(self, cells: Ints, dead: Bools) -> tuple[Ints, Ints]:
        """Check the claimed path costs, and return what they prove and the best next hop for each routing entry.

        See `Record` for the claim levels. -1 and `NO_HOP` mean that there is none.
        """
        parts = [self._check_batch(part, dead) for part in np.split(cells, range(_BLOCK, cells.size, _BLOCK))]
        return np.concatenate([grade for grade, _ in parts]), np.concatenate([nearest for _, nearest in parts])

    def _check_batch(self, cells: Ints, dead: Bools) -> tuple[Ints, Ints]:
        # List the usable arcs out of each cell's broker. `owner` is the position in `cells` that an arc belongs to.
        owner, arc = self.given.arcs_of(cells)
        is_live = ~dead[arc]
        owner, arc = owner[is_live], arc[is_live]
        head = self.given.head[arc]
        # Compute the cost through each arc, and take the minimum over all arcs and over those to the next hop.
        claimed, head_cost = self.value[cells], self.value[(cells - cells % self.given.n)[owner] + head]
        through = np.where(head_cost >= 0, head_cost + self.cost[arc], self.never)
        best = via_hop = _group_minimum(cells.size, owner, through, self.never)
        tight = through == claimed[owner]
        nearest = hop = _group_minimum(cells.size, owner[tight], head[tight], self.given.n)
        if self.hop is not None:
            hop = self.hop[cells]
            along = head == hop[owner]
            via_hop = _group_minimum(cells.size, owner[along], through[along], self.never)
        # Test the claims, weakest first. Each one that holds raises the level by one, starting from -1.
        is_cut = (claimed == CUT) & (np.bincount(owner[head_cost != CUT], minlength=cells.size) == 0)
        holds = np.where(claimed >= 0, via_hop == claimed, is_cut | ((claimed == NONE) & ~self.needed[cells]))
        shortest = holds & np.where(claimed >= 0, best == claimed, is_cut)
        smallest = shortest & (is_cut | (nearest == hop))
        nearest[nearest == self.given.n] = NO_HOP
        return holds.astype(np.int64) + shortest + smallest - 1, nearest


def _group_minimum(size: int, item: Ints, values: NDArray[Any], never: int) -> NDArray[Any]:
    """Group values by item and return each group's minimum, or `never` for an empty group."""
    least = np.full(size, never, values.dtype)
    np.minimum.at(least, item, values)
    return least
