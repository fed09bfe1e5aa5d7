"""Runs the examples that open the stages of the bridged analyser, and the modules on its main path."""

from __future__ import annotations

import importlib
import inspect
from types import ModuleType

import pytest

from momlint.prove.bridged.graph.copies import compute_outcome
from momlint.prove.bridged.graph.topic_classes import Classes
from momlint.rules.bridged import settings, stages
from momlint.rules.bridged.analyser import BridgedAnalyser
from momlint.rules.bridged.context import BridgedContext
from momlint.rules.bridged.deliveries.stage import check_deliveries
from momlint.rules.bridged.durability.stage import check_durability
from momlint.rules.bridged.failures.stage import check_failures
from momlint.rules.bridged.loops.advice import Adviser
from momlint.rules.bridged.loops.stage import check_loops
from tests.support.examples import context_arguments, run_example, topology_in

#: The pipeline imports these two on demand, or not at all.
_OTHERS = ("momlint.rules.bridged.specifications", "momlint.rules.bridged.stages")
_STAGES = (value for name, value in vars(stages).items() if name.startswith(("check_", "list_", "run_")))
MODULES = sorted({*(stage.__module__ for stage in _STAGES), *_OTHERS})
MAIN_PATH = (
    "momlint.model.bridged.network",
    "momlint.prove.bridged.graph.topic_classes",
    "momlint.prove.bridged.graph.copies",
    "momlint.prove.bridged.loops.search",
    "momlint.prove.bridged.loops.shards",
    "momlint.prove.bridged.deliveries.requirements",
    "momlint.prove.bridged.confirm",
    "momlint.solvers.bridged.flow",
    "momlint.rules.bridged.loops.findings",
)


def context_of(module: ModuleType) -> BridgedContext:
    """Return the context of the topology in a docstring."""
    topology = topology_in(module)
    topology.setdefault("routing", {"protocol": "relay"})
    return BridgedContext(*context_arguments(topology, BridgedAnalyser))


def earlier_results(context: BridgedContext) -> dict[str, object]:
    """Return the results that the later stages take, by the names of their arguments."""
    context.outcomes.find_faults()
    loops = check_loops(context)
    deliveries = check_deliveries(context)
    earlier = loops.conclusions + deliveries.conclusions + check_durability(context, loops, deliveries)
    failures = check_failures(context, loops, deliveries, earlier)
    return {"loops": loops, "deliveries": deliveries, "failures": failures, "earlier": earlier}


@pytest.mark.every_case
@pytest.mark.parametrize("name", MODULES, ids=lambda name: name.removeprefix("momlint.rules.bridged."))
def test_the_example_of_a_stage_is_true(name: str) -> None:
    module = importlib.import_module(name)
    context = context_of(module)
    # The pipeline follows the messages itself.
    results = {} if module is stages else earlier_results(context)
    run_example(module, context=context, **results)


def test_the_example_of_the_planned_streams_is_true() -> None:
    module = ModuleType(settings.__name__, inspect.getdoc(settings.check_planned_streams))
    context = context_of(module)
    run_example(
        module, check_planned_streams=settings.check_planned_streams, context=context, **earlier_results(context)
    )


@pytest.mark.every_case
@pytest.mark.parametrize("name", MAIN_PATH, ids=lambda name: name.removeprefix("momlint."))
def test_the_example_of_a_module_on_the_main_path_is_true(name: str) -> None:
    module = importlib.import_module(name)
    context = context_of(module)
    outcomes = context.outcomes
    if name.startswith("momlint.rules."):
        outcomes.find_faults()
    topic_class = next(iter(Classes(outcomes.net).of(0)))
    run_example(
        module,
        context=context,
        outcomes=outcomes,
        net=outcomes.net,
        topic_class=topic_class,
        outcome=compute_outcome(outcomes.net, topic_class),
        adviser=Adviser(context.loaded, outcomes),
    )
