"""Test MOM501 and MOM502 end to end against networkx and exhaustive enumeration."""

from __future__ import annotations

import json
import random
from dataclasses import replace
from pathlib import Path
from typing import Any

import networkx as nx
import pytest
import topohub
from hypothesis import given, settings
from hypothesis import strategies as st

from momlint.base.phrasing import LISTED
from momlint.checking import Options, lint_bytes, merge
from momlint.findings import Finding
from momlint.model.routed.queries import Cut, QueryUndecided
from momlint.prove.routed.cases import CutFinder, CutQuery
from momlint.prove.routed.graph.engine import GraphEngine
from momlint.solvers.routed import SmtEngine
from tests.support.budget import SCALE
from tests.support.failing import Topology, random_topology
from tests.support.strategies import L
from tests.support.timing import scaled, use_cpu, work_seconds

RESILIENCE = ("MOM501", "MOM502", "MOM9")
DATA = Path(topohub.__file__).parent / "data"
NETWORKS = sorted(
    f"{path.parent.name}/{path.stem}" for folder in ("topozoo", "sndlib") for path in (DATA / folder).glob("*.json")
)


def report(text: str, engine: str = "graph", select: tuple[str, ...] = RESILIENCE, **options: Any) -> Any:
    chosen = Options(engine=engine, select=select, **options)  # type: ignore[arg-type]
    return merge([lint_bytes(text.encode(), "estate.yaml", chosen)], chosen)


def check(text: str, engine: str = "graph", select: tuple[str, ...] = RESILIENCE) -> list[Finding]:
    found: list[Finding] = report(text, engine, select).findings
    return found


def written(topology: Topology, promise: tuple[int, int, int] | None = None, *, topics: bool = True) -> str:
    """Write the topology with brokers b0…, links l0…, groups g0… and, if `topics`, one topic per pair."""
    lines = ["momlint: 1", "brokers:", *(f"  b{b}:" for b in range(topology.n))]
    if topology.links:
        lines.append("links:")
    for index, link in enumerate(topology.links):
        ends = f"from: b{link.tail}, to: b{link.head}" if link.one_way else f"between: [b{link.tail}, b{link.head}]"
        lines.append(f"  - {{id: l{index}, {ends}, cost: {link.cost}}}")
    if topology.groups:
        lines.append("groups:")
    for index, (links, brokers) in enumerate(topology.groups):
        members = [f"l{link}" for link in links] + [f"b{broker}" for broker in brokers]
        lines.append(f"  g{index}: [{', '.join(members)}]")
    if topics:
        lines.append("topics:")
        lines += [f"  t{s}-{d}: {{publishers: [b{s}], subscribers: [b{d}]}}" for s, d in topology.pairs]
    if promise is not None:
        links, brokers, groups = promise
        lines.append(f"failures: {{tolerate: {{links: {links}, brokers: {brokers}, groups: {groups}}}}}")
    return "\n".join(lines) + "\n"


def named(topology: Topology, element: int) -> str:
    if element < len(topology.links):
        return f"l{element}"
    element -= len(topology.links)
    return f"b{element}" if element < topology.n else f"g{element - topology.n}"


def as_cut(finding: Finding) -> tuple[tuple[str, ...], str | None, str | None, int, tuple[str, ...]]:
    assert finding.witness is not None
    assert finding.affected is not None
    witness, affected = finding.witness, finding.affected
    return witness.cut, witness.source, witness.destination, affected.pairs, affected.topics


def expected_cut(topology: Topology, failed: tuple[int, ...], cut: list[tuple[int, int]]) -> tuple[Any, ...]:
    topics = tuple(f"t{s}-{d}" for s, d in cut)
    return tuple(named(topology, e) for e in failed), f"b{cut[0][0]}", f"b{cut[0][1]}", len(cut), topics


