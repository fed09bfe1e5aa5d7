"""Tests that the loop or duplicate of one entry hides no fault of another, and fails its own entries."""

import re
from contextlib import nullcontext

import pytest

import momlint
from tests.reference import bridged_comparison
from tests.reference.bridged_faulty import with_several_faults
from tests.reference.bridged_generator import is_reduced
from tests.support.budget import seeds
from tests.support.reductions import forced_reductions
from tests.support.repositories import check, mosquitto, run, write

#: `news` reaches `b` twice. So does `prices`, once the first link has moved to `b`.
NETWORK = """\
momlint: 1
routing: {product: mosquitto}
brokers: [hq, a, b]
links:
  - {from: hq, to: a, alternatives: {a: [b]}}
  - {from: hq, to: b}
  - {from: a, to: b, topics: [news]}
topics:
  news: {publishers: [hq], subscribers: [b]}
  prices: {publishers: [hq], subscribers: [b]}
"""
TOLERATE = "failures: {tolerate: {brokers: 1, among: [a]}}\n"
COLOUR = "failures: {colours: {outage: [a]}}\n"
BRIDGES = {
    "hq.conf": mosquitto("a b", "b", topic="# out"),
    "a.conf": mosquitto("b", topic="news out"),
    "b.conf": mosquitto(),
}
REQUIREMENT = "momlint: 1\ndeployment: .\ntopics:\n  prices: {publishers: [hq], subscribers: [b]}\n"


@pytest.fixture(autouse=True)
def working_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def states(report):
    return {entry.topic: entry.state for entry in report.verdict.requirements}


def duplicates(report):
    return sorted((finding.data["topic"], finding.severity) for finding in report.findings if finding.code == "MOM804")


@pytest.mark.parametrize("engine", ["auto", "graph", "smt"])
@pytest.mark.parametrize("failures", [TOLERATE, COLOUR], ids=["tolerate", "colour"])
def test_each_entry_gets_its_finding(failures, engine):
    report = momlint.check_text(NETWORK + failures, "topology.yaml", engine=engine)
    assert states(report) == {"news": "fails", "prices": "fails"}
    assert duplicates(report) == [("news", "error"), ("prices", "error")]


def test_an_entry_holds_if_the_moving_link_does_not_carry_its_topic():
    text = NETWORK.replace("to: a,", "to: a, topics: [news],") + TOLERATE
    report = momlint.check_text(text, "topology.yaml")
    assert states(report) == {"news": "fails", "prices": "holds"}
    assert duplicates(report) == [("news", "error")]


def test_a_warning_in_broker_files_does_not_let_a_required_duplicate_pass():
    write(BRIDGES | {"topology.yaml": REQUIREMENT})
    assert (run("check", ".")[0], duplicates(check())) == (0, [("news", "warning")])
    write({"topology.yaml": REQUIREMENT + TOLERATE})
    assert (run("check", ".")[0], duplicates(check())) == (1, [("news", "warning"), ("prices", "error")])


#: `news` circles between `hq` and `a`. Once the first link has moved to `b`, `prices` arrives there twice.
LOOP_AND_DUPLICATE = """\
momlint: 1
routing: {product: mosquitto}
brokers: [hq, a, b]
links:
  - {from: hq, to: a, alternatives: {a: [b]}, topics: [news, prices]}
  - {from: hq, to: b, topics: [prices]}
  - {from: a, to: hq, topics: [news]}
topics:
  news: {publishers: [hq], subscribers: [a]}
  prices: {publishers: [hq], subscribers: [b]}
"""
#: The same, but `prices` then circles between `hq` and `b`.
TWO_LOOPS = LOOP_AND_DUPLICATE.replace("{from: hq, to: b,", "{from: b, to: hq,").replace(
    "prices: {publishers: [hq], subscribers: [b]}", "prices: {publishers: [b], subscribers: [hq]}"
)


@pytest.mark.parametrize("engine", ["auto", "graph", "smt"])
@pytest.mark.parametrize("failures", [TOLERATE, COLOUR], ids=["tolerate", "colour"])
@pytest.mark.parametrize(("text", "code"), [(LOOP_AND_DUPLICATE, "MOM804"), (TWO_LOOPS, "MOM801")], ids=["dup", "loop"])
def test_a_loop_hides_no_fault_after_a_failover(text, code, failures, engine):
    report = momlint.check_text(text + failures, "topology.yaml", engine=engine)
    assert states(report) == {"news": "fails", "prices": "fails"}
    found = {(finding.code, finding.data.get("topic")) for finding in report.findings if finding.severity == "error"}
    assert {("MOM801", "news"), (code, "prices")} <= found


