"""States what a specification means in a failure that ``tolerate`` covers and that no colour declares."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.analysers.temporal.formula import FALSE, TRUE, Atom, Formula, VariableIn, fold
from momlint.analysers.temporal.reading import read_spec
from momlint.analysers.temporal.result import SpecError
from momlint.analysers.temporal.vocabulary import NORMAL, SpecVocabulary

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Spec, Topology


def formula_when_tolerated(topology: Topology, names: SpecVocabulary, spec: Spec) -> Formula:
    """Return what a specification requires of a message's path in such a failure. That may be nothing (`TRUE`).

    The failure is a further colour, so it equals none that the formula names.
    """
    formula = read_when_tolerated(topology, names, spec)
    return TRUE if formula is None else fold(formula, in_other_colour)


def read_when_tolerated(topology: Topology, names: SpecVocabulary, spec: Spec) -> Formula | None:
    """Return a formula with all its conditions on `colour`, or None if it concerns no such failure."""
    # Recovery tables have no routes for a failure without a colour. MOM402 reports that.
    has_recovery = topology.recovery_rows is not None or topology.recovery_file is not None
    if topology.tolerate is None or not topology.tolerate.has_failures or has_recovery:
        return None
    if not names.colours:
        # Otherwise `colour = normal` would be read as TRUE.
        names = replace(names, colours=(NORMAL,), intact=frozenset({0}))
    read = read_spec(names, spec.text, spec.logic)
    if isinstance(read, SpecError) or read.model != "overlay":
        return None
    return read.formula


def in_other_colour(atom: Atom) -> Atom:
    """Replace a condition on `colour` with FALSE."""
    return FALSE if isinstance(atom, VariableIn) and atom.variable == "colour" else atom


def how_to_limit(names: SpecVocabulary, spec: Spec) -> str:
    """Return the clause of a help line that limits a specification to normal operation."""
    normal = NORMAL
    if NORMAL in names.colours and names.colours.index(NORMAL) not in names.intact:
        normal = f'"{names.colours[min(names.intact)]}"'
    return f"if the formula is only about normal operation, write `colour = {normal} -> {spec.text.strip()}`"
