"""Tests that the commands treat the brokers of one environment as one network, whatever their products."""

from __future__ import annotations

import shutil
from itertools import pairwise
from pathlib import Path

import pytest
import yaml

from momlint.checking import Options
from momlint.readers.inputs.lookup import deployments_at
from momlint.tools.inventory.export import tables_of
from tests.cli.bridged_sites import as_json
from tests.cli.random_environments import Environment
from tests.cli.view_data import page_data, states
from tests.run.changed_files import write_files
from tests.support.commands import Run
from tests.support.paths import TESTS

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("without_causes")]

JOURNEYS = TESTS / "journeys"
MAIL = "new --from invoicer --to mailer --topic mail.invoice.a"
BOOKINGS = "new --from booking-api --to invoicer --topic bookings"


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def platform(file: str = "base/kafka/topics.yaml", before: str = "replicas: 3", after: str = "replicas: 2") -> None:
    """Write the folders ``old`` and ``new``. By default, the topic of ``new`` does not survive the loss of a zone."""
    for version in ("old", "new"):
        shutil.copytree(JOURNEYS / "platform", version)
    edited = Path("new", file)
    assert before in edited.read_text()
    edited.write_text(edited.read_text().replace(before, after))


def test_a_zone_is_one_scenario_for_all_products(run: Run) -> None:
    platform()
    assert " 3 failure scenarios" in run("check", "old", "--verbose").out
    data = page_data(run, "new")
    prod, staging = data["estates"]
    assert (prod["name"], staging["name"]) == ("prod", "staging")
    assert [client["id"] for client in prod["clients"]] == ["booking-api", "invoicer", "mailer"]
    (error,) = (finding for finding in data["findings"] if finding["severity"] == "error")
    assert error["estate"] == 0
    zone = prod["states"][error["show"]["state"]]
    assert (zone["name"], {*zone["members"]}) == ("zone-a", {"events-broker-0", "events-controller-3", "jobs-server-0"})
    assert zone["says"] == "Requirements: 1 route does not deliver and 1 route delivers."


def test_the_name_of_a_part_selects_only_that_part(run: Run) -> None:
    part = "prod/kafka"
    platform()
    assert as_json(run, f"trace {BOOKINGS} --deployment {part}", 0)["estate"] == "prod"
    assert run("trace", "new", "--from", "mailer", "--deployment", part).code == 2
    (section,) = as_json(run, f"diff old new --deployment {part}", 1)["deployments"]
    assert [change["topic"] for change in section["requirements"]] == ["bookings"]
    drawn = run("view", "new", "--svg", "--deployment", part).out
    assert ("booking-api" in drawn, "mailer" in drawn) == (True, False)
    exported = run("render", "new", "--to", "graphml", "--deployment", part).out
    assert ("events" in exported, "jobs" in exported) == (True, False)


def test_import_and_the_inventory_have_every_product(run: Run) -> None:
    write_files(Path("repo"), {name: text for name, text in PIPELINE.items() if name != "topology.yaml"})
    documents = yaml.safe_load_all(run("import", "repo").out)
    assert {document["name"]: min(document["brokers"]) for document in documents} == {
        "repo": "edge",
        "repo/kafka": "kafka",
    }
    (deployment,) = deployments_at("repo", Options().workspace())
    rows = tables_of(deployment, Options()).brokers
    assert {(row.estate, row.broker) for row in rows} >= {("repo", "edge"), ("repo", "kafka")}


@pytest.mark.parametrize(
    ("section", "expected"),
    [
        ('topics: {a: {publishers: ["k*a"], subscribers: ["k*a"]}}', {"a": "holds"}),
        ('topics: {"{n}": {for_each: "kaf{n}", publishers: ["kaf{n}"], subscribers: ["kaf{n}"]}}', {"ka": "holds"}),
        ('topics: {"{n}": {for_each: "{n}", publishers: ["{n}"], subscribers: [edge]}}', {"edge": "holds"}),
        ("brokers: {kafka: {external: true}}\ntopics: {a: {publishers: [edge], never: [kafka]}}", {"a": "holds"}),
    ],
)
def test_a_name_selects_a_cluster_unless_it_fits_another_broker(
    run: Run, section: str, expected: dict[str, str]
) -> None:
    services = PIPELINE["compose.yaml"].partition("  archive")[0]
    topology = f"momlint: 1\ndeployment: .\n{section}\n"
    write_files(
        Path("repo"),
        {"compose.yaml": services, "mosquitto.conf": PIPELINE["mosquitto.conf"], "topology.yaml": topology},
    )
    assert states(run, "repo", 0) == expected


