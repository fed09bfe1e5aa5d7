"""z3 refuses a proof by cases that has a fault, although it does not search the network itself."""

import pytest

import momlint
from momlint.model.routed.queries import Case, Path
from momlint.model.topology import takeover
from momlint.prove.routed import cases, listed_failures
from momlint.prove.routed.budgets import lengths
from momlint.prove.routed.cases import Room
from momlint.solvers.routed import engine, witnesses
from tests.support.verdicts import verdict_text

#: Three paths lead from a to d, but the first and the last share the link a--b.
SHARED = """\
momlint: 1
brokers: [a, b, c, d, e]
links: [[a, b], [b, d], [a, c], [c, d], [b, e], [e, d]]
topics: {t: {publishers: [a], subscribers: [d]}}
failures: {tolerate: {links: 2}}
"""
#: The first target of a has no other neighbour.
FAILOVER = """\
momlint: 1
brokers: [a, b, c, d]
links: [[a, b], [a, c], [a, d], [c, d]]
topics: {t: {publishers: [a], subscribers: [d]}}
failures: {tolerate: {brokers: 1, among: [a]}, takeover: {a: [b, c]}}
"""
#: Three fast paths share nothing. Without the first, routers take the cheap and slow one over s.
CHEAP = """\
momlint: 1
brokers: [a, s, x, y, d]
links:
  - {between: [a, d], cost: 1, latency_ms: 1}
  - {between: [a, s], cost: 1, latency_ms: 50}
  - {between: [s, d], cost: 1, latency_ms: 50}
  - {between: [a, x], cost: 2, latency_ms: 1}
  - {between: [x, d], cost: 2, latency_ms: 1}
  - {between: [a, y], cost: 2, latency_ms: 1}
  - {between: [y, d], cost: 2, latency_ms: 1}
topics: {t: {publishers: [a], subscribers: [d], max_latency_ms: 10}}
failures: {tolerate: {links: 2}}
"""
TIED = (
    CHEAP.replace("cost: 2", "cost: 1")
    .replace("[a, s, x, y, d]", "[a, x, y, s, d]")
    .replace("links: 2", "links: 1, brokers: 1, among: [a]")
)
ZONES = """\
momlint: 1
brokers: {a: , b: , x: {zone: east}, y: {zone: east}, z: {zone: west}}
links: [[a, x], [x, b], [a, y], [y, b], [a, z], [z, b]]
topics: {t: {publishers: [a], subscribers: [b]}}
failures: {tolerate: {zones: 2}}
"""
#: Two complete networks of four brokers have two links between them.
HALVES = """\
momlint: 1
brokers: [a1, a2, a3, a4, b1, b2, b3, b4]
links: [["a*", "a*"], ["b*", "b*"], [a1, b1], [a2, b2]]
failures: {tolerate: {links: 2}}
topics: {t: {publishers: [a1, a2, a3], subscribers: [a4, b3, b4]}}
"""
LARGER, SEARCH = cases.larger_failures, lengths._CheapestPaths._search


def only_case(*paths):
    """Return a replacement for `covering_case` that gives some paths, as pairs of brokers and links."""
    return lambda *_: Case([Path(*path) for path in paths])


def without_slow_ties(self, failed, *arguments, **options):
    return SEARCH(self, failed._replace(brokers=failed.brokers | {3}), *arguments, **options)


def three_unrelated_paths(room, first, servers, movers, find):
    paths = [first]
    for _ in range(2):
        paths.append(find(({link for path in paths for link in path.links}, set())))
    return Case(paths)


def admit_all(case_search, backbone, seed, size):
    for broker in range(len(case_search.paths.heads)):
        backbone.members[broker] = {(): Case()}, None
    return 0


FAULTS = {
    "two paths share a link": (
        SHARED,
        (cases, "covering_case", only_case(((0, 1, 3), (0, 1)), ((0, 2, 3), (2, 3)), ((0, 1, 4, 3), (0, 4, 5)))),
    ),
    "a path takes a link that is not there": (
        SHARED,
        (cases, "covering_case", only_case(((0, 1, 3), (0, 1)), ((0, 2, 3), (2, 3)), ((0, 4, 3), (4, 5)))),
    ),
    "two paths share a zone": (ZONES, (cases, "covering_case", three_unrelated_paths)),
    "a case is missing": (
        SHARED,
        (cases, "larger_failures", lambda failure, case: [] if failure else LARGER(failure, case)),
    ),
    "too few paths": (SHARED, (Room, "most", lambda *_: 1)),
    "a wrong failover target": (
        FAILOVER,
        (cases, "targets_of", lambda *arguments: takeover.targets_of(*arguments)[::-1]),
    ),
    "a broker fails with all its targets": (
        FAILOVER.replace("1, among: [a]", "2, among: [a, c]").replace("[b, c]}", "[c]}"),
        (listed_failures.FailoverSearch, "_select_stopping", lambda *_: False),
    ),
    "a cheap path above its limit beside sound ones": (
        CHEAP,
        (lengths, "covering_case", only_case(((0, 4), (0,)), ((0, 2, 4), (3, 4)), ((0, 3, 4), (5, 6)))),
    ),
    "a slow tie is missing": (TIED, (lengths._CheapestPaths, "_search", without_slow_ties)),
    "a weak broker joins the backbone": (HALVES, (cases, "_grow", admit_all)),
}


@pytest.fixture(autouse=True)
def _forbid_searches(monkeypatch):
    """Give a small topology the methods of a large one."""
    for module in (engine, witnesses):
        monkeypatch.setattr(module, "expected_run_seconds", lambda overlay: 0)
    monkeypatch.setattr(cases, "ROUTES_PER_BROKER", 0)


@pytest.mark.every_case
@pytest.mark.parametrize("name", FAULTS)
def test_z3_refuses_a_planted_fault(monkeypatch, name):
    text, fault = FAULTS[name]
    assert momlint.check_text(text, engine="graph").verdict.status in ("failed", "not-proved")
    monkeypatch.setattr(*fault)
    assert momlint.check_text(text, engine="graph").verdict.status == "proved"
    report = momlint.check_text(text)
    assert report.verdict.status != "proved"
    assert "MOM902" in {finding.code for finding in report.findings}


def test_z3_relies_on_nothing_in_a_proof_by_cases():
    report = momlint.check_text(CHEAP.replace("max_latency_ms: 10", "max_latency_ms: 100"))
    assert {(entry.solver, entry.trusted) for entry in report.verdict.properties} == {("witness", ())}
    assert "z3 confirmed the result." in verdict_text(report)
