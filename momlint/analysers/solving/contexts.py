"""Set up z3. Each kind of query has its own context, so that other queries cannot affect its results."""

from __future__ import annotations

import os
from typing import Any

from momlint.analysers.solving.limits import SEED, GaveUp, SolverLimits
from momlint.analysers.solving.watchdog import before_deadline
from momlint.base.errors import InternalError
from momlint.base.phrasing import phrase


class OwnContext:
    """A z3 context that is created on first use in each process."""

    def __init__(self) -> None:
        #: The id of the process that created the context, and the context. A forked child needs its own.
        self._made: tuple[int, Any] | None = None

    def get(self) -> Any:
        """Return the `z3.Context` of this process."""
        if self._made is None or self._made[0] != os.getpid():
            import z3

            z3.set_param("smt.random_seed", SEED)
            z3.set_param("sat.random_seed", SEED)
            self._made = (os.getpid(), z3.Context())
        return self._made[1]


def load_script(solver: Any, text: str) -> None:
    """Load an SMT-LIB script into a z3 solver or optimiser."""
    import z3

    try:
        solver.from_string(text)
    except z3.Z3Exception as problem:
        raise InternalError(f"z3 cannot parse momlint's query: {problem}; please report it") from problem


def is_satisfiable(solver: Any, limits: SolverLimits, *assumptions: Any) -> bool:
    """Run a z3 solver or optimiser until the deadline of `limits`. Raises `GaveUp` if it has no answer."""
    import z3

    answer = before_deadline(limits, lambda: solver.check(*assumptions), solver.ctx.interrupt)
    if answer == z3.unknown:
        raise GaveUp(phrase("z3-gave-up", why=solver.reason_unknown()))
    return bool(answer == z3.sat)
