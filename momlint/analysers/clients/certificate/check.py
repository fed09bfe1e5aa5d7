"""Checks with an SMT solver that an invariant proves a property for any number of clients.

An invariant excludes *boxes*. A box is a set of global states plus a set of local states for each of k clients. The
invariant is a proof if:

* no initial configuration is in a box;
* every violating configuration is in a box;
* no step leads from outside all boxes into a box.

A box constrains only k clients, so each obligation involves only those and the acting client. The first condition is
checked by counting. The others use one script per number of clients, with a Boolean for each transition, k and actor.
An obligation fails if its Boolean can be true.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import combinations, permutations
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.clients.certificate.script import InvariantScript, render
from momlint.analysers.clients.states import NONE, Compiled, Ints
from momlint.analysers.solving.choose import open_session

if TYPE_CHECKING:
    from momlint.analysers.clients.certificate.invariant import Invariant
    from momlint.analysers.solving.limits import SolverLimits

Bits: TypeAlias = NDArray[np.bool_]


class StateBox(NamedTuple):
    """A set of system states: the allowed broker states (bool[G]) and those of each of k clients (bool[L])."""

    world: Bits
    clients: tuple[Bits, ...]


class Obligation(NamedTuple):
    """Sets of states that the invariant must exclude. `what` is the error message if it does not."""

    what: str
    boxes: tuple[StateBox, ...]


class _Question(NamedTuple):
    """The states that an invariant excludes, and those that it must exclude, for one number of clients."""

    clients: int
    excluded: tuple[StateBox, ...]
    obligations: tuple[Obligation, ...]


def violation(model: Compiled, invariant: Invariant, limits: SolverLimits, solver: str = "z3") -> str | None:
    """Explain why an invariant does not prove its property, or return None if it does. May raise `GaveUp`."""
    if _excludes_a_start(model, invariant):
        return "the invariant does not hold initially"
    for question in _questions(model, invariant):
        script = _script(question)
        if not script.obligations:
            continue
        session = open_session(solver, render(script), limits)
        for obligation in script.obligations:
            if session.find(obligation.name) is not None:
                return obligation.what
    return None


def scripts(model: Compiled, invariant: Invariant) -> list[str]:
    """Return the SMT-LIB scripts that check an invariant."""
    return [render(_script(question)) for question in _questions(model, invariant)]


# -- proof obligations ------------------------------------------------------------------------------------------------


def _questions(model: Compiled, invariant: Invariant) -> Iterator[_Question]:
    """Yield the proof obligations for each number of clients, with the boxes that the solver may assume to be excluded.

    The numbers go up to one more than the largest box or violation has, because an additional client may act.
    """
    worlds, states = len(model.worlds), len(model.states)
    boxes = [
        StateBox(_bits(entry.world, worlds), tuple(_bits(mask, states) for mask in entry.clients))
        for entry in invariant
    ]
    maps = _Preimages()
    all_worlds, any_state = np.ones(worlds, bool), np.ones(states, bool)
    most = max([len(box.clients) for box in boxes] + [model.bad.shape[0]])
    for clients in range(1, most + 2):
        excluded = [
            StateBox(box.world, placed) for box in boxes for placed in _placements(box.clients, clients, any_state)
        ]
        # Clients never change role, so a role never has more clients than its `count`.
        for role, count in enumerate(model.counts):
            if count is not None and count < clients:
                in_role = model.role_of == role
                for chosen in combinations(range(clients), count + 1):
                    excluded.append(
                        StateBox(
                            all_worlds, tuple(in_role if client in chosen else any_state for client in range(clients))
                        )
                    )
        obligations = []
        for message, candidates in _obligations(model, boxes, clients, maps):
            possible = tuple(
                box for box in candidates if box.world.any() and all(states.any() for states in box.clients)
            )
            if possible:
                obligations.append(Obligation(message, possible))
        yield _Question(clients, tuple(excluded), tuple(obligations))


def _obligations(
    model: Compiled, boxes: Sequence[StateBox], clients: int, maps: _Preimages
) -> Iterator[tuple[str, tuple[StateBox, ...]]]:
    """Yield the boxes of `clients` clients that the invariant must exclude, with the message for a failure.

    They are the violations of the property, and the predecessors of the excluded `boxes` under each transition.
    """
    worlds = len(model.worlds)
    same_size = [box for box in boxes if len(box.clients) == clients]
    if model.bad.shape[0] == clients:
        yield "the invariant allows a violation", (StateBox(np.ones(worlds, bool), tuple(model.bad)),)
    fewer = [box for box in boxes if len(box.clients) == clients - 1]
    for transition in model.transitions:
        move = transition.move
        name = f"{move.kind} {move.step if move.step != NONE else move.worker}"
        if transition.actor is None:
            yield (
                f"{name} breaks the invariant",
                tuple(
                    StateBox(maps.before(transition.world, box.world), maps.all_before(transition.others, box.clients))
                    for box in same_size
                ),
            )
            continue
        for acting in range(clients):
            preimages = []
            for box in same_size:
                others = list(maps.all_before(transition.others, box.clients))
                others[acting] = maps.before(transition.actor, box.clients[acting])
                preimages.append(StateBox(maps.before(transition.world, box.world), tuple(others)))
            yield f"{name} of one of {clients} clients breaks the invariant", tuple(preimages)
        yield (
            f"{name} of a client other than the {clients - 1} tracked breaks the invariant",
            tuple(
                StateBox(
                    maps.before(transition.world, box.world),
                    (*maps.all_before(transition.others, box.clients), transition.actor != NONE),
                )
                for box in fewer
            ),
        )


def _excludes_a_start(model: Compiled, invariant: Invariant) -> bool:
    """Return whether the invariant excludes an initial configuration. This needs no solver."""
    states = len(model.states)
    return any(
        entry.world & 1 and _can_start(model, [_bits(mask, states) for mask in entry.clients]) for entry in invariant
    )


def _can_start(model: Compiled, clients: Sequence[Bits]) -> bool:
    """Return whether all these clients can be in their start states without exceeding a role's `count`."""

    def placed(number: int, left: dict[int, int]) -> bool:
        if number == len(clients):
            return True
        for role, state in enumerate(model.starts):
            if state == NONE or not clients[number][state]:
                continue
            if model.counts[role] is None:
                if placed(number + 1, left):
                    return True
            elif left[role] and placed(number + 1, {**left, role: left[role] - 1}):
                return True
        return False

    return placed(0, {role: count for role, count in enumerate(model.counts) if count is not None})


