"""Compare the message paths in diagrams with worked examples and an independent oracle."""

from __future__ import annotations

import random

import pytest

from momlint.base.access import Access
from momlint.checking import Options
from momlint.checking.reading import open_bytes
from momlint.model.topology.load import LoadedTopology
from momlint.prove.routed.next_hops.build import build
from momlint.rules.analysers import complete
from momlint.tools.view import routed
from momlint.tools.view.diagram import DrawnPath, DrawOptions, PairDelivery, Picture, SourceLocations
from momlint.tools.view.gathering import gather
from tests.support.budget import SCALE, seeds
from tests.support.oracles import Oracle
from tests.support.paths import CHECKOUT

EXAMPLES = [
    "topologies/triangle/topology.yaml",
    "topologies/six-brokers/misrouted.yaml",
    "topologies/six-brokers/broker-1-failed.yaml",
    "topologies/three-brokers/slip.yaml",
    "topologies/ring/topology.yaml",
]


def _drawn(name: str) -> Picture:
    return gather([str(CHECKOUT / "examples" / name)], Options(engine="graph")).pictures[0]


def _says(picture: Picture, tail: str, head: str, state: int) -> tuple[str, list[str]]:
    """Return the status of a pair and the broker names on its first path."""
    names = [broker.id for broker in picture.brokers]
    (pair,) = [
        candidate for candidate in picture.pairs if (names[candidate.tail], names[candidate.head]) == (tail, head)
    ]
    fare = pair.others.get(state, pair.usual)
    return fare.status, [names[stop] for stop in picture.ways[fare.ways[0]].stops]


def test_the_triangle_has_the_expected_paths() -> None:
    picture = _drawn("topologies/triangle/topology.yaml")
    assert [(state.name, state.links, state.brokers) for state in picture.states] == [
        ("1", (), ()),
        ("2", (0,), ()),
        ("3", (1,), ()),
        ("4", (2,), ()),
    ]
    assert _says(picture, "1", "2", 0) == ("ok", ["1", "2"])
    assert _says(picture, "1", "2", 1) == ("moved", ["1", "3", "2"])
    assert _says(picture, "1", "3", 2) == ("moved", ["1", "2", "3"])
    assert _says(picture, "1", "3", 3) == ("ok", ["1", "3"])
    (pair,) = [candidate for candidate in picture.pairs if (candidate.tail, candidate.head) == (0, 1)]
    assert [picture.topics[index].name for index in pair.topics] == ["weather"]


def test_each_hop_has_its_line() -> None:
    gathered = gather(
        [str(CHECKOUT / "examples" / "topologies" / "triangle" / "topology.yaml")], Options(engine="graph")
    )
    picture = gathered.pictures[0]
    (pair,) = [candidate for candidate in picture.pairs if (candidate.tail, candidate.head) == (0, 1)]
    way = picture.ways[pair.others[1].ways[0]]
    text = (CHECKOUT / "examples" / "topologies" / "triangle" / "topology.yaml").read_text().splitlines()
    lines = [text[gathered.places.spots[at][1] - 1].strip() for at in way.lines]
    assert lines == ["- {to: 2, via: 3, colours: [2]}", "- {to: 2, via: 2, colours: [1, 2, 3]}"]
    assert [picture.links[cable].id for cable in way.cables] == ["1--3", "fibre-a"]


def test_an_undelivered_message_has_a_reason() -> None:
    picture = _drawn("topologies/six-brokers/misrouted.yaml")
    (pair,) = [candidate for candidate in picture.pairs if (candidate.tail, candidate.head) == (0, 4)]
    way = picture.ways[pair.usual.ways[0]]
    assert (pair.usual.status, way.says) == ("lost", "stopped at 6: it has no next hop for 5")
    # A broker's messages are cut off if the broker or a link that it needs fails.
    states = {state.name: number for number, state in enumerate(picture.states)}
    assert pair.others[states["5"]].status == "cut"
    assert pair.others[states["1--2"]].status == "cut"


def _random_topology(seed: int) -> str:
    """Generate a small topology with wrong and missing routes, with or without colours."""
    rng = random.Random(seed)
    n = rng.randrange(3, 7)
    links = [(i, rng.randrange(i)) for i in range(1, n)]
    links += [tuple(rng.sample(range(n), 2)) for _ in range(rng.randrange(4))]
    text = ["momlint: 1", "brokers:", *(f"  b{i}: {{transit: {str(rng.random() > 0.1).lower()}}}" for i in range(n))]
    text += ["links:", *(f"  - {{id: l{k}, between: [b{a}, b{b}]}}" for k, (a, b) in enumerate(links))]
    near: dict[int, list[int]] = {i: [] for i in range(n)}
    for a, b in links:
        near[a].append(b)
        near[b].append(a)
    kind = rng.choice(["tables", "shortest-path", "static", "recovery"])

    def hop(here: int) -> int:
        return rng.choice(near[here] if rng.random() < 0.9 else range(n))

    if kind in ("tables", "static"):
        text += ["routing:", f"  protocol: {'tables' if kind == 'tables' else 'shortest-path'}"]
        text += ["  tables:"] if kind == "tables" or rng.random() < 1 else []
        for i in range(n):
            rows: dict[int, list[int]] = {}
            for dest in range(n):
                if dest != i and rng.random() < (0.9 if kind == "tables" else 0.3):
                    rows.setdefault(hop(i), []).append(dest)
            if rows:
                body = ", ".join(f"b{via}: [{', '.join(f'b{d}' for d in dests)}]" for via, dests in rows.items())
                text.append(f"    b{i}: {{{body}}}")
            else:
                text.append(f"    b{i}: {{}}")
    else:
        text.append("routing: {protocol: shortest-path}")
    text.append("failures:")
    if kind != "recovery" and rng.random() < 0.5:
        text.append("  tolerate: {links: 1, brokers: 1}")
    colours = {
        f"c{k}": rng.sample(range(len(links)), rng.randrange(min(3, len(links)))) for k in range(rng.randrange(2, 5))
    }
    if rng.random() < 0.7:
        colours["c0"] = []
    text += ["  colours:", *(f"    {name}: [{', '.join(f'l{k}' for k in failed)}]" for name, failed in colours.items())]
    if kind == "recovery":
        text.append("  recovery:")
        for i in range(n):
            rows_ = [
                f"{{to: b{dest}, via: b{hop(i)}, colours: [{', '.join(some)}]}}"
                for dest in range(n)
                if dest != i
                for some in [[c for c in colours if rng.random() < 0.6]]
                if some
            ]
            text.append(f"    b{i}: [{', '.join(rows_)}]")
    return "\n".join(text) + "\n"