def alone(topology: Topology, element: int, others: set[int]) -> list[tuple[int, int]]:
    """Return the pairs that an element disconnects, excluding those that a group member in `others` disconnects."""
    cut = topology.cut((element,))
    base = len(topology.links) + topology.n
    if element < base:
        return cut
    links, brokers = topology.groups[element - base]
    members = {*links, *(len(topology.links) + broker for broker in brokers)}
    cut_by_members = {pair for member in members & others for pair in topology.cut((member,))}
    return [pair for pair in cut if pair not in cut_by_members]


@pytest.mark.slow
@settings(max_examples=15 * SCALE, deadline=None)
@given(st.integers(0, 2**32 - 1), st.tuples(st.integers(0, 2), st.integers(0, 2), st.integers(0, 1)))
def test_both_rules_match_enumeration(seed: int, promise: tuple[int, int, int]) -> None:
    topology = random_topology(seed, most=7)
    if not topology.pairs:
        return
    elements = range(len(topology.links) + topology.n + len(topology.groups))
    notes = []
    for element in elements:
        cut = alone(topology, element, set(elements))
        if cut:
            notes.append(expected_cut(topology, (element,), cut))
    limits = [len(topology.links), len(topology.links) + topology.n, len(elements)]
    kinds = (range(limits[0]), range(*limits[:2]), range(*limits[1:]))
    within = {element for kind, number in zip(kinds, promise, strict=True) if number for element in kind}
    errors = []
    for element in sorted(within):
        cut = alone(topology, element, within)
        if cut:
            errors.append(expected_cut(topology, (element,), cut))
    # Each pair is a topic. Search the pairs that survive single failures until no combination disconnects more.
    single = {pair for element in within for pair in topology.cut((element,))}
    left, sets, cut = sorted(set(topology.pairs) - single), [], set()
    while (smallest := replace(topology, pairs=left).smallest(*promise)) is not None:
        sets.append(smallest)
        cut.update(pair for pair in topology.cut(smallest) if pair not in single)
        left = [pair for pair in left if pair not in cut]
    if sets:
        first = expected_cut(topology, sets[0], [pair for pair in topology.cut(sets[0]) if pair not in single])
        errors.append((*first[:3], *expected_cut(topology, sets[0], sorted(cut))[3:]))
    # MOM502 supersedes MOM501 for the same element.
    promised = {failed for failed, *_ in errors if len(failed) == 1}
    notes = [note for note in notes if note[0] not in promised]
    text = written(topology, promise)
    for engine in ("auto", "smt"):
        found = check(text, engine)
        assert sorted(as_cut(f) for f in found if f.code == "MOM501") == sorted(notes)
        assert sorted(as_cut(f) for f in found if f.code == "MOM502") == sorted(errors)
        assert {f.code for f in found} <= {"MOM501", "MOM502"}


@pytest.mark.parametrize("key", NETWORKS)
@pytest.mark.slow
@pytest.mark.sample(37)
def test_real_networks(key: str) -> None:
    """Without topics, the findings are exactly the bridges and articulation points that networkx finds."""
    network = json.loads((DATA / f"{key}.json").read_text(encoding="utf-8"))
    dense = {node["id"]: index for index, node in enumerate(network["nodes"])}
    ends = [(dense[edge["source"]], dense[edge["target"]]) for edge in network["edges"]]
    ends = [(a, b) for a, b in ends if a != b]
    graph = nx.Graph(ends)
    graph.add_nodes_from(range(len(dense)))
    single = {frozenset(pair) for pair in ends if ends.count(pair) + ends.count(pair[::-1]) == 1}
    bridges = {frozenset(bridge) for bridge in nx.bridges(graph)} & single
    points = set(nx.articulation_points(graph))
    topology = Topology(len(dense), [L(a, b) for a, b in ends], [])
    found = {finding.witness.cut[0]: finding for finding in check(written(topology, topics=False)) if finding.witness}
    names = {f"l{i}" for i, pair in enumerate(ends) if frozenset(pair) in bridges} | {f"b{p}" for p in points}
    assert set(found) == names
    # The affected pairs are those between the pieces of the split component.
    for name, finding in found.items():
        rest = graph.copy()
        if name[0] == "l":
            rest.remove_edge(*ends[int(name[1:])])
            part = nx.node_connected_component(graph, ends[int(name[1:])][0])
        else:
            rest.remove_node(int(name[1:]))
            part = nx.node_connected_component(graph, int(name[1:])) - {int(name[1:])}
        sizes = [len(p) for p in nx.connected_components(rest) if p <= part]
        assert finding.affected is not None
        assert finding.affected.pairs == len(part) ** 2 - sum(size**2 for size in sizes)


