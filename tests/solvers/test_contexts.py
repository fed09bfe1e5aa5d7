"""Test that z3 does the same work on a file, whichever files the process has checked before."""

from __future__ import annotations

import json
import weakref
from pathlib import Path

import pytest

from momlint.checking import Options
from momlint.solvers.choose import open_session
from momlint.solvers.sessions import SolverLimits
from momlint.solvers.with_z3 import Z3Session, context_for, own_contexts
from tests.run.workers.estates import bridged_estate, routed_estate
from tests.run.workers.reports import rendered
from tests.support.checking import lint_files
from tests.support.paths import CHECKOUT


@pytest.fixture
def work(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """Return a list that receives the resource units of each call of z3. A limit compares them with `rlimit`."""
    units: list[int] = []
    find = Z3Session._find

    def spent(session: Z3Session) -> int:
        return dict(iter(session._solver.statistics())).get("rlimit count", 0)

    def counted_find(session: Z3Session, *arguments):
        before = spent(session)
        try:
            return find(session, *arguments)
        finally:
            units.append(spent(session) - before)

    monkeypatch.setattr(Z3Session, "_find", counted_find)
    return units


@pytest.mark.slow
def test_the_order_of_files_changes_neither_their_json_nor_the_work_of_z3(work: list[int], tmp_path: Path) -> None:
    files = [CHECKOUT / "examples/first/topology.yaml", CHECKOUT / "examples/topologies/relayed/plant.yaml"]
    for has_mistake in (False, True):
        for text in (routed_estate(3, has_mistake=has_mistake), bridged_estate(3, 2, has_mistake=has_mistake)):
            files.append(tmp_path / f"{len(files)}.mom.yaml")
            files[-1].write_text(text)

    def outcome(file: Path) -> tuple[object, list[int]]:
        work.clear()
        report = lint_files([str(file)], Options())
        return json.loads(rendered(report, ("json",))["json"]), list(work)

    forwards = {file: outcome(file) for file in files}
    assert all(units for _, units in list(forwards.values())[:6])
    for file in reversed(files):
        assert outcome(file) == forwards[file], file


def test_a_block_shares_one_context_and_then_frees_it() -> None:
    outside = context_for("sessions")
    with own_contexts():
        inside = weakref.ref(context_for("sessions").z3)
        assert open_session("z3", "(declare-const a Bool)(assert a)", SolverLimits(1000)).find("a") is not None
        assert context_for("sessions").z3 is inside()
        assert inside() is not outside.z3
    assert inside() is None
    assert context_for("sessions") is outside
