"""Requirements on the clients of real deployments: the check, its certificate and ``init``."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest
import yaml

from momlint.checking.certificates import bridged
from momlint.findings.verdict import State, Status
from tests.support.paths import CHECKOUT
from tests.support.repositories import check, run, verdict, write
from tests.support.verdicts import proved_routes

EXAMPLE = CHECKOUT / "examples" / "formats" / "services"


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def edit(file: str, old: str, new: str) -> None:
    text = Path(file).read_text()
    assert old in text
    Path(file).write_text(text.replace(old, new, 1))


def require(*entries: str, more: str = "") -> None:
    write({"topology.yaml": "momlint: 1\ndeployment: .\ntopics:\n" + "".join(f"  {e}\n" for e in entries) + more})


def errors() -> list[tuple[str, str, str]]:
    """Return the code, the source line and the message of each error."""
    return [
        (found.code, Path(found.file).read_text().splitlines()[found.span.start.line - 1].strip(), found.message)
        for found in check().findings
        if found.severity == "error"
    ]


def initial_topics() -> dict[str, dict[str, object]]:
    """Return what ``init`` requires, which must pass."""
    Path("topology.yaml").unlink(missing_ok=True)
    _, text = run("init", "--requirements")
    write({"topology.yaml": text})
    assert check().verdict.status is Status.PROVED, text
    return yaml.safe_load(text)["topics"]


@pytest.fixture
def example() -> None:
    shutil.copytree(EXAMPLE, ".", dirs_exist_ok=True)


@pytest.mark.usefixtures("example")
@pytest.mark.parametrize(
    ("file", "old", "new", "code", "line", "why"),
    [
        ("hub/acl", "read plant/power", "read power", "MOM830", "MQTT_SUBSCRIBE_TOPIC: plant/power/usage", "`billing`"),
        ("hub/acl", "power/#", "power/usage", "MOM803", "topic read plant/power/usage", "may not read `plant/power`"),
        ("hub/acl", "read plant/power", "read plant", "MOM819", "topic read plant/#", "`billing` may read `recipe`"),
        ("compose.yaml", "plant:1883", "plant:1884", "MOM808", "MQTT_URL: mqtt://plant:1884", "client `meter`"),
        ("plant/mosquitto.conf", "power/#", "powre/#", "MOM803", 'topic powre/# out 1 "" plant/', "`billing`"),
    ],
)
def test_a_fault_leads_to_its_line(file: str, old: str, new: str, code: str, line: str, why: str) -> None:
    edit(file, old, new)
    (error,) = errors()
    assert error[:2] == (code, line)
    assert why in error[2]
    assert State.FAILS in {requirement.state for requirement in check().verdict.requirements}


@pytest.mark.slow
@pytest.mark.usefixtures("example")
def test_a_certificate_says_what_it_omits() -> None:
    assert run("check", "--engine", "graph", "--certificate", "c.cert")[0] == 0
    code, text = run("verify", "c.cert")
    assert code == 0
    assert "1 required route delivers in normal operation; not covered: `never`" in text
    edit("compose.yaml", "plant:1883", "plant:1884")
    assert run("verify", "c.cert")[0] == 1
    assert run("check", "--engine", "graph", "--ignore", "MOM803,MOM808", "--certificate", "c.cert")[0] == 0
    assert "delivers" not in run("verify", "c.cert")[1]


@pytest.mark.slow
def test_an_earlier_certificate_need_not_name_the_files_of_clients(monkeypatch: pytest.MonkeyPatch) -> None:
    def certify(model: int, file: str) -> None:
        """Write a certificate that does not know a file, and then add that file."""
        with monkeypatch.context() as patch:
            patch.setattr(bridged, "MODEL", model)
            Path(file).rename("hidden.txt")
            assert run("check", "--engine", "graph", "--certificate", "c.cert")[0] == 0
            Path("hidden.txt").rename(file)

    write_mirrored_kafka()
    write({"late.yaml": yaml.safe_dump_all(kafka_client("late", "us", "Read", topic="clicks"))})
    require("orders: {publishers: [eu], subscribers: [us], arrives_as: eu.orders}")
    certify(4, "late.yaml")
    assert "1 required route delivers" in run("verify", "c.cert")[1]
    certify(bridged.MODEL, "late.yaml")
    assert run("verify", "c.cert")[0] == 1
    write({"late.yaml": yaml.safe_dump(mirror("late", "clicks"))})
    certify(4, "late.yaml")
    assert run("verify", "c.cert")[0] == 1


@pytest.mark.slow
@pytest.mark.usefixtures("example")
def test_init_connects_the_clients_of_a_bridge() -> None:
    ends = {"publishers": ["meter"], "subscribers": ["billing"]}
    assert initial_topics()["power/usage"] == {**ends, "arrives_as": "plant/power/usage", "durable": True}
    edit("hub/acl", "read plant/power", "read power")
    Path("topology.yaml").unlink()
    draft = run("init", "--requirements")[1]
    assert "billing" not in str(yaml.safe_load(draft))
    assert "# Not protected: The client `billing` (`plant/power/usage`). A fault stops it" in draft


def kafka(name: str) -> dict[str, object]:
    listener = {"name": "sasl", "port": 9092, "type": "internal", "tls": False}
    nodes = {"replicas": 3, "storage": {"type": "persistent-claim", "size": "1Gi"}}
    server = {
        **nodes,
        "version": "3.9.0",
        "listeners": [{**listener, "authentication": {"type": "scram-sha-512"}}],
        "authorization": {"type": "simple", "superUsers": ["mirror"]},
        "config": {"default.replication.factor": 3, "min.insync.replicas": 2},
    }
    return strimzi(
        "Kafka",
        name,
        {"kafka": server, "zookeeper": nodes, "entityOperator": {"topicOperator": {}, "userOperator": {}}},
    )


def strimzi(kind: str, name: str, spec: dict[str, object], cluster: str = "") -> dict[str, object]:
    metadata = {"name": name, "labels": {"strimzi.io/cluster": cluster} if cluster else {}}
    return {"apiVersion": "kafka.strimzi.io/v1beta2", "kind": kind, "metadata": metadata, "spec": spec}


def kafka_client(name: str, cluster: str, operation: str, **names: str) -> list[dict[str, object]]:
    acls = [{"resource": {"type": kind, "name": own}, "operations": [operation]} for kind, own in names.items()]
    user = {"authentication": {"type": "scram-sha-512"}, "authorization": {"type": "simple", "acls": acls}}
    variables = {
        "KAFKA_BOOTSTRAP_SERVERS": f"{cluster}-kafka-bootstrap:9092",
        "KAFKA_SASL_USERNAME": name,
        "KAFKA_TOPIC": names["topic"],
        **({"KAFKA_GROUP_ID": "live"} if "group" in names else {}),
    }
    environment = [{"name": key, "value": value} for key, value in variables.items()]
    pod = {"containers": [{"name": name, "image": "example/service", "env": environment}]}
    return [
        strimzi("KafkaUser", name, user, cluster),
        {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": pod},
    ]


def mirror(name: str, topic: str) -> dict[str, object]:
    secret = {"secretName": "mirror", "password": "password"}
    login = {"type": "scram-sha-512", "username": "mirror", "passwordSecret": secret}
    clusters = [
        {"alias": alias, "bootstrapServers": f"{alias}-kafka-bootstrap:9092", "authentication": {**login}}
        for alias in ("eu", "us")
    ]
    mirrors = [{"sourceCluster": "eu", "targetCluster": "us", "topicsPattern": topic, "sourceConnector": {}}]
    return strimzi("KafkaMirrorMaker2", name, {"connectCluster": "us", "clusters": clusters, "mirrors": mirrors})


def write_mirrored_kafka(group: str = "live") -> None:
    documents = [
        kafka("eu"),
        kafka("us"),
        mirror("mirror", "orders"),
        *kafka_client("shop", "eu", "Write", topic="orders"),
        *kafka_client("books", "us", "Read", topic="eu.orders", group=group),
        *kafka_client("ads", "us", "Read", topic="clicks"),
    ]
    write({"kafka.yaml": yaml.safe_dump_all(documents)})


MIRRORED = "orders: {publishers: [{client: shop}], subscribers: [{client: books}], arrives_as: eu.orders, never: [%s]}"


@pytest.mark.slow
def test_a_mirror_connects_two_kafka_clients() -> None:
    write_mirrored_kafka()
    require(MIRRORED % "{client: ads}")
    assert check().verdict.status is Status.PROVED
    write_mirrored_kafka(group="old")
    ((code, line, message),) = errors()
    assert (code, line) == ("MOM830", "value: live")
    assert "the group `live`" in message
    assert check().verdict.requirements[0].state is State.FAILS


@pytest.mark.slow
def test_init_connects_the_clients_of_a_mirror() -> None:
    write_mirrored_kafka()
    entry = initial_topics()["orders"]
    assert "shop" in entry["publishers"]
    assert "books" in entry["subscribers"]


def write_rabbitmq(read: str = "^billing$", **more: list[dict[str, object]]) -> None:
    rights = {"shop": ("^orders$", "^$"), "books": ("^$", read), "ads": ("^$", "^clicks$")}
    sections = {
        "permissions": [
            {"user": user, "configure": "^$", "write": own[0], "read": own[1]} for user, own in rights.items()
        ],
        "exchanges": [{"name": "orders", "type": "topic", "durable": True}],
        "queues": [{"name": name, "durable": True} for name in ("billing", "clicks")],
        "bindings": [
            {"source": "orders", "destination": "billing", "destination_type": "queue", "routing_key": "new.#"}
        ],
        **more,
    }
    definitions = {key: [{"vhost": "/", **item} for item in items] for key, items in sections.items()}
    users = [{"name": user, "password": "example-only", "tags": []} for user in rights]
    names = {"shop": {"RABBITMQ_EXCHANGE": "orders"}, "books": {"RABBITMQ_QUEUE": "billing"}, "ads": {}}
    services = {
        user: {"image": "example/service", "environment": {"AMQP_URL": f"amqp://{user}:example-only@mq", **own}}
        for user, own in names.items()
    }
    mounts = [f"./{file}:/etc/rabbitmq/{file}" for file in ("definitions.json", "rabbitmq.conf", "enabled_plugins")]
    write(
        {
            "compose.yaml": yaml.safe_dump(
                {"services": {"mq": {"image": "rabbitmq:4.1", "volumes": mounts}, **services}}
            ),
            "definitions.json": json.dumps({"vhosts": [{"name": "/"}], "users": users, **definitions}, indent=1),
            "rabbitmq.conf": "load_definitions = /etc/rabbitmq/definitions.json\n",
            "enabled_plugins": "[rabbitmq_shovel].\n",
        }
    )


QUEUED = '"orders.%s.#": {publishers: [{client: shop}], subscribers: [{client: books}], never: [{client: ads}]}'


@pytest.mark.slow
def test_a_rabbitmq_subscriber_reads_the_queue_that_it_names() -> None:
    write_rabbitmq()
    require(QUEUED % "new")
    assert proved_routes(verdict(check())) == 1
    require(QUEUED % "old")
    assert "the queue `billing` at `mq` does not get" in errors()[0][2]
    write_rabbitmq(read="^bills$")
    require(QUEUED % "new")
    (error,) = (finding for finding in check().findings if finding.severity == "error")
    assert "`books` may not read the queue `billing`" in error.repeats[0].message


@pytest.mark.slow
@pytest.mark.parametrize("way", ["shovel", "dead-letter"])
def test_never_follows_a_message_into_another_queue(way: str) -> None:
    shovel = {"src-uri": "amqp://", "src-queue": "billing", "dest-uri": "amqp://", "dest-queue": "clicks"}
    letters = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "clicks", "x-message-ttl": 1000}
    if way == "shovel":
        write_rabbitmq(parameters=[{"component": "shovel", "name": "copy", "value": shovel}])
    else:
        write_rabbitmq(queues=[{"name": "billing", "arguments": letters}, {"name": "clicks"}])
    require('"orders.new.#": {publishers: [{client: shop}], never: [{client: ads}]}')
    assert [code for code, _, _ in errors()] == ["MOM819"]


@pytest.mark.slow
def test_init_connects_an_exchange_to_a_queue() -> None:
    write_rabbitmq()
    entry = initial_topics()["orders.new.#"]
    assert "shop" in entry["publishers"]
    assert {"client": "books", "queue": "billing"} in entry["subscribers"]


NATS = """\
port: 4222
authorization {
  users: [
    {user: shop, password: example-only, permissions: {publish: "orders.>"}}
    {user: books, password: example-only, permissions: {subscribe: {allow: "orders.>", deny: "orders.test"}}}
  ]
}
"""


def write_two_families() -> None:
    """Write clients that use both a Mosquitto broker and a NATS server, which no link joins."""
    services = {
        "bus": {"image": "nats:2.10", "volumes": ["./nats.conf:/nats.conf"], "command": "-c /nats.conf"},
        "hub": {"image": "eclipse-mosquitto:2.0", "volumes": ["./mosquitto.conf:/mosquitto/config/mosquitto.conf"]},
    }
    for user in ("shop", "books"):
        variables = {"NATS_URL": f"nats://{user}:example-only@bus:4222", "MQTT_URL": "mqtt://hub:1883"}
        services[user] = {"image": "example/service", "environment": variables}
    mosquitto = "listener 1883\nallow_anonymous true\n"
    write({"compose.yaml": yaml.safe_dump({"services": services}), "nats.conf": NATS, "mosquitto.conf": mosquitto})


@pytest.mark.slow
def test_the_key_broker_selects_one_of_two_families() -> None:
    write_two_families()
    require("orders.new: {publishers: [{client: shop}], subscribers: [{client: books}]}")
    assert [code for code, _, _ in errors()] == ["MOM102"]
    require(
        "orders.new: {publishers: [{client: shop, broker: bus}], subscribers: [{client: books}]}",
        "orders.test: {publishers: [{client: shop, broker: bus}], never: [{client: books}]}",
        "orders/test: {publishers: [hub], subscribers: [{client: books}]}",
    )
    assert proved_routes(verdict(check())) == 2


@pytest.mark.slow
def test_the_right_to_subscribe_does_not_decide_who_reads_a_stream() -> None:
    write_two_families()
    write({"nats.conf": NATS.replace("users: [", "users: [{user: ops}, ") + "no_auth_user: ops\njetstream {}\n"})
    job = {"image": "natsio/nats-box", "command": "nats -s bus:4222 stream add ORDERS --subjects orders.* --defaults"}
    edit("compose.yaml", "services:\n", f"services:\n  setup: {json.dumps(job)}\n")
    require("orders.test: {publishers: [bus], never: [{client: books}]}")
    report = check()
    assert report.verdict.status is Status.INCOMPLETE
    assert "the rights of the client `books` there are unknown" in report.findings[0].message