@pytest.mark.slow
def test_only_failures_that_affect_a_topic_are_reported() -> None:
    """A single point of failure on the path to an unused broker is not reported."""
    draw = random.Random(5)
    for _ in range(60):
        n = draw.randrange(4, 12)
        graph = nx.gnm_random_graph(n, n + draw.randrange(3), seed=draw.randrange(10**6))
        pairs = sorted({tuple(draw.sample(range(n), 2)) for _ in range(draw.randrange(1, 4))})
        topology = Topology(n, [L(a, b) for a, b in graph.edges], pairs)
        noted = {f.witness.cut[0] for f in check(written(topology)) if f.witness}
        wanted = set()
        for index, edge in enumerate(graph.edges):
            rest = graph.copy()
            rest.remove_edge(*edge)
            if any(nx.has_path(graph, s, d) and not nx.has_path(rest, s, d) for s, d in pairs):
                assert edge in set(nx.bridges(graph))
                wanted.add(f"l{index}")
        for broker in graph:
            rest = graph.copy()
            rest.remove_node(broker)
            alive = [(s, d) for s, d in pairs if broker not in (s, d)]
            if any(nx.has_path(graph, s, d) and not nx.has_path(rest, s, d) for s, d in alive):
                assert broker in set(nx.articulation_points(graph))
                wanted.add(f"b{broker}")
        assert noted == wanted


def test_single_point_of_failure_location_and_message() -> None:
    text = "momlint: 1\nbrokers: {a: , b: , c: }\nlinks: [{between: [a, b]}, {id: far, between: [b, c]}]\n"
    broker, link, far = check(text)
    assert (broker.severity, broker.span.start) == ("note", (2, 16))
    assert broker.message == "if broker `b` fails, no path leads from `a` to `c`"
    assert broker.affected is not None
    assert broker.affected.pairs == 2
    assert (link.span.start, link.span.end) == ((3, 9), (3, 26))
    assert far.message == "if link `far` fails, no path leads from `a` to `c`"
    assert far.affected is not None
    assert far.affected.pairs == 4
    assert far.witness is not None
    assert (far.witness.colour, far.witness.cut) == (None, ("far",))


def test_two_link_failure_is_reported() -> None:
    """In a ring of six, the finding lists the first link of each of the two paths."""
    topology = Topology(6, [L(i, (i + 1) % 6) for i in range(6)], [(0, 3)])
    (finding,) = check(written(topology, (2, 0, 0)), select=("MOM502",))
    assert finding.severity == "error"
    assert finding.message == "if link `l0` and link `l3` fail together, no path leads from `b0` to `b3`"
    assert finding.label == "no smaller set of failures violates this requirement"
    assert finding.data == {"promised": "any 2 links", "elements": ("l0", "l3")}
    assert finding.affected is not None
    assert finding.affected.topics == ("t0-3",)
    assert [place.message for place in finding.related] == ["link `l0` is declared here", "link `l3` is declared here"]
    assert [place.span.start.line for place in finding.related] == [10, 13]


