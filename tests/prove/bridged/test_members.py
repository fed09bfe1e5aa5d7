"""Checks scenarios, groups and tolerated failures that name or count the members of clusters."""

from __future__ import annotations

import json
from functools import partialmethod
from pathlib import Path

import pytest

import momlint
from momlint.findings import Position, Report, Span
from momlint.model.facts.stores import Cluster, ClusterMember
from momlint.model.topology.resolution.resolve import Resolver
from tests.prove.routed.engines.nusmv import nusmv
from tests.readers.products.rabbitmq import clusters as rabbit
from tests.support.repositories import check, mosquitto, run, verdict, write

ORDERS = '"orders.>": {publishers: [%s], subscribers: [{broker: %s, queue: ORDERS}]%s}'
ACCOUNTS = (
    "accounts { A { jetstream: enabled, users: [{user: a, password: a}] }, B { users: [{user: b, password: b}] } }"
)
HERE = "t.yaml", Span(Position(0, 0), Position(0, 1))
HUB = Cluster("hub", HERE, ("hub",), (ClusterMember("hub-0", HERE), ClusterMember("hub-1", HERE)))
PAIR = Cluster(
    "hub",
    HERE,
    ("hub", "spare"),
    (ClusterMember("hub", HERE), ClusterMember("spare", HERE)),
    standbys=(("spare", "hub"),),
)
STREAM = "nats -s nats://n1:4222 stream add ORDERS --subjects 'orders.>' --replicas 3 --defaults"


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def faults(report: Report) -> list[str]:
    return [finding.code for finding in report.findings if finding.severity != "note"]


def deploy_nats(*, settings: str = "", script: str = STREAM, leaf_urls: str = "") -> None:
    """Write the cluster n1, n2, n3. With `leaf_urls`, the server `edge` connects to it."""
    routes = "cluster { name: main, port: 6222, routes: [nats://n1:6222, nats://n2:6222, nats://n3:6222] }\n"
    hub = "jetstream { domain: hub }\nleafnodes { port: 7422, no_advertise: true }\n" if leaf_urls else "jetstream {}\n"
    configs = dict.fromkeys(("n1", "n2", "n3"), routes + hub + settings)
    if leaf_urls:
        configs["edge"] = f"jetstream {{ domain: edge }}\nleafnodes {{ remotes: [{{urls: [{leaf_urls}]}}] }}\n"
    services = {
        name: {"image": "nats:2.10.20", "command": ["-c", "/n.conf"], "volumes": [f"./{name}.conf:/n.conf"]}
        for name in configs
    }
    mounts = ["./s.sh:/s.sh", *["./copy.json:/copy.json"] * bool(leaf_urls)]
    services["setup"] = {"image": "natsio/nats-box", "command": ["sh", "/s.sh"], "volumes": mounts}
    files = {f"{name}.conf": f"server_name: {name}\nport: 4222\n{text}\n" for name, text in configs.items()}
    write({**files, "s.sh": f"#!/bin/sh\n{script}\n", "compose.yaml": json.dumps({"services": services})}, "deploy")


def require(topic: str, failures: str, more: str = "", deployment: str = "deploy") -> Report:
    text = f"momlint: 1\ndeployment: {deployment}\ntopics: {{{topic}}}\nfailures: {{{failures}}}\n{more}"
    write({"topology.yaml": text})
    return check("topology.yaml")


def deploy_rabbit() -> None:
    rabbit.deploy(rabbit.definitions(rabbit.queue("jobs", rabbit.QUORUM)))


def in_rabbit(failures: str, more: str = "") -> Report:
    return require("amq.topic.jobs: {publishers: [r1], subscribers: [r1]}", failures, more, ".")


@pytest.mark.parametrize(
    ("names", "is_stopped"),
    [
        ("r1", True),
        ("member:r1", False),
        ("r2", False),
        ("member:r1, r2, r3", True),
        ("rack, r3", True),
    ],
)
def test_a_merged_cluster_stops_with_its_name_or_with_all_members(names: str, is_stopped: bool) -> None:
    deploy_rabbit()
    report = in_rabbit(f"colours: {{down: [{names}]}}", "groups: {rack: [member:r1, r2]}")
    assert faults(report) == ["MOM503"] * is_stopped
    assert (report.proof.scenarios, report.proof.exempt_routes) == (1, int(is_stopped))


def test_a_scenario_within_the_tolerated_members_counts_once() -> None:
    deploy_rabbit()
    report = in_rabbit("tolerate: {brokers: 2}, colours: {one: [r2], all: [r1]}")
    assert (report.proof.scenarios, report.proof.exempt_routes) == (3 + 3 + 1, 1)


