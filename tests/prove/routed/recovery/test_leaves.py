"""Test the default routes of non-transit brokers, and the shortcuts that check them, against brute force."""

from __future__ import annotations

from dataclasses import replace
from graphlib import CycleError, TopologicalSorter
from itertools import permutations, product
from pathlib import Path
from random import Random

import numpy as np
import pytest

import momlint
from momlint.base.access import Access
from momlint.cli import main
from momlint.cli.console import Progress
from momlint.model.recovery.defaults import expand_defaults, table_with_defaults
from momlint.model.recovery.read import list_pieces, read_destinations
from momlint.model.routed import tables
from momlint.model.routed.budgets import BudgetModel
from momlint.model.routed.overlay import Overlay
from momlint.model.routed.queries import Refuted, RoutingQuery
from momlint.model.routed.recovery_tables import FileRows
from momlint.model.topology import Topology, load_source
from momlint.plan.recovery.tables import plan, short_tables
from momlint.plan.recovery.write import short_yaml_rows
from momlint.prove.routed.budgets.longest import PathSearch, Towards
from momlint.prove.routed.graph.cuts import disconnected_pairs
from momlint.prove.routed.graph.engine import GraphEngine
from momlint.prove.routed.graph.transient_loops import mixed_loops
from momlint.prove.routed.next_hops.build import build_overlay
from momlint.prove.routed.next_hops.costs import Potentials
from momlint.prove.routed.requests import decide_routing
from momlint.source import read_source
from tests.prove.certificates.models import COSTS, Entry, Model, damage
from tests.support.budget import seeds

pytestmark = pytest.mark.usefixtures("empty_folder")

FILE = Path("t.yaml")
SEEDS = seeds(25)
STORES = """momlint: 1
brokers: {hq: , hub-a: , hub-b: , "s-{n}": {for_each: {n: 1..14}, transit: false}}
links: [[hq, "hub-*"], [hub-a, hub-b], ["s-*", hub-a], {between: ["s-*", hub-b], cost: 3}]
topics:
  sales: {publishers: ["s-*"], subscribers: [hq, hub-a], max_hops: 3}
colours: {green: []}
failures:
  tolerate: [{links: 1}, {brokers: 1, among: ["hub-*"]}]
  takeover: {hub-a: hub-b}
"""


def random_estate(random: Random) -> Model:
    """Return hubs and leaves with parallel, one-way and leaf-to-leaf links, and colours that may disconnect them."""
    hubs = random.randint(2, 4)
    n = hubs + random.randint(3, 4)
    ends = [(hub, (hub + 1) % hubs) for hub in range(hubs)]
    ends += [(leaf, random.randrange(hubs)) for leaf in range(hubs, n) for _ in range(random.randint(1, 3))]
    ends += random.sample(list(permutations(range(n), 2)), random.randint(0, 2))
    model = Model(n, [(*pair, random.choice(COSTS), random.random() < 0.08) for pair in ends])
    model.stubs = set(range(hubs, n))
    model.colours = [(set(), set()), (set(), {random.randrange(n)})]
    model.colours += [(set(random.sample(range(len(ends)), size)), set()) for size in (1, 1, 2)]
    model.topics = [(random.sample(range(n), 3), random.sample(range(n), 2))]
    return model


def shortest_hops(model: Model) -> dict[Entry, int]:
    return {(colour, *cell): hop for colour, (_, hops) in enumerate(model.best) for cell, hop in hops.items()}


def topology_of(text: str) -> Topology:
    (loaded,) = load_source(read_source(text.encode(), "t.yaml"))
    assert loaded.topology is not None
    assert not loaded.topology.incomplete
    return loaded.topology


def assert_planned(model: Model, topology: Topology) -> None:
    """Assert that each entry has its shortest next hop. A leaf may also send undeliverable messages to a live hub."""
    expected, hops = shortest_hops(model), {}
    for row, colour in product(topology.recovery_rows or (), range(len(model.colours))):
        if (colour in row.colours) != row.inverted:
            entry = colour, row.destination, row.location
            assert entry not in hops
            hops[entry] = row.via
            if entry not in expected:
                assert row.is_shared
                assert row.location in model.stubs
                assert row.via not in model.stubs
                assert (row.location, row.via) in model.cheapest[colour]
    assert expected.items() <= hops.items()


