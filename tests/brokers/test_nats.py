"""Compares predicted deliveries with real nats-servers, in seeded random clusters with leaf nodes."""

from __future__ import annotations

import random
import time
from pathlib import Path

import pytest

from tests.brokers.nats import nats_version, observe, on_loopback
from tests.brokers.predicted import Predicted
from tests.brokers.processes import program, refusal, running
from tests.readers.products.told import verdict
from tests.support.budget import seeds
from tests.support.paths import TESTS
from tests.support.timing import stretched

CASES = TESTS / "readers" / "products" / "cases"
DENIED = ["a.>", "a.b", "b", "*.c"]
#: The subscriptions of `observe` that interact with deny lists.
SUBSCRIBED = ["a", "a.>", "b", "b.>"]


def random_overlay(seed: int) -> tuple[dict[str, str], int]:
    """Return the files and link count of a random leaf node tree of up to three clusters, with deny lists."""
    draw = random.Random(f"nats {seed}")
    files: dict[str, str] = {}
    heads: list[str] = []
    links = 0
    for cluster in range(draw.randint(1, 3)):
        members = [f"s{cluster}{letter}" for letter in "ab"[: draw.randint(1, 2)]]
        for name in members:
            text = f'server_name: {name}\nlisten: "0.0.0.0:4222"\n'
            if len(members) > 1:
                others = ", ".join(f'"nats-route://{member}.example:6222"' for member in members if member != name)
                text += f'cluster {{ name: k{cluster}, listen: "0.0.0.0:6222", routes: [ {others} ] }}\n'
            remotes = ""
            if name == members[-1] and heads:
                denied = ""
                if draw.random() < 0.6:
                    denied += f', deny_exports: "{draw.choice(DENIED)}"'
                if draw.random() < 0.6:
                    denied += f', deny_imports: ["{draw.choice(DENIED)}", "{draw.choice(DENIED)}"]'
                remotes = f', remotes: [ {{ url: "nats-leaf://{draw.choice(heads)}.example:7422"{denied} }} ]'
                links += 1
            text += f'leafnodes {{ listen: "0.0.0.0:7422"{remotes} }}\n'
            files[name] = text
        links += len(members) > 1
        heads += members
    return files, links


def agree(files: dict[str, str], links: int, folder: Path) -> None:
    texts, ports = on_loopback(files)
    predicted = Predicted(texts, SUBSCRIBED, version=nats_version())
    assert not {"MOM802", "MOM810", "MOM813"}.intersection(predicted.problems)
    expected = {
        (name, topic): predicted.copies(name, topic) for name in predicted.names for topic in predicted.topics()
    }
    assert None not in expected.values()
    seen = observe(texts, ports, list(expected), folder, links=links)
    for publication, copies in expected.items():
        assert seen.at(*publication) == copies, publication


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(4))
@pytest.mark.sample(2)
def test_random_overlays(seed: int, tmp_path: Path) -> None:
    files, links = random_overlay(seed)
    agree(files, links, tmp_path)


@pytest.mark.slow
def test_mutual_routes(tmp_path: Path) -> None:
    case = CASES / "73-fine-nats-mutual-routes"
    agree({path.stem: path.read_text() for path in sorted(case.iterdir())}, 1, tmp_path)


def case(name: str) -> dict[str, str]:
    """Return the files of a case."""
    return {path.stem: path.read_text() for path in sorted((CASES / name).iterdir())}


def told(files: dict[str, str], folder: Path) -> set[str]:
    """Return the codes of the errors and warnings for files."""
    return {code for code, _, _ in verdict({f"{name}.conf": text for name, text in files.items()}, folder)}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "said", "code"),
    [
        ("47-nats-gateway-name-not-cluster-name", "gateway", "MOM810"),
        ("49-nats-stream-import-cycle", "cycle", "MOM813"),
        ("75-fine-nats-renamed-imports", None, None),
    ],
)
def test_refusals_match_the_server(name: str, said: str | None, code: str | None, tmp_path: Path) -> None:
    files, _ = on_loopback(case(name))
    (text,) = files.values()
    refused = refusal([program("nats-server"), "-c"], text, tmp_path, seconds=5 if said else 1)
    assert (refused is None) == (said is None), refused
    assert said is None or said in str(refused).lower()
    assert told(files, tmp_path) == ({code} if code else set())


