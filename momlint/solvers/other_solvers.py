"""Runs SMT-LIB scripts on solvers other than z3: through pysmt, or directly on bitwuzla, which pysmt lacks."""

from __future__ import annotations

import io
import math
import time
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Self

from momlint.base.errors import InternalError
from momlint.solvers.sessions import SEED, Every, No, SolverLimits

if TYPE_CHECKING:
    from momlint.solvers.sessions import Formula


#: pysmt's logic for each logic of a script that has more than Booleans.
_LOGICS = {"QF_BV": "QF_BV", "QF_IDL": "QF_LIA"}


class BitwuzlaSession:
    """A `sessions.SolverSession` backed by bitwuzla, and the `SolverModel` of its latest result.

    Only the time limit applies, because bitwuzla has no machine-independent resource limit.
    """

    def __init__(self, text: str, limits: SolverLimits) -> None:
        import bitwuzla

        self._library = bitwuzla
        self._limits = limits
        self._terms = bitwuzla.TermManager()
        options = bitwuzla.Options()
        options.set(bitwuzla.Option.PRODUCE_MODELS, True)  # noqa: FBT003
        options.set(bitwuzla.Option.SEED, SEED)
        # Keep the parser alive for as long as the solver it creates.
        self._parser = bitwuzla.Parser(self._terms, options)
        try:
            self._parser.parse(text, True, False)  # noqa: FBT003
        except bitwuzla.BitwuzlaException as problem:
            raise InternalError(f"bitwuzla cannot parse momlint's query: {problem}; please report it") from problem
        self._solver = self._parser.bitwuzla()
        self._symbols = {term.symbol(): term for term in self._parser.get_declared_funs()}
        self._pushed = False

    def find(self, also: Formula | None = None) -> Self | None:
        """Return a solution under an optional extra assumption, or None if there is none. May raise `GaveUp`."""
        self._drop()
        if also is not None:
            # Keep the assumption until the caller has read the model.
            self._solver.push(1)
            self._pushed = True
            self._solver.assert_formula(self._term(also))
        if self._limits.seconds_left() is not None:
            self._solver.configure_terminator(self._limits.is_over)
        answer = self._solver.check_sat()
        if answer == self._library.Result.SAT:
            return self
        if answer == self._library.Result.UNSAT:
            return None
        self._limits.seconds_left()  # raises if the deadline has passed
        raise self._limits.exhausted()

    def require(self, formula: Formula) -> None:
        """Assert the formula for all later queries."""
        self._drop()
        self._solver.assert_formula(self._term(formula))

    def true(self, names: Sequence[str]) -> list[int]:
        """Return the ascending indices of the Booleans in `names` that are true."""
        value, symbols = self._solver.get_value, self._symbols
        return [index for index, name in enumerate(names) if value(symbols[name]).value()]

    def _drop(self) -> None:
        """Remove the extra assumption of the previous `find`, if it had one."""
        if self._pushed:
            self._solver.pop(1)
            self._pushed = False

    def _term(self, formula: Formula) -> Any:
        if isinstance(formula, str):
            return self._symbols[formula]
        kind = self._library.Kind
        if isinstance(formula, No):
            return self._terms.mk_term(kind.NOT, [self._term(formula.part)])
        parts = [self._term(part) for part in formula.parts]
        if not parts:
            return self._terms.mk_true() if isinstance(formula, Every) else self._terms.mk_false()
        if len(parts) == 1:
            return parts[0]
        return self._terms.mk_term(kind.AND if isinstance(formula, Every) else kind.OR, parts)


def installed() -> tuple[str, ...]:
    """Return pysmt's names of the installed solvers."""
    from pysmt.environment import Environment

    return tuple(sorted(Environment().factory.all_solvers()))


class PysmtSession:
    """A `sessions.SolverSession` on the pysmt solver `name`, and the `SolverModel` of its last result.

    pysmt has no general way to stop a solver. The deadline is checked between calls. cvc5 receives both limits. Its
    timer counts elapsed time, so a call that the timer stops is repeated while CPU time is left.
    """

    def __init__(self, name: str, text: str, limits: SolverLimits) -> None:
        from pysmt.environment import Environment
        from pysmt.exceptions import PysmtSyntaxError
        from pysmt.smtlib.parser import SmtLibParser

        self._limits = limits
        #: The elapsed seconds that cvc5 allows each call.
        self._timer = limits.seconds_left()
        environment = Environment()
        self._manager = environment.formula_manager
        options: dict[str, Any] = {}
        if name == "cvc5":
            options["rlimit-per"] = limits.rlimit
            if self._timer is not None:
                options["tlimit-per"] = math.ceil(self._timer * 1000)
        try:
            script = SmtLibParser(environment).get_script(io.StringIO(text))
        except PysmtSyntaxError as problem:
            raise InternalError(f"pysmt cannot parse momlint's query: {problem}; please report it") from problem
        self._solver = environment.factory.Solver(
            name=name,
            logic=next((logic for stated, logic in _LOGICS.items() if f"(set-logic {stated})" in text), "QF_UF"),
            random_seed=SEED,
            incremental=True,
            generate_models=True,
            solver_options=options,
        )
        for command in script.filter_by_command_name("assert"):
            self._solver.add_assertion(command.args[0])
        self._pushed = False

    def find(self, also: Formula | None = None) -> Self | None:
        """Return a solution under an optional extra assumption, or None if there is none. May raise `GaveUp`."""
        from pysmt.exceptions import SolverReturnedUnknownResultError

        self._drop()
        if also is not None:
            # Keep the assumption until the caller has read the model.
            self._solver.push()
            self._pushed = True
            self._solver.add_assertion(self._formula(also))
        while True:
            self._limits.seconds_left()  # raises if the deadline has passed
            started = time.monotonic()
            try:
                return self if self._solver.solve() else None
            except SolverReturnedUnknownResultError as unknown:
                if self._timer is None or time.monotonic() - started < self._timer:
                    raise self._limits.exhausted() from unknown

    def require(self, formula: Formula) -> None:
        """Assert the formula for all later queries."""
        self._drop()
        self._solver.add_assertion(self._formula(formula))

    def true(self, names: Sequence[str]) -> list[int]:
        """Return the ascending indices of the Booleans in `names` that are true."""
        value, symbol = self._solver.get_py_value, self._manager.get_symbol
        return [index for index, name in enumerate(names) if value(symbol(name))]

    def _drop(self) -> None:
        """Remove the extra assumption of the previous `find`, if it had one."""
        if self._pushed:
            self._solver.pop()
            self._pushed = False

    def _formula(self, formula: Formula) -> Any:
        if isinstance(formula, str):
            return self._manager.get_symbol(formula)
        if isinstance(formula, No):
            return self._manager.Not(self._formula(formula.part))
        parts = [self._formula(part) for part in formula.parts]
        return self._manager.And(parts) if isinstance(formula, Every) else self._manager.Or(parts)
