"""Run SMT-LIB scripts on bitwuzla, which pysmt does not support."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Self

from momlint.analysers.solving.limits import SEED, SolverLimits
from momlint.analysers.solving.session import Every, No
from momlint.base.errors import InternalError

if TYPE_CHECKING:
    from momlint.analysers.solving.session import Formula


class BitwuzlaSession:
    """A `session.SolverSession` backed by bitwuzla, and the `SolverModel` of its latest result.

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