def test_a_cluster_that_no_mirror_reaches_fails_a_pattern(run: Run) -> None:
    shutil.copytree(JOURNEYS.parent / "compat/releases/certificates/clusters", "repo")
    topology = Path("repo/topology.yaml")
    topology.write_text(topology.read_text().replace("[B], arrives_as: A.orders", '["*"], arrives_as: "*orders"'))
    assert states(run, "repo", 1) == {"orders": "fails", "audit": "holds"}
    assert as_json(run, "trace repo --from logs --topic audit --deployment repo", 0)["estate"] == "repo"


def test_a_topology_file_joins_the_projects_that_it_names(run: Run) -> None:
    for folder in ("kafka", "rabbitmq", "apps"):
        project = shutil.copytree(JOURNEYS / "platform" / "base" / folder, Path("repo", folder, "prod"))
        resources = sorted(file.name for file in project.iterdir())
        (project / "kustomization.yaml").write_text(f"namespace: prod\nresources: {resources}\n")
    requirements = (JOURNEYS / "platform" / "topology.yaml").read_text().partition("groups:")[0]
    Path("repo", "topology.yaml").write_text(requirements)
    assert states(run, "repo", 0) == {"bookings": "holds", "mail.invoice.*": "holds"}
    assert [deployment["name"] for deployment in as_json(run, "inspect repo", 0)["deployments"]] == ["prod"]


PIPELINE = {
    "compose.yaml": """\
services:
  edge: {image: "eclipse-mosquitto:2", volumes: ["./mosquitto.conf:/mosquitto/config/mosquitto.conf"]}
  kafka:
    image: apache/kafka:4.0.0
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
  archive: {image: "docker.redpanda.com/redpandadata/connect:4", volumes: ["./archive.yaml:/connect.yaml"]}
  sensor: {image: sensor, environment: {MQTT_URL: "mqtt://edge:1883"}}
  report: {image: report, environment: {KAFKA_BOOTSTRAP_SERVERS: "kafka:9092", KAFKA_INPUT_TOPIC: readings}}
""",
    "mosquitto.conf": "listener 1883\nallow_anonymous true\n",
    "archive.yaml": """\
input: {mqtt: {urls: ["tcp://edge:1883"], topics: ["sensors/#"]}}
output: {kafka_franz: {seed_brokers: ["kafka:9092"], topic: readings}}
""",
    "topology.yaml": """\
momlint: 1
deployment: .
topics:
  sensors/#: {publishers: [{client: sensor}], subscribers: [{client: report}], arrives_as: readings}
  alarms/#: {publishers: [{client: sensor}], subscribers: [{client: report}], arrives_as: readings}
""",
}


def test_a_required_route_follows_a_pipeline_into_kafka(run: Run) -> None:
    write_files(Path("repo"), PIPELINE)
    assert states(run, "repo", 1) == {"sensors/#": "holds", "alarms/#": "fails"}
    assert as_json(run, "why repo --from sensor --to report --topic sensors/1", 0)["walk"] == ["edge", "kafka"]


@pytest.mark.parametrize(
    ("query", "code"),
    [
        (f"trace {BOOKINGS} --deployment prod --fail jobs-server-0", 0),
        (f"why {BOOKINGS} --deployment prod --fail events-broker-1", 1),
        (f"trace {BOOKINGS} --deployment staging --fail events-broker-1", 1),
        ("trace new --from booking-api --to invoicer --deployment prod --fail zone-a", 1),
        ("why new --from events --to events --topic bookings --deployment prod --scenario zone-a", 1),
        (f"why {MAIL} --deployment staging", 0),
        (
            f"why {MAIL} --deployment staging --fail jobs-server-0 --fail jobs-server-1",
            1,
        ),
    ],
)
def test_a_stopped_store_stops_a_message_with_or_without_a_requirement(run: Run, query: str, code: int) -> None:
    platform()
    assert as_json(run, query, code)["arrives"] == (code == 0)


