"""Tests the reader for Qpid Dispatch and Skupper routers."""

from __future__ import annotations

import json
import random
from itertools import combinations, permutations
from pathlib import Path
from textwrap import indent

import networkx as nx
import pytest

from momlint.checking import Options
from momlint.cli.topologies import load
from momlint.prove.routed.next_hops.build import build_overlay
from momlint.prove.routed.next_hops.routing import walk
from momlint.run.options import ReadingOptions
from momlint.tools.inventory.export import tables_of
from tests.readers.products.qpid.routers import check, codes, manifest, router, section, to
from tests.readers.products.told import verdict
from tests.support.budget import seeds
from tests.support.checking import lint_files
from tests.support.paths import CHECKOUT, TESTS
from tests.support.verdicts import verdict_text

A, B, EDGE = router("a"), router("b"), router("e", "edge")
CUT = {203, 301}
BROKER = to("${BROKER}", "route-container", name="broker", port=5672)
NETWORKS = {
    "linked": ({"b": B + to("a")}, set()),
    "self": ({"b": B + to("a") + to("b")}, set()),
    "edge": ({"e": EDGE + to("a", "edge")}, set()),
    "no transit": ({"b": B, "e": EDGE + to("a", "edge") + to("b", "edge")}, {301}),
    "forgotten": ({"b": B + to("a"), "c": router("c")}, CUT),
    "partition": ({"b": B + to("a"), "c": router("c"), "d": router("d") + to("c")}, {204, 301}),
    "standalone sibling": ({"b": B + to("a"), "c": router("c", "standalone")}, set()),
    "client port": ({"b": B + to("a", port="amqp")}, {808, *CUT}),
    "no role": ({"b": B + to("a", "normal")}, {808, *CUT}),
    "edge to inter-router": ({"e": EDGE + to("a", "edge", port=55672)}, {808, *CUT}),
    "local port": ({"b": B + to("localhost", port=1)}, {808, *CUT}),
    "loopback": ({"a": router("a", host="127.0.0.1"), "b": B + to("a")}, {808, *CUT}),
    "tls": ({"a": router("a", requireSsl="yes"), "b": B + to("a")}, {808, *CUT}),
    "standalone": ({"b": router("b", "standalone") + to("a")}, {808, 813}),
    "cost": ({"b": B + to("a", cost=0)}, {813}),
    "same id": ({"b": B + to("a"), "c": A + to("b")}, {810}),
    "unknown host": ({"b": B + to("a"), "c": router("c") + to("${HUB}")}, {816}),
    "unknown role": ({"b": B + to("a", "${ROLE}")}, {816}),
    "unknown id": ({"a": router("${HOSTNAME}"), "b": router("${HOSTNAME}") + to("a")}, set()),
    "external path": ({"b": B + to("a"), "c": router("c") + to("192.0.2.1")}, {816}),
    "external uplinks": ({"e": EDGE + to("192.0.2.1", "edge") + to("192.0.2.2", "edge")}, set()),
    "truncated": ({"a": A[:-3], "b": B + to("a")}, {813}),
    "misspelt": ({"b": B + to("a", cots=1)}, {814}),
    "auto link": ({"a": A + BROKER + section("autoLink", address="q", dir="in", connection="broker")}, set()),
    "link route": ({"a": A + BROKER + section("linkRoute", pattern="q.#", direction="in", connection="x")}, {808}),
    "two networks": ({"b": B + to("a", "route-container", port=5672)}, set()),
    "deep": ({"b": '[["router", {"mode": "edge", "x": ' + "[" * 5000}, {813}),
}


@pytest.mark.parametrize("case", NETWORKS)
def test_network(case: str, tmp_path: Path) -> None:
    files, expected = NETWORKS[case]
    report = check(tmp_path, {f"{name}.conf": text for name, text in {"a": A, **files}.items()})
    assert codes(report) == expected
    assert ("Incomplete" in verdict_text(report)) == bool(expected & {814, 816})