def test_combined_failures_are_reported_alongside_single_ones() -> None:
    """In a ring of four with a leaf, one link isolates the leaf and two links separate 0 from 2."""
    topology = Topology(5, [L(0, 1), L(1, 2), L(2, 3), L(3, 0), L(0, 4)], [(0, 2), (0, 4)])
    both, single = check(written(topology, (2, 0, 0)), select=("MOM502",))
    assert single.message == "if link `l4` fails, no path leads from `b0` to `b4`"
    assert both.message == "if link `l0` and link `l2` fail together, no path leads from `b0` to `b2`"
    assert both.label == "no smaller set of failures violates this requirement"
    assert both.affected is not None
    assert both.affected.topics == ("t0-2",)


def test_further_combinations_are_counted_in_one_finding() -> None:
    """Two triangles share broker 0. Links l0 and l1 isolate broker 1, and l3 and l4 isolate broker 3."""
    topology = Topology(5, [L(0, 1), L(1, 2), L(2, 0), L(0, 3), L(3, 4), L(4, 0)], [(0, 1), (0, 3)])
    (found,) = check(written(topology, (2, 0, 0)), select=("MOM502",))
    assert found.message == "if link `l0` and link `l1` fail together, no path leads from `b0` to `b1`"
    assert (
        found.label
        == "no smaller set of failures violates this requirement; 1 more combination disconnects other topics"
    )
    assert found.affected is not None
    assert (found.affected.pairs, found.affected.topics) == (2, ("t0-1", "t0-3"))


def rings(number: int) -> Topology:
    """Build triangles that share broker 0, each with a topic that its first two links disconnect."""
    links = [L(*ends) for at in range(1, 2 * number, 2) for ends in ((0, at), (at, at + 1), (at + 1, 0))]
    return Topology(2 * number + 1, links, [(0, at) for at in range(1, 2 * number, 2)])


@pytest.mark.parametrize("engine", ["graph", "smt", "auto"])
@pytest.mark.slow
def test_all_topics_are_found_however_many_sets_cut_them(engine: str) -> None:
    """Each of twelve topics is disconnected by a different pair of links."""
    (found,) = check(written(rings(12), (2, 0, 0)), engine, ("MOM502", "MOM9"))
    assert (
        found.label
        == "no smaller set of failures violates this requirement; 11 more combinations disconnect other topics"
    )
    assert found.affected is not None
    assert found.affected.topics == tuple(f"t0-{at}" for at in range(1, 24, 2))
    assert found.affected.pairs == 12


@pytest.mark.slow
def test_remaining_topics_are_undecided_after_a_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    """All searches share one time limit. The report has the partial result."""
    search = CutFinder._settle

    def slow(*asked: Any, **named: Any) -> Any:
        use_cpu(scaled(0.2))
        return search(*asked, **named)

    monkeypatch.setattr(CutFinder, "_settle", slow)
    began = work_seconds()
    text = written(rings(30), (2, 0, 0))
    found = {finding.code: finding for finding in report(text, select=("MOM502", "MOM9"), timeout=scaled(1)).findings}
    assert work_seconds() - began < 4
    assert found.keys() == {"MOM502", "MOM901"}
    assert found["MOM502"].affected is not None
    assert 1 <= found["MOM502"].affected.pairs <= 10
    assert found["MOM502"].label.startswith("required here")
    assert found["MOM901"].message.endswith(
        f" and {30 - found['MOM502'].affected.pairs - LISTED} more tolerate the failure of any 2 links: "
        f"graph found no answer within {scaled(1):g} s"
    )


@pytest.mark.parametrize("promise", ["none", "{links: 0}", "{}"])
def test_empty_tolerate_is_never_violated(promise: str) -> None:
    text = f"momlint: 1\nbrokers: {{a: , b: }}\nlinks: [{{between: [a, b]}}]\nfailures: {{tolerate: {promise}}}\n"
    assert check(text, select=("MOM502",)) == []


# -- static tables ---------------------------------------------------------------------------------------------------

