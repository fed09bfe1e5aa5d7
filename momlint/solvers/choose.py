"""Select an installed SMT solver by name."""

from __future__ import annotations

import functools
import importlib.util
from typing import TYPE_CHECKING

from momlint.base.errors import UsageError
from momlint.solvers.sessions import STEPS_PER_CALL, GaveUp

if TYPE_CHECKING:
    from momlint.solvers.sessions import Formula, SolverLimits, SolverModel, SolverSession, StepBudget

#: The solver that comes with momlint.
DEFAULT = "z3"

#: pysmt's abbreviations of solver names.
_PYSMT_NAMES = {"mathsat": "msat", "boolector": "btor"}
_NAMES = {pysmt: name for name, pysmt in _PYSMT_NAMES.items()}


@functools.cache
def installed() -> tuple[str, ...]:
    """Return the sorted names of the installed solvers."""
    from momlint.solvers import other_solvers

    names = {_NAMES.get(name, name) for name in other_solvers.installed()}
    if importlib.util.find_spec("bitwuzla") is not None:
        names.add("bitwuzla")
    return tuple(sorted({DEFAULT, *names}))


def require_installed(name: str, where: str) -> None:
    """Raise `UsageError` if the solver is not installed. `where` names the option that selected it."""
    if name == DEFAULT:
        return
    names = installed()
    if name not in names:
        raise UsageError(f"{where}: there is no solver {name!r} here; found: {', '.join(names)}")


def has_integers(name: str) -> bool:
    """Return whether a solver accepts integer arithmetic. The others have only Booleans and bit vectors."""
    return name not in ("bitwuzla", "boolector")


def open_session(name: str, text: str, limits: SolverLimits, *, most_true: bool = False) -> SolverSession:
    """Load the SMT-LIB script `text` into the solver `name`.

    `most_true` hints to z3 that it should try true values first. Raises `UsageError` if the solver is not installed,
    and `GaveUp` after the deadline or beyond the budget.
    """
    if limits.budget is None:
        return _open(name, text, limits, most_true=most_true)
    limits.budget.spend(len(text))
    session = _open(name, text, limits, most_true=most_true)
    return _BudgetedSession(session, limits.budget, len(text) + STEPS_PER_CALL, limits.rlimit)


class _BudgetedSession:
    """A session that takes some steps from a budget for each call."""

    def __init__(self, session: SolverSession, budget: StepBudget, steps: int, rlimit: int) -> None:
        self._session = session
        self._budget = budget
        self._steps = steps
        self._rlimit = rlimit

    def find(self, also: Formula | None = None) -> SolverModel | None:
        self._budget.spend(self._steps)
        try:
            return self._session.find(also)
        except GaveUp:
            self._budget.spend(self._rlimit)
            raise

    def require(self, formula: Formula) -> None:
        self._session.require(formula)


def _open(name: str, text: str, limits: SolverLimits, *, most_true: bool) -> SolverSession:
    """Open a session. Each solver's library is imported only if it is used."""
    if name == DEFAULT:
        from momlint.solvers.with_z3 import Z3Session

        return Z3Session(text, limits, most_true=most_true)
    require_installed(name, "the solver")
    if name == "bitwuzla":
        from momlint.solvers.other_solvers import BitwuzlaSession

        return BitwuzlaSession(text, limits)
    from momlint.solvers.other_solvers import PysmtSession

    return PysmtSession(_PYSMT_NAMES.get(name, name), text, limits)
