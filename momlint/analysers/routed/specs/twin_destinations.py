"""Omits the destinations of a specification that two earlier twins stand for.

Exchanging two twins maps each path to an equivalent one (see `momlint.analysers.routed.budgets.twins`). If no formula
tells them apart, a counterexample with a later twin as its destination has an earlier image. Two twins remain, because
one of them may be the source.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Sequence
from typing import TYPE_CHECKING

from momlint.analysers.routed.budgets.model import BudgetModel
from momlint.analysers.routed.budgets.twins import classes_of
from momlint.analysers.temporal.formula import BrokerUp, Formula, VariableIn, atoms

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.temporal.vocabulary import SpecVocabulary
    from momlint.model.topology.resolved import Topology

#: Twins stand for each other if the formulas read more destinations than this.
TWINS_FROM = 16


def without_twins(
    topology: Topology, overlay: Overlay, names: SpecVocabulary, formulas: Sequence[Formula], dests: Sequence[int]
) -> list[int]:
    """Return those of some ascending destinations that can give the first counterexample of a formula."""
    if len(dests) <= TWINS_FROM:
        return [*dests]
    classes = classes_of(BudgetModel(topology, overlay, skips_dead_ends=False))
    labels, seen, kept = _labels(names, formulas), Counter[Hashable](), []
    for dest in dests:
        kind = classes[dest], *labels[dest]
        seen[kind] += 1
        if seen[kind] <= 2:
            kept.append(dest)
    return kept


def _labels(names: SpecVocabulary, formulas: Sequence[Formula]) -> dict[int, list[int]]:
    """Number the sets of brokers that some formulas tell from the others, and return those that hold each broker."""
    conditions = [atom for formula in formulas for atom in atoms(formula)]
    sets: list[Sequence[int] | frozenset[int]] = []
    for atom in conditions:
        if isinstance(atom, BrokerUp):
            sets.append([atom.broker])
        elif isinstance(atom, VariableIn) and atom.variable in ("src", "dest", "loc"):
            sets.append(atom.values)
    if any(isinstance(atom, VariableIn) and atom.variable == "topic" for atom in conditions):
        sets += (brokers for topic in names.topics for brokers in (topic.publishers, topic.subscribers))
    labels: dict[int, list[int]] = defaultdict(list)
    for number, brokers in enumerate(sets):
        for broker in brokers:
            labels[broker].append(number)
    return labels