SQUARE = """\
momlint: 1
brokers: {a: , b: , c: , d: , e: }
links:
  - {between: [a, b]}
  - {between: [b, c]}
  - {between: [c, d]}
  - {between: [d, a]}
  - {between: [d, e]}
topics:
  there: {publishers: [a], subscribers: [c]}
  spur: {publishers: [a], subscribers: [e]}
routing:
  protocol: PROTOCOL
  tables:
    a: {b: [c], d: [e]}
    b: {c: [c]}
    d: {e: [e]}
failures:
  tolerate: PROMISE
"""


def square(promise: str, protocol: str = "tables") -> str:
    return SQUARE.replace("PROMISE", promise).replace("PROTOCOL", protocol)


@pytest.mark.parametrize("engine", ["auto", "graph", "smt"])
def test_static_route_failure_is_reported_separately_from_disconnection(engine: str) -> None:
    """Links a–b, b–c and d–a have unused alternative paths. Link d–e has none."""
    found = check(square("single-link"), engine, ("MOM502", "MOM9"))
    topological, table = sorted(found, key=lambda f: "static" in f.message)
    assert topological.witness is not None
    assert topological.witness.cut == ("d--e",)
    assert table.witness is not None
    assert (table.witness.cut, table.witness.walk) == (("a--b",), ("a", "b", "c"))
    assert table.affected is not None
    assert (table.affected.topics, table.affected.pairs) == (("there", "spur"), 2)
    assert table.data == {"promised": "any link", "failures": 3}
    assert table.label == "required here; also violated by 2 more failures"


#: Two parallel links with an alternative path. Group `r` contains the second link and an unrelated one.
PARALLEL = """\
momlint: 1
brokers: {a: , b: , c: }
links:
  - {id: x, between: [a, b]}
  - {id: y, between: [a, b]}
  - {id: round1, between: [a, c]}
  - {id: round2, between: [c, b]}
  - {id: spare, between: [c, b]}
topics: {t: {publishers: [a], subscribers: [b]}}
groups: {r: [y, spare]}
routing: {protocol: tables, tables: {a: {b: [b]}}}
failures: {tolerate: PROMISE}
"""


@pytest.mark.parametrize(
    ("promise", "cut"),
    [
        ("single-link", None),  # the parallel link survives
        ("{links: 2}", ("x", "y")),
        ("{links: 3}", ("x", "y")),  # {x, y, round1} has its own finding
        ("{groups: 1}", None),
        ("{links: 1, groups: 1}", ("x", "r")),
    ],
)
def test_static_route_fails_when_all_parallel_links_fail(promise: str, cut: tuple[str, ...] | None) -> None:
    found = [f for f in check(PARALLEL.replace("PROMISE", promise), select=("MOM502",)) if "static" in f.message]
    assert [f.witness.cut for f in found if f.witness] == ([] if cut is None else [cut])
    assert all(f"`{cut[0]}`" in f.message and "fail together" in f.message for f in found if cut)


def lost_by_static_tables(
    topology: Topology, hops: dict[tuple[int, int], int], promise: tuple[int, int, int]
) -> set[Any]:
    """Return the pairs that stay connected under a tolerated failure but lose their static path in `hops`."""
    lost = set()
    for size in range(1, sum(promise) + 1):
        for failed in topology.failures(*promise, size):
            reach, down = topology.reach(failed)
            links = {e for e in failed if e < len(topology.links)}
            for e in failed:
                if e >= len(topology.links) + topology.n:
                    links.update(topology.groups[e - len(topology.links) - topology.n][0])
            live = {
                arc
                for index, link in enumerate(topology.links)
                if index not in links
                for arc in [(link.tail, link.head), *([] if link.one_way else [(link.head, link.tail)])]
            }
            for source, dest in topology.pairs:
                at = source
                while at != dest and (at, dest) in hops:
                    to = hops[at, dest]
                    if (at, to) not in live or to in down:
                        break
                    at = to
                if not {source, dest} & down and (source, dest) in hops and at != dest and dest in reach[source]:
                    lost.add((source, dest))
    return lost


