"""Compare the table of topics against colours with shortest paths from networkx."""

from __future__ import annotations

import itertools
import json
import random
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import networkx
import pytest

from momlint.answers.bridged import routes
from momlint.checking import Options
from momlint.tools.view import bridged, routed
from momlint.tools.view.diagram import Picture, RequirementSummary
from momlint.tools.view.gathering import gather
from tests.support.budget import seeds

pytestmark = pytest.mark.slow

TAKEOVER = dict(itertools.pairwise("abcdefa"))
SQUARE = """momlint: 1
brokers: [a, b, c, d, e]
links:
  - {between: [a, b], latency_ms: 1}
  - {between: [b, d], latency_ms: 1}
  - {between: [a, c], latency_ms: 9}
  - {between: [c, d], latency_ms: 9}
topics:
  t: {publishers: [a], subscribers: [d], max_latency_ms: 5}
colours: {green: [], red: [b], blue: [c], black: [d]}
"""


def drawn(folder: Path, text: str, select: tuple[str, ...] = ()) -> Picture:
    file = folder / "topology.yaml"
    file.write_text(text)
    return gather([str(file)], Options(engine="graph", select=select)).pictures[0]


def cells(picture: Picture, topic: str) -> dict[str, RequirementSummary]:
    (requirement,) = (drawn for drawn in picture.requirements if drawn.record.topic == topic)
    colours = ((number, state) for number, state in enumerate(picture.states) if state.kind == "colour")
    return {state.name: requirement.others.get(number, requirement.usual) for number, state in colours}


def random_ring(seed: int, *, is_bridged: bool) -> dict[str, Any]:
    """Return a ring with chords, which no single failure divides. Bridged brokers flood, so the fastest copy counts."""
    rng, names = random.Random(seed), [*"abcdef"]
    ends = [*itertools.pairwise("abcdefa"), *rng.sample([("a", "c"), ("b", "e"), ("d", "f")], rng.randrange(3))]
    links = [{"id": "".join(pair), "between": pair, "latency_ms": rng.randint(1, 9)} for pair in ends]
    key, budgets = rng.choice([("max_latency_ms", range(12, 32)), ("max_hops", range(2, 6))])
    topics = {}
    for name in "xyz":
        clients = rng.sample(names, 4)
        topics[name] = {"publishers": clients[:2], "subscribers": clients[2:], key: rng.choice(budgets)}
    routing: dict[str, Any] = {"metric": "latency"} if key == "max_latency_ms" else {}
    if is_bridged:
        routing = {"protocol": "relay", "guard": {"visited": "broker"}}
    colours = {"green": [], "red": [rng.choice(names)], "blue": [rng.choice(links)["id"]]}
    failures = {
        "tolerate": {rng.choice(["links", "brokers"]): 1},
        "takeover": {name: [target] for name, target in TAKEOVER.items()},
    }
    sections = {"links": links, "routing": routing, "topics": topics, "colours": colours, "failures": failures}
    return {"momlint": 1, "brokers": names, **sections}


def longest(topology: dict[str, Any], topic: dict[str, Any], failed: Sequence[str]) -> int:
    graph = networkx.Graph()
    for link in topology["links"]:
        if link["id"] not in failed:
            graph.add_edge(*link["between"], length=1 if "max_hops" in topic else link["latency_ms"])
    graph.remove_nodes_from(failed)
    lengths = []
    for homes in itertools.product(topic["publishers"], topic["subscribers"]):
        ends = [TAKEOVER[home] if home in failed else home for home in homes]
        lengths.append(networkx.shortest_path_length(graph, *ends, weight="length"))
    return int(max(lengths))


