"""Checks CTL and LTL formulas on the failover model, which tracks the failed broker and the connections of clients.

At most one broker is down, initially none. Any failure state can follow any other. A client moves to the failover
target one step after its broker fails, and returns one step after it recovers. That step is the X in the standard
properties.

A state is the pair (previously failed broker, currently failed broker), and (b, n) can step to any (n, m). Its number
is ``b * size + n``, where b and n are positions in `Takeover.failures`.

For LTL, the brokers that the formula does not mention are merged. They are bisimilar, because any failure state can
follow any other. The size therefore depends on the formula and not on the number of brokers.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

import numpy as np

from momlint.base.phrasing import phrase
from momlint.model.formulas.syntax import Atom, BrokerUp, ClientAttached, Formula, SameTopic, TopicOf, TruthValue, atoms
from momlint.model.formulas.systems import SpecFalse, SpecResult, SpecTrace, SpecTrue, SystemRun, Truth, shortened
from momlint.model.formulas.vocabulary import FailoverClients, ends_of
from momlint.prove.temporal import TooManyStates, refute_ctl, refute_ltl
from momlint.solvers.sessions import GaveUp

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.formulas.vocabulary import SpecVocabulary


def decide_ltl(names: SpecVocabulary, formula: Formula, deadline: float | None = None) -> SpecResult:
    """Decide whether every path from the failure-free state satisfies the formula.

    Raises `GaveUp` if the search is too large, or after `deadline`, a `cpu_seconds` value.
    """
    ends = ends_of(names).nodes
    mentioned = {atom.broker for atom in atoms(formula) if isinstance(atom, BrokerUp)}
    mentioned |= {ends[atom.end].home for atom in atoms(formula) if isinstance(atom, ClientAttached)}
    # 0 (no failure) also represents the failure of any broker that is not mentioned.
    model = Takeover(names, [0, *sorted(broker + 1 for broker in mentioned)])
    try:
        run = refute_ltl(model, formula, deadline)
    except TooManyStates as error:
        raise GaveUp(phrase("spec-too-large", operators=error.operators, kinds=model.size)) from None
    return SpecTrue() if run is None else SpecFalse(model.trace(formula, run))


class Takeover:
    """The failover model of one topology. Implements `momlint.model.formulas.systems.System`.

    `failures` lists what may be down: first 0 for no broker, then i + 1 for broker i. By default, any broker may fail.
    """

    def __init__(self, names: SpecVocabulary, failures: Sequence[int] = ()) -> None:
        self.names = names
        self.ends: FailoverClients = ends_of(names)
        self.failures = np.array(failures or range(len(names.brokers) + 1))
        self.size = self.failures.size

    def atom(self, atom: Atom) -> Truth:
        """Evaluate a basic condition in every state."""
        count = self.size**2
        match atom:
            case TruthValue(value):
                return np.full(count, value)
            case BrokerUp(broker):
                return np.tile(self.failures != broker + 1, self.size)
            case ClientAttached(number, broker):
                end = self.ends.nodes[number]
                # A client is at its failover target if its own broker was down in the previous step.
                return np.repeat(np.where(self.failures == end.home + 1, end.adopter, end.home) == broker, self.size)
            case TopicOf(number, topics):
                return np.full(count, self.ends.nodes[number].topic in topics)
            case SameTopic(left, right):
                return np.full(count, self.ends.nodes[left].topic == self.ends.nodes[right].topic)
        raise AssertionError(atom)

    def successors(self, state: int) -> NDArray[np.int64]:
        """Return the successors of a state in ascending order."""
        return state % self.size * self.size + np.arange(self.size)

    def before(self, targets: Truth) -> Truth:
        """Return the states with a successor in `targets`."""
        # The state (b, n) leads to every (n, m), so the answer depends only on n.
        by_failure = targets.reshape(self.size, self.size, -1).any(axis=1)
        return np.tile(by_failure, (self.size, 1)).reshape(targets.shape)

    def trace(self, formula: Formula, run: SystemRun) -> SpecTrace:
        """Build a trace that names the failed broker and the connection of each client in the formula."""
        ends = sorted({atom.end for atom in atoms(formula) if isinstance(atom, ClientAttached)})
        named, loop = [], run.loop
        for pair in run.states:
            failed_before, failed_now = self.failures[[*divmod(pair, self.size)]].tolist()
            state = {"failed": "none" if failed_now == 0 else self.names.brokers[failed_now - 1]}
            for number in ends:
                end = self.ends.nodes[number]
                connected_to = end.adopter if failed_before == end.home + 1 else end.home
                state[f"{end.name} on"] = self.names.brokers[connected_to]
            named.append(state)
        if loop is not None:
            named, loop = shortened(named, loop)
        return SpecTrace(tuple(named), loop)


def decide_ctl(names: SpecVocabulary, formula: Formula) -> SpecResult:
    """Decide whether a CTL formula holds in the failure-free state."""
    model = Takeover(names)
    run = refute_ctl(model, formula)
    return SpecTrue() if run is None else SpecFalse(model.trace(formula, run))
