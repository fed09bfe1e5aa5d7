"""Check the published properties of the examples without using momlint."""

from __future__ import annotations

import importlib.util
import itertools
import subprocess
import sys
from types import ModuleType

import networkx as nx
import pytest

from tests.examples.oracle import EXAMPLES, Topology, read, super_paths
from tests.support.commands import without_progress
from tests.support.timing import HANG_SECONDS

FIFTY = EXAMPLES / "topologies/fifty-brokers"


def graph(topology: Topology) -> nx.Graph[str]:
    found: nx.Graph[str] = nx.Graph()
    found.add_nodes_from(topology.brokers)
    found.add_edges_from(topology.links)
    return found


def load(path: str) -> ModuleType:
    spec = importlib.util.spec_from_file_location("example_script", EXAMPLES / path)
    assert spec is not None
    assert spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


# -- six brokers -------------------------------------------------------------------------------------------


def test_six_brokers_has_the_published_tables() -> None:
    topology = read(EXAMPLES / "topologies/six-brokers/topology.yaml")
    for here, there in itertools.permutations("123456", 2):
        if here in "13":
            expected = "2"
        elif here in "56":
            expected = "4"
        elif here == "2":
            expected = {"1": "1", "3": "3"}.get(there, "4")
        else:
            expected = {"5": "5", "6": "6"}.get(there, "2")
        assert topology.next[here][there] == expected, (here, there)
    assert topology.links == [("1", "2"), ("2", "3"), ("2", "4"), ("4", "5"), ("4", "6")]
    assert {id: attributes["address"] for id, attributes in topology.raw["brokers"].items()} == {
        "1": "2.0.0.1",
        "2": "2.0.1.1",
        "3": "2.0.0.2",
        "4": "1.0.1.2",
        "5": "1.0.0.1",
        "6": "1.0.0.2",
    }
    assert topology.topics == {
        "A": (["1"], ["2", "5"]),
        "B": (["3"], ["4"]),
        "C": (["5"], ["1", "6"]),
        "D": (["6"], ["3"]),
    }


def test_six_brokers_all_pairs_arrive() -> None:
    topology = read(EXAMPLES / "topologies/six-brokers/topology.yaml")
    assert topology.broken(list(itertools.permutations(topology.brokers, 2))) == []
    assert topology.walk("1", "5") == ("1", "2", "4", "5")


def test_six_brokers_sub_paths_from_1_to_5() -> None:
    topology = read(EXAMPLES / "topologies/six-brokers/topology.yaml")
    parts = [("1", "2"), ("1", "4"), ("2", "4"), ("2", "5"), ("4", "5")]
    assert super_paths(topology, [*parts, ("1", "5")]) == [("1", "5")]


def test_six_brokers_misrouted_breaks_the_pair_1_5_only() -> None:
    good, bad = (
        read(EXAMPLES / "topologies/six-brokers/topology.yaml"),
        read(EXAMPLES / "topologies/six-brokers/misrouted.yaml"),
    )
    assert bad.walk("1", "5") == ("1", "2", "4", "6")
    assert bad.broken() == [("1", "5")]
    assert (good.links, good.topics) == (bad.links, bad.topics)
    changed = {
        (here, there)
        for here, there in itertools.permutations(good.brokers, 2)
        if good.next[here].get(there) != bad.next[here].get(there)
    }
    assert changed == {("4", "5"), ("6", "5")}


# -- triangle ----------------------------------------------------------------------------------------------

#: The published condensed tables: broker → (destination, next hop, colours).
SUPER_TABLES = {
    "1": {("2", "2", "134"), ("3", "3", "124"), ("2", "3", "2"), ("3", "2", "3")},
    "2": {("1", "1", "134"), ("1", "3", "2"), ("3", "3", "123"), ("3", "1", "4")},
    "3": {("1", "1", "124"), ("2", "2", "123"), ("1", "2", "3"), ("2", "1", "4")},
}


def test_triangle_has_the_published_recovery_tables() -> None:
    topology = read(EXAMPLES / "topologies/triangle/topology.yaml")
    found = {
        broker: {(row["to"], row["via"], "".join(row["colours"])) for row in rows}
        for broker, rows in topology.raw["failures"]["recovery"].items()
    }
    assert found == SUPER_TABLES