@pytest.mark.slow
def test_leaf_nodes_in_a_triangle_are_cut(tmp_path: Path) -> None:
    files, ports = on_loopback(case("43-nats-leaf-triangle-loop-rejected"))
    assert told(files, tmp_path) == {"MOM802"}
    with running([program("nats-server"), "-D", "-c"], files, ports, tmp_path) as logs:
        until = time.monotonic() + stretched(20)
        while not any("Loop detected" in path.read_text(errors="replace") for path in logs.values()):
            assert time.monotonic() < until
            time.sleep(0.05)


@pytest.mark.slow
def test_leaf_nodes_with_one_name_disconnect_each_other(tmp_path: Path) -> None:
    leaf = PLAIN.format("edge") + 'leafnodes { remotes: [{url: "nats://hub.example:7422"}] }'
    files, ports = on_loopback({"hub": HUB.format("hub"), "a": leaf, "b": leaf})
    assert told(files, tmp_path) == {"MOM810"}
    with running([program("nats-server"), "-D", "-c"], files, ports, tmp_path) as logs:
        until = time.monotonic() + stretched(20)
        while logs["hub"].read_text().count("Replacing connection from same server") < 2:
            assert time.monotonic() < until
            time.sleep(0.05)


@pytest.mark.slow
def test_leaf_clusters_with_one_name_exchange_no_messages(tmp_path: Path) -> None:
    files, ports = on_loopback(case("45-nats-leaf-clusters-with-same-name"))
    assert told(files, tmp_path) == {"MOM810"}
    seen = observe(files, ports, [("site1", "a")], tmp_path, links=2)
    assert seen.at("site1", "a") == {("site1", "a"): 1, ("hub", "a"): 1}
    # With a unique name, the second site receives the first site's messages.
    files["site2"] = files["site2"].replace('"edge"', '"edge2"')
    assert told(files, tmp_path) == set()
    seen = observe(files, ports, [("site1", "a")], tmp_path, links=2)
    assert seen.at("site1", "a") == {("site1", "a"): 1, ("hub", "a"): 1, ("site2", "a"): 1}


HUB = 'server_name: {0}\nlisten: "0.0.0.0:4222"\nleafnodes {{ listen: "0.0.0.0:7422" }}\n'
PLAIN = 'server_name: {0}\nlisten: "0.0.0.0:4222"\n'
UP = 'leafnodes {{ remotes: [ {{ url: "nats-leaf://{0}.example:7422" }} ] }}\n'
CLUSTER = 'cluster {{ name: {0}, listen: "0.0.0.0:6222", routes: [ "nats-route://{1}.example:6222" ] }}\n'
GATEWAY = """\
cluster {{ name: {0}, listen: "0.0.0.0:6222" }}
gateway {{ name: {0}, listen: "0.0.0.0:7222", gateways: [ {{ name: {1}, url: "nats://{2}.example:7222" }} ] }}
"""


@pytest.mark.slow
def test_two_server_clusters_with_a_remote_each(tmp_path: Path) -> None:
    """A message keeps its origin cluster while it is in the hub's cluster."""
    files = {
        "a": PLAIN.format("a") + CLUSTER.format("e", "b") + UP.format("h"),
        "b": PLAIN.format("b") + CLUSTER.format("e", "a") + UP.format("i"),
        "h": HUB.format("h") + CLUSTER.format("hub", "i"),
        "i": HUB.format("i") + CLUSTER.format("hub", "h"),
    }
    agree(files, 4, tmp_path)


@pytest.mark.slow
def test_gateways_and_an_uplink(tmp_path: Path) -> None:
    """Messages pass between a gateway and a leaf node remote while every server has a subscriber."""
    files = {
        "a": PLAIN.format("a") + GATEWAY.format("east", "west", "b") + UP.format("hub"),
        "b": PLAIN.format("b") + GATEWAY.format("west", "east", "a"),
        "hub": HUB.format("hub"),
    }
    agree(files, 3, tmp_path)


@pytest.mark.slow
def test_a_leaf_node_with_a_subscriber_forwards_between_two_hubs(tmp_path: Path) -> None:
    remotes = ", ".join(f'{{ url: "nats-leaf://{hub}.example:7422" }}' for hub in ("north", "south"))
    ferry = PLAIN.format("ferry") + f"leafnodes {{ remotes: [ {remotes} ] }}\n"
    agree({"north": HUB.format("north"), "south": HUB.format("south"), "ferry": ferry}, 2, tmp_path)