#: Whatever `hq` publishes below `news` circles between `a` and `b`, and leaves the loop for `shop`.
LOOP = """\
momlint: 1
routing: {product: mosquitto}
brokers: [hq, a, b, shop, office]
links:
  - {from: hq, to: a}
  - {from: hq, to: office}
  - {from: a, to: b}
  - {from: b, to: a, topics: ["news/#"]}
  - {from: b, to: shop}
topics:
  news/near: {publishers: [hq], subscribers: [office]}
  news/far: {publishers: [hq], subscribers: [shop]}
  news/allowed: {publishers: [hq], subscribers: [shop], duplicates: allow}
  orders: {publishers: [hq], subscribers: [shop]}
"""


@pytest.mark.parametrize("has_reductions", [False, True])
def test_only_the_entries_that_get_the_copies_of_a_loop_fail(has_reductions):
    with forced_reductions() if has_reductions else nullcontext():
        report = momlint.check_text(LOOP, "topology.yaml")
    assert states(report) == {"news/near": "holds", "news/far": "fails", "news/allowed": "fails", "orders": "holds"}
    assert [finding.code for finding in report.findings if finding.severity == "error"] == ["MOM801"]


@pytest.mark.parametrize(("arrives_as", "state"), [("#", "fails"), ("q/news", "holds")])
def test_a_loop_that_renames_fails_the_subscribers_of_all_its_names(arrives_as, state):
    text = f"""\
momlint: 1
routing: {{product: mosquitto}}
brokers: [hq, shop]
links:
  - {{from: hq, to: shop, topics: [{{filter: "#", add: q/}}]}}
  - {{from: shop, to: hq}}
topics:
  news: {{publishers: [hq], subscribers: [shop], arrives_as: "{arrives_as}", duplicates: allow}}
"""
    assert states(momlint.check_text(text, "topology.yaml")) == {"news": state}


@pytest.mark.parametrize(("subscriber", "state"), [("shop", "unchecked"), ("office", "holds")])
def test_a_durable_entry_does_not_hold_in_a_bounded_queue_that_a_loop_fills(subscriber, state):
    text = re.sub(r"(\{from: .*)\}", r"\1, durable: true}", LOOP)
    text += f"  invoices: {{publishers: [hq], subscribers: [{subscriber}], durable: true}}\n"
    assert states(momlint.check_text(text, "topology.yaml"))["invoices"] == state


def test_a_durable_entry_holds_beside_a_loop_if_the_queues_are_unlimited():
    text = re.sub(r"(\{from: .*)\}", r"\1, durable: true, backlog: {max_messages: unlimited}}", LOOP)
    text += "  invoices: {publishers: [hq], subscribers: [shop], durable: true, max_outage: 1h}\n"
    assert states(momlint.check_text(text, "topology.yaml"))["invoices"] == "holds"


def test_a_certain_duplicate_outranks_unknown_durability():
    text = """\
momlint: 1
routing: {protocol: relay}
brokers: [hq, hub, shop]
links: [{from: hq, to: hub}, {from: hub, to: shop}, {from: hq, to: shop}]
topics:
  prices: {publishers: [hq], subscribers: [hub, shop], durable: true}
"""
    (entry,) = momlint.check_text(text, "topology.yaml").verdict.requirements
    assert (entry.state, entry.apart_from_duplicates().state) == ("fails", "depends-on-gap")


def test_the_entries_beyond_the_limit_of_findings_fail_too(monkeypatch):
    monkeypatch.setattr("momlint.model.bridged.limits.MOST", 1)
    monkeypatch.setattr("momlint.rules.bridged.wording.MOST", 1)
    text = """\
momlint: 1
routing: {product: mosquitto}
brokers: [hq, a, b, c, d]
links:
  - {from: hq, to: a, topics: [p]}
  - {from: a, to: hq, topics: [p]}
  - {from: hq, to: b, topics: [q]}
  - {from: b, to: hq, topics: [q]}
  - {id: c1, from: hq, to: c, topics: [r]}
  - {id: c2, from: hq, to: c, topics: [r]}
  - {id: d1, from: hq, to: d, topics: [s]}
  - {id: d2, from: hq, to: d, topics: [s]}
topics:
  p: {publishers: [hq], subscribers: [a]}
  q: {publishers: [hq], subscribers: [b]}
  r: {publishers: [hq], subscribers: [c]}
  s: {publishers: [hq], subscribers: [d]}
"""
    report = momlint.check_text(text, "topology.yaml")
    assert sorted(finding.code for finding in report.findings if finding.severity == "error") == ["MOM801", "MOM804"]
    assert states(report) == dict.fromkeys("pqrs", "fails")


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(30))
@pytest.mark.sample(1)
def test_each_entry_of_a_file_with_several_faults_has_the_state_of_the_reference(seed):
    document = with_several_faults(seed)
    for engine in ("auto", "graph", "smt"):
        report = bridged_comparison.check(document, reduced=is_reduced(seed), engine=engine)
        assert bridged_comparison.disagreements(document, report) == [], engine
