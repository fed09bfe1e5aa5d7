"""Adds nodes to a running RabbitMQ cluster that holds messages."""

import signal
import subprocess
from contextlib import ExitStack

import pytest
import yaml

from tests.brokers.trials.cases import Edit, apply_edit
from tests.brokers.trials.change_history import History
from tests.brokers.trials.change_series import render_series
from tests.brokers.trials.designs import write_design
from tests.brokers.trials.docker_engine import require_engine
from tests.brokers.trials.docker_trial import run_on_docker
from tests.brokers.trials.project import Project
from tests.brokers.trials.trial import write_files
from tests.support.timing import HANG_SECONDS

pytestmark = [pytest.mark.slow, pytest.mark.release]

#: Prints the members that a node knows, and the messages in each queue.
STATE = """
    Counts = [Count || Queue <- rabbit_amqqueue:list(), {messages, Count} <- rabbit_amqqueue:info(Queue, [messages])],
    io:format("~w ~w~n", [lists:sort(rabbit_nodes:list_members()), Counts]).
"""
NEW_NODES = ("hub1", "hub2")
BOOTED = "Server startup complete"


def cluster(*numbers):
    entry = {"publishers": ["hub"], "subscribers": ["hub"], "durable": True, "max_outage": "1h", "rate": "1/min"}
    return {
        "momlint": 1,
        "routing": {"product": "rabbitmq"},
        "brokers": {f"hub{number}": {"cluster": "hub"} for number in numbers},
        "topics": {"sales.#": entry},
    }


def state(project, node):
    process = project.run(node, ["rabbitmqctl", "eval", STATE], stdout=subprocess.PIPE)
    return process.communicate(timeout=HANG_SECONDS)[0].splitlines()[0]


def await_new_nodes(project, line):
    logs = [*map(project.log_path, NEW_NODES)]
    assert project.wait(lambda: all(log.exists() and line in log.read_text() for log in logs), HANG_SECONDS)


def grow_without_the_old_node(folder, stack, edit=None):
    """Leave a message at `hub3`, add two nodes, and keep `hub3` from booting. Also return a command that publishes."""
    written = folder / "written"
    publish = write_files(write_design(cluster(3), folder), written)
    project = Project(written, folder, stack)
    assert project.up(HANG_SECONDS)
    assert project.run_on_host(publish).returncode == 0
    publish = write_files(write_design(cluster(1, 2, 3), folder), written)
    if edit is not None:
        apply_edit(edit, written)
    project.apply(written)
    log = project.log_path("hub3")
    size = log.stat().st_size
    assert project.wait(lambda: log.stat().st_size > size, HANG_SECONDS)
    project.kill(["hub3"])
    return project, publish


def test_new_nodes_wait_for_the_old_one_only_until_they_have_joined(tmp_path):
    with ExitStack() as stack:
        project, publish = grow_without_the_old_node(tmp_path, stack)
        await_new_nodes(project, "to join its cluster")
        assert project.run_on_host(publish).returncode != 0

        project.start(["hub3"])
        assert project.up(HANG_SECONDS), project.last_lines()
        assert project.run_on_host(publish).returncode == 0
        assert state(project, "hub1") == "[rabbit@hub1,rabbit@hub2,rabbit@hub3] [2]"

        # The old node now needs one of the others for a majority.
        project.kill([*NEW_NODES, "hub3"], signal.SIGTERM)
        project.start([*NEW_NODES, "hub3"])
        project.apply(tmp_path / "written")
        assert project.up(HANG_SECONDS), project.last_lines()
        assert state(project, "hub2") == "[rabbit@hub1,rabbit@hub2,rabbit@hub3] [2]"


def test_new_nodes_that_do_not_wait_confirm_a_message_and_drop_it(tmp_path):
    with ExitStack() as stack:
        project, publish = grow_without_the_old_node(tmp_path, stack, Edit("join-cluster.sh", "until", "until true ||"))
        await_new_nodes(project, BOOTED)
        assert project.run_on_host(publish).returncode == 0
        assert state(project, "hub1") == "[rabbit@hub1,rabbit@hub2] []"


@pytest.mark.lengthy
def test_a_cluster_grows_under_docker_and_keeps_its_waiting_messages(tmp_path):
    require_engine()
    designs = []
    for numbers in ((1, 2), (1, 2, 3)):
        design = cluster(*numbers)
        entry = design["topics"]["sales.#"] | {"subscribers": ["hub", "shop"], "replicas": len(numbers)}
        design["brokers"]["shop"] = {}
        design["links"] = [{"from": "hub", "to": "shop", "kind": "federation", "backlog": {"max_messages": 500}}]
        design["topics"] = dict.fromkeys(("sales.#", "stock.#"), entry)
        designs.append(design)
    designs[-1]["failures"] = {"tolerate": {"brokers": 1, "among": ["hub"]}}
    history = History(tmp_path)
    render_series(history, [*map(yaml.safe_dump, designs)], starts=1)
    outcome = run_on_docker(history, is_brief=True)
    assert outcome.fault is None
    assert [start.waiting > 0 for start in outcome.starts] == [True]
