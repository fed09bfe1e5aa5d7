"""Runs the examples that open the modules on the path from a routed topology to z3 and back."""

from types import ModuleType

import numpy as np
import pytest

from momlint.model.routed.queries import RoutingQuery
from momlint.prove.routed import confirm
from momlint.prove.routed.graph import engine
from momlint.prove.routed.next_hops.build import build_overlay
from momlint.rules.routed import deliveries, stages
from momlint.rules.routed.context import CheckContext
from momlint.solvers import with_z3
from momlint.solvers.choose import open_session
from momlint.solvers.routed import scripts
from momlint.solvers.sessions import SolverLimits
from tests.support.examples import context_arguments, run_example, topology_in


@pytest.mark.parametrize("module", [engine, confirm, scripts, deliveries], ids=lambda module: module.__name__)
def test_the_example_of_a_module_is_true(module: ModuleType) -> None:
    loaded, _ = context_arguments(topology_in(module), stages)
    assert loaded.topology is not None
    overlay = build_overlay(loaded.topology)
    run_example(
        module,
        overlay=overlay,
        query=RoutingQuery(
            "arrive", overlay.pair_source, overlay.pair_dest, np.arange(overlay.colours, dtype=np.int32)
        ),
        context=CheckContext(loaded.topology, overlay, confirm.QueryRunner()),
        open_session=open_session,
        limits=SolverLimits(rlimit=100_000),
    )


def test_the_example_of_z3_is_true() -> None:
    run_example(with_z3, SolverLimits=SolverLimits)