@pytest.mark.parametrize(("colour", "gone"), [("1", None), ("2", ("1", "2")), ("3", ("1", "3")), ("4", ("2", "3"))])
def test_triangle_paths_are_shortest_in_every_colour(colour: str, gone: tuple[str, str] | None) -> None:
    topology = read(EXAMPLES / "topologies/triangle/topology.yaml")
    assert topology.raw["failures"]["colours"][colour] == ([f"{gone[0]}--{gone[1]}"] if gone else [])
    entries: dict[str, dict[str, str]] = {broker: {} for broker in topology.brokers}
    for broker, rows in topology.raw["failures"]["recovery"].items():
        for row in rows:
            if colour in row["colours"]:
                assert row["to"] not in entries[broker], "two rows for one destination and colour"
                entries[broker][row["to"]] = row["via"]
    links = [link for link in topology.links if link != gone]
    failed = Topology(topology.brokers, links, entries, topology.topics, {})
    network = graph(failed)
    for source, dest in itertools.permutations(topology.brokers, 2):
        path = failed.walk(source, dest)
        assert path[-1] == dest
        assert len(path) - 1 == nx.shortest_path_length(network, source, dest)


# -- fifty brokers -----------------------------------------------------------------------------------------


@pytest.fixture(scope="module")
def fifty() -> Topology:
    return read(FIFTY / "topology.yaml")


def names(text: str) -> list[str]:
    """Expand a list of ranges such as `3,7-9`."""
    found: list[str] = []
    for part in text.replace(" ", "").split(","):
        first, _, last = part.partition("-")
        found += [str(number) for number in range(int(first), int(last or first) + 1)]
    return found


@pytest.mark.parametrize("script", ["topologies/fifty-brokers/generate.py", "real-networks/from_topohub.py"])
@pytest.mark.slow
def test_generated_examples_are_up_to_date(script: str) -> None:
    done = subprocess.run(
        [sys.executable, EXAMPLES / script, "--check"],
        capture_output=True,
        text=True,
        check=False,
        timeout=HANG_SECONDS,
    )
    assert (done.returncode, without_progress(done.stderr)) == (0, "")


@pytest.mark.slow
def test_fifty_brokers_has_the_published_links(fifty: Topology) -> None:
    network = graph(fifty)
    assert fifty.brokers == names("1-50")
    neighbours = {broker: set(network[broker]) for broker in fifty.brokers}
    assert neighbours["1"] == {"11", "16"}
    assert neighbours["2"] == {"11", "18", "16"}  # only broker 16 lists the link 2-16
    assert neighbours["3"] == {"11", "16"}
    assert neighbours["11"] == {"19", "26", "1", "2", "3"}
    assert neighbours["16"] == {"31", "17", "1", "2", "3"}
    assert neighbours["17"] == {"13", "16", "18"}
    assert {"14"} <= neighbours["12"]
    assert {"14", "17"} <= neighbours["13"]


def test_fifty_brokers_has_the_published_paths(fifty: Topology) -> None:
    assert fifty.walk("1", "13") == ("1", "16", "17", "13")
    assert fifty.walk("12", "18") == ("12", "14", "13", "17", "18")


#: The published routing table, with the corrections that generate.py describes.
PUBLISHED_ROUTES = [
    ("1", "11", "3,7,11,19,20,21-30,32-44"),
    ("1", "16", "2,4,5,6,8,9,10,12-18,31,45-50"),
    ("2", "11", "7,8,9,11,12,19,21-30,32-50"),
    ("2", "16", "1,3,10,14,16,31"),
    ("2", "18", "4,5,6,13,15,17,18,20"),
    ("3", "11", "7,11,19,20,21-30,32-44"),
    ("3", "16", "2,4,5,6,8,9,10,12-18,31,45-50"),
]


@pytest.mark.parametrize(("location", "hop", "destinations"), PUBLISHED_ROUTES)
def test_fifty_brokers_has_the_published_next_hops(fifty: Topology, location: str, hop: str, destinations: str) -> None:
    assert {dest: fifty.next[location][dest] for dest in names(destinations)} == dict.fromkeys(names(destinations), hop)


