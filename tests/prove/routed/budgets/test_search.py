"""The search among the transit brokers measures each route as the reference does."""

import json
from itertools import product
from random import Random

import pytest

import momlint
from momlint.prove.routed.budgets import lengths
from momlint.prove.routed.budgets import lengths as routing
from momlint.prove.routed.budgets import lengths as search
from momlint.rules.routed import stages
from momlint.solvers.routed import witnesses
from tests.prove.routed.budgets.estates import irregular_estate
from tests.reference.routed import RoutedNetwork
from tests.reference.routed_series import without_root_causes
from tests.support.budget import seeds

pytestmark = pytest.mark.usefixtures("empty_folder")


@pytest.fixture(autouse=True)
def without_trials():
    """These tests count the work of one check, and the search for causes runs further ones."""
    with without_root_causes():
        yield


@pytest.fixture
def searches(monkeypatch):
    """Record each `RouteSearch`."""
    recorded, original = [], search.RouteSearch.__init__

    def record(self, *arguments, **options):
        original(self, *arguments, **options)
        recorded.append(self)

    monkeypatch.setattr(search.RouteSearch, "__init__", record)
    return recorded


def route_lengths(topology):
    """Return the highest length of each route, by measure, whether something fails, and whether any tie counts."""
    network = RoutedNetwork(topology)
    lengths = {route[1:]: {} for route in network.routes()}
    for scenario, route in product(network.scenarios(), network.routes()):
        ends, peaks = network.servers(scenario.failed, route), lengths[route[1:]]
        for position, path in enumerate(network.paths(scenario, *ends) if None not in ends else ()):
            values = {"latency": int(network.latency(path) * 10), "hops": len(path.arcs)}
            for measure, any_tie in product(values if path.end == "arrived" else (), {True, position > 0}):
                aspect = measure, bool(scenario.failed), any_tie
                peaks[aspect] = max(peaks.get(aspect, 0), values[measure])
    return lengths


def measured_lengths(found, topic):
    """Return the lengths of a topic's routes in the form of `route_lengths`."""
    names = [broker.id for broker in found.model.topology.brokers]
    scale = {"latency": found.model.unit * 10, "hops": 1}
    measured = {}
    for group, of_group in found.lengths_of(topic):
        peaks = {aspect: length * scale[aspect.measure] for aspect, (length, _) in of_group.peaks.items()}
        routes = [route for route in product(group.sources, group.dests) if route[0] != route[1]]
        for source, dest in routes or [group.measured]:
            measured[names[source], names[dest]] = peaks
    return measured


def summary(peaks, measure, *, any_tie):
    """Return the highest length in normal operation, and in any scenario."""
    normal = peaks.get((measure, False, any_tie), -1)
    return normal, max(normal, peaks.get((measure, True, any_tie), -1))


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(3))
def test_each_route_and_finding_agrees_with_a_brute_force(monkeypatch, searches, seed):
    rng = Random(seed)
    topology = irregular_estate(rng)
    expected = route_lengths(topology)
    late, exceeded = {}, set()
    for (name, topic), measure in product(topology["topics"].items(), ("latency", "hops")):
        routes = [expected[route] for route in product(topic["publishers"], topic["subscribers"])]
        own, tied = ([summary(peaks, measure, any_tie=any_tie)[1] for peaks in routes] for any_tie in (False, True))
        limit = max(rng.choice([max(own), max(tied), rng.choice(own)]), 1)
        topic.update({"max_hops": limit} if measure == "hops" else {"max_latency_ms": limit / 10})
        if max(own) > limit:
            late[name, measure] = max(own), sum(length > limit for length in own)
        if max(tied) > limit:
            exceeded.add((name, measure))

    # Give a small topology the methods of a large one.
    monkeypatch.setattr(stages, "MANY_BROKERS", 0)
    monkeypatch.setattr(witnesses, "expected_run_seconds", lambda overlay: 0)
    monkeypatch.setattr(routing, "_KEPT_DISTANCES", rng.choice([10, 10_000]))
    report = momlint.check_text(json.dumps(topology), "t.json", select=["MOM6", "MOM9"])

    (found,) = searches
    for index, topic in enumerate(topology["topics"].values()):
        measured = measured_lengths(found, index)
        assert set(measured) == set(product(topic["publishers"], topic["subscribers"]))
        for route, measure, any_tie in product(measured, ("latency", "hops"), (False, True)):
            wanted = summary(expected[route], measure, any_tie=any_tie)
            assert summary(measured[route], measure, any_tie=any_tie) == wanted
    reported, ties = {}, set()
    for finding in report.findings:
        assert finding.code not in ("MOM901", "MOM902")
        data = finding.data
        if finding.code == "MOM601":
            reported[data["topic"], "latency"] = round(float(data["takes_ms"]) * 10), finding.affected.pairs
        elif finding.code == "MOM602":
            reported[data["topic"], "hops"] = data["takes_hops"], finding.affected.pairs
        elif finding.code == "MOM604":
            ties.add((data["topic"], data["measure"]))
    assert reported == late
    assert ties.union(reported) == exceeded


EDGES = """\
momlint: 1
brokers: {a: , b: , 'edge-{n}': {for_each: {n: 1..20}, transit: false}}
links: [[a, b], ['edge-*', a], ['edge-*', b]]
failures: {tolerate: {links: 1}}
topics:
  'to/{n}': {publishers: [a], subscribers: ['edge-{n}'], max_hops: 2}
  chat: {publishers: ['edge-*'], subscribers: ['edge-*'], max_hops: 1}
"""


@pytest.mark.parametrize(
    "text",
    [
        EDGES,
        EDGES + "colours: {green: [], red: [b]}\n",
        EDGES + "routing: {static_rows: withdraw, tables: {edge-7: {a: ['edge-*']}}}\n",
        EDGES.replace("{links: 1}}", "{links: 1}, takeover: {a: edge-7}}"),
    ],
    ids=["plain", "colour", "static", "takeover"],
)
def test_no_key_stops_the_leaves_from_sharing_their_work(monkeypatch, text):
    routes, original = set(), lengths.RouteMeter.lengths

    def record(meter, route, **options):
        routes.add(route)
        return original(meter, route, **options)

    monkeypatch.setattr(lengths.RouteMeter, "lengths", record)
    (finding,) = momlint.check_text(text, "t.yaml", select=["MOM6"], engine="graph").findings
    assert (finding.code, finding.affected.pairs) == ("MOM602", 20 * 19)
    assert 0 < sum(source != dest for source, dest in routes) < 10


def test_a_budget_between_all_brokers_is_measured_in_the_overlay(searches):
    names = [f"b{number}" for number in range(20)]
    ring = {
        "momlint": 1,
        "brokers": names,
        "links": [[names[number - 1], name] for number, name in enumerate(names)],
        "topics": {"t": {"publishers": names, "subscribers": names, "max_hops": 18}},
        "failures": {"tolerate": {"links": 1}},
    }
    (finding,) = momlint.check_text(json.dumps(ring), "t.json", select=["MOM6"], engine="graph").findings
    # Only the two ends of the failed link are 19 hops apart.
    assert (finding.data["takes_hops"], finding.affected.pairs, searches) == (19, 40, [])
