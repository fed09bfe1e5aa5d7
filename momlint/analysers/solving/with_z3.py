"""Run SMT-LIB scripts on z3. z3 is slow to import, so it is imported on first use."""

from __future__ import annotations

import weakref
from collections.abc import Callable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any

from momlint.analysers.solving.contexts import SolverContext, context_for, load_script
from momlint.analysers.solving.limits import SEED, GaveUp, SolverLimits
from momlint.analysers.solving.session import Every, No, Some
from momlint.analysers.solving.watchdog import before_deadline
from momlint.base.phrasing import phrase
from momlint.base.steps import add_steps

if TYPE_CHECKING:
    from momlint.analysers.solving.session import Formula


#: The maximum number of Booleans cached between scripts.
MAX_SYMBOLS = 100_000


class _Symbols:
    """A cache from each Boolean's name to raw z3 pointers: (term, declaration, negation).

    Scripts reuse the same names, so each symbol is created once per context.
    """

    def __init__(self, context: Any) -> None:
        self.context = context
        self.known: dict[str, tuple[Any, Any, Any]] = {}
        self._kept: list[Any] = []  # Holding a term keeps its declaration alive.

    def make(self, name: str) -> tuple[Any, Any, Any]:
        import z3

        term = z3.Bool(name, self.context)
        negation = z3.Not(term)
        self._kept += (term, negation)
        pointers = term.ast, z3.Z3_get_app_decl(self.context.ref(), term.ast), negation.ast
        self.known[name] = pointers
        return pointers


def _refresh_symbols(context: SolverContext) -> None:
    """Give a context an empty symbol cache, if it has none or its own is too large."""
    if context.symbols is None or len(context.symbols.known) > MAX_SYMBOLS:
        context.symbols = _Symbols(context.z3)