def test_fifty_brokers_both_published_hops_for_20_are_shortest(fifty: Topology) -> None:
    network = graph(fifty)
    for location, hop in itertools.product("13", ("11", "16")):
        assert nx.shortest_path_length(network, hop, "20") == nx.shortest_path_length(network, location, "20") - 1


def test_fifty_brokers_every_path_is_shortest(fifty: Topology) -> None:
    hops = dict(nx.all_pairs_shortest_path_length(graph(fifty)))
    for source, dest in itertools.permutations(fifty.brokers, 2):
        path = fifty.walk(source, dest)
        assert path[-1] == dest
        assert len(path) - 1 == hops[source][dest]


def test_fifty_brokers_the_network_survives_each_fault(fifty: Topology) -> None:
    network = graph(fifty)
    for link in (("13", "17"), ("16", "17"), ("17", "18")):
        assert nx.is_connected(nx.restricted_view(network, [], [link]))
    assert nx.is_connected(nx.restricted_view(network, ["17"], []))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "hops"),
    [
        ("link-13-17-failed.yaml", ["13 17"]),
        ("rows-13-17-missing.yaml", ["13 17"]),
        ("broker-17-failed.yaml", ["13 17", "16 17", "17 18"]),
    ],
)
def test_fifty_brokers_fails_only_on_paths_with_a_broken_hop(fifty: Topology, file: str, hops: list[str]) -> None:
    bad = read(FIFTY / file)
    broken_hops = {frozenset(hop.split()) for hop in hops}
    every = list(itertools.permutations(fifty.brokers, 2))
    uses = [
        pair for pair in every if any(frozenset(hop) in broken_hops for hop in itertools.pairwise(fifty.walk(*pair)))
    ]
    assert bad.broken(every) == uses
    assert bad.broken()  # at least one topic is affected
    one_hop = [(a, b) for link in fifty.links for a, b in (link, link[::-1])]
    assert {frozenset(pair) for pair in bad.broken(one_hop)} == broken_hops


@pytest.mark.slow
def test_fifty_brokers_without_tables_at_17_fails_on_paths_through_17(fifty: Topology) -> None:
    bad = read(FIFTY / "broker-17-without-tables.yaml")
    every = list(itertools.permutations(fifty.brokers, 2))
    assert bad.broken(every) == [pair for pair in every if "17" in fifty.walk(*pair)[:-1]]
    assert bad.broken()


@pytest.mark.release
def test_super_path_count_levels_off() -> None:
    """The published counts are 30, 120, 200, 468, 550, 570 and 588.

    Only some of the links were published, so the test compares the trend.
    """
    script = load("topologies/fifty-brokers/generate.py")
    topology = read(FIFTY / "topology.yaml")
    counts = []
    for topics in (10, 50, 100, 500, 1000, 5000, 10000):
        generated = list(script.generated_topics(topics))
        assert all(len(set(subscribers) - set(senders)) == 5 for _, senders, subscribers in generated)
        pairs = sorted(
            {(str(s), str(d)) for _, senders, subscribers in generated for s in senders for d in subscribers}
        )
        counts.append(len(super_paths(topology, pairs)))
    assert counts == sorted(counts)
    assert 30 <= counts[0] <= 50
    assert 300 <= counts[-1] <= 900
    assert counts[-1] - counts[-2] <= 0.05 * counts[-1]
    assert counts[-1] <= 1.35 * counts[3]


# -- real networks -----------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("file", "brokers", "links"),
    [("abilene.yaml", 11, 14), ("nobel-germany.yaml", 17, 26), ("geant2012.yaml", 37, 58)],
)
def test_real_networks_are_connected_and_have_the_expected_size(file: str, brokers: int, links: int) -> None:
    topology = read(EXAMPLES / "real-networks" / file)
    assert (len(topology.brokers), len(set(map(frozenset, topology.links)))) == (brokers, links)
    assert nx.is_connected(graph(topology))
    assert all(broker in topology.brokers for pair in topology.pairs for broker in pair)
    for link in topology.raw["links"]:
        assert float(link["latency_ms"]) == pytest.approx(float(link["cost"]) / 200, abs=0.001)