@pytest.mark.parametrize(("name", "hint"), [("member:r11", "member:r1"), ("r33", "r3")])
def test_a_misspelt_member_gets_a_suggestion(name: str, hint: str) -> None:
    deploy_rabbit()
    (finding,) = in_rabbit(f"colours: {{down: [{name}]}}").findings
    assert (finding.code, f"did you mean `{hint}`" in finding.message) == ("MOM104", True)


def test_members_and_restarts_go_to_the_family_that_they_concern() -> None:
    deploy_rabbit()
    write({"a.conf": mosquitto("b:1883", topic="t/# out 1"), "b.conf": mosquitto()})
    mount = ":/mosquitto/config/mosquitto.conf"
    services = {name: {"image": "eclipse-mosquitto:2", "volumes": [f"./{name}.conf{mount}"]} for name in "ab"}
    rabbit.compose(services | {name: rabbit.service(name) for name in rabbit.NODES})
    topics = (
        "amq.topic.jobs: {publishers: [r1], subscribers: [r1]}, t/x: {publishers: [a], subscribers: [b], durable: true}"
    )
    report = require(topics, "tolerate: {restarts: 1}, colours: {down: [r2]}", deployment=".")
    assert not {"MOM102", "MOM104"}.intersection(faults(report))


@pytest.mark.parametrize(
    ("protocol", "reason"), [("relay", "restarts-without-durable"), ("shortest-path", "misplaced-field")]
)
def test_restarts_that_nothing_checks_are_an_error(protocol: str, reason: str) -> None:
    lines = (
        "momlint: 1",
        f"routing: {{protocol: {protocol}}}",
        "brokers: {a: , b: }",
        "links: [{from: a, to: b}]",
        "topics: {t: {publishers: [a], subscribers: [b]}}",
        "failures: {tolerate: {restarts: 1}}",
    )
    write({"t.yaml": "\n".join(lines)})
    assert [finding.reason for finding in check("t.yaml").findings if finding.code == "MOM102"] == [reason]


@pytest.mark.parametrize(("takeover", "exempt"), [("", 3), (", takeover: {n1: n2, n2: n3, n3: n1}", 0)])
@pytest.mark.parametrize("named_at", ["n1", "n2"])
@pytest.mark.slow
def test_a_replicated_stream_outlives_any_server(takeover: str, exempt: int, named_at: str) -> None:
    deploy_nats()
    report = require(ORDERS % ("n1, n2, n3", named_at, ""), "tolerate: {brokers: 1}" + takeover)
    assert verdict(report).startswith("Proved")
    assert (faults(report), report.proof.scenarios, report.proof.exempt_routes) == ([], 3, exempt)


def test_a_moved_stream_is_no_further_hop() -> None:
    deploy_nats()
    assert faults(require(ORDERS % ("n3", "n1", ", max_hops: 1"), "colours: {down: [n1]}")) == []


def test_a_stream_stops_with_its_cluster() -> None:
    deploy_nats(leaf_urls="nats://n1:7422")
    assert faults(require(ORDERS % ("edge", "n1", ""), "colours: {down: [main]}")) == ["MOM503"]


@pytest.mark.slow
def test_a_stream_moves_within_its_account() -> None:
    deploy_nats(settings=ACCOUNTS, script=STREAM + " --user a --password a")
    assert faults(require(ORDERS % ("n3/A", "n1/A", ""), "tolerate: {brokers: 1}")) == []
    trace = ("trace", "topology.yaml", "--topic", "orders.x", "--fail", "n1", "--from")
    assert "n2/A → n1/A/stream:ORDERS" in run(*trace, "n3/A")[1]
    assert "→ n1/A/stream:ORDERS" not in run(*trace, "n3/B")[1]


@pytest.mark.parametrize(("urls", "cuts"), [("nats://n1:7422", [("n1",)]), ("nats://n1:7422, nats://n2:7422", [])])
@pytest.mark.slow
def test_a_mirror_needs_a_working_link_between_the_servers(urls: str, cuts: list[tuple[str]]) -> None:
    mirror = {"name": "COPY", "mirror": {"name": "ORDERS", "external": {"api": "$JS.hub.API"}}}
    deploy_nats(script=f"{STREAM}\nnats -s nats://edge:4222 stream add --config /copy.json", leaf_urls=urls)
    write({"deploy/copy.json": json.dumps(mirror)})
    report = require(
        '"orders.>": {publishers: [n3], subscribers: [{broker: edge, queue: COPY}]}', "tolerate: {brokers: 1}"
    )
    assert faults(report) == ["MOM502"] * len(cuts)
    assert [finding.witness.cut for finding in report.findings if finding.code == "MOM502"] == cuts


