"""Compares the verdicts of designs with the quorum queues of a real RabbitMQ cluster that loses a zone."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.brokers.rabbitmq import Rabbit
from tests.brokers.rabbitmq_cluster import Nodes, nodes_in, wait_until
from tests.brokers.zone_designs import Design, Trial, trials_of
from tests.support.timing import stretched

pytestmark = [pytest.mark.slow, pytest.mark.release]

#: How long a working queue may take to answer.
ANSWER_SECONDS = 3


def start_cluster(nodes: Nodes, members: list[str]) -> dict[str, Rabbit]:
    """Start the nodes in turn. Nodes that start together on a busy machine can form separate clusters."""
    clients = {}
    formation = ""
    for member in members:
        formation += f"cluster_formation.classic_config.nodes.{member} = {member}@localhost\n"
        nodes.start(member, formation)
        clients[member] = nodes.ready(member)
    return clients


def declare(node: Rabbit, trial: Trial) -> None:
    """Declare a queue on all nodes, and then remove the copies that the trial does not have."""
    members = trial.design.members
    path = f"%2f/{trial.name}"

    def holders() -> set[str]:
        return {name.removesuffix("@localhost") for name in node.ask("GET", f"queues/{path}").get("members", ())}

    def shrink() -> bool:
        for member in holders().difference(trial.holders):
            node.ask("DELETE", f"queues/quorum/{path}/replicas/delete", {"node": f"{member}@localhost"})
        return holders() == {*trial.holders}

    arguments = {"x-queue-type": "quorum", "x-quorum-initial-group-size": len(members), "x-delivery-limit": -1}
    node.ask("PUT", f"queues/{path}", {"durable": True, "arguments": arguments})
    wait_until(shrink, f"the placement of {trial.name}")


def write(node: Rabbit, queue: str, text: str) -> bool:
    """Return whether a queue confirms a message in time."""
    message = {"properties": {"delivery_mode": 2}, "routing_key": queue, "payload": text, "payload_encoding": "string"}
    try:
        return node.ask("POST", "exchanges/%2f/amq.default/publish", message, stretched(ANSWER_SECONDS))["routed"]
    except OSError:
        return False


def read(node: Rabbit, queue: str) -> set[str]:
    """Return the messages that a queue delivers in time, and leave them there."""
    request = {"count": 1000, "ackmode": "ack_requeue_true", "encoding": "auto"}
    try:
        messages = node.ask("POST", f"queues/%2f/{queue}/get", request, stretched(ANSWER_SECONDS))
    except OSError:
        return set()
    return {message["payload"] for message in messages}


def assert_serves(node: Rabbit, queue: str, text: str) -> None:
    wait_until(lambda: write(node, queue, text), f"a write to {queue}")
    wait_until(lambda: read(node, queue) == {"before", text}, f"the messages of {queue}")


@pytest.mark.parametrize(
    ("sound_design", "broken_design"),
    [
        pytest.param(Design("abc", 3), Design("aab", 3), id="two-zones"),
        pytest.param(Design("aabbc", 5), Design("aabbc", 3), id="placement"),
    ],
)
def test_only_the_proved_design_survives(sound_design: Design, broken_design: Design, tmp_path: Path) -> None:
    sound, broken = trials_of("rabbitmq", sound_design, broken_design)
    with nodes_in(tmp_path) as nodes:
        clients = start_cluster(nodes, sound_design.members)
        survivor = clients[broken.survivors[0]]
        for trial in (sound, broken):
            # The declaring node becomes the leader, so the loss of its zone forces an election.
            declare(clients[trial.holders[0]], trial)
            assert_serves(survivor, trial.name, "before")

        nodes.kill(*sound.killed)
        assert_serves(survivor, sound.name, "after")

        for member in broken.killed:
            nodes.kill(member)
        assert not write(survivor, broken.name, "after")
        assert not read(survivor, broken.name)
