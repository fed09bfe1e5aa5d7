"""Compare the findings with Spring Boot and a .NET host after one random edit of a service's settings.

`scripts/compare_edits.py` runs more seeds.
"""

from __future__ import annotations

from types import ModuleType

import pytest

from tests.brokers.edits import dotnet, spring
from tests.brokers.edits.client_comparison import ClientResult, breaks, client_results
from tests.brokers.edits.client_edits import working
from tests.brokers.edits.comparison import check, describe
from tests.support.budget import ALL

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("product", "oracle", "seeds"),
    [("spring", spring, range(4)), ("dotnet", dotnet, range(6, 10))],
    ids=["spring", "dotnet"],
)
def test_an_edit_gives_no_false_error(product: str, oracle: ModuleType, seeds: range) -> None:
    # The sample has one deployment for each broker, or for each kind of host.
    unedited = working(product) if ALL else working(product)[::2]
    deployments = [*unedited, *map(oracle.deployment, seeds)]
    observations = list(oracle.observe(deployments))
    for deployment, observation in zip(deployments, observations, strict=True):
        report = check(deployment)
        description = describe(deployment, observation, report)
        if deployment in unedited:
            assert not breaks(observation), description
        assert ClientResult.FALSE_ERROR not in client_results(report, observation), description
    assert {breaks(observation) for observation in observations[len(unedited) :]} == {True, False}