@pytest.mark.parametrize("engine", ["smt", pytest.param("nusmv", marks=pytest.mark.slow)])
@pytest.mark.slow
def test_a_specification_finds_a_moved_stream_at_its_new_server(engine: str, monkeypatch: pytest.MonkeyPatch) -> None:
    if engine == "nusmv":
        monkeypatch.setenv("MOMLINT_NUSMV", str(nusmv()))
    deploy_nats()
    specs = 'specs: [{ctl: "colour = down & src = n3 -> AG loc != n1"}]'
    require(ORDERS % ("n3", "n1", ""), "colours: {down: [n1]}", specs)
    report = momlint.check("topology.yaml", engine=engine)
    assert (faults(report), report.proof.specifications) == ([], 1)


@pytest.mark.parametrize(("names", "has_arrived"), [(["r2"], True), (["member:r1", "r2", "r3"], False)])
def test_trace_accepts_members(names: list[str], has_arrived: bool) -> None:
    shovel = {
        "src-uri": "amqp://",
        "src-exchange": "amq.topic",
        "src-exchange-key": "#",
        "dest-uri": "amqp://r1",
        "dest-exchange": "amq.topic",
    }
    edge = rabbit.definitions(rabbit.queue("jobs"), parameters=[rabbit.parameter("shovel", "up", shovel)])
    rabbit.deploy(rabbit.definitions(rabbit.queue("jobs", rabbit.QUORUM)), edge=edge)
    options = [word for name in names for word in ("--fail", name)]
    code, _ = run("trace", ".", "--from", "edge", "--to", "r1", "--topic", "amq.topic.jobs", *options)
    assert code == int(not has_arrived)


def through_hub(
    monkeypatch: pytest.MonkeyPatch, cluster: Cluster, failures: str, topic: str = "subscribers: [b]"
) -> Report:
    """Check the chain a, hub, b, in which `cluster` runs the hub."""
    monkeypatch.setattr(Resolver, "run", partialmethod(Resolver.run, clusters=[cluster]))
    lines = (
        "momlint: 1",
        "routing: {protocol: relay}",
        f"brokers: {json.dumps(dict.fromkeys(['a', 'b', *cluster.nodes]))}",
        "links: [{from: a, to: hub}, {from: hub, to: b}]",
        f"topics: {{t: {{publishers: [a], {topic}}}}}",
        f"failures: {{{failures}}}",
    )
    write({"t.yaml": "\n".join(lines)})
    return check("t.yaml")


def test_a_cluster_is_no_single_point_of_failure(monkeypatch: pytest.MonkeyPatch) -> None:
    assert "hub" not in [finding.data.get("element") for finding in through_hub(monkeypatch, HUB, "").findings]


@pytest.mark.parametrize(("cluster", "cut"), [(HUB, ("hub-0", "hub-1")), (PAIR, ("hub", "spare"))])
def test_a_witness_names_the_members(monkeypatch: pytest.MonkeyPatch, cluster: Cluster, cut: tuple[str, str]) -> None:
    report = through_hub(monkeypatch, cluster, "tolerate: {brokers: 2}")
    (finding,) = (finding for finding in report.findings if finding.code == "MOM502")
    assert finding.witness.cut == cut
    assert finding.message.startswith(f"if brokers `{cut[0]}` and `{cut[1]}` of `hub` fail, ")


def test_a_scenario_with_all_known_members_of_a_larger_cluster_is_not_proved(monkeypatch: pytest.MonkeyPatch) -> None:
    report = through_hub(monkeypatch, HUB._replace(is_size_known=False), "colours: {down: [hub-0, hub-1]}")
    assert "members-not-known" in [finding.reason for finding in report.findings]
    assert not verdict(report).startswith("Proved")


@pytest.mark.parametrize(("names", "codes"), [("hub", []), ("spare", []), ("hub, spare", ["MOM503"])])
def test_the_clients_of_a_pair_need_one_of_its_brokers(
    monkeypatch: pytest.MonkeyPatch, names: str, codes: list[str]
) -> None:
    assert faults(through_hub(monkeypatch, PAIR, f"colours: {{down: [{names}]}}", "subscribers: [spare]")) == codes


def test_a_forbidden_backup_forbids_its_primary(monkeypatch: pytest.MonkeyPatch) -> None:
    assert faults(through_hub(monkeypatch, PAIR, "", "never: [spare]")) == ["MOM819"]
