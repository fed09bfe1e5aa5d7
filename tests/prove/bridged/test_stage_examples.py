"""Runs the example that opens the module of each stage of the bridged analyser."""

from __future__ import annotations

import importlib

import pytest

from momlint.rules.bridged import stages
from momlint.rules.bridged.analyser import BridgedAnalyser
from momlint.rules.bridged.context import BridgedContext
from momlint.rules.bridged.deliveries.stage import check_deliveries
from momlint.rules.bridged.durability.stage import check_durability
from momlint.rules.bridged.failures.stage import check_failures
from momlint.rules.bridged.loops.stage import check_loops
from tests.support.examples import context_arguments, run_example, topology_in

#: The pipeline imports these two on demand, or not at all.
_OTHERS = ("momlint.rules.bridged.specifications", "momlint.rules.bridged.stages")
_STAGES = (value for name, value in vars(stages).items() if name.startswith(("check_", "list_", "run_")))
MODULES = sorted({*(stage.__module__ for stage in _STAGES), *_OTHERS})


def earlier_results(context: BridgedContext) -> dict[str, object]:
    """Return the results that the later stages take, by the names of their arguments."""
    context.outcomes.find_faults()
    loops = check_loops(context)
    deliveries = check_deliveries(context)
    earlier = loops.conclusions + deliveries.conclusions + check_durability(context, loops, deliveries)
    failures = check_failures(context, loops, deliveries, earlier)
    return {"loops": loops, "deliveries": deliveries, "failures": failures, "earlier": earlier}


@pytest.mark.every_case
@pytest.mark.parametrize("name", MODULES, ids=lambda name: name.rpartition(".")[2])
def test_the_example_of_a_stage_is_true(name: str) -> None:
    module = importlib.import_module(name)
    topology = topology_in(module)
    topology.setdefault("routing", {"protocol": "relay"})
    context = BridgedContext(*context_arguments(topology, BridgedAnalyser))
    # The pipeline follows the messages itself.
    results = {} if module is stages else earlier_results(context)
    run_example(module, context=context, **results)
