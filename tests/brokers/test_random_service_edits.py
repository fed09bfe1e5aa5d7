"""Compare the findings with Spring Boot and a .NET host after one random edit of a service's settings.

`bench.accuracy.compare_edits` runs more seeds.
"""

from __future__ import annotations

from types import ModuleType

import pytest

from tests.brokers.edits import dotnet, spring
from tests.brokers.edits.client_comparison import ClientResult, breaks, client_results
from tests.brokers.edits.client_edits import working
from tests.brokers.edits.comparison import check, describe

pytestmark = pytest.mark.slow
#: One deployment for each broker, and one for each kind of host.
UNEDITED = ("kafka-options", "rabbitmq-profile", "web-environment", "worker-environment")


@pytest.mark.parametrize(
    ("product", "oracle", "seeds"),
    [("spring", spring, range(4)), ("dotnet", dotnet, range(6, 10))],
    ids=["spring", "dotnet"],
)
def test_an_edit_gives_no_false_error(product: str, oracle: ModuleType, seeds: range) -> None:
    unedited = [deployment for deployment in working(product) if deployment.base in UNEDITED]
    deployments = [*unedited, *map(oracle.deployment, seeds)]
    observations = list(oracle.observe(deployments))
    for deployment, observation in zip(deployments, observations, strict=True):
        report = check(deployment)
        description = describe(deployment, observation, report)
        if deployment in unedited:
            assert not breaks(observation), description
        assert ClientResult.FALSE_ERROR not in client_results(report, observation), description
    assert {breaks(observation) for observation in observations[len(unedited) :]} == {True, False}
