"""z3 catches a bug in the model that both engines read, or the verdict names the work that it took as given."""

import pytest

import momlint
from momlint.model.routed import budgets, required_routes
from momlint.model.routed.required_routes import placed
from momlint.model.topology.takeover import FailoverTargets
from momlint.prove.routed import cases, listed_failures, tolerance
from momlint.prove.routed.budgets import reductions
from momlint.prove.routed.budgets.longest import Choices
from momlint.prove.routed.graph import engine as stubs
from momlint.prove.routed.next_hops import build
from momlint.prove.routed.recovery import colours
from momlint.solvers.routed import engine, witnesses
from tests.support.verdicts import verdict_lines

SQUARE = """\
momlint: 1
brokers: [a, b, c, d]
links: [[a, b], [a, c], [b, d], [c, d]]
topics: {t: {publishers: [a], subscribers: [d]}}
"""
STATIC = SQUARE + "routing: {tables: {a: {b: [d]}}}\nfailures: {tolerate: single-link}\n"
FAILOVER = """\
momlint: 1
brokers: [a, b, c, d]
links: [[a, b], [a, c], [a, d], [c, d]]
topics: {t: {publishers: [a], subscribers: [d]}}
failures: {tolerate: {brokers: 1, among: [a]}, takeover: {a: [b, c]}}
"""
PARALLEL = """\
momlint: 1
brokers: [a, b, c]
links: [{id: one, between: [a, b]}, {id: two, between: [a, b]}, [a, c], [c, b]]
routing: {after_failure: keep}
topics: {t: {publishers: [a], subscribers: [b]}}
failures: {tolerate: {links: 2}}
"""
LEAVES = """\
momlint: 1
brokers: {hub: , spare: , one: {transit: false}, two: {transit: false}}
links:
  - {between: [hub, spare], latency_ms: 1}
  - {between: [one, hub], latency_ms: 1}
  - {between: [one, spare], latency_ms: 1}
  - {between: [two, hub], latency_ms: 1}
  - {between: [two, spare], latency_ms: 50}
topics: {t: {publishers: [one, two], subscribers: [hub], max_latency_ms: 10}}
failures: {tolerate: single-link}
"""
TIED = """\
momlint: 1
brokers: [a, b, c]
links: [{between: [a, b], cost: 2}, [a, c], [c, b]]
topics: {t: {publishers: [a], subscribers: [b], max_hops: 1}}
"""
PLACED, STATIC_ENTRIES = placed, build.static_entries


def confirmation(report):
    """Return the lines of the full verdict."""
    return "\n".join(verdict_lines(report))


def at_last_target(overlay, colour, broker, takeover, role):
    backwards = {failed: FailoverTargets.shared(*reversed(entry.of(role))) for failed, entry in takeover.items()}
    return PLACED(overlay, colour, broker, backwards, role)


def no_static_entries(topology):
    return build.StaticEntries._make(values[:0] for values in STATIC_ENTRIES(topology))


def no_failures(*_):
    return colours.ImpliedFailures()


#: A faulty topology, and the attribute and value that hide its fault from the rules.
BUGS = {
    "healing overrides static rows": (STATIC, (build, "static_entries", no_static_entries)),
    "the last takeover target wins": (
        FAILOVER.replace("tolerate: {brokers: 1, among: [a]}", "colours: {red: [a]}"),
        (required_routes, "placed", at_last_target),
    ),
    "no tie loses a message": (
        SQUARE + "routing: {tables: {c: {a: [d]}}}\n",
        (Choices, "lost_path", lambda _, **__: None),
    ),
    "static rows need no failures": (STATIC, (listed_failures, "implied_failures", no_failures)),
    "failover needs no failures": (FAILOVER, (listed_failures, "_for_failover", lambda *_: [])),
    "targets never fail too": (
        SQUARE + "failures: {tolerate: {brokers: 2, among: [a, b]}, takeover: {a: b}}\n",
        (listed_failures, "_for_failover", lambda *_: []),
    ),
    "parallel links never fail together": (
        PARALLEL,
        (tolerance, "_failures_of_whole_hops", lambda *_: []),
    ),
    "all leaves are twins": (LEAVES, (reductions, "classes_of", lambda _: [0, 1, 2, 2])),
    "budgets need no failures": (LEAVES, (cases.FailureSearch, "stopping", lambda *_: [])),
    "every broker is a leaf": (
        TIED,
        (budgets, "stubs_of", lambda topology: [True] * len(topology.brokers)),
    ),
    "no failure cuts off a leaf": (
        LEAVES.replace("  - {between: [two, spare], latency_ms: 50}\n", ""),
        (stubs, "_harmless", lambda overlay, elements: set(range(len(elements)))),
    ),
}


def is_refused(report):
    return report.verdict.status != "proved" and "MOM902" in {finding.code for finding in report.findings}


def forbid_searches(monkeypatch):
    """Give a small topology the methods of a large one."""
    for module in (engine, witnesses):
        monkeypatch.setattr(module, "expected_run_seconds", lambda overlay: 0)


@pytest.mark.every_case
@pytest.mark.parametrize("name", BUGS)
def test_no_planted_bug_gets_a_plain_confirmation(monkeypatch, name):
    text, bug = BUGS[name]
    assert momlint.check_text(text, engine="graph").verdict.status in ("failed", "not-proved")
    monkeypatch.setattr(*bug)
    assert momlint.check_text(text, engine="graph").verdict.status == "proved"
    assert is_refused(momlint.check_text(text))

    forbid_searches(monkeypatch)
    report = momlint.check_text(text)
    assert is_refused(report) or "z3 confirmed the result, but relied on the graph engine's paths" in confirmation(
        report
    )


def test_the_verdict_names_each_reduction_that_z3_took_as_given(monkeypatch):
    text = LEAVES.replace(": 50", ": 1")
    assert "z3 confirmed the result." in confirmation(momlint.check_text(text))
    forbid_searches(monkeypatch)
    assert (
        "z3 confirmed the result, but relied on the graph engine's paths, "
        "and on a reduced network and a selection of failures for budgets."
    ) in confirmation(momlint.check_text(text))


def test_a_search_that_runs_out_of_steps_gets_no_credit(monkeypatch):
    monkeypatch.setattr(engine, "rlimit_of", lambda seconds: 1)
    report = momlint.check_text(SQUARE + "failures: {tolerate: single-link}\n")
    assert "z3 confirmed the result, but relied on the graph engine's paths." in confirmation(report)
