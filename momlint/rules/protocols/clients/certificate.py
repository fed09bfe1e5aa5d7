"""Records and checks the invariants that prove client properties. The checker shares no code with the search.

The record of a `pubsub` section holds one invariant per property. An invariant excludes *boxes*. A box is a set of
global states plus a set of local states for each of k clients. The invariant is a proof if:

* no initial configuration is in a box;
* every violating configuration is in a box;
* no step leads from outside all boxes into a box.

`violation` returns the obligation that an invariant fails, or None. A box constrains only k clients, so each obligation
involves only those and the acting client. The first is checked by counting. The others use one SMT script per number of
clients, with a Boolean for each transition, k and actor. An obligation fails if its Boolean can be true.

For "two clients never both lead", one box is ({lead}, {lead}). If a step leads from ``ready`` to ``lead``, the solver
looks for clients in ({ready}, {lead}) that no box contains. It must find none.

The module has four parts: `record` and `check_record` for certificates, `_questions` for the obligations, `_script` for
their encoding, and `sentences`. A ``world`` is a global state, and G and L count the global and the local states.

`sentences` describes an invariant in words, as the client states that can never occur.
"""

from __future__ import annotations

import json
import reprlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import combinations, permutations
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias

import numpy as np
from numpy.typing import NDArray

from momlint.base.rendering import template
from momlint.rules.protocols.clients.compiled import compile_question
from momlint.rules.protocols.clients.model import (
    NONE,
    Atom,
    ClientModelTooLarge,
    ClientProperty,
    ClientQuery,
    Compiled,
    Ints,
    Kind,
    PubsubModel,
)
from momlint.solvers.choose import open_session

if TYPE_CHECKING:
    from momlint.solvers.sessions import SolverLimits


__all__ = ["Excluded", "Invariant", "violation"]

Bits: TypeAlias = NDArray[np.bool_]

_Bits = NDArray[np.bool_]

#: The maximum numbers of facts per sentence and of sentences.
_MAX_TOGETHER = 3
_MAX_SENTENCES = 12
_NUMBERS = {2: "two", 3: "three", 4: "four"}

_PHRASES: dict[Kind, tuple[str, str]] = {
    "connected": ("is connected", "is offline"),
    "subscribed": ("is subscribed to {}", "is not subscribed to {}"),
    "ever": ("has subscribed to {}", "has never subscribed to {}"),
    "received": ("has received {}", "has not received {}"),
    "twice": ("has received {} twice", "has not received {} twice"),
    "late": ("has received {} late", "has not received {} late"),
    "missed": ("has missed {}", "has not missed {}"),
    "role": ("is a {}", "is not a {}"),
    "state": ("is in state {}", "is not in state {}"),
}


class InvalidClientProof(Exception):
    """A certificate record does not prove its claim. The message gives the reason."""


class ProvedProperty(NamedTuple):
    """A proved property's title and a description of its invariant."""

    title: str
    words: tuple[str, ...]


class Verified(NamedTuple):
    """The properties that a record proves. If `exact`, they hold only for the declared numbers of clients."""

    properties: tuple[ProvedProperty, ...]
    exact: bool


def record(head: Mapping[str, Any], proofs: Sequence[tuple[ClientProperty, Invariant, Sequence[str]]]) -> str:
    """Return a section's record as one JSON line. `head` names the files and `proofs` holds the invariants."""
    properties = [
        {
            "never": list(client_property.texts),
            "excluded": [[f"{entry.world:x}", *(f"{mask:x}" for mask in entry.clients)] for entry in invariant],
            "words": list(words),
        }
        for client_property, invariant, words in proofs
    ]
    return json.dumps({"discipline": "pubsub", **head, "properties": properties}, ensure_ascii=True)


def check_record(form: PubsubModel, data: Mapping[str, Any], limits: SolverLimits) -> Verified:
    """Verify a record against the clients.

    Raises `InvalidClientProof` if it is invalid, and `GaveUp` at a solver limit.
    """
    claimed = data.get("properties")
    if not isinstance(claimed, list) or len(claimed) != len(form.properties):
        raise InvalidClientProof("the certificate does not cover every property")
    shown = []
    for client_property, claim in zip(form.properties, claimed, strict=True):
        if not isinstance(claim, dict) or claim.get("never") != list(client_property.texts):
            raise InvalidClientProof(f"the certificate does not cover {client_property.title}")
        try:
            model = compile_question(form, ClientQuery(client_property.never))
        except ClientModelTooLarge as error:
            raise InvalidClientProof(f"{client_property.title}: {error}") from error
        invariant = _invariant(claim.get("excluded"), len(model.worlds), len(model.states))
        fault = violation(model, invariant, limits)
        if fault is not None:
            raise InvalidClientProof(f"{client_property.title}: the invariant is not a proof: {fault}")
        words = claim.get("words")
        if not isinstance(words, list) or not all(isinstance(sentence, str) for sentence in words):
            raise InvalidClientProof(f"{client_property.title}: the `words` field is missing or invalid")
        shown.append(ProvedProperty(client_property.title, tuple(words)))
    return Verified(tuple(shown), form.exact)


