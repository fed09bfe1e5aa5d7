"""Compare the verdict with real Mosquitto and NATS brokers after one random edit of any setting.

`bench.accuracy.compare_edits` runs more seeds.
"""

from __future__ import annotations

from contextlib import ExitStack
from pathlib import Path
from types import ModuleType

import pytest

from momlint import Assumption, Report, RequirementState, State, Status, Verdict
from tests.brokers.edits import mosquitto, nats
from tests.brokers.edits.comparison import FAULTS, Result, check, classify, describe
from tests.brokers.edits.compose import services_of
from tests.brokers.edits.containers import PUBLIC, Container, Network, listens
from tests.brokers.edits.records import Delivery, Deployment, Observation, append_record, read_records

SEEDS = range(12)
#: How much longer the second observation of a disagreement waits for a message.
PATIENCE = 5

products = pytest.mark.parametrize("product", [mosquitto, nats], ids=["mosquitto", "nats"])


@pytest.mark.slow
@products
def test_the_unedited_deployments_work_and_are_proved(product: ModuleType) -> None:
    deployments = product.working()
    for deployment, observation in zip(deployments, product.observe(deployments, 10 * PATIENCE), strict=True):
        report = check(deployment)
        confirmed = observation
        if classify(report, observation) is not Result.AGREED_ARRIVED:
            # As for the edits, a disagreement counts if a second observation, without other brokers, repeats it.
            (confirmed,) = product.observe([deployment], 10 * PATIENCE)
        description = describe(deployment, confirmed, report)
        assert classify(report, confirmed) is Result.AGREED_ARRIVED, description
        # An MQTT 5 bridge of Mosquitto 2.0 works, but keeps no session during an outage.
        loses_session = any(finding.code == "MOM831" for finding in report.findings)
        assert report.verdict.status is (Status.NOT_PROVED if loses_session else Status.PROVED), description


@pytest.mark.slow
@products
def test_no_edit_gives_a_false_alarm_or_a_false_proof(product: ModuleType) -> None:
    deployments = [product.deployment(seed) for seed in SEEDS]
    faults = []
    for deployment, observation in zip(deployments, product.observe(deployments), strict=True):
        report = check(deployment)
        if classify(report, observation) in FAULTS:
            (confirmed,) = product.observe([deployment], PATIENCE)
            if (result := classify(report, confirmed)) in FAULTS:
                faults.append(f"{result}: {describe(deployment, confirmed, report)}")
    assert not faults, "\n".join(faults)


@pytest.mark.parametrize(
    ("status", "state", "has_arrived", "failed", "result"),
    [
        (Status.PROVED, State.HOLDS, True, (), Result.AGREED_ARRIVED),
        (Status.FAILED, State.FAILS, False, ("login",), Result.AGREED_LOST),
        (Status.FAILED, State.FAILS, True, ("login",), Result.FALSE_ALARM),
        (Status.PROVED, State.HOLDS, False, ("login",), Result.ASSUMED),
        (Status.PROVED, State.HOLDS, False, ("start",), Result.FALSE_PROOF),
        (Status.FAILED, State.HOLDS, False, ("start",), Result.FALSE_PROOF),
        (Status.INCOMPLETE, State.DEPENDS_ON_GAP, True, (), Result.OPEN_ARRIVED),
        (Status.NOT_PROVED, State.DOUBTED, False, ("start",), Result.OPEN_LOST),
    ],
)
def test_only_the_condition_that_failed_excuses_a_false_proof(
    status: Status, state: State, has_arrived: bool, failed: tuple[str, ...], result: Result
) -> None:
    verdict = Verdict(status, (), (RequirementState("t", "topology.yaml", 4, state),), (Assumption("login", 1),))
    observation = Observation((Delivery("t", "edge", "hub", has_arrived),), {}, failed)
    assert classify(Report(verdict=verdict), observation) is result


def test_a_later_record_replaces_the_one_with_its_seed(tmp_path: Path) -> None:
    deployment = Deployment(3, "star", "no edit", {"hub.conf": "listener 1883\n"})
    records = tmp_path / "records.jsonl"
    for has_arrived in (False, True):
        observation = Observation((Delivery("t", "edge", "hub", has_arrived),), {"hub": True})
        append_record(records, deployment, observation)
    assert list(read_records(records)) == [(deployment, observation)]


def test_an_edit_cannot_lead_a_broker_out_of_its_container(tmp_path: Path) -> None:
    spokes = next(deployment for deployment in nats.working() if deployment.base == "spokes")
    centre, mill, dock = services = services_of(spokes.files)
    with ExitStack() as stack:
        network = Network(services, stack)
        assert network.resolve(mill, "centre", 7422) == network.port(centre.name, 7422)
        closed = network.resolve(mill, "cemtre", 7422)
        assert network.resolve(mill, "dock", 7422) == closed != network.port(dock.name, 7422)
        assert not listens(PUBLIC, closed)
        assert Container(mill, network, tmp_path).path("../../passwd") == tmp_path / "mill" / "passwd"