@pytest.mark.slow
@settings(max_examples=15 * SCALE, deadline=None)
@given(st.integers(0, 2**32 - 1), st.tuples(st.integers(0, 2), st.integers(0, 1), st.integers(0, 1)))
def test_static_route_failures_match_enumeration(seed: int, promise: tuple[int, int, int]) -> None:
    rng = random.Random(seed)
    topology = random_topology(seed, most=5)
    # Add parallel links, which survive a single failure.
    topology = replace(
        topology, links=[*topology.links, *(rng.choice(topology.links) for _ in range(2) if topology.links)]
    )
    graph = nx.DiGraph()
    graph.add_nodes_from(range(topology.n))
    for link in topology.links:
        graph.add_edge(link.tail, link.head)
        if not link.one_way:
            graph.add_edge(link.head, link.tail)
    hops = {
        (at, dest): path[1]
        for at, paths in nx.all_pairs_shortest_path(graph)
        for dest, path in paths.items()
        if len(path) > 1
    }
    pairs = [pair for pair in topology.pairs if pair in hops]
    topology = replace(topology, pairs=pairs)
    if not pairs or not sum(promise):
        return
    tables: dict[int, dict[int, list[str]]] = {}
    for (at, dest), to in sorted(hops.items()):
        tables.setdefault(at, {}).setdefault(to, []).append(f"b{dest}")
    lines = ["routing:", "  protocol: tables", "  tables:"]
    for at, rows in tables.items():
        lines += [f"    b{at}:", *(f"      b{to}: [{', '.join(dests)}]" for to, dests in rows.items())]
    text = written(topology, promise) + "\n".join(lines) + "\n"
    lost = lost_by_static_tables(topology, hops, promise)
    for engine in ("auto", "smt"):
        found = [f for f in check(text, engine, ("MOM502", "MOM9")) if "static" in f.message or f.code != "MOM502"]
        assert [f.affected and f.affected.pairs for f in found] == ([len(lost)] if lost else [])


def test_recomputed_routes_are_not_reported_as_static() -> None:
    assert len(check(square("single-link", "shortest-path"), select=("MOM502",))) == 1


def test_colours_do_not_make_tables_react() -> None:
    """Link d–e has no alternative, and declaring a colour for a–b does not change the static tables."""
    colours = "  colours: {ok: [], one: [a--b]}\n"
    found = check(square("single-link") + colours, select=("MOM502",))
    assert sorted(f.witness.cut for f in found if f.witness) == [("a--b",), ("d--e",)]


@pytest.mark.parametrize("failures", ["tolerate: single-link", "colours: {ok: [], ab: [a--b], bc: [b--c], da: [d--a]}"])
def test_static_routes_override_computed_hops_after_a_failure(failures: str) -> None:
    """Each of three routes loses messages when its link fails. Link d–e has no alternative."""
    text = square("single-link", "shortest-path").replace("tolerate: single-link", failures)
    found = check(text, select=("MOM302", "MOM303"))
    assert [(f.code, f.span.start.line, f.witness and f.witness.walk) for f in found] == [
        ("MOM303", 15, ("a",)),
        ("MOM303", 15, ("a",)),
        ("MOM303", 16, ("a", "b")),
    ]
    assert check(text.replace("  tables:\n", "  static_rows: withdraw\n  tables:\n"), select=("MOM303",)) == []


def test_broker_failure_breaks_a_static_route() -> None:
    found = check(square("single-broker"), select=("MOM502",))
    table = next(f for f in found if "static" in f.message)
    assert table.witness is not None
    assert (table.witness.cut, table.affected.topics if table.affected else ()) == (("b",), ("there",))
    # No path bypasses broker d.
    assert [f.witness.cut for f in found if f.witness and f is not table] == [("d",)]