def _invariant(data: object, worlds: int, states: int) -> Invariant:
    """Parse an invariant written by `record`. Raises `InvalidClientProof` if it is malformed."""
    if not isinstance(data, list):
        raise InvalidClientProof("the `excluded` field is missing or invalid")
    entries = []
    for entry in data:
        if not isinstance(entry, list) or len(entry) < 2:
            raise InvalidClientProof(f"{reprlib.repr(entry)} excludes nothing")
        clients = tuple(_mask(text, states) for text in entry[1:])
        entries.append(Excluded(_mask(entry[0], worlds), clients))
    return tuple(entries)


def _mask(text: object, size: int) -> int:
    """Parse a bit mask of `size` states, which `record` writes in hexadecimal."""
    if not isinstance(text, str) or len(text) > size // 4 + 1:
        raise InvalidClientProof(f"{reprlib.repr(text)} is not a set of states")
    try:
        mask = int(text, 16)
    except ValueError:
        raise InvalidClientProof(f"{reprlib.repr(text)} is not a set of states") from None
    if not 0 <= mask < 1 << size:
        raise InvalidClientProof(f"{reprlib.repr(text)} contains unknown states")
    return mask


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
    # For a box of one client less, the actor is an additional client.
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
        # Bit 0 is the initial global state.
        entry.world & 1 and _can_start(model, [_bits(mask, states) for mask in entry.clients])
        for entry in invariant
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


class Excluded(NamedTuple):
    """A set of broker and client states that can never occur.

    It contains those with a global state in `world` and a distinct client in each set of `clients`. Sets are bit masks
    over the states of a compiled model.
    """

    world: int
    clients: tuple[int, ...]


#: An invariant states that all these sets are unreachable.
Invariant: TypeAlias = tuple[Excluded, ...]


class NamedObligation(NamedTuple):
    """A condition that the solver must rule out: a named Boolean that implies one of several conjunctions."""

    name: str
    #: The error message if the condition can hold.
    what: str
    #: The conjunctions, each as a tuple of solver symbols.
    ways: tuple[tuple[str, ...], ...]


class StateSets:
    """The sets of broker or client states in a solver script, with equivalent states merged into classes.

    Call `classify` once, with all sets. `number` then gives the number of a set by its bytes, `classes` is the number
    of classes, and `members` lists the classes in each set.
    """

    def __init__(self) -> None:
        self.number: dict[bytes, int] = {}
        self.members: list[list[int]] = []
        self.classes = 1

    def classify(self, sets: Iterable[_Bits]) -> None:
        """Number the sets of states, and merge the states that belong to exactly the same sets."""
        distinct_sets: list[_Bits] = []
        for states in sets:
            if self.number.setdefault(states.tobytes(), len(distinct_sets)) == len(distinct_sets):
                distinct_sets.append(states)
        # The column of a state marks the sets that contain it. States with equal columns form one class.
        kinds: dict[bytes, int] = {}
        columns = np.array(distinct_sets, bool).T if distinct_sets else np.zeros((1, 0), bool)
        label = [kinds.setdefault(np.packbits(column).tobytes(), len(kinds)) for column in columns]
        self.classes = max(1, len(kinds))
        self.members = [sorted({label[int(state)] for state in np.flatnonzero(states)}) for states in distinct_sets]

    @property
    def width(self) -> int:
        """Return the number of bits needed to number the groups of equivalent states."""
        return (self.classes - 1).bit_length()

    def is_everything(self, number: int) -> bool:
        """Return whether a set contains every state."""
        return len(self.members[number]) == self.classes