class Z3Session:
    """A `momlint.analysers.solving.session.SolverSession` backed by z3.

    With `most_true`, z3 tries true values first, so models that are sets of brokers come largest first.

    Badly broken routing tables have thousands of models. z3's `model[…]`, `Or` and `Not` create a Python object for
    every symbol, so this class caches symbols and uses z3's low-level `Z3_` functions.
    """

    def __init__(self, text: str, limits: SolverLimits, *, most_true: bool = False) -> None:
        import z3

        self._z3 = z3
        self._limits = limits
        context = context_for("sessions")
        self._ctx = context.z3
        _refresh_symbols(context)
        self._symbols: _Symbols = context.symbols
        self._true = z3.BoolVal(True, self._ctx)
        self._truth = self._true.ast.value
        settings: dict[str, int | str] = {"random_seed": SEED, "rlimit": limits.rlimit}
        if "(set-logic QF_IDL)" in text:
            # The solver for sparse difference logic is several times faster on paths than z3's own choice.
            self._solver = z3.SimpleSolver(ctx=self._ctx)
            settings |= {"auto_config": False, "arith.solver": 1, "relevancy": 0}
        else:
            # `z3.SolverFor` would also create z3's main context.
            logic = z3.to_symbol("QF_FD", self._ctx)
            self._solver = z3.Solver(z3.Z3_mk_solver_for_logic(self._ctx.ref(), logic), self._ctx)
        if most_true:
            settings["phase"] = "always_true"
        self._solver.set(**settings)
        load_script(self._solver, text)
        #: The latest solution, as long as the caller holds it.
        self._latest: Callable[[], Z3Model | None] = lambda: None

    def find(self, also: Formula | None = None) -> Z3Model | None:
        """Return a solution under an optional extra assumption, or None if there is none. May raise `GaveUp`."""
        self._keep_latest()
        if also is None:
            return self._find()
        literals = _literals(also)
        if literals is not None:
            # Use assumptions, because a push and pop costs more than solving.
            return self._find([self._literal(literal) for literal in literals])
        self._solver.push()
        try:
            self.require(also)
            solution = self._find()
            self._keep_latest()
            return solution
        finally:
            self._solver.pop()

    def require(self, formula: Formula) -> None:
        """Assert the formula for all later queries."""
        self._keep_latest()
        new_terms: list[Any] = []
        context = self._ctx.ref()
        term = self._term(formula, new_terms)
        self._z3.Z3_solver_assert(context, self._solver.solver, term)
        for new_term in new_terms:
            self._z3.Z3_dec_ref(context, new_term)

    def _keep_latest(self) -> None:
        """Read the latest solution before the solver changes, if the caller may still use it."""
        if (latest := self._latest()) is not None:
            latest.read()

    def symbol(self, name: str) -> tuple[Any, Any, Any]:
        """Return the term, declaration and negation of a Boolean."""
        return self._symbols.known.get(name) or self._symbols.make(name)

    def true(self, model: Any, names: Sequence[str]) -> list[int]:
        """Return the indices of the Booleans in `names` that are true in a z3 model."""
        symbol, interpretation, truth = self.symbol, self._z3.Z3_model_get_const_interp, self._truth
        context, indices = self._ctx.ref(), []
        for index, name in enumerate(names):
            value = interpretation(context, model.model, symbol(name)[1])
            # Treat an unassigned symbol as false. z3 interns terms, so comparing pointers is enough.
            if value and value.value == truth:
                indices.append(index)
        return indices

    def _literal(self, literal: str | No) -> Any:
        """Return the raw z3 pointer of a symbol or its negation."""
        return self.symbol(literal)[0] if isinstance(literal, str) else self.symbol(str(literal.part))[2]

    def _find(self, assumed: Sequence[Any] = ()) -> Z3Model | None:
        add_steps(200)  # Its resource limit ends a long call.
        array = (self._z3.Ast * len(assumed))(*assumed)
        handles = self._ctx.ref(), self._solver.solver
        # `Solver.check` looks up the sort of each literal again.
        check = partial(self._z3.Z3_solver_check_assumptions, *handles, len(assumed), array)
        answer = before_deadline(self._limits, check, partial(self._z3.Z3_solver_interrupt, *handles))
        if answer == self._z3.Z3_L_TRUE:
            solution = Z3Model(self, self._solver.model)
            self._latest = weakref.ref(solution)
            return solution
        if answer == self._z3.Z3_L_FALSE:
            return None
        reason = self._solver.reason_unknown()
        if not any(word in reason for word in ("cancel", "resource")):
            raise GaveUp(phrase("z3-gave-up", why=reason))
        raise self._limits.exhausted()

    def _term(self, formula: Formula, new_terms: list[Any]) -> Any:
        """Convert a formula to a raw z3 term. The caller must release the terms appended to `new_terms`."""
        if isinstance(formula, str):
            return self.symbol(formula)[0]
        context = self._ctx.ref()
        if isinstance(formula, No):
            if isinstance(formula.part, str):
                return self.symbol(formula.part)[2]
            term = self._z3.Z3_mk_not(context, self._term(formula.part, new_terms))
        else:
            terms = [self._term(part, new_terms) for part in formula.parts]
            array = (self._z3.Ast * len(terms))(*terms)
            make = self._z3.Z3_mk_and if isinstance(formula, Every) else self._z3.Z3_mk_or
            term = make(context, len(terms), array)
        self._z3.Z3_inc_ref(context, term)
        new_terms.append(term)
        return term


def _literals(formula: Formula) -> list[str | No] | None:
    """Return the literals of a conjunction of literals, or None for any other formula."""
    if isinstance(formula, str):
        return [formula]
    if isinstance(formula, No):
        if isinstance(formula.part, str):
            return [formula]
        if isinstance(formula.part, Some) and all(isinstance(part, str) for part in formula.part.parts):
            return [No(part) for part in formula.part.parts]
    elif isinstance(formula, Every):
        parts = [_literals(part) for part in formula.parts]
        if all(part is not None for part in parts):
            return [literal for part in parts for literal in part or ()]
    return None


class Z3Model:
    """A `momlint.analysers.solving.session.SolverModel`.

    It reads z3's model on demand, which can take longer than solving.
    """

    def __init__(self, session: Z3Session, read: Callable[[], Any]) -> None:
        self._session = session
        self._read = read
        self._model: Any = None

    def read(self) -> Any:
        """Return z3's model."""
        if self._model is None:
            self._model = self._read()
        return self._model

    def true(self, names: Sequence[str]) -> list[int]:
        """Return the ascending indices of the Booleans in `names` that are true."""
        return self._session.true(self.read(), names)
