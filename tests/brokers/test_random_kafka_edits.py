"""Compare the verdict with real Kafka servers and clients after one random edit of any setting.

`bench.accuracy.compare_edits` runs more seeds.
"""

from __future__ import annotations

import subprocess
from contextlib import ExitStack
from pathlib import Path

import pytest

from momlint import Status
from tests.brokers.edits import kafka
from tests.brokers.edits.comparison import FAULTS, check, classify, describe, exits_with_1
from tests.brokers.edits.compose import services_of
from tests.brokers.edits.namespaces import Sandbox
from tests.brokers.edits.records import Deployment
from tests.brokers.kafka import compose_file
from tests.support.budget import seeds

pytestmark = pytest.mark.slow

WORKING = kafka.working()
#: These seeds have one Kafka 4 server, which costs least. They break a start, a login and an advertised address.
SEEDS = (0, 29, 56)
#: How much longer the second observation of a disagreement waits for progress.
PATIENCE = 5

bases = pytest.mark.parametrize("deployment", WORKING, ids=lambda deployment: deployment.base)


@bases
def test_an_unedited_deployment_is_proved(deployment: Deployment) -> None:
    report = check(deployment)
    assert report.verdict.status is Status.PROVED, report.findings


@pytest.mark.parametrize(
    "deployment",
    [
        pytest.param(case, id=case.base, marks=() if case.base == "anonymous" else pytest.mark.release)
        for case in WORKING
    ],
)
def test_an_unedited_deployment_delivers(deployment: Deployment) -> None:
    (observation,) = kafka.observe([deployment], 10 * PATIENCE)
    assert observation.outcome == "nothing fails", observation.log


@pytest.mark.parametrize("seed", sorted({*seeds(1), *SEEDS}))
def test_an_edit_gives_no_false_alarm_and_no_false_proof(seed: int) -> None:
    deployment = kafka.deployment(seed)
    report = check(deployment)
    (observation,) = kafka.observe([deployment])
    if classify(report, observation) in FAULTS:
        (observation,) = kafka.observe([deployment], PATIENCE)
    description = describe(deployment, observation, report)
    assert classify(report, observation) not in FAULTS, description
    assert observation.failed or not exits_with_1(report), description


def test_a_container_knows_only_its_own_network_and_files(tmp_path: Path) -> None:
    services = {name: {"image": "shell:1"} for name in ("left", "right", "apart")}
    services["apart"]["network_mode"] = "none"
    with ExitStack() as stack:
        sandbox = Sandbox(services_of(compose_file(services)), [], tmp_path, stack)

        def output(service: str, script: str) -> list[str]:
            process = sandbox.start(service, ["/bin/sh", "-c", script], stdout=subprocess.PIPE)
            return process.communicate()[0].split()

        sandbox.write("left", {"/tmp/note": "text"})
        assert (output("left", "ls /tmp"), output("right", "ls /tmp")) == (["note"], [])
        assert output("left", "getent hosts right")[0] == "172.18.0.4"
        assert output("left", "getent hosts apart") == []
        # The only route leads to 172.18.0.0, which the kernel prints with its bytes reversed.
        assert output("left", "cut -f 2 /proc/net/route") == ["Destination", "000012AC"]