def _placements(sets: tuple[Bits, ...], clients: int, any_state: Bits) -> list[tuple[Bits, ...]]:
    """Return every way to assign the given state conditions to different clients.

    The remaining clients may be in any state.
    """
    placements: dict[tuple[bytes, ...], tuple[Bits, ...]] = {}
    for places in permutations(range(clients), len(sets)):
        placed = [any_state] * clients
        for place, states in zip(places, sets, strict=True):
            placed[place] = states
        placements.setdefault(tuple(states.tobytes() for states in placed), tuple(placed))
    return list(placements.values())


def _bits(mask: int, size: int) -> Bits:
    return np.array([mask >> number & 1 for number in range(size)], bool)


class _Preimages:
    """A cache of the predecessors of sets of states. Equal inputs return the same array."""

    def __init__(self) -> None:
        self._known: dict[tuple[int, bytes], Bits] = {}

    def before(self, after: Ints, wanted: Bits) -> Bits:
        """Return the states from which the transition `after` leads to a state in `wanted`.

        Transitions live as long as the model, so `id` is a safe cache key.
        """
        key = id(after), wanted.tobytes()
        preimage = self._known.get(key)
        if preimage is None:
            preimage = self._known[key] = np.asarray(np.where(after == NONE, False, wanted[after]), bool)
        return preimage

    def all_before(self, after: Ints | None, wanted: tuple[Bits, ...]) -> tuple[Bits, ...]:
        """Return the states that each client can be in before a transition.

        A transition of None changes nothing.
        """
        return wanted if after is None else tuple(self.before(after, states) for states in wanted)


# -- encoding ---------------------------------------------------------------------------------------------------------


def _script(question: _Question) -> InvariantScript:
    """Build the solver script that checks an invariant, merging equivalent states."""
    required = [box for obligation in question.obligations for box in obligation.boxes]
    script = InvariantScript(question.clients)
    script.worlds.classify([box.world for box in (*question.excluded, *required)])
    script.states.classify([states for box in (*question.excluded, *required) for states in box.clients])
    script.excluded = [script.literals(box.world, box.clients) for box in question.excluded]
    for number, obligation in enumerate(question.obligations):
        script.oblige(
            f"o{number}", obligation.what, [script.literals(box.world, box.clients) for box in obligation.boxes]
        )
    return script