@pytest.mark.slow
@pytest.mark.parametrize("case", ["no transit", "external path", "same id", "client port", "standalone"])
def test_import_keeps_the_findings(case: str, tmp_path: Path) -> None:
    files, expected = NETWORKS[case]
    found = verdict({f"{name}.conf": text for name, text in {"a": A, **files}.items()}, tmp_path)
    assert {int(code[3:]) for code, _, _ in found} == expected - {816}


def test_wrong_port_cuts_a_router_off() -> None:
    files = (TESTS / "readers/inputs/repositories/qpid-router-network").glob("*/*.conf")
    report = lint_files(sorted(map(str, files)), Options(engine="graph"))
    found = {(finding.code, finding.span.start.line) for finding in report.findings if "/west/" in finding.file}
    assert found == {("MOM203", 1), ("MOM301", 1), ("MOM808", 14)}


@pytest.mark.slow
def test_compose_with_each_source_of_configuration_and_a_bridged_broker(tmp_path: Path) -> None:
    edge = [["router", {"mode": "edge"}], ["connector", {"host": "${UP}", "port": 45672, "role": "edge"}]]
    compose = f"""services:
  mqtt: {{image: eclipse-mosquitto}}
  alone: {{image: quay.io/skupper/skupper-router}}
  a: {{image: custom, command: qdrouterd -c /a.conf, volumes: ['./a.conf:/a.conf']}}
  b: {{image: qdrouterd, environment: [QDROUTERD_CONF=/parts], volumes: ['./parts:/parts']}}
  e: {{image: skupper-router, environment: [QDROUTERD_CONF=/e.json, UP=b], volumes: ['./e.json:/e.json']}}
  c:
    image: qdrouterd
    environment:
      QDROUTERD_CONF: |
{indent(router("c") + to("a") + to("b", port=1), " " * 8)}"""
    files = {"a.conf": A + to("mqtt", "route-container"), "parts/1.conf": B, "parts/2.conf": to("a")}
    report = check(tmp_path, {"compose.yaml": compose, "e.json": json.dumps(edge), **files})
    assert (codes(report), report.summary.brokers, report.summary.links) == ({808}, 6, 3)
    finding = next(finding for finding in report.findings if finding.code == "MOM808")
    assert compose.splitlines()[finding.span.start.line - 1].strip() == "host: b"


@pytest.mark.slow
def test_openshift_template_with_a_mesh(tmp_path: Path) -> None:
    def deployment(name: str, replicas: int, **variables: str) -> dict[str, object]:
        environment = [{"name": key, "value": value} for key, value in variables.items()]
        pod = {"containers": [{"name": "router", "image": "amq7/amq-interconnect", "env": environment}]}
        spec = {"replicas": replicas, "template": {"metadata": {"labels": {"app": name}}, "spec": pod}}
        return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec}

    service = {"selector": {"app": "hub"}, "ports": [{"port": 45672}]}
    config = {"qdrouterd.conf": EDGE + to("${HUB}", "edge")}
    objects = [
        deployment("hub", 3, QDROUTERD_CONF=router("${HOSTNAME}"), QDROUTERD_AUTO_MESH_DISCOVERY="QUERY"),
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "hub"}, "spec": service},
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "shop"}, "data": config},
    ]
    template = "apiVersion: v1\nkind: Template\nparameters: [{name: HUB, value: hub}]\nobjects: "
    report = check(tmp_path, {"routers.yaml": template + json.dumps(objects, indent=1)})
    assert (codes(report), report.summary.brokers, report.summary.links) == (set(), 4, 4)


@pytest.mark.parametrize(
    ("hub", "expected"),
    [
        (A, {502}),
        (A.replace("role: edge", "role: edge\nfailoverUrls: amqp://b:45672"), {308}),  # `b` has one link to `a`.
        (A + section("address", prefix="orders", waypoint="yes"), {502, 816}),
        (A + section("address", prefix="order", waypoint="yes"), {502}),
    ],
    ids=["one uplink", "failover", "waypoint", "other waypoint"],
)
def test_tolerate(hub: str, expected: set[int], tmp_path: Path) -> None:
    rest = "topics: {orders.eu: {publishers: [e], subscribers: [a]}}\nfailures: {tolerate: single-link}"
    files = {"a.conf": hub, "b.conf": B + to("a"), "e.conf": EDGE + to("a", "edge")}
    assert codes(check(tmp_path, {"topology.yaml": manifest("abe", rest), **files})) == expected


