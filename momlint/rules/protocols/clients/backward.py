"""Searches backwards from a property violation to find the states that lead to it, for any number of clients.

A *cube* is a set of global states plus a set of local states for each of k distinct clients. It represents every
configuration that has such a global state and k such clients, regardless of other clients. Sets are bit masks.
In the code, ``world`` is the mask of global states, and bit 0 is the initial one.

Suppose that two clients must never both lead. The first cube is ({lead}, {lead}), in any global state. If a step leads
from ``ready`` to ``lead``, the next layer has ({ready}, {lead}), and the one after it ({ready}, {ready}). The property
is violated if some cube contains an initial configuration. A cube *subsumes* another if it contains all its
configurations.

The preimage of a cube under a transition has one cube for each possible actor: one of the k clients, or an additional
one. The search adds preimages until existing cubes subsume them all. It terminates because subsumption is a
well-quasi-order (Dickson's lemma).

One transition has a guard on *all* clients: a worker that delivers one by one finishes when no recipient is left. Its
preimage applies the guard only to the k clients. Reachability stays exact, because other recipients can be served first
without affecting those k. The step count can be too low.

`views` over-approximates the reachable pairs of global and local state. The search prunes all other pairs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cache, partial
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from momlint.rules.protocols.clients.model import NONE, Compiled, Ints, SearchBudget

#: The search checks its limits after this many cubes.
_CLOCK_EVERY = 64


class Cube(NamedTuple):
    """A set of broker and client states from which a property can be violated.

    `world` is a mask of global states, `clients` holds ascending masks of local states, and `steps` is the distance to
    the violation.
    """

    world: int
    clients: tuple[int, ...]
    steps: int = 0


@dataclass(slots=True)
class BackwardResult:
    """The result of a backward search.

    - `cubes`: the cubes that lead to a violation, ordered by `steps`.
    - `views`: bool[G, L], the pairs of global and local state that may be reachable.
    - `fewest`: the smallest number of clients that can cause a violation, or None.
    - `layers`: `cubes` is complete for step counts below this value.
    """

    cubes: list[Cube]
    views: NDArray[np.bool_]
    fewest: int | None = None
    layers: int = 0


def search(model: Compiled, budget: SearchBudget, least: int = 1) -> BackwardResult:
    """Find the broker and client states that lead to a property violation.

    The caller knows that a violation needs at least `least` clients.

    If a violation is reachable, the search stops once it has ruled out fewer clients. May raise `OutOfBudget`.
    """
    return _Search(model, budget, least).run()


def views(model: Compiled) -> NDArray[np.bool_]:
    """Return which pairs of broker state and client state may be reachable (bool[G, L], an over-approximation)."""
    seen = np.zeros((len(model.worlds), len(model.states)), bool)
    for role, start in enumerate(model.starts):
        if model.counts[role] != 0 and start != NONE:
            seen[0, start] = True
    while True:
        before = seen.sum()
        for transition in model.transitions:
            sources = np.flatnonzero(transition.world != NONE)
            targets = transition.world[sources]
            rows = seen[sources]
            if transition.actor is not None:
                able = rows & (transition.actor != NONE)
                acts = able.any(axis=1)
                rows, targets, able = rows[acts], targets[acts], able[acts]
                world, local = np.nonzero(able)
                seen[targets[world], transition.actor[local]] = True
            if transition.others is None:
                np.logical_or.at(seen, targets, rows)
            else:
                world, local = np.nonzero(rows & (transition.others != NONE))
                seen[targets[world], transition.others[local]] = True
        if seen.sum() == before:
            return seen


def _preimage(after: Ints) -> Callable[[int], int]:
    """Return a cached function from a set of states to its predecessors under a transition. Sets are bit masks."""
    size = after.size
    # A disabled state reads the extra last bit, which is false.
    index = np.where(after == NONE, size, after)
    return cache(lambda mask: to_mask(np.append(to_bits(mask, size), False)[index]))


def to_mask(bits: NDArray[np.bool_]) -> int:
    """Pack a Boolean array into an integer, lowest bit first."""
    return int.from_bytes(np.packbits(bits, bitorder="little").tobytes(), "little")


def to_bits(mask: int, size: int) -> NDArray[np.bool_]:
    """Unpack the lowest `size` bits of an integer, lowest first."""
    data = np.frombuffer(mask.to_bytes((size + 7) // 8 or 1, "little"), np.uint8)
    return np.unpackbits(data, count=size, bitorder="little").astype(bool)


@dataclass(slots=True)
class _Transition:
    """The preimage functions of a transition."""

    world: Callable[[int], int]
    actor: Callable[[int], int] | None
    others: Callable[[int], int] | None
    #: Local states in which a client can act.
    able: int = 0


def _union(masks: Sequence[int], chosen: int) -> int:
    """Return the union of the `masks` whose positions are in the bit set `chosen`."""
    union = 0
    while chosen:
        bit = chosen & -chosen
        union |= masks[bit.bit_length() - 1]
        chosen ^= bit
    return union


class _Search:
    """One backward search. `kept` holds every stored cube in order, and `fewest` the fewest clients of a violation."""

    def __init__(self, model: Compiled, budget: SearchBudget, least: int) -> None:
        self.model = model
        self.budget = budget
        self.seen = views(model)
        #: The client states that may occur with a set of broker states, and the converse.
        self.locals_of = cache(partial(_union, [to_mask(row) for row in self.seen]))
        self.worlds_of = cache(partial(_union, [to_mask(column) for column in self.seen.T]))
        maps: dict[bytes, Callable[[int], int]] = {}

        def shared(after: Ints) -> Callable[[int], int]:
            return maps.setdefault(after.tobytes(), _preimage(after))

        self.transitions = [
            _Transition(
                shared(transition.world),
                None if transition.actor is None else shared(transition.actor),
                None if transition.others is None else shared(transition.others),
                0 if transition.actor is None else to_mask(transition.actor != NONE),
            )
            for transition in model.transitions
        ]
        #: The local states and the number of clients of each role with a fixed `count`.
        self.limited = [
            (to_mask(model.role_of == role), count) for role, count in enumerate(model.counts) if count is not None
        ]
        #: The number of clients that every configuration has.
        self.fixed = sum(count for _, count in self.limited)
        #: The start state of each role with any number of clients, as a mask.
        self.anybody = [
            1 << start for role, start in enumerate(model.starts) if model.counts[role] is None and start != NONE
        ]
        #: The start state and the number of clients of each role with a fixed `count`.
        self.some = [(1 << model.starts[role], count) for role, count in enumerate(model.counts) if count]
        self.least = max(least, self.fixed, 1)
        self.kept: list[Cube] = []
        #: The cubes that no other cube subsumes, by their number of clients.
        self.living: dict[int, list[Cube]] = {}
        #: The cubes that `fresh` has examined, as they were before `tightened`.
        self.seen_cubes: set[tuple[int, tuple[int, ...]]] = set()
        #: The cubes that a later cube subsumes.
        self.covered: set[tuple[int, tuple[int, ...]]] = set()
        self.fewest: int | None = None
        self.tried = 0

    def run(self) -> BackwardResult:
        """Add layers of preimages, starting from the violating configurations, until no new cube appears.

        The search stops early if it finds a violation with at most `least` clients.
        """
        everything = (1 << len(self.model.worlds)) - 1
        layer = self.fresh([(everything, tuple(to_mask(row) for row in self.model.bad))], 0)
        steps = 0
        while layer and not (self.fewest is not None and self.fewest <= self.least):
            steps += 1
            new_cubes: list[Cube] = []
            for cube in layer:
                # Expand a cube even if the next layer subsumes it, because its preimages are one step closer.
                new_cubes += self.fresh(self.before(cube), steps)
            layer = [cube for cube in new_cubes if self.is_alive(cube)]
        # A proof needs only the largest cubes. `distance` also needs the subsumed ones, which may have fewer steps.
        cubes = [cube for cube in self.kept if self.is_alive(cube)] if self.fewest is None else self.kept
        return BackwardResult(cubes, self.seen, self.fewest, steps + 1)

    def is_alive(self, cube: Cube) -> bool:
        """Return whether this set of states is still needed, because no set found later contains it."""
        return (cube.world, cube.clients) not in self.covered

    def before(self, cube: Cube) -> Iterator[tuple[int, tuple[int, ...]]]:
        """Yield the predecessors of a set of states, for each transition and each client that could take it."""
        for transition in self.transitions:
            world = transition.world(cube.world)
            if not world:
                continue
            others = cube.clients
            if transition.others is not None:
                others = tuple(transition.others(mask) for mask in cube.clients)
            if transition.actor is None:
                yield world, others
                continue
            # The actor is an additional client, or one of those in the cube. Equal masks give the same result.
            yield world, (*others, transition.able)
            for index, mask in enumerate(cube.clients):
                if index and mask == cube.clients[index - 1]:
                    continue
                acts = transition.actor(mask)
                if acts:
                    yield world, (*others[:index], acts, *others[index + 1 :])

    def fresh(self, found: Iterable[tuple[int, tuple[int, ...]]], steps: int) -> list[Cube]:
        """Store and return the sets of states that no known set contains."""
        new = []
        for world, clients in found:
            key = world, tuple(sorted(clients))
            if key in self.seen_cubes:
                continue
            self.seen_cubes.add(key)
            self.tried += 1
            if self.tried % _CLOCK_EVERY == 0:
                self.budget.check(len(self.kept))
            tight = self.tightened(*key)
            if tight is None or self.is_covered(*tight):
                continue
            # A violation is known, and this cube needs more clients than that one.
            if self.fewest is not None and self.at_least(tight[1]) > self.fewest:
                continue
            cube = Cube(*tight, steps)
            self.drop_covered(cube)
            self.living.setdefault(len(cube.clients), []).append(cube)
            self.kept.append(cube)
            new.append(cube)
            count = self.start_count(cube)
            if count is not None and (self.fewest is None or count < self.fewest):
                self.fewest = count
        return new

    def tightened(self, world: int, clients: tuple[int, ...]) -> tuple[int, tuple[int, ...]] | None:
        """Remove the unreachable states from a set. Return None if the set becomes empty."""
        masks = list(clients)
        while True:
            allowed = self.locals_of(world)
            before = world, masks
            masks = [mask & allowed for mask in masks]
            # Once a role with a fixed `count` is full, the other clients cannot be in its states.
            for mask, most in self.limited:
                certain = [states & ~mask == 0 for states in masks]
                if sum(certain) > most:
                    return None
                if sum(certain) == most:
                    masks = [
                        states if is_certain else states & ~mask
                        for states, is_certain in zip(masks, certain, strict=True)
                    ]
            for mask in masks:
                world &= self.worlds_of(mask)
            if not world or not all(masks):
                return None
            if (world, masks) == before:
                return world, tuple(sorted(masks))

    def is_covered(self, world: int, clients: tuple[int, ...]) -> bool:
        """Return whether a stored cube contains the cube with these sets of states."""
        return any(
            not world & ~old.world and _fits(old.clients, clients)
            for number, cubes in self.living.items()
            if number <= len(clients)
            for old in cubes
        )

    def drop_covered(self, cube: Cube) -> None:
        """Discard the stored sets of states that the new set contains."""
        for number, cubes in self.living.items():
            if number < len(cube.clients):
                continue
            gone = {old[:2] for old in cubes if not old.world & ~cube.world and _fits(cube.clients, old.clients)}
            if gone:
                self.covered |= gone
                self.living[number] = [old for old in cubes if old[:2] not in gone]

    def at_least(self, clients: tuple[int, ...]) -> int:
        """Return a lower bound on the number of clients needed to reach a set of states."""
        limited_states = 0
        for mask, _ in self.limited:
            limited_states |= mask
        return self.fixed + sum(not states & limited_states for states in clients)

    def start_count(self, cube: Cube) -> int | None:
        """Return the fewest clients of any initial state in the set, or None if it has no initial state."""
        if not cube.world & 1:
            return None
        left = [count for _, count in self.some]
        return self.place(cube.clients, 0, left)

    def place(self, clients: tuple[int, ...], number: int, left: list[int]) -> int | None:
        """Assign the clients from position `number` on to roles, and return the fewest clients in total.

        `left` holds the free places of each role in `some`. Return None if a client fits no start state.
        """
        if number == len(clients):
            return self.fixed
        best: int | None = None
        for index, (start, _) in enumerate(self.some):
            if left[index] and clients[number] & start:
                left[index] -= 1
                count = self.place(clients, number + 1, left)
                left[index] += 1
                if count is not None and (best is None or count < best):
                    best = count
        if any(clients[number] & start for start in self.anybody):
            count = self.place(clients, number + 1, left)
            if count is not None and (best is None or count + 1 < best):
                best = count + 1
        return best


def _fits(wide: tuple[int, ...], narrow: tuple[int, ...]) -> bool:
    """Return whether one condition on client states is at least as general as another.

    Each set of states in `wide` must contain a different one of the sets in `narrow`.
    """
    if len(wide) > len(narrow):
        return False
    if len(wide) == 1:
        outside = ~wide[0]
        return any(not states & outside for states in narrow)
    outside = ~wide[0]
    for index, states in enumerate(narrow):
        if not states & outside and _fits(wide[1:], (*narrow[:index], *narrow[index + 1 :])):
            return True
    return False


def distance(reached: BackwardResult, config: Sequence[int]) -> int:
    """Return a lower bound on the steps to a violation. `config` lists the broker state and then the client states.

    The bound is valid for configurations of `BackwardResult.fewest` clients, because the search keeps all cubes up to
    that size.
    """
    world, clients = 1 << config[0], tuple(1 << state for state in config[1:])
    for cube in reached.cubes:
        if cube.world & world and _fits(cube.clients, clients):
            return cube.steps
    return reached.layers
