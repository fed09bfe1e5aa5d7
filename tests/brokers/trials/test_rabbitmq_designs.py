"""Runs RabbitMQ designs with changes, clusters and restarts, and shows that each fails without a listed setting."""

from contextlib import ExitStack

import pytest
import yaml

from tests.brokers.trials.cases import Case, Edit, omitting, side_by_side
from tests.brokers.trials.change_cases import Series, series_outcome
from tests.brokers.trials.designs import write_design
from tests.brokers.trials.project import Project
from tests.brokers.trials.trial import write_files
from tests.support.budget import seeds
from tests.support.timing import HANG_SECONDS

pytestmark = pytest.mark.slow


def federating_cluster(zones, topic_count=1):
    """Return a cluster with a node for each letter of `zones`, and a replica on each. An office reads its topics."""
    nodes = {f"node{number}": {"cluster": "main", "zone": zone} for number, zone in enumerate(zones, 1)}
    entry = {"publishers": ["main"], "subscribers": ["office"], "replicas": len(zones), "durable": True}
    return {
        "momlint": 1,
        "routing": {"product": "rabbitmq"},
        "brokers": nodes | {"office": {}},
        "links": [{"from": "main", "to": "office", "kind": "federation"}],
        "topics": {f"orders{number}.#": entry for number in range(topic_count)},
        "failures": {"tolerate": {"zones": 1}},
    }


SHOVEL = yaml.safe_load("""
momlint: 1
routing: {product: rabbitmq}
brokers: [shop, office]
links: [{from: shop, to: office, kind: shovel, durable: true}]
topics:
  "orders.#": {publishers: [shop], subscribers: [office], durable: true}
""")
#: Among so many links, some declare their queue before the last node has joined.
FIVE_NODES = federating_cluster("aabbc", topic_count=16)
SOUND = {
    "five-nodes": Case(FIVE_NODES, every=True),
    "shovel": Case(SHOVEL, restarts=True),
    "federation-with-never": Case(("rabbitmq", 6)),
    "cluster-with-never": Case(("rabbitmq", 7)),
    "two-relays": Case(("rabbitmq", 14)),
    "upstream-set": Case(("rabbitmq", 103)),
}
#: A design without one listed setting, and the kind of its fault.
OMISSIONS = {
    "size-of-federation-queues": (
        Case(
            FIVE_NODES,
            [Edit("main/rabbitmq.conf", "quorum_queue.*", ""), Edit("main/*.json", '"target-group-size": 5, ', "")],
            every=True,
        ),
        # The trial finds too few replicas when it has repaired its first failure, which is that of the smallest zone.
        "no start",
    ),
    "queue-type": (
        Case(federating_cluster("abc"), Edit("office/*.json", r',\s*"queue-type": "quorum"', ""), every=True),
        "undelivered",
    ),
    "delivery_mode": (Case(SHOVEL, restarts=True, client_kind=omitting("delivery_mode")), "not durable"),
    "durable": (
        Case(
            SHOVEL,
            [
                Edit("shop/*.json", '("to-office", "durable"): true', r"\1: false"),
                # The job would refuse such a queue before the trial can lose its messages.
                Edit("apply_plan.erl", r"\[error\(\{exists_with_another_type_or_lifetime.*\n", ""),
            ],
            restarts=True,
        ),
        "not durable",
    ),
}

#: Leaves a node as if it had been booting while another node imported the virtual host.
STOP_VIRTUAL_HOST = """
    rabbit_vhosts:disable_reconciliation(),
    [{_, Child, _, _}] = supervisor:which_children(rabbit_vhost_sup_sup),
    ok = supervisor:terminate_child(rabbit_vhost_sup_sup, Child).
"""


@pytest.fixture(scope="module")
def trials(request):
    cases = SOUND | {name: case for name, (case, _) in OMISSIONS.items()}
    with side_by_side(request, cases, "rabbitmq-server") as started:
        yield started


@pytest.mark.release
@pytest.mark.parametrize("name", SOUND)
def test_the_files_of_a_design_keep_its_promises(name, trials):
    assert trials[name].result() is None


@pytest.mark.release
@pytest.mark.parametrize("name", OMISSIONS)
def test_a_design_fails_without_a_listed_setting(name, trials):
    fault = trials[name].result()
    assert fault is not None
    assert fault.kind == OMISSIONS[name][1], fault


#: The first seed has two nodes, a shovel and a federation link. Its change narrows a durable topic, and adds a `never`.
@pytest.mark.parametrize("seed", seeds(1, first=57))
def test_running_brokers_follow_a_random_change(seed, tmp_path):
    outcome, refused = series_outcome(Series(f"rabbitmq:{seed}", starts=1, servers=2), tmp_path)
    assert outcome.fault is None
    assert outcome.starts or refused


@pytest.mark.release
def test_the_job_starts_a_virtual_host_that_a_node_has_missed(tmp_path):
    command = write_files(write_design(SHOVEL, tmp_path), tmp_path / "written")
    with ExitStack() as stack:
        project = Project(tmp_path / "written", tmp_path, stack)
        assert project.up(HANG_SECONDS)
        assert project.run("shop", ["rabbitmqctl", "eval", STOP_VIRTUAL_HOST]).wait(HANG_SECONDS) == 0
        assert "vhost '/' is down" in project.run_on_host(command).stdout
        project.apply(tmp_path / "written")
        assert project.up(HANG_SECONDS)
        assert project.run_on_host(command).returncode == 0
