"""The searches for combined failures and for exceeded budgets give the serial report on workers, also at their limits.

A brute force over all failure sets gives the state of each topic independently.
"""

from importlib import import_module
from pathlib import Path
from random import Random

import numpy as np
import pytest
import yaml

from momlint.base import clock
from momlint.checking import FleetServices, Options, merge
from momlint.prove.routed.budgets.lengths import Router
from momlint.prove.routed.budgets.longest import Choices
from momlint.prove.routed.cases import CutQuery
from momlint.prove.routed.graph.engine import GraphWitnesses
from momlint.prove.routed.recovery import colours
from momlint.rules.routed import stages
from momlint.run.workers import Processes, ShardLimits
from momlint.run.workers.divided import Parts
from momlint.run.workers.files import check_on_worker
from momlint.solvers.routed import witnesses as witnessed
from tests.prove.routed.budgets.estates import random_estate
from tests.reference.routed_answers import disconnected_topics, set_budgets
from tests.reference.routed_generator import sound_topology
from tests.run.workers.gated import Copying
from tests.run.workers.reports import rendered
from tests.support.budget import seeds
from tests.support.checking import check_files, lint_files

pytestmark = pytest.mark.usefixtures("empty_folder")

BUDGET_RULES = {"MOM601": "latency", "MOM602": "hops", "MOM604": None}


def sharded(runner, options):
    return merge([check_on_worker("t.yaml", options, FleetServices(Parts(runner, min_seconds=0.0)))], options)


def states(report):
    return {entry.topic: entry.state for entry in report.verdict.requirements}


def write(topology):
    Path("t.yaml").write_text(yaml.safe_dump(topology, sort_keys=False))


def add_redundancy(topology, rng):
    """Add links, so that some routes survive every pair of failures, and perhaps tolerate more."""
    core = [name for name in topology["brokers"] if name.startswith("b")]
    for number in range(rng.choice([0, 2, 4])):
        link = {"id": f"r{number}", "between": rng.sample(core, 2), "cost": rng.choice([1, 2]), "latency_ms": 1}
        topology["links"].append(link)
    if len(topology["links"]) < 13 and rng.random() < 0.5:
        topology["failures"]["tolerate"] = rng.choice([{"links": 3}, {"brokers": 2}, {"links": 1, "brokers": 1}])


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(4))
def test_workers_and_one_process_agree_with_a_brute_force(monkeypatch, seed):
    rng = Random(seed)
    topology = random_estate(rng)
    add_redundancy(topology, rng)
    exceeded = set_budgets(topology, rng)
    for name in "vw":  # The larger topics seldom survive every single failure.
        source, dest = rng.sample([*topology["brokers"]], 2)
        topology["topics"][name] = {"publishers": [source], "subscribers": [dest]}
    disconnected = disconnected_topics(topology)
    write(topology)
    monkeypatch.setattr(stages, "MANY_BROKERS", 0)
    if rng.random() < 0.6:  # Let z3 check witnesses, as it does for a large topology.
        monkeypatch.setattr(witnessed, "expected_run_seconds", lambda overlay: 0)
        monkeypatch.setattr(witnessed, "SEARCH_UP_TO", 0)
    has_limits = rng.random() < 0.5
    if has_limits:
        monkeypatch.setattr(colours, "MAX_IMPLIED", rng.choice([10, 40, 20_000]))
    options = Options(engine=rng.choice(["auto", "auto", "graph", "graph", "smt"]))

    report = lint_files(["t.yaml"], options)
    forms = ("text", "json", "gitlab")  # The last has the fingerprints.
    assert rendered(sharded(Copying(rng.randint(2, 4)), options), forms) == rendered(report, forms)

    assert "MOM902" not in {finding.code for finding in report.findings}
    results = report.proof.requirements
    undecided = {result.topic for result in results if result.undecided}
    assert has_limits or not undecided
    found = {result.topic for result in results if "MOM502" in result.violated}
    assert disconnected - undecided <= found <= disconnected
    found = set()
    for finding in report.findings:
        if finding.code in BUDGET_RULES:
            found.add((finding.data["topic"], BUDGET_RULES[finding.code] or finding.data["measure"]))
    assert {budget for budget in exceeded if budget[0] not in undecided} <= found <= exceeded


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("is_planned", [False, True])
@pytest.mark.parametrize("is_short_run", [False, True])
def test_workers_follow_static_routes_and_recovery_tables(run, monkeypatch, seed, is_planned, is_short_run):
    rng = Random(seed)
    topology = sound_topology(rng, topics=True, shared_topics=False, one_uplink=False, recovery=False)
    if is_planned:
        topology["routing"], topology["failures"]["tolerate"] = {}, {"links": 1}
    set_budgets(topology, rng)
    write(topology)
    if is_planned:
        run("plan", "t.yaml", "--in-place")
    if is_short_run:
        monkeypatch.setattr(witnessed, "expected_run_seconds", lambda overlay: 0)
    runner, options = Copying(3), Options(stops_early=False)  # After an error, no worker would confirm a budget.
    assert rendered(sharded(runner, options)) == rendered(lint_files(["t.yaml"], options))
    assert runner.units["MeasureParts"] or runner.units["PathParts"] or runner.units["SolveBudgetParts"]


