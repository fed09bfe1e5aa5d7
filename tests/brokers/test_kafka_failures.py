"""Compare the topics that momlint proves under failures with those that a real cluster serves after members crash."""

from __future__ import annotations

from itertools import product
from typing import Any

import pytest
import yaml

from momlint import State
from tests.brokers.edits.kafka_project import STUCK_SECONDS
from tests.brokers.kafka import KAFKA_3, KAFKA_4, Console, cluster, compose_file, running
from tests.support.repositories import check, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]

#: The member that never stops.
ADDRESS = "kafka-3:9092"
#: Each topic's replicas and ``min.insync.replicas``. Members stop in the order of their ids, which is the worst case.
TOPICS = {
    f"copies{len(replicas)}-minimum{minimum}": (":".join(replicas), minimum)
    for replicas, minimum in product(("1", "12", "123"), (1, 2, 3))
}


def proved(services: dict[str, Any], failures: int) -> set[str]:
    """Return the topics whose delivery momlint proves if some members fail. It must refute the others."""
    script = "\n".join(
        f"/opt/kafka/bin/kafka-topics.sh --bootstrap-server {ADDRESS} --create --topic {topic} "
        f"--replica-assignment {replicas} --config min.insync.replicas={minimum}"
        for topic, (replicas, minimum) in TOPICS.items()
    )
    requirements = {topic: {"publishers": ["kafka"], "subscribers": ["kafka"]} for topic in TOPICS}
    topology = {"momlint": 1, "deployment": ".", "topics": requirements}
    if failures:
        topology["failures"] = {"tolerate": {"brokers": failures}}
    write(compose_file({**services, "setup": {"image": KAFKA_4, "command": ["sh", "-c", script]}}))
    write({"topology.yaml": yaml.safe_dump(topology, sort_keys=False)})
    states = {requirement.topic: requirement.state for requirement in check().verdict.requirements}
    assert all(states[topic] in (State.HOLDS, State.FAILS) for topic in TOPICS), states
    return {topic for topic in TOPICS if states[topic] is State.HOLDS}


def served(console: Console, running_ids: str) -> set[str]:
    """Return the topics that clients can write, read and commit offsets for."""
    states = console.ask(f"{ADDRESS} settle {topic} {running_ids}" for topic in TOPICS)
    online = [topic for topic, state in zip(TOPICS, states, strict=True) if state == "ok"]
    answers = console.ask(f"{ADDRESS} write {topic} ok" for topic in online)
    assert set(answers) <= {"ok", "NotEnoughReplicasException"}
    written = {topic for topic, answer in zip(online, answers, strict=True) if answer == "ok"}
    console.require(f"{ADDRESS} {command} {topic}" for topic in sorted(written) for command in ("read", "commit group"))
    return written


@pytest.mark.parametrize("image", [KAFKA_4, pytest.param(KAFKA_3, marks=pytest.mark.release)])
def test_a_cluster_serves_the_topics_that_momlint_proves(image: str) -> None:
    services = cluster("kafka-1", "kafka-2", "kafka-3", image=image)
    with running(services) as console:
        console.require(f"{ADDRESS} create {topic} {ids} {minimum}" for topic, (ids, minimum) in TOPICS.items())
        assert served(console, "1:2:3") == proved(services, 0)

        console.project.processes["kafka-1"].kill()
        assert served(console, "2:3") == proved(services, 1)

        # The last member has a copy of this topic, but the controllers cannot elect it without a majority.
        console.project.processes["kafka-2"].kill()
        console.project.processes["kafka-2"].wait()
        assert console.attempt([f"{ADDRESS} write copies3-minimum1 ok"], 1.5 * STUCK_SECONDS) == []
        assert proved(services, 2) == set()