def test_already_broken_route_is_not_a_tolerance_violation() -> None:
    text = square("single-link").replace("    b: {c: [c]}\n", "    b: {a: [c]}\n")
    table = next(f for f in check(text, select=("MOM502",)) if "static" in f.message)
    assert table.affected is not None
    assert table.affected.topics == ("spur",)


# -- skipped checks --------------------------------------------------------------------------------------------------


def test_unreadable_link_suppresses_resilience_findings() -> None:
    text = "momlint: 1\nbrokers: {a: , b: }\nlinks: [{between: [a, b]}, {id: x, between: [a, unknown]}]\n"
    assert check(text) == []


def test_unselected_rules_run_no_queries(monkeypatch: pytest.MonkeyPatch) -> None:
    def never(*_: object) -> None:
        raise AssertionError("asked")

    monkeypatch.setattr(GraphEngine, "survey", never)
    text = written(Topology(3, [L(0, 1), L(1, 2)], [(0, 2)]), (1, 1, 0))
    assert check(text, select=("MOM3",)) == []


# -- engine selection ------------------------------------------------------------------------------------------------


def test_solver_giving_up_is_undecided(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(SmtEngine, "check_cuts", lambda *_: QueryUndecided("resource limit"))
    text = written(Topology(4, [L(0, 1), L(1, 2), L(2, 3), L(3, 0), L(0, 2)], [(0, 2)]), (2, 0, 0))
    result = report(text, "smt")
    assert [f.code for f in result.findings] == ["MOM901"]
    assert "resource limit" in result.findings[0].message
    assert result.summary.undecided == 1
    # An undecided cross-check leaves the first answer intact.
    assert check(text, "auto") == []


def test_engines_that_differ_are_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    text = written(Topology(4, [L(0, 1), L(1, 2), L(2, 3), L(3, 0)], [(0, 2)]), (2, 0, 0))
    monkeypatch.setattr(SmtEngine, "survey", lambda *_: (Cut(0, 1, 0, 2),))
    assert [f.code for f in check(text, "auto")] == ["MOM902", "MOM502"]


@pytest.mark.parametrize("topics", [True, False])
def test_wrong_engine_answer_fails_replay(topics: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    topology = Topology(4, [L(0, 1), L(1, 2), L(2, 3), L(3, 0)], [(0, 2)])
    monkeypatch.setattr(SmtEngine, "survey", lambda *_: (Cut(0, 1, 0, 2),))
    (finding,) = check(written(topology, topics=topics), "smt", ("MOM501", "MOM9"))
    assert finding.code == "MOM902"
    monkeypatch.setattr(SmtEngine, "survey", lambda *_: ())
    monkeypatch.setattr(CutQuery, "decide", lambda *_, **__: (0, 1))
    (finding,) = check(written(topology, (2, 0, 0)), "smt")
    assert finding.code == "MOM902"


# -- large ----------------------------------------------------------------------------------------------------------


@pytest.mark.release
@pytest.mark.parametrize("shape", ["mesh", "tree"])
def test_a_thousand_brokers_are_checked_quickly(shape: str) -> None:
    """1,000 brokers, 3,000 links (or a tree), all pairs; well under a second on a quiet machine."""
    graph = nx.random_regular_graph(6, 1000, seed=3) if shape == "mesh" else nx.random_labeled_tree(1000, seed=3)
    topology = Topology(1000, [L(a, b) for a, b in graph.edges], [(s, d) for s in range(1000) for d in range(1000)])
    overlay, elements = topology.overlay, topology.elements
    started = work_seconds()
    found = GraphEngine().survey(overlay, elements, range(len(elements)))
    assert work_seconds() - started < 5
    points = sum(1 for _ in nx.articulation_points(graph))
    assert len(found) == (0 if shape == "mesh" else 999 + points)
