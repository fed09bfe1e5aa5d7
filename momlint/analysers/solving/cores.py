"""Compute unsatisfiable cores with z3."""

from __future__ import annotations

from collections.abc import Sequence

from momlint.analysers.solving.contexts import context_for, is_satisfiable, load_script
from momlint.analysers.solving.limits import SolverLimits


class CoreSolver:
    """An SMT-LIB script that is solved under assumptions. Methods raise `GaveUp` if z3 exceeds `limits`."""

    def __init__(self, text: str, limits: SolverLimits) -> None:
        import z3

        self._limits = limits
        self._solver = z3.Solver(ctx=context_for("cores").z3)
        self._solver.set(rlimit=limits.rlimit)
        load_script(self._solver, text)

    def core(self, names: Sequence[str]) -> list[str] | None:
        """Return a subset of the Booleans `names` that cannot all be true, or None if all can."""
        import z3

        literals = [z3.Bool(name, ctx=self._solver.ctx) for name in names]
        if is_satisfiable(self._solver, self._limits, *literals):
            return None
        in_core = {str(literal) for literal in self._solver.unsat_core()}
        return [name for name in names if name in in_core]
