"""Compare the reductions of large estates with brute force, on small estates that combine every key.

`oracle` follows momlint's own choice of next hops, and `walker` follows every tie. Neither shares code with momlint.
"""

from collections import Counter
from functools import cache, partial
from itertools import permutations
from random import Random

import networkx as nx
import pytest
import yaml

import momlint
from momlint.analysers.routed import analyser
from momlint.analysers.routed.checks import find_mixed_scenario_loop
from tests.analysers.routed.budgets import walker
from tests.analysers.routed.contract import oracle
from tests.analysers.routed.contract.comparing import differences
from tests.analysers.routed.contract.mixed_estates import mixed_estate
from tests.analysers.routed.overlay.reductions import treat_as_large
from tests.support.budget import ALL

BLOCKS, BLOCK_SIZE = (20, 100) if ALL else (1, 20)
MEASURES = {"MOM601": "latency", "MOM602": "hops", "MOM604": None}


@pytest.fixture
def used(monkeypatch):
    """Give small topologies the methods of large ones, and count the uses of those methods."""
    treat_as_large(monkeypatch)
    counts = Counter()
    drafts, subnetworks = analyser.RoutedAnalysis.drafts, find_mixed_scenario_loop.subnetworks

    def counted_drafts(analysis):
        yield from drafts(analysis)
        overlay = analysis.context.overlay
        counts["budget search"] += analysis.context.budget_scope is not None
        if overlay.routed is not None:
            counts["unrouted destinations"] += not overlay.routed.all()
            counts["unattached leaves"] += not overlay.attached[overlay.destinations].all()

    def counted_subnetworks(*arguments):
        counts["subnetworks"] += 1
        return subnetworks(*arguments)

    monkeypatch.setattr(analyser.RoutedAnalysis, "drafts", counted_drafts)
    monkeypatch.setattr(find_mixed_scenario_loop, "subnetworks", counted_subnetworks)
    return counts


def text_of(estate):
    return yaml.dump(estate, sort_keys=False, Dumper=yaml.CSafeDumper)


def transient_loops(topology):
    """Count the colours and destinations whose old and new next hops form a cycle only together."""
    full, count = oracle.arcs(topology, oracle.CALM), 0

    def loops(dest, *all_tables):
        hops = [(at, tables.get((at, dest))) for tables in all_tables for at in topology.brokers]
        usable = [(at, via) for at, via in hops if via in full[at] and via not in topology.stubs]
        return not nx.is_directed_acyclic_graph(nx.from_edgelist(usable, nx.DiGraph))

    before = oracle.tables_in(topology, None, oracle.CALM)
    for colour, failure in topology.colours.items():
        after = oracle.tables_in(topology, colour, failure)
        for dest in topology.brokers:
            count += loops(dest, before, after) and not loops(dest, before) and not loops(dest, after)
    return count


def unused_losses(topology):
    """Return the pairs that no topic needs, and that lose a message although it has a path."""
    full, lost = oracle.arcs(topology, oracle.CALM), set()
    for colour, failure in oracle.states(topology) if topology.heals else [(None, oracle.CALM)]:
        left, tables = oracle.arcs(topology, failure), oracle.tables_in(topology, colour, failure)
        for source, dest in set(permutations(left, 2)) - lost - topology.pairs.keys():
            end = oracle.walked(topology, tables, (full, left), source, dest)[0]
            if end != "arrives" and dest in oracle.reach(left, source, topology.stubs):
                lost.add((source, dest))
    return lost


def compare(seed, monkeypatch):
    rng = Random(seed)
    estate = mixed_estate(rng)
    topology = oracle.parse(text_of(estate))
    # Several oracles ask for the next hops of each failure.
    tables, forwarding = cache(partial(oracle.shortest_tables, topology)), cache(partial(walker._forwarding, estate))
    monkeypatch.setattr(oracle, "shortest_tables", lambda _, failure: tables(failure))
    monkeypatch.setattr(walker, "_forwarding", lambda _, failed, dest: forwarding(failed, dest))
    exceeded = walker.set_budgets(estate, rng)
    text = text_of(estate)
    report = momlint.check_text(text, engine="graph" if seed % 10 else "auto")
    codes = {finding.code for finding in report.findings}

    expected = oracle.judge(topology)
    expected.open |= codes & {*MEASURES, "MOM307", "MOM503"}
    assert differences(topology, expected, report) == [], text

    budgets = [finding for finding in report.findings if finding.code in MEASURES]
    assert {(over.data["topic"], MEASURES[over.code] or over.data["measure"]) for over in budgets} == exceeded, text

    holding = {entry.topic for entry in report.verdict.requirements if entry.state == "holds"}
    assert not any(walker.loses_messages(estate, estate["topics"][name]) for name in holding), text

    loops = sum(finding.data["destinations"] for finding in report.findings if finding.code == "MOM407")
    assert loops == transient_loops(topology), text

    # A row that also breaks a topic has that finding instead.
    if topology.given and not expected.broken and codes.isdisjoint({"MOM304", "MOM307", "MOM409"}):
        latent = [finding.affected.pairs for finding in report.findings if finding.code == "MOM306"]
        assert max(latent, default=0) <= len(unused_losses(topology)) <= sum(latent), text


@pytest.mark.slow
@pytest.mark.parametrize("block", range(BLOCKS))
def test_the_reductions_match_brute_force(used, block):
    for seed in range(block * BLOCK_SIZE, (block + 1) * BLOCK_SIZE):
        with pytest.MonkeyPatch.context() as patch:
            compare(seed, patch)
    for method in ("unrouted destinations", "unattached leaves", "subnetworks", "budget search"):
        assert used[method] >= BLOCK_SIZE // 4, used