def assert_short_tables(model: Model) -> None:
    # The leaves get a prefix of their own, so that they can share a table.
    names = [f"{'s' if broker in model.stubs else 'b'}{broker}" for broker in range(model.n)]
    text = model.text()
    for leaf in model.stubs:
        text = text.replace(f"b{leaf}", names[leaf])
    topology = topology_of(text)
    planned = plan(topology)
    table = table_with_defaults(planned.overlay, least_saving=0)
    assert_planned(model, replace(topology, recovery_rows=FileRows(expand_defaults(table, topology), 0)))
    short = short_tables(table, names, planned.colours, least_saving=0)
    assert short is not None
    rows = short_yaml_rows(short, [colour.name for colour in planned.colours], "colours")
    assert_planned(model, topology_of(text + "".join(rows)))


def assert_paths(model: Model, overlay: Overlay) -> None:
    colours, pairs = np.arange(overlay.colours, dtype=np.int32), list(permutations(range(model.n), 2))
    entries = [(colour, *pair) for colour in range(overlay.colours) for pair in pairs]
    costs = {entry: walk[1] for entry in entries if (walk := model.walk(*entry))}
    potentials = Potentials.of(overlay)
    values = zip(entries, potentials.at(overlay.keys.pack(*np.array(entries).T)).tolist(), strict=True)
    unit, infinite = potentials.costs.unit, potentials.costs.infinite
    assert {entry: value * unit for entry, value in values if value < infinite} == costs

    improvable = set()
    for (colour, dest, loc), cost in costs.items():
        for (tail, head), step in model.cheapest[colour].items():
            if tail == loc and (head == dest or head not in model.stubs):
                rest = 0 if head == dest else costs.get((colour, dest, head), cost)
                if step + rest < cost:
                    improvable.add((colour, dest, loc))
    found = set(map(overlay.keys.split, potentials.improvable.tolist()))
    # MOM305 reports a detour that a failure leaves unchanged.
    assert {entry for entry in improvable if model.walk(*entry) != model.walk(0, *entry[1:])} <= found <= improvable

    dests, sources = np.array(pairs, np.int32).T
    apart = disconnected_pairs(overlay, colours, sources, dests)
    assert {(colour, *pairs[index]) for colour, indices in apart for index in indices} == {
        (colour, dest, source) for colour, dest, source in entries if dest not in model.reachable(colour, source)
    }

    query = RoutingQuery("arrive", overlay.pair_source, overlay.pair_dest, colours)
    verdict, needed = decide_routing(GraphEngine(), overlay, query), model.needed
    lost = [entry for entry in entries if entry[1:] in needed and model.alive(*entry) and entry not in costs]
    assert list(map(overlay.keys.split, verdict.failing.tolist() if isinstance(verdict, Refuted) else ())) == lost


def assert_budget_paths(model: Model, budgets: BudgetModel) -> None:
    """Assert that the search for budgets gives each colour its own path, although it follows several at once."""
    colours = len(model.colours)
    search = PathSearch(budgets, budgets.overlay, np.arange(colours, dtype=np.int32))
    for dest, source in model.needed:
        parts = list(search.divided(Towards(budgets, dest), source, 2**colours - 1))
        for colour, (failed_links, _) in enumerate(model.colours):
            (arcs,) = (choices.longest_path("hops") for mask, choices in parts if mask >> colour & 1)
            walk = model.walk(colour, dest, source)
            assert [arc.head for arc in arcs or ()] == (walk[0][1:] if walk else [])
            assert failed_links.isdisjoint(arc.link for arc in arcs or ())


def has_cycle(model: Model, dest: int, *colours: int) -> bool:
    hops: dict[int, list[int]] = {}
    for colour, loc in product(colours, range(model.n)):
        via = model.rows.get((colour, dest, loc), dest)
        if via != dest and (via == loc or (via not in model.stubs and (loc, via) in model.cheapest[0])):
            hops.setdefault(loc, []).append(via)
    try:
        TopologicalSorter(hops).prepare()
    except CycleError:
        return True
    return False


def assert_transient_loops(model: Model, overlay: Overlay) -> None:
    loops = mixed_loops(overlay)
    assert list(zip(loops.colour.tolist(), loops.dest.tolist(), strict=True)) == [
        (colour, dest)
        for colour, dest in product(range(1, overlay.colours), range(model.n))
        if has_cycle(model, dest, 0, colour) and not has_cycle(model, dest, 0) and not has_cycle(model, dest, colour)
    ]


