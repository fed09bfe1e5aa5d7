"""Tests the links between Qpid routers and brokers. tests/brokers/test_qpid.py checks the rules with a real router."""

from __future__ import annotations

from pathlib import Path

import pytest

from momlint.checking import Options
from momlint.cli.topologies import load
from momlint.findings import Report
from momlint.run.options import ReadingOptions
from tests.readers.products.qpid.broker_links import auto, container, link_route, pull, push, rabbitmq
from tests.readers.products.qpid.routers import check, codes, manifest, router, section, to
from tests.readers.products.told import told
from tests.support.checking import lint_files
from tests.support.verdicts import verdict_text


def verdict_of(report: Report) -> str:
    return verdict_text(report).partition(":")[0]


HUB = router("hub", "standalone")
STORE, SPARE = container("store"), container("spare")
WAYPOINT = section("address", prefix="jobs", waypoint="yes")
MULTICAST = section("address", prefix="jobs", waypoint="yes", distribution="multicast")
PAIR, LOOP = auto("out") + auto("in"), auto("out") + auto("in", phase=0)
SHARDS = STORE + SPARE + PAIR + auto("out", "spare") + auto("in", "spare")
UNKNOWN = container("store", "${STORE}")
BY_ID = "".join(section("autoLink", address="jobs", direction=way, containerId="b") for way in ("out", "in"))
AUTO_LINKS = {
    "waypoint": (STORE + WAYPOINT + PAIR, set()),
    "same phase": (STORE + LOOP, {801}),
    "later phase": (STORE + auto("out", phase=1) + auto("in"), {801}),
    "two waypoints in a row": (
        STORE + SPARE + PAIR + auto("out", "spare", phase=1) + auto("in", "spare", phase=2),
        set(),
    ),
    "other queue": (STORE + auto("out") + auto("in", phase=0, externalAddress="done"), set()),
    "renamed": (STORE + auto("out", externalAddress="q") + auto("in", phase=0, externalAddr="q"), {801}),
    "qualified queue": (STORE + auto("out") + auto("in", phase=0, externalAddress="jobs::eu"), {801}),
    "leading slash": (STORE + auto("out", address="/jobs") + auto("in", phase=0), {801}),
    "shards": (WAYPOINT + SHARDS, set()),
    "multicast to shards": (MULTICAST + SHARDS, {804}),
    "uncertain distribution": (section("address", prefix="jobs", distribution="${HOW}") + SHARDS, {816}),
    "competing for a broker's messages": (SHARDS + auto("in", externalAddress="done", phase=0), {816}),
    "fallback": (STORE + auto("out", fallback="yes") + auto("in", fallback="yes"), set()),
    "fallback of a queue": (STORE + auto("out", fallback="yes") + auto("in", phase=0), {816}),
    "unknown host of a waypoint": (UNKNOWN + PAIR, set()),
    "unknown host": (UNKNOWN + LOOP, {816}),
    "unknown address of a waypoint": (STORE + PAIR.replace("jobs", "${QUEUE}"), set()),
    "unknown address": (STORE + auto("out") + auto("in", address="${QUEUE}", phase=0), {816}),
    "unknown phase": (STORE + auto("out") + auto("in", phase="${PHASE}"), {816}),
    "container id of a waypoint": (BY_ID, set()),
    "container id": (BY_ID.replace("direction: in", "direction: in\n  phase: 0"), {816}),
    "two containers": (STORE + auto("out") + auto("in", phase=0, containerId="b"), set()),
    "exchange": (STORE + PAIR + section("exchange", name="x", address="jobs", phase=1), {816}),
    "link routes": (STORE + link_route("in", prefix="jobs") + link_route("out", prefix="jobs"), set()),
}


@pytest.mark.parametrize("case", AUTO_LINKS)
def test_auto_links_to_external_brokers(case: str, tmp_path: Path) -> None:
    sections, expected = AUTO_LINKS[case]
    assert codes(check(tmp_path, {"hub.conf": HUB + sections})) == expected


