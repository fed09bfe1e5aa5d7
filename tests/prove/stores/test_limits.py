"""A proof about deployed stores names the failures that it omits."""

import pytest

import momlint
from tests.prove.stores.deployments import (
    LISTENER,
    PERSISTENT,
    bridge,
    jetstream_cluster,
    mosquitto_fleet,
    requiring,
)
from tests.support.repositories import write

pytestmark = pytest.mark.slow

ORDERS = '"orders.>": {publishers: ["n*"], subscribers: [{broker: n1, queue: ORDERS}]}'
LOG = '"log/#": {publishers: [boat], subscribers: [shore], durable: true}'


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def limits_of_proof(files):
    write(files)
    verdict = momlint.check(".").verdict
    assert verdict.status == "proved"
    return {limit.name for limit in verdict.limits}


@pytest.mark.parametrize(("tolerate", "is_limited"), [("{brokers: 1}", True), ("none", False)])
def test_stores_that_survive_failed_members_may_not_survive_a_partition(tolerate, is_limited):
    limits = limits_of_proof(jetstream_cluster(3) | requiring(ORDERS, tolerate))
    assert ("network-partitions" in limits) == is_limited


@pytest.mark.parametrize(("tolerate", "is_limited"), [("{restarts: 1, brokers: 1}", True), ("{restarts: 1}", False)])
def test_a_restart_is_not_combined_with_a_failed_broker(tolerate, is_limited):
    keeping = PERSISTENT + LISTENER
    configs = {"boat": keeping + bridge("shore"), "shore": keeping, "spare": keeping + bridge("shore")}
    limits = limits_of_proof(mosquitto_fleet(configs) | requiring(LOG, tolerate))
    assert ("restarts-in-failures" in limits) == is_limited


@pytest.mark.parametrize(("failed", "is_limited"), [(2, True), (1, False)])
def test_failover_targets_beside_a_cluster_are_not_checked_in_tolerated_failures(failed, is_limited):
    files = jetstream_cluster(3) | requiring("prices: {publishers: [n1], subscribers: [n3]}", f"{{brokers: {failed}}}")
    files["topology.yaml"] += "  takeover: {n1: [n2]}\n"
    assert ("failed-targets" in limits_of_proof(files)) == is_limited