@pytest.mark.slow
def test_planned_and_damaged_tables_agree_with_brute_force(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tables, "MANY_DELTAS", 0)
    for seed in SEEDS:
        random = Random(seed)
        model = random_estate(random)
        assert_short_tables(model)
        model.recovery, model.rows = True, shortest_hops(model)
        for _ in range(random.randint(0, 8)):
            damage(model, random)
        topology = model.topology()
        overlay = build_overlay(topology)
        assert_budget_paths(model, BudgetModel(topology, overlay))
        assert_paths(model, overlay)
        assert_transient_loops(model, overlay)


def findings() -> list[tuple[str, str]]:
    report = momlint.check(FILE, engine="graph")
    return sorted((finding.code, finding.message) for finding in report.findings if finding.code != "MOM407")


def write_plan(text: str, *options: str) -> None:
    FILE.write_text(text)
    assert main(["plan", "--in-place", str(FILE), *options]) == 0


def test_a_leaf_gets_default_routes_in_csv() -> None:
    write_plan(STORES, "--output", "t.csv")
    header, *lines = Path("t.csv").read_text().splitlines()
    assert header == "broker,to,via,colours,except,momlint_tables_2"
    assert [line for line in lines if line.startswith("s-1,*")] == [
        "s-1,*,hub-a,,s-1--hub-a hub-a,",
        "s-1,*,hub-b,s-1--hub-a hub-a,,",
    ]


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), ("--output", "t.csv"), ("--output", "t.parquet")])
def test_the_plan_is_proved_with_progress(options, capsys, monkeypatch):
    steps = []
    monkeypatch.setattr(Progress, "__call__", lambda _, doing: steps.append(doing))
    write_plan(STORES, *options)
    assert main(["check", "--strict", "--certificate", "t.cert", str(FILE)]) == 0
    output = capsys.readouterr()
    assert "Proved" in output.out
    assert {"condensing table 17 of 17", "checking MOM406", "verifying scenario 34 of 34"} <= set(steps)
    assert " of 17" not in output.out + output.err
    assert main(["verify", "t.cert"]) == 0


@pytest.mark.release
def test_default_routes_change_no_finding_about_a_single_uplink() -> None:
    text = STORES.replace("{hq: ,", "{hq: , lone: {transit: false},").replace("links: [", "links: [[lone, hub-a], ")
    text = text.replace("[hq, hub-a], max_hops: 3", "[hq, hub-a, lone], max_hops: 2")
    write_plan(text, "--sets", "except")
    exact = findings()
    assert exact
    for options in ((), ("--output", "t.csv")):
        write_plan(text, *options)
        assert findings() == exact


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "new", "code"),
    [
        ("s-1,*,hub-b", "s-1,*,hub-a", "MOM403"),
        ("s-1,*,hub-b", "s-1,*,hq", "MOM304"),
        ("s-1,*,hub-b,", "s-1,*,hub-b,green ", "MOM404"),
        ("s-1,*,hub-b", "s-1,*,*", "MOM104"),
        ("momlint_tables_2", "momlint_tables_3", "MOM102"),
    ],
)
def test_one_mistake_in_a_table_file(old: str, new: str, code: str) -> None:
    write_plan(STORES.replace("[hq, hub-a]", "[hq]"), "--output", "t.csv")
    Path("t.csv").write_text(Path("t.csv").read_text().replace(old, new))
    assert [found for found, _ in findings()] == [code]


@pytest.mark.slow
def test_fix_overrides_a_default_route_in_csv() -> None:
    write_plan(STORES, "--output", "t.csv")
    text = Path("t.csv").read_text()
    Path("t.csv").write_text(text.replace("s-1,*,hub-b,s-1--hub-a ", "s-1,*,hub-b,"))
    assert "MOM405" in dict(findings())
    main(["fix", str(FILE)])
    assert "MOM405" not in dict(findings())
    assert Path("t.csv").read_text().count("*") == text.count("*")


@pytest.mark.slow
def test_a_block_of_destinations_includes_the_default_routes() -> None:
    write_plan(STORES, "--output", "t.parquet")
    topology = topology_of(FILE.read_text())
    table = read_destinations(topology, list_pieces(topology, Access(None)), np.arange(17) == 0).table
    assert set(table.to.tolist()) == {0}
    assert set(table.broker.tolist()) == set(range(1, 17))
