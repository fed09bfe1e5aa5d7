"""Find a provably optimal model of a script with soft assertions, using z3."""

from __future__ import annotations

from momlint.analysers.solving.contexts import context_for, is_satisfiable, load_script
from momlint.analysers.solving.limits import SolverLimits


def optimum(text: str, names: list[str], limits: SolverLimits) -> list[str] | None:
    """Return the Booleans in `names` that are true in an optimal model of `text`, or None if it is unsatisfiable.

    Groups (``:id``) of ``assert-soft`` assertions are optimised lexicographically, in order of first appearance. Raises
    `momlint.analysers.solving.limits.GaveUp` if z3 cannot prove optimality within `limits`.
    """
    import z3

    optimiser = z3.Optimize(ctx=context_for("optimum").z3)
    optimiser.set(priority="lex", rlimit=limits.rlimit)
    load_script(optimiser, text)
    if not is_satisfiable(optimiser, limits):
        return None
    model = optimiser.model()
    true = {str(symbol) for symbol in model.decls() if z3.is_true(model[symbol])}
    return [name for name in names if name in true]
