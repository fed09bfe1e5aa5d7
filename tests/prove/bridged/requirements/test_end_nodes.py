"""A client's settings act as the filter, the standbys, the choice and the durability of its link."""

from __future__ import annotations

import random
from itertools import combinations, product
from pathlib import Path

import pytest

import momlint
from momlint.checking.certificates import bridged as records
from momlint.findings import Report
from momlint.findings.verdict import State, Status
from momlint.prove.bridged.confirm import CrossCheck
from momlint.prove.certificates.digests import digest
from tests.prove.bridged.requirements.applications import PRODUCTS, Project, faults
from tests.support.budget import seeds
from tests.support.repositories import run
from tests.support.verdicts import verdict_text

pytestmark = pytest.mark.slow
every_protocol = pytest.mark.parametrize("protocol", PRODUCTS)
ONE_BROKER = {"tolerate": {"brokers": 1}}


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def checked(project: Project, engine: str = "graph") -> Report:
    project.write()
    return momlint.check(".", engine=engine)


def assumed(project: Project) -> set[str]:
    """Return the assumptions of a project, which must be proved without a warning."""
    report = checked(project)
    assert (faults(report), report.verdict.status) == ([], Status.PROVED)
    return {assumption.condition for assumption in report.verdict.assumptions}


@every_protocol
@pytest.mark.parametrize("direction", ["writes", "reads"])
def test_a_right_is_not_a_use(protocol: str, direction: str) -> None:
    project = Project(protocol)
    client = project.shop if direction == "writes" else project.books
    key, name = getattr(project.product, direction)
    lacks_routing_key = (protocol, direction) == ("amqp", "writes")
    assert (f"client-{direction}" in assumed(project)) == lacks_routing_key

    client[key] = name.replace("orders", "order")
    report = checked(project)
    assert (faults(report), report.verdict.status) == ([("MOM803", key)], Status.FAILED)
    assert f"did you mean `{name}`?" in report.findings[0].message

    if protocol == "amqp":
        project.entry["subscribers"][0]["queue"] = "orders"
    client[key] = "refunds"
    report = checked(project)
    assert (faults(report), report.verdict.requirements[0].state) == ([("MOM839", key)], State.DOUBTED)

    del client[key]
    assert f"client-{direction}" in assumed(project)


def test_a_name_without_a_direction_or_a_value_raises_no_doubt() -> None:
    project = Project("kafka")
    project.shop["KAFKA_DLQ_TOPIC"] = project.shop.pop("KAFKA_OUTPUT_TOPIC") + ".failed"
    project.books |= {"KAFKA_INPUT_TOPIC": "new", "KAFKA_TOPIC_PREFIX": "orders."}
    assert {"client-writes", "client-reads"} <= assumed(project)


def test_a_subscriber_must_name_all_that_is_published() -> None:
    project = Project("mqtt")
    project.topology["topics"] = {"orders/+": project.entry}
    assert "client-reads" not in assumed(project)
    project.shop["MQTT_PUB_TOPIC"] += ",orders/paid"
    assert faults(checked(project)) == [("MOM839", "MQTT_SUB_TOPIC")]


def test_a_mount_point_is_part_of_a_client_s_topics() -> None:
    project = Project("mqtt")
    project.files["b1/mosquitto.conf"] += "mount_point tenant/\n"
    project.topology["topics"] = {"tenant/orders/new": project.entry}
    assert assumed(project).isdisjoint({"client-reads", "client-writes"})


@pytest.mark.parametrize(
    ("protocol", "key", "value"),
    [
        ("kafka", "KAFKA_GROUP_ID", "{}"),
        ("nats", "NATS_QUEUE_GROUP", "{}"),
        ("mqtt", "MQTT_SUB_TOPIC", "$$share/{}/orders/new"),
        ("amqp", "AMQP_INPUT_QUEUE", "{}"),
    ],
)
def test_subscribers_that_share_a_group_compete(protocol: str, key: str, value: str) -> None:
    project = Project(protocol)
    project.books[key] = value.format("orders")
    project.services["books"]["deploy"] = {"replicas": 3}
    mail = project.add_client("mail", project.product.reads, (key, value.format("orders")))
    assert faults(checked(project)) == [("MOM839", key)]
    project.entry["subscribers"].append({"client": "mail"})
    assert faults(checked(project, "auto")) == [("MOM803", key)]
    mail[key] = value.format("mail")
    assert checked(project).verdict.status is Status.PROVED


