"""Runs small Kafka designs through a change, with each kind of client, and without one listed setting."""

from contextlib import ExitStack
from typing import NamedTuple

import pytest
import yaml

from tests.brokers.trials.cases import Case, Edit, side_by_side
from tests.brokers.trials.change_cases import Series, series_outcome
from tests.brokers.trials.clients import ANSWER_SECONDS, Batch, Reader
from tests.brokers.trials.designs import write_design
from tests.brokers.trials.kafka_clients import (
    BackdatingClients,
    FloodingClients,
    KafkaClients,
    ShareGroupClients,
    TransactionalClients,
)
from tests.brokers.trials.kafka_designs import (
    AGGREGATE,
    CHAIN,
    FILTERED,
    SHARED_FLOW,
    STANDBY,
    STRETCHED,
    THREE_ZONES,
    TWO_REPLICAS,
)
from tests.brokers.trials.project import Project
from tests.brokers.trials.promises import Promises
from tests.brokers.trials.trial import write_files
from tests.support.budget import seeds

pytestmark = pytest.mark.slow


def without(files, setting):
    """Return the edit that leaves a setting at its default."""
    return Edit(f"{files}/*.properties", rf"(?m)^{setting} ?=.*$", "")


class Broken(NamedTuple):
    """A case, with the start of the stage in which a message must stay undelivered."""

    case: Case
    stage: str


SOUND = {
    "old-records": Case(yaml.safe_load(CHAIN), client_kind=BackdatingClients),
    "shared-flow": Case(yaml.safe_load(SHARED_FLOW), every=True, client_kind=FloodingClients),
}
for clients, client_kind in {"transactions": TransactionalClients, "share-groups": ShareGroupClients}.items():
    for name, text in {"two-replicas": TWO_REPLICAS, "three-zones": THREE_ZONES, "stretched": STRETCHED}.items():
        SOUND[f"{name}-{clients}"] = Case(yaml.safe_load(text), client_kind=client_kind)
    SOUND[f"standby-{clients}"] = Case(yaml.safe_load(STANDBY), client_kind=client_kind, most=1)

MISSING_SETTINGS = {
    "offset-replicas": Broken(
        Case(yaml.safe_load(TWO_REPLICAS), without("main", "offsets.topic.replication.factor")), "start"
    ),
    "mirror-replicas": Broken(
        Case(yaml.safe_load(FILTERED), without("mirrors", "shop->lake.replication.factor")), "start"
    ),
    "standby-topic": Broken(
        Case(yaml.safe_load(STANDBY), Edit("west/plan.txt", "topic orders .*", "")), "without east-1"
    ),
    "replicas-in-shared-flow": Broken(
        SOUND["shared-flow"]._replace(
            edit=Edit("core/plan.txt", "logs partitions=1 replicas=2", "logs partitions=1 replicas=1")
        ),
        "without core-",
    ),
    "spare-replica-of-mirror": Broken(
        Case(yaml.safe_load(AGGREGATE), Edit("core/plan.txt", "=1 replicas=3", "=1 replicas=2"), every=True),
        "without core-",
    ),
}
for topic, client_kind in {
    "transaction.state.log": TransactionalClients,
    "share.coordinator.state.topic": ShareGroupClients,
}.items():
    for setting, stage in {f"{topic}.replication.factor": "start", f"{topic}.min.isr": "without k-"}.items():
        case = Case(yaml.safe_load(TWO_REPLICAS), without("main", setting), every=True, client_kind=client_kind)
        MISSING_SETTINGS[setting] = Broken(case, stage)
for topic in ("config", "offset", "status"):
    edit = without("mirrors", f"lake.{topic}.storage.replication.factor")
    MISSING_SETTINGS[f"{topic}-storage"] = Broken(Case(yaml.safe_load(FILTERED), edit), "start")


@pytest.fixture(scope="module")
def trials(request):
    cases = SOUND | {name: broken.case for name, broken in MISSING_SETTINGS.items()}
    with side_by_side(request, cases, "javac") as started:
        yield started


#: The first seed has two servers and a flow with `durable` topics. Its change forbids a topic that the flow has copied.
@pytest.mark.parametrize("seed", seeds(1, first=41))
def test_running_clusters_follow_a_random_change(seed, tmp_path):
    outcome, _ = series_outcome(Series(f"kafka:{seed}", starts=1, servers=2, most=0), tmp_path)
    assert outcome.fault is None
    assert outcome.starts


@pytest.mark.release
@pytest.mark.parametrize("name", SOUND)
def test_the_written_settings_serve_each_kind_of_client(name, trials):
    assert trials[name].result() is None


@pytest.mark.release
@pytest.mark.parametrize("name", MISSING_SETTINGS)
def test_a_missing_setting_breaks_a_promise(name, trials):
    fault = trials[name].result()
    assert fault is not None
    assert fault.stage.startswith(MISSING_SETTINGS[name].stage), fault
    assert fault.kind == "undelivered", fault


def texts_at(reader, clients):
    """Start a reader at the standby, and return what it has got once a new record has arrived."""
    clients.subscribe([reader])
    texts, probes = set(), []

    def has_probe():
        texts.update(receipt.text for receipt in clients.receive() if receipt.reader == reader)
        probe = f"trial-{reader.generation}{len(probes):04}"
        probes.extend(clients.publish(Batch("east", "orders", "orders", [probe]), ANSWER_SECONDS))
        return texts.intersection(probes)

    assert clients.project.wait(has_probe, clients.patience_seconds), clients.project.last_lines()
    return texts


@pytest.mark.release
@pytest.mark.parametrize("client_kind", [KafkaClients, ShareGroupClients])
def test_a_group_needs_its_listed_setting_to_read_the_earlier_records_at_a_standby(client_kind, tmp_path):
    file = write_design(yaml.safe_load(STANDBY), tmp_path)
    write_files(file, tmp_path / "written")
    promises = Promises(file)
    with ExitStack() as stack:
        clients = client_kind(promises, Project(tmp_path / "written", tmp_path, stack))
        stack.callback(clients.close)
        assert clients.project.wait(clients.project.has_started, clients.patience_seconds)
        earlier = texts_at(Reader("west", "*orders", generation=1), clients)
        assert earlier <= texts_at(Reader("west", "*orders", generation=2), clients)
        settings = promises.verdict["settings"]
        settings[:] = [setting for setting in settings if not setting["name"].endswith("auto.offset.reset")]
        assert earlier.isdisjoint(texts_at(Reader("west", "*orders", generation=3), clients))
