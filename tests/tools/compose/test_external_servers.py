"""The check of NATS and RabbitMQ files counts an external cluster as one broker, so none of its servers can fail."""

from pathlib import Path

import pytest

from momlint.findings.verdict import Status
from tests.deployments.designs.round_trip import COMPARED, check
from tests.tools.compose.designs import render, with_external_cluster

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("product", ["nats", "rabbitmq"])]


@pytest.mark.parametrize(
    ("failures", "item"),
    [
        ("groups: {power: [lake-a, core-a]}\nfailures: {tolerate: {groups: 1}}", "core-a"),
        ("failures: {scenarios: {repair: [core-a]}}", "core-a"),
        ("failures: {colours: {repair: [core-a]}}", "core-a"),
        ('failures: {scenarios: {repair: ["*-a"]}}', '"*-a"'),
        ("groups: {power: [{site: core}]}\nfailures: {tolerate: {groups: 1}, unprotected: [core]}", "{site: core}"),
    ],
    ids=["group", "scenario", "colour", "pattern", "site"],
)
def test_the_failure_of_an_external_server_is_refused_at_its_item(run, product, failures, item):
    ran = render(run, with_external_cluster(product, failures))
    assert ran.code == 1
    assert "cannot check the files against the loss of `core-a`, because `core` is external" in ran.out
    assert f"topology.yaml:10:{failures.index(item) + 1}\n" in ran.out
    assert "The design is proved, but 1 key cannot be written." in ran.out
    assert not Path("deploy").exists()


@pytest.mark.parametrize(
    "failures",
    [
        "groups: {power: [core]}\nfailures: {tolerate: {groups: 1}, unprotected: [core]}",
        "groups: {power: [lake-a]}\nfailures: {tolerate: {groups: 1}}",
    ],
    ids=["whole cluster", "written server"],
)
def test_other_failures_beside_an_external_cluster_are_written(run, product, failures):
    ran = render(run, with_external_cluster(product, failures))
    assert ran.code == 0, ran.out + ran.err


def test_the_files_accept_the_loss_of_an_external_cluster_only_if_it_is_unprotected(run, product):
    accepted = with_external_cluster(product, "failures: {scenarios: {repair: [core]}, unprotected: [core]}")
    assert render(run, accepted).code == 0
    Path("topology.yaml").write_text(accepted + COMPARED)
    verdict = check(Path.cwd()).verdict
    assert (verdict.status, verdict.unprotected) == (Status.PROVED, ("core",))

    Path("topology.yaml").write_text(accepted.replace(", unprotected: [core]", "") + COMPARED)
    assert "MOM409" in {finding.code for finding in check(Path.cwd()).findings}