@pytest.mark.parametrize(
    ("key", "clashes"), [("MQTT_CLIENT_ID", True), ("CLIENT_ID", False), ("MQTT_OAUTH_CLIENT_ID", False)]
)
def test_a_shared_mqtt_client_id_clashes(key: str, clashes: bool) -> None:
    project = Project("mqtt")
    project.books[key] = project.shop[key] = "app"
    assert faults(checked(project)) == [("MOM803", key)] * clashes


@pytest.mark.parametrize(("protocol", "code"), [("kafka", ""), ("nats", ""), ("amqp", "MOM504"), ("mqtt", "MOM502")])
def test_only_some_clients_learn_the_other_members(protocol: str, code: str) -> None:
    project = Project(protocol, 3)
    project.topology["failures"] = ONE_BROKER
    assert assumed(project).isdisjoint({"client-members", "client-failover"})
    project.dial(project.books, "b1")
    report = checked(project)
    assert faults(report) == ([(code, project.product.address[0])] if code else [])
    assert report.verdict.requirements[0].exempt == 0
    assert code or "client-members" in assumed(project)


def test_a_nats_client_learns_nothing_from_a_silent_cluster() -> None:
    project = Project("nats", 2)
    project.files = {name: text.replace("bus,", "bus, no_advertise: true,") for name, text in project.files.items()}
    project.topology["failures"] = ONE_BROKER
    project.dial(project.books, "b1")
    assert faults(checked(project)) == [("MOM502", "NATS_URL")]


def test_a_nats_client_may_pick_any_of_its_addresses() -> None:
    project = Project("nats", 2)
    project.files = dict.fromkeys(project.files, "port: 4222\n")
    project.dial(project.shop, "b1")
    report = checked(project)
    assert [(finding.code, finding.data["broker"]) for finding in report.findings] == [("MOM803", "b2")]


def test_a_takeover_needs_the_address_and_the_rights_at_the_standby() -> None:
    project = Project("mqtt", 2)
    project.entry["publishers"] = ["b1"]
    project.books["MQTT_USERNAME"] = "books"
    project.topology["failures"] = {"scenarios": {"down": ["b1"]}, "takeover": {"b1": ["b2"]}}
    assert "client-failover" not in assumed(project)
    project.files["b2/mosquitto.conf"] += "acl_file /mosquitto/config/acl\n"
    project.files["b2/acl"] = "user shop\ntopic write #\nuser books\ntopic read refunds\n"
    assert faults(checked(project)) == [("MOM803", "topic read refunds")]
    project.dial(project.books, "b1")
    assert faults(checked(project)) == [("MOM803", "MQTT_SERVERS")]


@pytest.mark.parametrize("seed", seeds(8))
@pytest.mark.sample(4)
def test_both_engines_follow_the_addresses_of_clients(seed: int) -> None:
    """Unlinked brokers deliver only while the first working address of both clients is the same."""
    rng, project = random.Random(seed), Project("mqtt", 4)
    order = rng.sample(project.hosts[1:], 3)
    lists = [["b1", *order], ["b1", *rng.choice([order, order, order[::-1]])[: rng.randint(0, 3)]]]
    rng.shuffle(lists)
    project.dial(project.shop, *lists[0])
    project.dial(project.books, *lists[1])
    failures = rng.randint(1, 2)
    project.topology["failures"] = {"tolerate": {"brokers": failures, "links": 1}}
    outages = [failed for size in range(failures + 1) for failed in combinations(project.hosts, size)]
    holds = all(
        len({next((host for host in hosts if host not in failed), None) for hosts in lists}) == 1 for failed in outages
    )
    for engine in ("graph", "smt"):
        report = checked(project, engine)
        assert {code for code, _ in faults(report)} == (set() if holds else {"MOM502"})
        assert (report.summary.brokers, report.summary.links) == (4, 0)


@pytest.mark.parametrize(
    ("protocol", "client", "key", "keeping", "losing", "assumption"),
    [
        ("kafka", "shop", "SPRING_KAFKA_PRODUCER_ACKS", "-1", "1", "acks"),
        ("kafka", "shop", "KAFKA_ACKS", "all", "0", "acks"),
        ("mqtt", "shop", "MQTT_PUBLISH_QOS", "1", "0", "qos"),
        ("mqtt", "books", "MQTT_QOS", "2", "0", "qos"),
        ("mqtt", "books", "MQTT_CLEAN_SESSION", "false", "true", "session"),
        ("amqp", "shop", "AMQP_DELIVERY_MODE", "2", "1", "persistence"),
        ("amqp", "shop", "SPRING_RABBITMQ_PUBLISHER_CONFIRM_TYPE", "correlated", "none", "confirms"),
        ("amqp", "books", "SPRING_RABBITMQ_LISTENER_SIMPLE_ACKNOWLEDGE_MODE", "auto", "NONE", "acknowledgement"),
    ],
)
def test_an_option_is_the_durability_of_the_link(
    protocol: str, client: str, key: str, keeping: str, losing: str, assumption: str
) -> None:
    def is_assumed() -> bool:
        (requirement,) = checked(project).verdict.requirements
        assert requirement.state is State.HOLDS
        return any(end.name == client and f"client-{assumption}" in end.assumed for end in requirement.clients)

    project = Project(protocol, 3 if protocol == "kafka" else 1)
    project.entry["durable"] = True
    assert is_assumed()
    getattr(project, client)[key] = keeping
    assert not is_assumed()
    getattr(project, client)[key] = losing
    assert faults(checked(project, "auto")) == [("MOM820", key)]


