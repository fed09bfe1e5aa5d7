"""Test that each fault injected into correct routing tables gives exactly one finding at the faulty route."""

from __future__ import annotations

import copy

import networkx as nx
import pytest
from hypothesis import assume, given, settings
from hypothesis import strategies as st

from momlint.checking import Options
from tests.rules.routed.random_graphs import check, graphs
from tests.rules.routed.topologies import Tables, outcome, shortest_tables, write
from tests.support.budget import SCALE


def broken_pairs(graph: nx.Graph, tables: Tables) -> set[tuple[int, int]]:
    return {(s, d) for s in graph for d in graph if s != d and outcome(graph, tables, s, d)[0] != "arrived"}


@pytest.mark.slow
@settings(max_examples=15 * SCALE, deadline=None)
@given(graphs())
def test_correct_tables_have_no_findings(graph: nx.Graph) -> None:
    assert check(write(graph, shortest_tables(graph)).text) == []


@pytest.mark.slow
@settings(max_examples=40 * SCALE, deadline=None)
@given(graphs(), st.data())
def test_one_wrong_next_hop(graph: nx.Graph, data: st.DataObject) -> None:
    tables = shortest_tables(graph)
    at = data.draw(st.sampled_from(sorted(graph)))
    dest = data.draw(st.sampled_from(sorted(set(graph) - {at})))
    via = data.draw(st.sampled_from(sorted(set(graph) - {tables[at][dest]})))
    tables[at][dest] = via
    written = write(graph, tables)
    findings = check(written.text)
    distance = nx.shortest_path_length(graph, target=dest)
    end, walk = outcome(graph, tables, at, dest)
    broken = broken_pairs(graph, tables)
    line = written.rows[at, via]
    if via == at or end == "looped":
        expected = ["MOM302"]
    elif not graph.has_edge(at, via):
        expected = ["MOM304"]
    elif len(walk) - 1 > distance[at]:
        expected = ["MOM305"]
    else:
        expected = []  # another shortest path is valid
    assert [f.code for f in findings] == expected
    if not expected:
        return
    (finding,) = findings
    assert finding.span.start.line == line
    assert finding.affected is not None
    if expected != ["MOM305"]:
        assert finding.affected.pairs == len(broken)
        first = min(broken)
        assert finding.witness is not None
        assert (finding.witness.source, finding.witness.destination) == tuple(map(str, first))
        assert finding.witness.walk == tuple(map(str, outcome(graph, tables, *first)[1]))


@settings(max_examples=20 * SCALE, deadline=None)
@given(graphs(), st.data())
def test_one_missing_entry(graph: nx.Graph, data: st.DataObject) -> None:
    tables = shortest_tables(graph)
    at = data.draw(st.sampled_from(sorted(graph)))
    dest = data.draw(st.sampled_from(sorted(tables[at])))
    del tables[at][dest]
    written = write(graph, tables)
    findings = check(written.text)
    assert [f.code for f in findings] == ["MOM303"]
    broken = broken_pairs(graph, tables)
    assert findings[0].affected is not None
    assert findings[0].affected.pairs == len(broken)
    # The finding is at the broker's table, or at its declaration if it has no other route.
    assert findings[0].span.start.line == written.heads.get(at, 2)


@pytest.mark.slow
@settings(max_examples=30 * SCALE, deadline=None)
@given(graphs(most=12), st.data())
def test_several_faults_are_all_explained(graph: nx.Graph, data: st.DataObject) -> None:
    """Every failing pair belongs to exactly one finding, with any engine."""
    tables = shortest_tables(graph)
    damaged = copy.deepcopy(tables)
    for _ in range(data.draw(st.integers(1, 5))):
        at = data.draw(st.sampled_from(sorted(graph)))
        dest = data.draw(st.sampled_from(sorted(tables[at])))
        via = data.draw(st.sampled_from([None, *sorted(graph)]))
        if via is None:
            damaged[at].pop(dest, None)
        else:
            damaged[at][dest] = via
    assume(damaged != tables)
    written = write(graph, damaged)
    options = Options(engine=data.draw(st.sampled_from(["graph", "auto", "smt"])), ignore=("MOM5",))
    findings = check(written.text, options)
    broken = broken_pairs(graph, damaged)
    breaking = [f for f in findings if f.code in {"MOM302", "MOM303", "MOM304"} and f.affected and f.affected.pairs]
    assert sum(f.affected.pairs for f in breaking if f.affected) == len(broken)
    for finding in breaking:
        assert finding.witness is not None
        pair = (int(finding.witness.source or 0), int(finding.witness.destination or 0))
        assert pair in broken
        end, walk = outcome(graph, damaged, *pair)
        assert finding.witness.walk == tuple(map(str, walk))
        if finding.code == "MOM302":
            assert end == "looped"


@pytest.mark.slow
@settings(max_examples=20 * SCALE, deadline=None)
@given(graphs(), st.data())
def test_faults_are_errors_only_if_a_topic_is_affected(graph: nx.Graph, data: st.DataObject) -> None:
    """A failing pair that no topic uses is at most a latent fault."""
    tables = shortest_tables(graph)
    at = data.draw(st.sampled_from(sorted(graph)))
    dest = data.draw(st.sampled_from(sorted(set(graph) - {at})))
    via = data.draw(st.sampled_from(sorted(set(graph) - {tables[at][dest]})))
    tables[at][dest] = via
    publisher = data.draw(st.sampled_from(sorted(graph)))
    subscriber = data.draw(st.sampled_from(sorted(set(graph) - {publisher})))
    written = write(graph, tables, {"t": ([publisher], [subscriber])})
    findings = check(written.text)
    errors = [f for f in findings if f.severity.value == "error"]
    if via != at and not graph.has_edge(at, via):
        assert [f.code for f in findings] == ["MOM304"]
    elif (publisher, subscriber) in broken_pairs(graph, tables):
        assert [f.code for f in findings] == ["MOM302"]
        assert findings[0].affected is not None
        assert findings[0].affected.topics == ("t",)
        assert findings[0].affected.pairs == 1
    else:
        assert errors == []
        codes = [f.code for f in findings]
        assert codes == (["MOM306"] if broken_pairs(graph, tables) else codes)
        assert all(f.span.start.line == written.rows[at, via] for f in findings)