def _loaded(data: bytes, name: str) -> LoadedTopology:
    (loaded,) = open_bytes(data, name, Access(None), complete).topologies
    assert loaded.topology is not None, [problem.message for problem in loaded.problems]
    return loaded


def _hold(loaded: LoadedTopology) -> dict[str, int]:
    """Compare every outcome in the diagram with the oracle, and count the outcomes by status."""
    topology = loaded.topology
    assert topology is not None
    picture = routed.draw(loaded, (), SourceLocations())
    met: dict[str, int] = {}
    colours = (
        {colour.name: number for number, colour in enumerate(topology.colours)} if topology.colours_declared else {}
    )
    usual: dict[tuple[int, int], list[int]] = {}
    for number, state in enumerate(picture.states):
        if state.kind == "colour":
            oracle, colour = Oracle(build(topology)[0]), colours[state.name]
        elif topology.recovery_rows is not None:
            oracle, colour = Oracle(build(topology)[0]), 0
        else:
            overlay = build(topology, None, [(state.links, state.brokers)])[0]
            oracle, colour = Oracle(overlay), overlay.colours - 1
        for pair in picture.pairs:
            fare: PairDelivery = pair.others.get(number, pair.usual)
            way = picture.ways[fare.ways[0]]
            met[fare.status] = met.get(fare.status, 0) + 1
            down, tail, head = oracle.failed_brokers[colour], pair.tail, pair.head
            if tail in down and tail in topology.takeover:
                tail = topology.takeover[tail].publishers[0]
            if head in down and head in topology.takeover:
                head = topology.takeover[head].subscribers[0]
            if {tail, head} & down:
                assert fare.status == "cut"
                continue
            brokers, end = oracle.walk(colour, tail, head)
            stops = list(way.stops)
            assert (stops[:-1] if way.refused else stops) == brokers
            assert way.arrives == (end == "arrived")
            for stop, other, cable in zip(stops, stops[1:], way.cables, strict=False):
                if end == "arrived":
                    assert cable == oracle.cheapest_arc(colour, stop, other).link
            if number == 0:
                usual[pair.tail, pair.head] = brokers
            if end == "arrived":
                assert fare.status == ("ok" if brokers == usual[pair.tail, pair.head] else "moved")
            else:
                cut = head not in oracle.reachable_from(colour, tail)
                assert fare.status == ("cut" if cut else "lost")
    return met


def _fares(picture: Picture, state: int) -> dict[tuple[int, int], tuple[str, list[DrawnPath]]]:
    """Return the outcome and paths of each pair in one scenario."""
    found = {}
    for pair in picture.pairs:
        fare = pair.others.get(state, pair.usual)
        found[pair.tail, pair.head] = (fare.status, [picture.ways[way] for way in fare.ways])
    return found


@pytest.mark.slow
def test_tracing_one_scenario_agrees_with_tracing_all() -> None:
    """Check that on-demand tracing and reused paths give the same results as a full diagram."""
    seen = 0
    for seed in seeds(5):
        loaded, places = _loaded(_random_topology(seed).encode(), "random.yaml"), SourceLocations()
        whole = routed.draw(loaded, (), places)
        before = routed.draw(loaded, (), places, DrawOptions(None, 0))
        assert _fares(before, 0) == _fares(whole, 0)
        assert [state.is_open for state in before.states] == [False] + [True] * (len(before.states) - 1)
        for number, state in enumerate(whole.states[1:], 1):
            failure = state.links, state.brokers
            if any((state.links, state.brokers) == failure for state in whole.states[:number]):
                continue
            picture = routed.draw(loaded, (), places, DrawOptions(failure, 0, before))
            closed = [at for at, state in enumerate(picture.states) if not state.is_open]
            assert closed[0] == 0
            (at,) = closed[1:]
            assert (picture.states[at].links, picture.states[at].brokers) == failure
            assert _fares(picture, at) == _fares(whole, number)
            seen += 1
    assert seen > 5 * SCALE


@pytest.mark.parametrize("name", EXAMPLES)
def test_examples_agree_with_the_oracle(name: str) -> None:
    file = CHECKOUT / "examples" / name
    for loaded in open_bytes(file.read_bytes(), str(file), Access(None), complete).topologies:
        _hold(loaded)


@pytest.mark.slow
def test_random_topologies_agree_with_the_oracle() -> None:
    met: dict[str, int] = {}
    for seed in seeds(15):
        for status, times in _hold(_loaded(_random_topology(seed).encode(), "random.yaml")).items():
            met[status] = met.get(status, 0) + times
    assert {status for status, times in met.items() if times > 50} == {"ok", "moved", "lost", "cut"}
