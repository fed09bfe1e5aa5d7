"""Tests that the deadline of a z3 call counts CPU time."""

import time
from itertools import combinations

import pytest

from momlint.base.clock import cpu_seconds
from momlint.solvers.choose import open_session
from momlint.solvers.sessions import GaveUp, SolverLimits
from momlint.solvers.with_z3 import CoreSolver, before_deadline, optimum
from tests.support.timing import scaled

EASY = "(declare-const a Bool)(assert a)"
SOLVERS = {
    "session": lambda script, limits: open_session("z3", script, limits).find() is not None,
    "core": lambda script, limits: CoreSolver(script, limits).core([]) is None,
    "optimum": lambda script, limits: optimum(script, [], limits) is not None,
}


def pigeonhole(holes: int) -> str:
    """Return an unsatisfiable script that takes exponential time: one more pigeon than holes."""
    seats = [[f"p{pigeon}h{hole}" for hole in range(holes)] for pigeon in range(holes + 1)]
    lines = [f"(declare-const {seat} Bool)" for row in seats for seat in row]
    lines += [f"(assert (or {' '.join(row)}))" for row in seats]
    for column in zip(*seats, strict=True):
        lines += [f"(assert (not (and {first} {second})))" for first, second in combinations(column, 2)]
    return "\n".join(lines)


def limits_of(seconds: float) -> SolverLimits:
    return SolverLimits(2**32 - 1, cpu_seconds() + seconds, seconds)


@pytest.mark.parametrize("kind", SOLVERS)
@pytest.mark.slow
def test_a_long_call_is_interrupted_and_the_next_one_works(kind):
    script, seconds = pigeonhole(16), scaled(0.2)
    assert SOLVERS[kind](EASY, limits_of(60))
    started = cpu_seconds()
    with pytest.raises(GaveUp, match=f"no answer within {seconds:g} s"):
        SOLVERS[kind](script, limits_of(seconds))
    assert cpu_seconds() - started < 20 * seconds
    assert SOLVERS[kind](EASY, limits_of(60))


def test_time_without_the_cpu_does_not_count():
    interrupts = []
    assert before_deadline(limits_of(0.1), lambda: time.sleep(0.3) or "done", lambda: interrupts.append(1)) == "done"
    assert interrupts == []
