"""Compares the verdicts of designs with a real Kafka cluster that loses a zone."""

from __future__ import annotations

import json

import pytest

from tests.brokers.edits.kafka_project import STUCK_SECONDS
from tests.brokers.kafka import Console, cluster, running
from tests.brokers.rabbitmq_cluster import wait_until
from tests.brokers.zone_designs import Design, Trial, trials_of

pytestmark = [pytest.mark.slow, pytest.mark.release]


def ids_of(members: list[str]) -> str:
    return ":".join(member.removeprefix("node") for member in members)


def create(console: Console, address: str, trial: Trial) -> None:
    """Create the topic of a trial. With racks, use the worst placement that Kafka chooses for 15 partitions."""
    design = trial.design
    holders = trial.holders
    if not holders:
        console.require([f"{address} place sample {design.replicas} {len(design.members)}"])
        (answer,) = console.ask([f"{address} replicas sample"])
        partitions = [[f"node{number}" for number in ids] for ids in json.loads(answer)]
        holders = min(partitions, key=lambda members: len({*members} & {*trial.survivors}))
    console.require([f"{address} create {trial.name} {ids_of(holders)} {design.min_insync_replicas}"])


def assert_serves(console: Console, address: str, topic: str, value: str) -> None:
    # On a busy machine, a working replica can drop out of sync for a moment.
    wait_until(lambda: console.ask([f"{address} write {topic} {value}"]) == ["ok"], f"a write to {topic}")
    (records,) = console.ask([f"{address} records {topic}"])
    assert {*records.split()} == {"before", value}


def kill(console: Console, trial: Trial) -> None:
    for member in trial.killed:
        console.project.processes[member].kill()
        console.project.processes[member].wait()


@pytest.mark.parametrize(
    ("sound_design", "broken_design", "keeps_quorum"),
    [
        pytest.param(Design("abc", 3, 2), Design("abc", 2, 2), True, id="copies"),
        pytest.param(Design("aabbc", 3, 2, racks="aabbc"), Design("aabbc", 3, 2), True, id="racks"),
        pytest.param(Design("abc", 3, 1), Design("aab", 3, 1), False, id="quorum"),
    ],
)
def test_only_the_proved_design_survives(sound_design: Design, broken_design: Design, keeps_quorum: bool) -> None:
    sound, broken = trials_of("kafka", sound_design, broken_design)
    members = sound_design.members
    services = cluster(*members, AUTO_CREATE_TOPICS_ENABLE="false")
    for member, rack in zip(members, sound_design.racks, strict=False):
        services[member]["environment"]["KAFKA_BROKER_RACK"] = rack
    address = f"{broken.survivors[-1]}:9092"
    with running(services) as console:
        for trial in (sound, broken):
            create(console, address, trial)
            assert_serves(console, address, trial.name, "before")
        console.require(f"{address} settle {trial.name} {ids_of(members)}" for trial in (sound, broken))

        kill(console, sound)
        console.require(f"{address} settle {trial.name} {ids_of(sound.survivors)}" for trial in (sound, broken))
        assert_serves(console, address, sound.name, "after")

        kill(console, broken)
        write = [f"{address} write {broken.name} after"]
        if keeps_quorum:
            assert console.ask(write) == ["NotEnoughReplicasException"]
        else:
            # One copy would be enough, but no controller can make it the leader.
            assert console.attempt(write, 1.5 * STUCK_SECONDS) == []