def torus(side, tolerate, topics):
    """Write a grid of brokers such as b1-2 whose opposite edges are linked."""
    places = [(row, column) for row in range(side) for column in range(side)]
    links = []
    for row, column in places:
        for other in (f"b{(row + 1) % side}-{column}", f"b{row}-{(column + 1) % side}"):
            links.append({"between": [f"b{row}-{column}", other], "latency_ms": 1 + len(links) % 3})
    brokers = [*(f"b{row}-{column}" for row, column in places), "edge"]
    links += [{"between": ["edge", uplink], "latency_ms": 1} for uplink in ("b0-0", "b0-1")]
    failures = {"tolerate": tolerate} if tolerate else {}
    write({"momlint": 1, "brokers": brokers, "links": links, "topics": topics, "failures": failures})


NEAR = {"publishers": ["b1-1"], "subscribers": ["b1-2"]}
FAR = {"publishers": ["b0-0"], "subscribers": ["b2-2", "b2-3", "b3-2"]}
BUDGETS = {"near": NEAR | {"max_latency_ms": 50}, "far": FAR | {"max_latency_ms": 50}, "plain": NEAR}


def test_a_slow_route_leaves_only_its_topic_undecided(monkeypatch):
    decide = CutQuery.decide

    def slow_for_far(query, route, size, *, is_quick):
        if route[0] == 0 and not is_quick:
            raise clock.OutOfTime(clock._Clock.running)
        return decide(query, route, size, is_quick=is_quick) if route[0] else None

    monkeypatch.setattr(CutQuery, "decide", slow_for_far)
    torus(6, {"links": 2, "brokers": 1}, {"far": FAR, "near": NEAR})
    report = lint_files(["t.yaml"], Options())
    assert states(report) == {"far": "undecided", "near": "holds"}
    (finding,) = report.findings
    assert "the routes of `far` tolerate" in finding.message
    assert finding.help.startswith("increase `--timeout`, or tolerate fewer failures")


@pytest.mark.parametrize(("job", "tolerate"), [("MeasureParts", {"links": 1}), ("PathParts", None)])
def test_a_lost_part_leaves_only_its_budgets_undecided(job, tolerate):
    torus(4, tolerate, BUDGETS)
    report = sharded(Copying(4, failing=job), Options(engine="graph"))
    assert states(report) == {"near": "undecided", "far": "holds", "plain": "holds"}


def test_the_driver_repeats_a_lost_part_of_the_proofs():
    torus(4, {"links": 1, "brokers": 1}, BUDGETS)
    runner, options = Copying(2, failing="ProveRouteParts"), Options(engine="graph")
    assert rendered(sharded(runner, options)) == rendered(lint_files(["t.yaml"], options))
    assert runner.units["ProveRouteParts"]


@pytest.mark.parametrize(
    ("module", "function", "expected"),
    [
        ("budgets.paths", "_longest_path", {"near": "holds", "far": "undecided", "plain": "holds"}),
        ("timing", "_worst", {"near": "undecided", "far": "undecided", "plain": "holds"}),
    ],
)
def test_a_time_limit_leaves_only_unfinished_budgets_undecided(monkeypatch, module, function, expected):
    owner = import_module(f"momlint.prove.routed.{module}")
    original = getattr(owner, function)

    def expiring(*arguments):
        if function == "_worst" or arguments[1].topic == 1:
            raise clock.OutOfTime(clock._Clock.running)
        return original(*arguments)

    torus(4, None, BUDGETS)
    monkeypatch.setattr(owner, function, expiring)
    report = lint_files(["t.yaml"], Options(engine="graph"))
    assert states(report) == expected
    assert {finding.help for finding in report.findings} == {"increase `--timeout`"}


def test_a_route_that_runs_out_of_time_is_still_measured_in_normal_operation(monkeypatch):
    original = Router.choices

    def expiring(router, source, dest, failed, **options):
        if source == 0 and any(failed):
            raise clock.OutOfTime(clock._Clock.running)
        return original(router, source, dest, failed, **options)

    torus(4, {"links": 1}, BUDGETS | {"late": FAR | {"max_hops": 3}})
    monkeypatch.setattr(Router, "choices", expiring)
    report = lint_files(["t.yaml"], Options(engine="graph"))
    assert states(report) == {"near": "holds", "far": "undecided", "plain": "holds", "late": "fails"}


@pytest.mark.slow
def test_a_pool_gives_the_serial_report():
    topics = BUDGETS | {"late": FAR | {"max_hops": 3}, "weak": {"publishers": ["edge"], "subscribers": ["b2-2"]}}
    torus(4, {"links": 2}, topics)
    report = lint_files(["t.yaml"], Options())
    assert {finding.code for finding in report.findings} == {"MOM502", "MOM602"}
    with Processes(2, ShardLimits()) as pool:
        assert rendered(check_files(["t.yaml"], Options(), pool, large=0.0, min_seconds=0.0)) == rendered(report)


def test_a_witness_that_a_worker_refuses_is_a_disagreement(monkeypatch):
    torus(4, {"links": 1}, BUDGETS)
    monkeypatch.setattr(witnessed, "expected_run_seconds", lambda overlay: 0)
    monkeypatch.setattr(witnessed, "SEARCH_UP_TO", 0)
    monkeypatch.setattr(Choices, "remaining", lambda choices, measure: dict.fromkeys(choices.steps, 0))
    monkeypatch.setattr(GraphWitnesses, "hop_counts", lambda witnesses, onward, lengths: lengths * 0)
    monkeypatch.setattr(GraphWitnesses, "representatives", lambda witnesses, nodes, tail, head: np.zeros(nodes, int))
    report = sharded(Copying(2), Options())
    assert rendered(report) == rendered(lint_files(["t.yaml"], Options()))
    messages = " ".join(finding.message for finding in report.findings if finding.code == "MOM902")
    assert all(subject in messages for subject in ("meet their budgets", "routes deliver", "disconnect"))
