"""Runs SMT-LIB scripts on z3. z3 is slow to import, so it is imported on first use.

    >>> script = "(declare-const a Bool) (declare-const b Bool) (assert (=> a b))"
    >>> session = Z3Session(script, SolverLimits(rlimit=100_000))
    >>> session.find("a").true(["a", "b"])  # If a is true, both are.
    [0, 1]
    >>> session.find(Every(["a", No("b")])) is None
    True

`CoreSolver` computes unsatisfiable cores, and `optimum` finds a provably optimal model of a script with soft
assertions. `own_contexts` keeps the queries of one check apart from those of another. `before_deadline` interrupts a
call that has used up its CPU time.
"""

from __future__ import annotations

import os
import threading
import time
import weakref
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial
from typing import TYPE_CHECKING, Any, TypeVar

from momlint.base.errors import InternalError
from momlint.base.phrasing import phrase
from momlint.base.steps import add_steps
from momlint.solvers.sessions import SEED, Every, GaveUp, No, SolverLimits, Some

if TYPE_CHECKING:
    from momlint.solvers.sessions import Formula


#: The maximum number of Booleans cached between scripts.
MAX_SYMBOLS = 100_000

T = TypeVar("T")

_POLL_SECONDS = 0.05


class Z3Session:
    """A `momlint.solvers.sessions.SolverSession` backed by z3.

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
        """Return the term, declaration and negation of a Boolean.

        All three are raw z3 pointers.
        """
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


def optimum(text: str, names: list[str], limits: SolverLimits) -> list[str] | None:
    """Return the Booleans in `names` that are true in an optimal model of `text`, or None if it is unsatisfiable.

    Groups (``:id``) of ``assert-soft`` assertions are optimised lexicographically, in order of first appearance. Raises
    `momlint.solvers.sessions.GaveUp` if z3 cannot prove optimality within `limits`.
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
    """A `momlint.solvers.sessions.SolverModel`.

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


class SolverContext:
    """A `z3.Context`, with the `symbols` that its sessions have cached by name.

    z3 numbers the terms of a context, reuses the numbers, and orders its search by them. Its work on a query, and its
    model, therefore depend on the earlier queries in that context. A new context takes a few milliseconds and 17 MB, so
    the queries of one check share theirs.
    """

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


class _Call:
    """A running solver call that may use `seconds` of CPU time."""

    def __init__(self, seconds: float, interrupt: Callable[[], object]) -> None:
        self._cpu_deadline = time.process_time() + seconds
        self._elapsed_deadline = time.monotonic() + seconds
        self._interrupt = interrupt
        self.is_interrupted = False

    def interrupt_if_late(self) -> None:
        # Not every system shows the CPU time of another thread. Both of these clocks run at least as fast as it.
        if time.monotonic() >= self._elapsed_deadline and time.process_time() >= self._cpu_deadline:
            self.is_interrupted = True
            self._interrupt()


class _Watchdog:
    """The watching thread. It starts with the first call, and sleeps while there is none.

    z3's own timeout counts elapsed time, and a Python signal handler cannot run until z3 returns. One background thread
    therefore watches the calls of all other threads.
    """

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        """Forget the thread and its calls, which a forked child does not inherit."""
        self._lock = threading.Lock()
        self._has_calls = threading.Event()
        self._calls: dict[int, _Call] = {}
        self._thread: threading.Thread | None = None

    def watch(self, call: _Call) -> None:
        """Watch the call that the current thread is about to make."""
        with self._lock:
            self._calls[threading.get_ident()] = call
            if self._thread is None:
                self._thread = threading.Thread(target=self._run, name="momlint-watchdog", daemon=True)
                self._thread.start()
            if not self._has_calls.is_set():
                self._has_calls.set()

    def release(self) -> None:
        """Stop watching the current thread. No interrupt follows."""
        with self._lock:
            self._calls.pop(threading.get_ident(), None)

    def _run(self) -> None:
        while True:
            self._has_calls.wait()
            time.sleep(_POLL_SECONDS)
            with self._lock:
                # Keep no reference to a call, because z3 must not free a solver in this thread.
                for thread in self._calls:
                    self._calls[thread].interrupt_if_late()
                if not self._calls:
                    self._has_calls.clear()


_WATCHDOG = _Watchdog()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_WATCHDOG.reset)


def before_deadline(limits: SolverLimits, solve: Callable[[], T], interrupt: Callable[[], object]) -> T:
    """Return the result of `solve`. At the deadline, call `interrupt` from another thread and raise `GaveUp`."""
    seconds = limits.seconds_left()
    if seconds is None:
        return solve()
    call = _Call(seconds, interrupt)
    try:
        _WATCHDOG.watch(call)
        answer = solve()
    finally:
        _WATCHDOG.release()
    if call.is_interrupted:
        raise limits.timed_out()
    return answer
