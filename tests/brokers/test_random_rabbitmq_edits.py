"""momlint's verdict agrees with real RabbitMQ nodes on working deployments, and on a sample of their random edits."""

import pytest

from momlint import Status
from tests.brokers.edits import rabbitmq
from tests.brokers.edits.comparison import FAULTS, alarms, check, classify, describe

pytestmark = pytest.mark.slow

UNEDITED = rabbitmq.unedited()
#: Each edit of rabbitmq.conf, the plugins or a mount boots another node, so the sample has only two.
SEEDS = [4, 6, 11, 15, 17, 20, 46, 47, 57, 82]
EDITED = [rabbitmq.deployment(seed) for seed in SEEDS]


@pytest.fixture(scope="module")
def observations():
    deployments = UNEDITED + EDITED
    seeds = [deployment.seed for deployment in deployments]
    return dict(zip(seeds, rabbitmq.observe(deployments, patience=3), strict=True))


@pytest.mark.parametrize("deployment", UNEDITED, ids=lambda deployment: deployment.base)
@pytest.mark.sample(2)
def test_an_unedited_deployment_works_and_is_proved(deployment, observations):
    observation, report = observations[deployment.seed], check(deployment)
    description = describe(deployment, observation, report)
    assert all(delivery.has_arrived for delivery in observation.deliveries), description
    assert report.verdict.status is Status.PROVED, description
    assert not alarms(report), description


@pytest.mark.parametrize("deployment", EDITED, ids=lambda deployment: str(deployment.seed))
def test_an_edit_gives_no_false_alarm_and_no_false_proof(deployment, observations):
    observation, report = observations[deployment.seed], check(deployment)
    assert classify(report, observation) not in FAULTS, describe(deployment, observation, report)


def test_the_sample_has_edits_that_lose_messages_and_edits_that_do_not(observations):
    outcomes = {any(delivery.is_lost for delivery in observations[seed].deliveries) for seed in SEEDS}
    assert outcomes == {True, False}