@pytest.mark.parametrize("is_sampled", [False, True], ids=["all-failures", "some-failures"])
@pytest.mark.parametrize("is_bridged", [False, True], ids=["routed", "bridged"])
@pytest.mark.sample(2)
def test_cells_agree_with_shortest_paths(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, is_bridged: bool, is_sampled: bool
) -> None:
    if is_sampled:
        monkeypatch.setattr(routed, "MAX_PROMISED", 0)
        monkeypatch.setattr(routed, "_SAMPLED", 1)
        monkeypatch.setattr(routes, "_MOST", 3)
    for seed in seeds(1 if is_bridged else 5):
        topology = random_ring(seed, is_bridged=is_bridged)
        picture = drawn(tmp_path, json.dumps(topology, indent=1))
        assert len(picture.requirements) == 3
        elements = topology["brokers"]
        if "links" in topology["failures"]["tolerate"]:
            elements = [link["id"] for link in topology["links"]]
        for requirement in picture.requirements:
            topic = topology["topics"][requirement.record.topic]
            budget = topic.get("max_hops") or topic["max_latency_ms"]
            for colour, cell in cells(picture, requirement.record.topic).items():
                expected = longest(topology, topic, topology["colours"][colour])
                assert cell.lengths[0][:2] == (expected, budget), (seed, colour)
                is_unlocated = is_sampled and cell.result == "open" and requirement.record.state == "fails"
                assert is_unlocated or cell.result == ("fails" if expected > budget else "holds"), (seed, colour)

            worst, expected = requirement.worst, max(longest(topology, topic, [name]) for name in elements)
            assert worst is not None
            if expected > budget:
                assert worst.result == "fails" or (is_sampled and is_bridged and worst.result == "open"), seed
            else:
                assert worst.result == ("open" if is_sampled and requirement.record.state == "fails" else "holds"), seed
            assert worst.lengths or worst.finding is not None
            for length in worst.lengths:
                assert length.is_least == (is_sampled and is_bridged), seed
                assert length.value <= expected if length.is_least else length.value == expected, seed


def test_a_colour_in_which_a_tie_may_be_late_does_not_hold(tmp_path: Path) -> None:
    results = {name: cell.result for name, cell in cells(drawn(tmp_path, SQUARE), "t").items()}
    assert results == {"green": "open", "red": "fails", "blue": "holds", "black": "exempt"}


@pytest.mark.parametrize("budget", [5, 50])
def test_nothing_holds_if_a_needed_rule_did_not_run(tmp_path: Path, budget: int) -> None:
    text = SQUARE.replace("ms: 5", f"ms: {budget}") + "failures: {tolerate: {links: 1}}\n"
    picture = drawn(tmp_path, text, select=("MOM3", "MOM6"))
    (requirement,) = picture.requirements
    assert requirement.worst is not None
    assert "holds" not in {requirement.worst.result, *(cell.result for cell in cells(picture, "t").values())}


def test_a_route_beyond_the_drawn_pairs_decides_its_cell(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(routed, "MAX_PAIRS", 1)
    monkeypatch.setattr(routed, "FEW_DELIVERIES", 0)
    picture = drawn(tmp_path, SQUARE.replace("subscribers: [d], max_latency_ms: 5", "subscribers: [b, c, e]"))
    cell = cells(picture, "t")["green"]
    assert cell.says == "1 route does not deliver and 2 routes deliver."
    assert picture.brokers[picture.route(cell.example).head].id == "e"


def test_a_leak_to_an_unlisted_broker_fails_its_colour(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(bridged, "_MAX_BLOCKED", 1)
    picture = drawn(
        tmp_path,
        "momlint: 1\nbrokers: [a, hub, x, y, z]\nrouting: {protocol: relay}\n"
        "links: [{from: a, to: hub, alternatives: {hub: [z]}}]\n"
        "topics: {t: {publishers: [a], never: [x, y, z]}}\ncolours: {green: [], red: [hub]}\n",
    )
    assert {name: cell[:2] for name, cell in cells(picture, "t").items()} == {
        "green": ("holds", "3 forbidden routes carry nothing."),
        "red": ("fails", "1 forbidden route carries messages and 2 forbidden routes carry nothing."),
    }
