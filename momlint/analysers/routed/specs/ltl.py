"""Check LTL formulas on the failover model.

Brokers that the formula does not mention are merged. They are bisimilar, because any failure state can follow any
other. The size therefore depends on the formula and not on the number of brokers.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from momlint.analysers.routed.specs.takeover import Takeover
from momlint.analysers.solving.limits import GaveUp
from momlint.analysers.temporal.ends import ends_of
from momlint.analysers.temporal.formula import BrokerUp, ClientAttached, Formula, atoms
from momlint.analysers.temporal.ltl import TooManyStates, refute_ltl
from momlint.analysers.temporal.result import SpecFalse, SpecResult, SpecTrue
from momlint.base.phrasing import phrase

if TYPE_CHECKING:
    from momlint.analysers.temporal.vocabulary import SpecVocabulary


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