@pytest.mark.parametrize(
    ("protocol", "key", "value"),
    [
        ("kafka", "KAFKA_ACKS", "1"),
        ("kafka", "KAFKA_CALLBACKS", "0"),
        ("mqtt", "MQTT_WILL_QOS", "0"),
        ("mqtt", "MQTT_SUB_QOS", "0"),
    ],
)
def test_an_option_that_does_not_bear_on_the_publisher_is_no_fault(protocol: str, key: str, value: str) -> None:
    project = Project(protocol)
    project.entry["durable"] = True
    project.shop[key] = value
    assert faults(checked(project)) == []


def test_the_verdict_of_kafka_assumes_neither_qos_nor_stated_acks() -> None:
    project = Project("kafka", 3)
    project.entry["durable"] = True
    project.shop["KAFKA_ACKS"] = "all"
    text = verdict_text(checked(project))
    assert [word in text for word in ("durable route", "QoS", "acks")] == [True, False, False]


@pytest.mark.parametrize(
    ("case", "role"), [*product([("kafka", "orders.#"), ("nats", "orders..new")], ["subscribers", "never"])]
)
def test_a_key_that_no_topic_can_have_is_not_proved(case: tuple[str, str], role: str) -> None:
    protocol, key = case
    project = Project(protocol)
    project.topology["topics"] = {key: {"publishers": ["b1"], role: [{"client": "books"}]}}
    report = checked(project)
    assert ("MOM839", key) in faults(report)
    assert report.verdict.requirements[0].state is not State.HOLDS


@every_protocol
def test_a_workload_without_an_address_is_not_called_undeclared(protocol: str) -> None:
    project = Project(protocol)
    project.books.clear()
    report = checked(project)
    assert ([finding.code for finding in report.findings], report.verdict.status) == (["MOM816"], Status.INCOMPLETE)
    del project.services["books"]
    assert [code for code, _ in faults(checked(project))] == ["MOM104"]


def test_the_solver_confirms_the_route_between_the_end_nodes(monkeypatch: pytest.MonkeyPatch) -> None:
    confirm, routes = CrossCheck.requirement, set()

    def record(self, net, found, claims, *arguments, **options):
        for origins, targets, arrives in claims:
            ends = product(origins, (node for spots in targets for node, _ in spots))
            routes.update((net.names[origin], net.names[node], arrives) for origin, node in ends)
        confirm(self, net, found, claims, *arguments, **options)

    monkeypatch.setattr(CrossCheck, "requirement", record)
    assert "z3 confirmed" in verdict_text(checked(Project("mqtt"), "smt"))
    assert ("client shop", "client books", True) in routes


@pytest.mark.parametrize(
    ("key", "value"),
    [("KAFKA_INPUT_TOPIC", "order.new"), ("KAFKA_BROKERS", "b1:9099"), ("KAFKA_GROUP_ID", "mail")],
)
def test_the_checker_refuses_a_certificate_after_a_client_breaks_its_route(
    key: str, value: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    project = Project("kafka")
    project.add_client("mail", project.product.reads, ("KAFKA_GROUP_ID", "mail"))
    project.entry["subscribers"].append({"client": "mail"})
    project.write()
    assert run("check", "--engine", "graph", "--certificate", "c.cert")[0] == 0
    assert "2 required routes deliver" in run("verify", "c.cert")[1]
    digests = {file: digest(file) for file in ("compose.yaml", "topology.yaml")}
    project.books[key] = value
    project.write()
    assert run("verify", "c.cert")[0] == 1
    # The paths must be refused by themselves, and not only through the digest.
    monkeypatch.setattr(records, "digest", lambda file: digests[Path(file).name])
    code, text = run("verify", "c.cert")
    assert code == 1
    assert "to `client books`" in text
