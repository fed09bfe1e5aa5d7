"""Finds a shortest counterexample for a fixed number of clients by explicit search.

Clients in the same local state are interchangeable, so a configuration is a global state and a sorted tuple of local
states. One search covers all assignments of clients to roles.
"""

from __future__ import annotations

import heapq
from collections.abc import Callable, Iterator, Sequence
from itertools import combinations_with_replacement
from typing import NamedTuple, TypeAlias

from momlint.rules.protocols.clients.model import NONE, Compiled, SearchBudget, TraceMove

#: The global state, then the clients' local states, ascending.
Config: TypeAlias = tuple[int, ...]
#: Returns a lower bound on the steps from a configuration to a violation.
Bound: TypeAlias = Callable[[Config], int]

#: The search checks its limits after this many configurations.
_CLOCK_EVERY = 256


class ClientTrace(NamedTuple):
    """A counterexample: the role of each client and the sequence of moves."""

    roles: tuple[int, ...]
    moves: tuple[TraceMove, ...]


class _Predecessor(NamedTuple):
    """The previous system state in a trace, with the transition taken and the state of the client that took it."""

    before: Config
    transition: int
    actor: int


def search(model: Compiled, clients: int, budget: SearchBudget, bound: Bound | None = None) -> ClientTrace | None:
    """Return a shortest counterexample with `clients` clients, or None.

    `bound` must never overestimate the remaining steps. May raise `OutOfBudget`.
    """
    return _Search(model, budget).run(clients, bound)


def splits(model: Compiled, clients: int) -> Iterator[tuple[int, ...]]:
    """Yield each distinct assignment of clients to roles, sorted. Roles with the same start state count as one."""
    fixed = [role for role, count in enumerate(model.counts) for _ in range(count or 0)]
    free: dict[int, int] = {}
    for role, count in enumerate(model.counts):
        if count is None:
            free.setdefault(model.starts[role], role)
    if clients >= len(fixed):
        for more in combinations_with_replacement(free.values(), clients - len(fixed)):
            yield tuple(sorted((*fixed, *more)))


class _Search:
    """One forward search. A transition is held as its maps for the global state, the actor and the other clients."""

    def __init__(self, model: Compiled, budget: SearchBudget) -> None:
        self.model = model
        self.budget = budget
        #: For each local state, the formulas that it satisfies, as a bit mask.
        self.satisfied = [
            sum(1 << row for row in range(model.bad.shape[0]) if model.bad[row, state])
            for state in range(model.bad.shape[1])
        ]
        self.every = (1 << model.bad.shape[0]) - 1
        #: The results of `is_bad`. They depend only on the formulas that the clients satisfy.
        self.known_bad: dict[tuple[int, ...], bool] = {}
        self.transitions = [
            (
                transition.world.tolist(),
                None if transition.actor is None else transition.actor.tolist(),
                None if transition.others is None else transition.others.tolist(),
            )
            for transition in model.transitions
        ]
        #: The transitions that are enabled in each global state.
        self.here: dict[int, list[tuple[int, int, list[int] | None, list[int] | None]]] = {}

    def is_bad(self, config: Config) -> bool:
        """Return whether a configuration violates the property."""
        masks = tuple(sorted(mask for state in config[1:] if (mask := self.satisfied[state])))
        is_bad = self.known_bad.get(masks)
        if is_bad is None:
            is_bad = self.known_bad[masks] = _matches(masks, self.every)
        return is_bad

    def run(self, clients: int, bound: Bound | None) -> ClientTrace | None:
        """Search for a violation with A*. `bound` is the heuristic."""
        roles_of: dict[Config, tuple[int, ...]] = {}
        for roles in splits(self.model, clients):
            config = (0, *sorted(self.model.starts[role] for role in roles))
            roles_of.setdefault(config, roles)
        predecessors: dict[Config, _Predecessor | None] = {}
        # Order by the lower bound on trace length, then by discovery, so that the result is deterministic.
        # An item is (lower bound, discovery number, steps so far, configuration).
        queue: list[tuple[int, int, int, Config]] = []
        steps: dict[Config, int] = {}
        for number, config in enumerate(roles_of):
            predecessors[config], steps[config] = None, 0
            heapq.heappush(queue, (bound(config) if bound else 0, number, 0, config))
        number = len(queue)
        closed: set[Config] = set()
        while queue:
            _, _, length, config = heapq.heappop(queue)
            if config in closed:
                continue
            closed.add(config)
            if self.is_bad(config):
                return self.trace(config, predecessors, roles_of)
            if len(closed) % _CLOCK_EVERY == 0:
                self.budget.check(len(closed))
            for after, transition, actor in self.successors(config):
                # Skip a configuration that is already known with at most as many steps.
                if steps.get(after, length + 2) <= length + 1:
                    continue
                steps[after] = length + 1
                predecessors[after] = _Predecessor(config, transition, actor)
                number += 1
                heapq.heappush(queue, (length + 1 + (bound(after) if bound else 0), number, length + 1, after))
        return None

    def successors(self, config: Config) -> Iterator[tuple[Config, int, int]]:
        """Yield each next system state, with the transition and the state of the client that takes it."""
        world, clients = config[0], config[1:]
        moves = self.here.get(world)
        if moves is None:
            moves = self.here[world] = [
                (number, after[world], actor, others)
                for number, (after, actor, others) in enumerate(self.transitions)
                if after[world] != NONE
            ]
        for number, after, actor, others in moves:
            if actor is None:
                rest = clients if others is None else tuple(sorted(others[state] for state in clients))
                # A client that maps to `NONE` disables the transition. `NONE` is negative, so it sorts first.
                if not rest or rest[0] != NONE:
                    yield (after, *rest), number, NONE
                continue
            # Clients in the same state are adjacent, and only the first of them needs to act.
            previous = NONE
            for index, state in enumerate(clients):
                if state == previous or actor[state] == NONE:
                    continue
                previous = state
                left = [*clients[:index], *clients[index + 1 :]]
                if others is not None:
                    left = [others[other] for other in left]
                    if NONE in left:
                        continue
                yield (after, *sorted((actor[state], *left))), number, state

    def trace(
        self, config: Config, ways: dict[Config, _Predecessor | None], roles_of: dict[Config, tuple[int, ...]]
    ) -> ClientTrace:
        """Reconstruct the trace to a system state, choosing a concrete client for each step."""
        path: list[_Predecessor] = []
        while (predecessor := ways[config]) is not None:
            path.append(predecessor)
            config = predecessor.before
        roles = roles_of[config]
        states = [self.model.starts[role] for role in roles]
        moves = []
        for predecessor in reversed(path):
            _, actor, others = self.transitions[predecessor.transition]
            client = NONE if actor is None else states.index(predecessor.actor)
            moves.append(self.model.transitions[predecessor.transition].move._replace(client=client))
            for number, state in enumerate(states):
                if actor is not None and number == client:
                    states[number] = actor[state]
                elif others is not None:
                    states[number] = others[state]
        return ClientTrace(roles, tuple(moves))


def _matches(masks: Sequence[int], wanted: int) -> bool:
    """Return whether each formula of a property is satisfied by a different client.

    `wanted` has one bit per formula, and each mask has the bits that one client satisfies.
    """
    if not wanted:
        return True
    bit = wanted & -wanted
    return any(
        mask & bit and _matches([*masks[:index], *masks[index + 1 :]], wanted & ~bit)
        for index, mask in enumerate(masks)
    )