RABBIT = container("store", "shop")
QUEUE = {"externalAddress": "/queues/jobs"}
ROUND_TRIP = (push("jobs"), pull("jobs"))
CLIENTS = {
    "shovels": ("", ROUND_TRIP, {801}),
    "shovels to another queue": ("", (push("jobs"), pull("jobs", "done")), set()),
    "waypoint without a broker": (WAYPOINT, ROUND_TRIP, set()),
    "through a waypoint": (WAYPOINT + STORE + PAIR, ROUND_TRIP, {801}),
    "through an unknown waypoint": (WAYPOINT + UNKNOWN + PAIR, ROUND_TRIP, {816}),
    "closer rule": (
        section("address", pattern="#", waypoint="yes") + section("address", prefix="jobs"),
        ROUND_TRIP,
        {801},
    ),
    "shovel and auto link": (RABBIT + auto("out", **QUEUE), (push("jobs"),), {801}),
    "shovel to a later phase": (
        RABBIT + auto("out", **QUEUE) + section("address", prefix="jobs", ingressPhase=1, egressPhase=1),
        (push("jobs"),),
        set(),
    ),
    "link route": (
        RABBIT + link_route("in", prefix="eu", delExternalPrefix="eu.", addExternalPrefix="/queues/"),
        (push("eu.jobs"),),
        {801},
    ),
    "link route to another queue": (
        RABBIT + link_route("in", pattern="*", addExternalPrefix="/queues/"),
        (push("done"),),
        set(),
    ),
    "link route for consumers": (
        RABBIT + link_route("out", pattern="*", addExternalPrefix="/queues/"),
        (pull("jobs"),),
        {801},
    ),
    "link route the other way": (
        RABBIT + link_route("out", pattern="*", addExternalPrefix="/queues/"),
        (push("jobs"),),
        set(),
    ),
    "link route past an address": (STORE + link_route("in", prefix="jobs"), ROUND_TRIP, set()),
    "link route to two brokers": (
        STORE + SPARE + link_route("in", prefix="jobs") + link_route("in", "spare", prefix="jobs"),
        ROUND_TRIP,
        {816},
    ),
    "link route by container id": (
        section("linkRoute", prefix="jobs", direction="in", containerId="b"),
        ROUND_TRIP,
        {816},
    ),
    "unavailable": (section("address", prefix="jobs", distribution="unavailable"), ROUND_TRIP, {816}),
    "vhost policy": (section("policy", enableVhostPolicy="true"), ROUND_TRIP, {816}),
}


@pytest.mark.parametrize("case", CLIENTS)
def test_brokers_that_connect_to_a_router(case: str, tmp_path: Path) -> None:
    sections, shovels, expected = CLIENTS[case]
    files = {"hub/qdrouterd.conf": HUB + sections, "shop/definitions.json": rabbitmq(*shovels)}
    report = check(tmp_path, files)
    assert (codes(report), report.summary.deployments) == (expected, 1)


ARTEMIS = """<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core">
  <acceptors><acceptor name="all">tcp://0.0.0.0:5672</acceptor></acceptors>
  <broker-connections>
    <amqp-connection name="hub" uri="tcp://hub:5672"><sender address-match="jobs"/></amqp-connection>
  </broker-connections>
  <addresses>
    <address name="jobs"><anycast><queue name="jobs"/></anycast></address>
    <address name="done"><anycast><queue name="done"/></anycast></address>
  </addresses>
</core></configuration>
"""


@pytest.mark.parametrize(("queue", "expected"), [("jobs", {801}), ("done", set())])
def test_an_artemis_sender_and_an_auto_link(queue: str, expected: set[int], tmp_path: Path) -> None:
    config = HUB + container("store", "shop") + auto("out", externalAddress=queue)
    assert codes(check(tmp_path, {"hub/qdrouterd.conf": config, "shop/broker.xml": ARTEMIS})) == expected


@pytest.mark.parametrize(("rule", "expected"), [("", {801}), (WAYPOINT, set())])
def test_a_pipeline_between_two_phases(rule: str, expected: set[int], tmp_path: Path) -> None:
    pipeline = "".join(
        f"{side}:\n  amqp_1:\n    urls: [amqp://hub:5672]\n    {key}_address: jobs\n"
        for side, key in (("input", "source"), ("output", "target"))
    )
    assert codes(check(tmp_path, {"hub.conf": HUB + rule, "connect.yaml": pipeline})) == expected