def test_a_trace_without_a_destination_shows_a_stopped_store(run: Run) -> None:
    platform()
    (client,) = as_json(run, "trace new --from booking-api --topic bookings --deployment prod --fail zone-a", 0)[
        "clients"
    ]
    assert (client["outcome"], client["file"], client["line"]) == ("refused", "new/base/kafka/topics.yaml", 9)


def test_a_failing_filter_still_delivers_its_other_topics(run: Run) -> None:
    platform("topology.yaml", "mail.invoice.*", "mail.*.*")
    for topic, result in (("mail.invoice.a", "ok"), ("mail.other.a", "lost")):
        answer = as_json(
            run, f"trace new --from invoicer --to mailer --topic {topic} --deployment prod", int(result != "ok")
        )
        assert [(entry["state"], entry["result"]) for entry in answer["requirements"]] == [("fails", result)]


def test_a_further_loss_is_breaking_although_the_requirement_already_fails(run: Run) -> None:
    platform()
    shutil.copy("new/base/kafka/topics.yaml", "old/base/kafka")
    assert not as_json(run, "diff old new", 0)["summary"]["breaking"]
    reader = Path("new/base/apps/invoicer.yaml")
    reader.write_text(reader.read_text().replace(":9093", ":9099"))
    (change,) = as_json(run, "diff old new --deployment prod", 1)["deployments"][0]["requirements"]
    assert (change["old_state"], change["breaking"]) == ("fails", True)


def test_a_certificate_covers_the_routes_of_every_product(run: Run) -> None:
    platform()
    assert run("check", "old", "--certificate", "proof.json").code == 0
    certificate = Path("proof.json").read_text()
    assert (certificate.count('{"bookings":'), certificate.count('{"mail.invoice.*":')) == (1, 1)
    assert run("verify", "proof.json").code == 0


def test_a_diagram_keeps_the_paths_of_two_linked_families(run: Run) -> None:
    files = Environment(2).files(is_broken=False)
    files["compose.yaml"] += """\
  mirror: {image: "apache/kafka:3.9.0", command: connect-mirror-maker.sh /m, volumes: ["./mm2.properties:/m"]}
"""
    files["mm2.properties"] = "clusters=A,B\nA.bootstrap.servers=a:1\nB.bootstrap.servers=b:1\nA->B.enabled=true\n"
    write_files(Path("repo"), files)
    (diagram,) = page_data(run, "repo")["estates"]
    names, crossed = [broker["id"] for broker in diagram["brokers"]], set()
    for stops, cables, *_ in diagram["ways"]:
        links = [(diagram["links"][cable]["tail"], diagram["links"][cable]["head"]) for cable in cables]
        assert links == [*pairwise(stops)]
        crossed.update((names[tail], names[head]) for tail, head in links)
    assert crossed == {("A", "B"), ("edge", "hub"), ("edge", "spare")}


@pytest.mark.parametrize(("options", "walk"), [("--scenario rack", ["a", "d", "c"]), ("--fail rack --fail d", None)])
def test_why_fails_a_group_of_routers(run: Run, options: str, walk: list[str] | None) -> None:
    links = ", ".join(f"{{between: [{tail}, {head}]}}" for tail, head in pairwise("abcda"))
    Path("topology.yaml").write_text(
        f"momlint: 1\nbrokers: {{a: , b: , c: , d: }}\nlinks: [{links}]\nrouting: {{protocol: shortest-path}}\n"
        "groups: {rack: [b]}\n"
    )
    answer = as_json(run, f"why --from a --to c {options}", 0 if walk else 1)
    assert (answer["walk"] if answer["arrives"] else None) == walk


def test_render_selects_the_broker_beside_an_unlinked_kafka(run: Run) -> None:
    compose = "services: {log: {image: 'apache/kafka:3.9.0'}, bus: {image: 'nats:2.10'}}\n"
    write_files(Path("repo"), {"compose.yaml": compose})
    assert run("render", "repo", "--to", "smv").out.startswith("-- Bridged topology repo, ")
