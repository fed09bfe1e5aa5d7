"""Runs the example that opens the module of the routed analyser's stages."""

from momlint.rules.routed import stages
from tests.support.examples import context_arguments, run_example, topology_in


def test_the_example_of_the_stages_is_true() -> None:
    loaded, request = context_arguments(topology_in(stages), stages)
    run_example(stages, loaded=loaded, request=request)