@pytest.mark.parametrize(("link", "expected"), [(to("a"), {801}), (to("a", port=1), {203, 301, 808})])
def test_only_linked_routers_share_addresses(link: str, expected: set[int], tmp_path: Path) -> None:
    files = {"a.conf": router("a") + STORE + auto("out"), "b.conf": router("b") + link + STORE + auto("in", phase=0)}
    assert codes(check(tmp_path, files)) == expected


def test_routers_that_repeat_auto_links_share_the_queue(tmp_path: Path) -> None:
    links = RABBIT + WAYPOINT + auto("out", **QUEUE) + auto("in", **QUEUE)
    files = {
        "a.conf": router("a") + links,
        "b.conf": router("b") + to("a") + links,
        "shop/definitions.json": rabbitmq(),
    }
    report = check(tmp_path, files)
    assert (codes(report), verdict_of(report)) == (set(), "Proved")


def test_a_shared_broker_does_not_join_router_networks(tmp_path: Path) -> None:
    files = {
        "a/qdrouterd.conf": router("a") + RABBIT + auto("out", **QUEUE),
        "b/qdrouterd.conf": router("b") + RABBIT + auto("in", phase=0, **QUEUE),
        "shop/definitions.json": rabbitmq(),
    }
    report = check(tmp_path, files)
    assert (codes(report), report.summary.deployments) == (set(), 1)


def test_two_routers_relay_between_external_brokers(tmp_path: Path) -> None:
    def relay(name: str, source: str, target: str) -> str:
        return router(name, "standalone") + STORE + SPARE + auto("in", source, phase=0) + auto("out", target)

    assert codes(check(tmp_path, {"a.conf": relay("a", "store", "spare"), "b.conf": relay("b", "spare", "store")})) == {
        801
    }


@pytest.mark.parametrize(("rule", "expected"), [("", {801}), (WAYPOINT, set())])
def test_auto_links_to_another_router_network(rule: str, expected: set[int], tmp_path: Path) -> None:
    files = {"hub.conf": HUB + container("store", "far") + LOOP, "far.conf": router("far", "standalone") + rule}
    assert codes(check(tmp_path, files)) == expected


def test_a_manifest_reports_auto_links_and_keeps_its_routing_findings(tmp_path: Path) -> None:
    files = {"topology.yaml": manifest("ab", ""), "a.conf": router("a") + STORE + LOOP, "b.conf": router("b")}
    assert codes(check(tmp_path, files)) == {203, 301, 816}
    report = check(tmp_path, {**files, "b.conf": router("b") + to("a")})
    assert verdict_of(report) == "Incomplete"
    assert "No message can loop" not in verdict_text(report)


def test_an_auto_link_to_a_broker_of_a_manifest_is_a_gap(tmp_path: Path) -> None:
    files = {
        "hub.conf": HUB + RABBIT + auto("out", **QUEUE),
        "shop.json": rabbitmq(push("jobs")),
        "topology.yaml": "momlint: 1\nbrokers: {shop: {config: shop.json}}\n",
    }
    assert codes(check(tmp_path, files)) == {816}


def test_a_comment_suppresses_a_loop(tmp_path: Path) -> None:
    text = HUB + STORE + auto("out") + "# momlint: ignore[MOM801]\n" + auto("in", phase=0)
    assert check(tmp_path, {"hub.conf": text}).findings == []


def test_commands_for_one_topology_select_the_routers(tmp_path: Path) -> None:
    check(tmp_path, {"a.conf": router("a") + STORE + PAIR, "b.conf": router("b") + to("a")})
    topology = load(str(tmp_path), None, ReadingOptions()).topology
    assert (topology.name, [broker.id for broker in topology.brokers]) == (tmp_path.name, ["a", "b"])


@pytest.mark.slow
def test_z3_and_import_confirm_a_loop(tmp_path: Path) -> None:
    (tmp_path / "hub.conf").write_text(HUB + WAYPOINT + STORE + PAIR)
    (tmp_path / "shop.json").write_text(rabbitmq(*ROUND_TRIP))
    assert [finding.code for finding in told(tmp_path, ["hub.conf", "shop.json"])] == ["MOM801"]
    (tmp_path / "shop.json").write_text(rabbitmq(push("jobs"), pull("jobs", "done")))
    report = lint_files([str(tmp_path / name) for name in ("hub.conf", "shop.json")], Options())
    assert "z3 confirmed the result" in verdict_text(report)
