"""Set up z3, and keep the queries of one check apart from those of another.

z3 numbers the terms of a context, reuses the numbers, and orders its search by them. Its work on a query, and its
model, therefore depend on the earlier queries in that context. A new context takes a few milliseconds and 17 MB, so
the queries of one check share theirs.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any

from momlint.analysers.solving.limits import SEED, GaveUp, SolverLimits
from momlint.analysers.solving.watchdog import before_deadline
from momlint.base.errors import InternalError
from momlint.base.phrasing import phrase


class SolverContext:
    """A `z3.Context`, with the `symbols` that its sessions have cached by name."""

    def __init__(self) -> None:
        import z3

        z3.set_param("smt.random_seed", SEED)
        z3.set_param("sat.random_seed", SEED)
        self.z3 = z3.Context()
        self.symbols: Any = None


#: The contexts by process and kind of query. A forked child needs its own.
_Contexts = dict[tuple[int, str], SolverContext]
_OUTSIDE_CHECKS: _Contexts = {}
_CONTEXTS: ContextVar[_Contexts] = ContextVar("z3 contexts", default=_OUTSIDE_CHECKS)


@contextmanager
def own_contexts() -> Iterator[None]:
    """Give the queries of a block new contexts. Earlier queries do not affect them, and they affect no later ones."""
    token = _CONTEXTS.set({})
    try:
        yield
    finally:
        _CONTEXTS.reset(token)


def context_for(kind: str) -> SolverContext:
    """Return the current context of a kind of query, and create it on first use."""
    contexts = _CONTEXTS.get()
    key = os.getpid(), kind
    if key not in contexts:
        contexts[key] = SolverContext()
    return contexts[key]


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