class InvariantScript:
    """The data for a solver script that checks an invariant for a fixed number of clients.

    `excluded` holds the conjunctions that the invariant forbids. The symbol ``w2`` says that the global state is in
    set 2, and ``c0s3`` that client 0 is in set 3. Classify `worlds` and `states` before calling `literals`.
    """

    def __init__(self, clients: int) -> None:
        self.clients = clients
        self.worlds = StateSets()
        self.states = StateSets()
        self.excluded: list[tuple[str, ...]] = []
        self.obligations: list[NamedObligation] = []
        #: The name of each set in use, keyed by (client or -1 for the global state, set number).
        self.used: dict[tuple[int, int], str] = {}

    def literals(self, world: _Bits, clients: Sequence[_Bits]) -> tuple[str, ...]:
        """Return the solver symbols that constrain the broker and client states, omitting those that allow all."""
        literals = []
        number = self.worlds.number[world.tobytes()]
        if not self.worlds.is_everything(number):
            literals.append(self.used.setdefault((-1, number), f"w{number}"))
        for client, states in enumerate(clients):
            number = self.states.number[states.tobytes()]
            if not self.states.is_everything(number):
                literals.append(self.used.setdefault((client, number), f"c{client}s{number}"))
        return tuple(literals)

    def oblige(self, name: str, what: str, ways: Sequence[tuple[str, ...]]) -> None:
        """Add a condition that the solver must rule out, given as alternative conjunctions."""
        self.obligations.append(NamedObligation(name, what, tuple(dict.fromkeys(ways))))

    # -- for the template

    @property
    def variables(self) -> list[tuple[str, str, StateSets]]:
        """Describe the solver variables that encode the state of the broker and of each client.

        Each item holds the name prefix for bits, the name prefix for classes, and the state sets.
        """
        return [
            ("g", "gs", self.worlds),
            *((f"l{client}b", f"l{client}s", self.states) for client in range(self.clients)),
        ]

    @property
    def named_sets(self) -> list[tuple[str, list[str]]]:
        """Return the name of each set of states in the script, with the groups of equivalent states in it."""
        named = []
        for (client, number), name in self.used.items():
            sets, prefix = (self.worlds, "gs") if client < 0 else (self.states, f"l{client}s")
            named.append((name, [f"{prefix}{member}" for member in sets.members[number]]))
        return named


def number_of(prefix: str, number: int, width: int) -> str:
    """Encode a number as a term over bits, such as ``(and g0 (not g1))``."""
    bits = [f"{prefix}{bit}" if number >> bit & 1 else f"(not {prefix}{bit})" for bit in range(width)]
    return term("and", bits)


def term(word: str, terms: Sequence[str]) -> str:
    """Combine any number of terms with ``and`` or ``or``."""
    if not terms:
        return "true" if word == "and" else "false"
    return terms[0] if len(terms) == 1 else f"({word} {' '.join(terms)})"


def render(script: InvariantScript) -> str:
    """Render a script as SMT-LIB text."""
    return template("smt/clients.smt2.j2").render(s=script, number_of=number_of, term=term)


class _Fact(NamedTuple):
    """A predicate on a client, negated if `holds` is false."""

    atom: int
    holds: bool


def sentences(form: PubsubModel, asked: Sequence[Atom], seen: NDArray[np.bool_]) -> list[str]:
    """Describe the smallest combinations of conditions that are never true of any client.

    `seen` is bool[atoms, states]: the value of each atom in each client state that may be reachable.
    """
    # Try the combinations of facts from small to large, and skip those that contain an impossible one.
    rows = [_Fact(number, holds) for number in range(len(asked)) for holds in (True, False)]
    never: list[frozenset[_Fact]] = []
    for together in range(1, _MAX_TOGETHER + 1):
        for facts in combinations(rows, together):
            chosen = frozenset(facts)
            if len({fact.atom for fact in facts}) < together or any(known <= chosen for known in never):
                continue
            if _is_plain(asked, facts):
                continue
            if not np.logical_and.reduce([seen[fact.atom] == fact.holds for fact in facts]).any():
                never.append(chosen)
    described = [sorted(facts, key=lambda fact: (not fact.holds, fact.atom)) for facts in never]
    return [
        f"there is never a client that {' and '.join(_phrase(form, asked[fact.atom], fact.holds) for fact in facts)}"
        for facts in described[:_MAX_SENTENCES]
    ]


def together(asked: ClientProperty) -> list[str]:
    """Return the sentence that restates a property of several clients, or no sentence for a single client."""
    number = len(asked.never)
    if number == 1:
        return []
    return [f"no {_NUMBERS.get(number, str(number))} clients ever satisfy these at once: {'; '.join(asked.texts)}"]


def _is_plain(atoms: Sequence[Atom], facts: Sequence[_Fact]) -> bool:
    """Return whether a combination of client conditions is too obvious to report.

    A client always has exactly one state and one role.
    """
    identities = [fact for fact in facts if atoms[fact.atom].kind in ("state", "role")]
    return len(identities) > 1 or (len(facts) == 1 and bool(identities) and not facts[0].holds)


def _phrase(form: PubsubModel, atom: Atom, holds: bool) -> str:
    wording = _PHRASES[atom.kind][0 if holds else 1]
    if atom.kind == "state":
        role, state = min(atom.states)
        return wording.format(form.roles[role].states[state])
    if atom.kind == "role":
        return wording.format(form.roles[atom.number].name)
    names = form.topics if atom.kind in ("subscribed", "ever") else [message.name for message in form.messages]
    return wording.format(names[atom.number]) if "{}" in wording else wording
