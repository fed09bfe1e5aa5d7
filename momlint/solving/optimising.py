"""Finds a provably optimal model of a script with soft assertions, using z3."""

from __future__ import annotations

from typing import Any

from momlint.base.errors import InternalError
from momlint.base.phrasing import phrase
from momlint.solving.contexts import OwnContext
from momlint.solving.limits import GaveUp, SolverLimits

_context = OwnContext()


def optimum(text: str, names: list[str], limits: SolverLimits) -> list[str] | None:
    """Return the Booleans in `names` that are true in an optimal model of `text`, or None if it is unsatisfiable.

    Groups (``:id``) of ``assert-soft`` assertions are optimised lexicographically, in order of first appearance. Raises
    `momlint.solving.limits.GaveUp` if z3 cannot prove optimality within `limits`.
    """
    import z3

    optimiser = z3.Optimize(ctx=_context.get())
    settings: dict[str, Any] = {"priority": "lex", "rlimit": limits.rlimit}
    milliseconds = limits.milliseconds_left()
    if milliseconds is not None:
        settings["timeout"] = milliseconds
    optimiser.set(**settings)
    try:
        optimiser.from_string(text)
    except z3.Z3Exception as problem:
        raise InternalError(f"z3 cannot parse momlint's query: {problem}; please report it") from problem
    answer = optimiser.check()
    if answer == z3.unsat:
        return None
    if answer != z3.sat:
        if limits.is_over():
            raise limits.timed_out()
        raise GaveUp(phrase("z3-gave-up", why=optimiser.reason_unknown()))
    model = optimiser.model()
    true = {str(symbol) for symbol in model.decls() if z3.is_true(model[symbol])}
    return [name for name in names if name in true]