def test_manifest_findings_point_at_the_router(tmp_path: Path) -> None:
    report = check(tmp_path, {"topology.yaml": manifest("abe", ""), "a.conf": A, "b.conf": B + to("a"), "e.conf": EDGE})
    assert {finding.code for finding in report.findings if finding.file.endswith("e.conf")} == {"MOM203", "MOM301"}


def test_inventory_lists_the_routers() -> None:
    tables = tables_of(str(CHECKOUT / "examples/products/qpid/topology.yaml"), Options(engine="graph"))
    assert [config.product for config in tables.configs] == ["qpid"] * 4
    assert sorted(link.cost for link in tables.links) == [1, 2, 3, 10]


def test_copied_environments_stay_apart(tmp_path: Path) -> None:
    own = {"a": A, "b": section("router", id="b", mode="interior") + to("localhost")}
    report = check(tmp_path, {f"{folder}{name}.conf": own[name] for folder in ("", "copy/") for name in own})
    assert (codes(report), report.summary.deployments, report.summary.links) == (set(), 2, 2)


def test_manifest_rejects_routers_with_bridged_brokers(tmp_path: Path) -> None:
    files = {"topology.yaml": manifest(["a", "mosquitto"], ""), "a.conf": A, "mosquitto.conf": "listener 1883\n"}
    (finding,) = check(tmp_path, files).findings
    assert "both routers and bridged brokers" in finding.message


def random_network(seed: int) -> tuple[nx.Graph, dict[str, str]]:
    """Return a graph and its files. The names of edge routers start with `e`."""
    rng, graph = random.Random(seed), nx.Graph()
    costs = {f"r{number}": rng.randint(1, 5) for number in range(rng.randint(3, 6))}
    files = {name: router(name, cost=cost) for name, cost in costs.items()}
    graph.add_nodes_from(costs)
    for router_name, other in combinations(costs, 2):
        cost, port = rng.randint(1, 12), rng.choice([55672] * 4 + [45672, 1])
        files[router_name] += to(other, cost=cost, port=port)
        if port == 55672:
            graph.add_edge(router_name, other, weight=max(cost, costs[other]))
    for name in ("e0", "e1"):
        uplinks = rng.sample([*costs], rng.choice([1, 2, 2, 2]))
        files[name] = router(name, "edge") + "".join(to(uplink, "edge", cost=9) for uplink in uplinks)
        graph.add_edges_from(((name, uplink) for uplink in uplinks), weight=1)
    return graph, {f"{name}.conf": text for name, text in files.items()}


def distances(graph: nx.Graph) -> dict[tuple[str, str], int]:
    interior = [name for name in graph if name.startswith("r")]
    views = {pair: graph.subgraph([*interior, *pair]) for pair in permutations(graph, 2)}
    return {pair: nx.dijkstra_path_length(view, *pair) for pair, view in views.items() if nx.has_path(view, *pair)}


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(14))
def test_routes_and_cuts_agree_with_networkx(seed: int, tmp_path: Path) -> None:
    graph, files = random_network(seed)
    report = check(tmp_path, {"topology.yaml": manifest(graph, "failures: {tolerate: single-link}"), **files})
    expected, names = distances(graph), [*graph]
    overlay = build_overlay(load(str(tmp_path), None, ReadingOptions()).topology)
    walks = [walk(overlay, 0, *pair) for pair in permutations(range(len(names)), 2)]
    paths = [[names[number] for number in trace.brokers] for trace in walks if trace.end == "arrived"]
    assert {(path[0], path[-1]): nx.path_weight(graph, path, "weight") for path in paths} == expected
    assert (301 in codes(report)) == (len(expected) < len(walks))
    has_cut = any(len(distances(nx.restricted_view(graph, [], [link]))) < len(expected) for link in graph.edges)
    assert (502 in codes(report)) == has_cut
