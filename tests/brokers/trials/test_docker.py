"""Runs written projects under Docker and Compose. CI runs only the first."""

import re
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.brokers.trials.change_history import History
from tests.brokers.trials.change_series import render_series
from tests.brokers.trials.designs import write_starter
from tests.brokers.trials.docker_engine import require_engine
from tests.brokers.trials.docker_project import DockerProject
from tests.brokers.trials.docker_trial import run_on_docker
from tests.brokers.trials.kafka_clients import KafkaClients
from tests.brokers.trials.promises import Promises
from tests.brokers.trials.trial import PRODUCTS, Trial, run_trial, write_files

pytestmark = pytest.mark.slow
MIRROR_OF_CLUSTER = """
momlint: 1
routing: {product: kafka}
brokers:
  "mill-{n}": {for_each: {n: 1..3}, cluster: mill}
  vault:
links:
  - {from: mill, to: vault, kind: identity}
failures: {tolerate: {brokers: 1, among: [mill]}}
topics:
  batches: {publishers: [mill], subscribers: [vault], replicas: 3, min_insync_replicas: 2}
"""


@pytest.fixture(autouse=True)
def _engine():
    require_engine()


def assert_whole(series, folder, **options):
    history = History(folder)
    render_series(history, series, starts=1)
    outcome = run_on_docker(history, **options)
    assert outcome.fault is None
    assert [start.waiting > 0 for start in outcome.starts] == [True]


def readme_designs():
    """Return the README's Kafka design after its correction, and then with a further topic."""
    readme = (Path(__file__).parents[3] / "README.md").read_text()
    first = re.search(r'(?s)```yaml title="kafka.yaml"\n(.*?)```', readme)[1]
    (correction,) = re.findall(r'(?s)```diff title="kafka.yaml"\n(.*?)```', readme)
    wrong, right = (line[1:] for line in correction.splitlines())
    corrected = first.replace(wrong, right)
    return [corrected, corrected.replace(right, f"{right}\n{right.replace('orders', 'invoices')}")]


def test_two_bridged_brokers_start_and_keep_their_messages_through_a_change(tmp_path):
    assert_whole("small:mosquitto", tmp_path, is_brief=True)


@pytest.mark.release
@pytest.mark.lengthy
@pytest.mark.parametrize("product", PRODUCTS)
def test_linked_brokers_keep_their_messages_through_a_change_a_crash_and_restarts(product, tmp_path):
    assert_whole(f"small:{product}", tmp_path)


@pytest.mark.release
@pytest.mark.lengthy
def test_the_design_of_the_readme_keeps_its_records_when_it_gains_a_topic(tmp_path):
    assert_whole(readme_designs(), tmp_path)


@pytest.mark.release
@pytest.mark.lengthy
@pytest.mark.parametrize("product", PRODUCTS)
def test_a_folder_of_0_12_keeps_its_messages(product, tmp_path):
    assert_whole(f"pair-0.12:{product}", tmp_path, is_brief=True)


@pytest.mark.release
@pytest.mark.lengthy
@pytest.mark.parametrize("product", PRODUCTS)
def test_a_starter_keeps_its_promises(product, tmp_path):
    design, written = write_starter(product, tmp_path), tmp_path / "written"
    command = write_files(design, written)
    assert run_trial(design, tmp_path, written=written, command=command, most=1, project_kind=DockerProject) is None


@pytest.mark.release
@pytest.mark.lengthy
def test_a_worker_starts_while_its_first_source_broker_is_stopped(tmp_path):
    design = tmp_path / "topology.yaml"
    design.write_text(MIRROR_OF_CLUSTER)
    write_files(design, tmp_path / "written")
    with ExitStack() as stack:
        project = DockerProject(tmp_path / "written", tmp_path, stack)
        clients = KafkaClients(Promises(design), project)
        stack.callback(clients.close)
        trial = Trial(clients.promises, clients)
        trial.start()
        workers = [name for name in project.services if name.startswith("mirror-")]
        project.kill(["mill-1", *workers])
        project.start(workers[:1])
        trial.try_late_subscribers()
