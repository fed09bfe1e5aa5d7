"""Tests specifications, custom rules, withdrawn rows and plans on paths other than the first shortest one."""

import re
from pathlib import Path

import pytest

import momlint
from momlint.checking import Options, lint_bytes, merge
from momlint.model.custom_rules.records import RuleSelector
from tests.rules.custom.making import policy

pytestmark = pytest.mark.usefixtures("empty_folder")

TIE = """\
momlint: 1
brokers: [bank, private, public, vault]
links: [[bank, private], [bank, public], [private, vault], [public, vault]]
topics:
  cash: {publishers: [bank], subscribers: [vault]}
"""
NO_TIE = TIE.replace("[bank, public]", "{between: [bank, public], cost: 2}")
FAILOVER = """\
momlint: 1
brokers: [bank, spare, public, vault]
links: [[bank, vault], [spare, public], [public, vault]]
topics:
  cash: {publishers: [bank], subscribers: [vault]}
colours: {green: [], red: [bank]}
failures: {takeover: {bank: spare}}
"""
UPLINKS = NO_TIE.replace("[bank, private, public, vault]", "{bank: {transit: false}, private: , public: , vault: }")
UPLINKS += "routing: {product: qpid}\n"
PATHS = [
    pytest.param(NO_TIE, "proved", "", id="one path"),
    pytest.param(TIE, "failed", "tie|equally short", id="tie"),
    pytest.param(FAILOVER, "failed", "failover|leaves", id="failover"),
    pytest.param(UPLINKS, "failed", "`bank` uses its uplink `bank--public`", id="uplink"),
]


def assert_result(report, status, label):
    findings = [finding for finding in report.findings if finding.severity != "note"]
    assert report.verdict.status == status
    assert [bool(re.search(label, finding.label)) for finding in findings] == ([True] if label else [])


@pytest.mark.every_case
@pytest.mark.parametrize(("text", "status", "label"), PATHS)
def test_a_specification_covers_every_path(text, status, label):
    assert_result(momlint.check_text(text + 'specs: [{ctl: "topic = cash -> AG loc != public"}]'), status, label)


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("text", "status"),
    [(NO_TIE.replace("cost: 2", "cost: 0.5"), "failed"), (TIE, "failed"), (UPLINKS, "failed"), (NO_TIE, "proved")],
    ids=["first path", "tie", "uplink", "none"],
)
def test_a_specification_covers_normal_operation_beside_a_colour(text, status):
    text += 'colours: {amber: [bank--public]}\nspecs: [{ctl: "topic = cash & PREMISE -> AG loc != public"}]'
    for premise, expected in (("TRUE", status), ("colour = normal", status), ("colour = amber", "proved")):
        assert momlint.check_text(text.replace("PREMISE", premise), engine="graph").verdict.status == expected


def test_the_exports_have_normal_operation_beside_a_colour(run):
    Path("topology.yaml").write_text(TIE + "colours: {amber: [bank--public]}\n")
    assert "colour normal: nothing has failed" in run("render", "topology.yaml", "--to", "smv").out
    assert "normal" in run("render", "topology.yaml", "--to", "smt2").out


@pytest.mark.every_case
@pytest.mark.parametrize(("text", "status", "label"), PATHS)
def test_a_custom_rule_covers_every_path(text, status, label):
    rule = policy("stays-within", brokers=RuleSelector(names=("bank", "private", "spare", "vault")))
    options = Options(policies=(rule,), engine="graph")
    assert_result(merge([lint_bytes(text.encode(), "estate.yaml", options)], options), status, label)


@pytest.mark.parametrize(
    ("formula", "status"), [("AX loc = dest", "failed"), ("AG (loc = dest -> AX loc = dest)", "proved")]
)
def test_a_longer_tie_matters_only_to_a_formula_that_limits_the_hops(formula, status):
    text = "momlint: 1\nbrokers: [a, b, c]\nlinks: [{between: [a, b], cost: 2}, [a, c], [c, b]]\n"
    assert momlint.check_text(f'{text}specs: [{{ctl: "{formula}"}}]').verdict.status == status


def test_a_message_arrives_at_the_failover_target_of_its_subscriber():
    text = FAILOVER.replace("publishers: [bank], subscribers: [vault]", "publishers: [vault], subscribers: [bank]")
    assert momlint.check_text(text + 'specs: [{ctl: "topic = cash -> AF loc = dest"}]').verdict.status == "proved"


def test_a_withdrawn_row_uncovers_a_wider_one():
    text = TIE.replace("[vault]}", "[vault], max_hops: 2}").replace(
        "vault]\nlinks: [", "vault, far]\nlinks: [[bank, far], [far, public], "
    )
    text += "colours: {green: [], red: [bank--private]}\n"
    text += "routing: {static_rows: withdraw, tables: {bank: {private: [vault], far: [v*]}}}\n"
    (finding,) = momlint.check_text(text, select="MOM602").findings
    assert finding.witness.walk == ("bank", "far", "public", "vault")


def test_why_explains_a_delivery_over_tables_that_heal(run):
    routing = "routing: {protocol: tables, after_failure: heal, tables: {bank: {private: [private]}}}\n"
    Path("topology.yaml").write_text(TIE + routing + "colours: {green: [], red: [public]}\n")
    result = run("why", "topology.yaml", "--from", "bank", "--to", "private", "--scenario", "red")
    assert result.code == 0
    assert "route at" not in result.out


def test_a_plan_replaces_kept_routes(run):
    Path("topology.yaml").write_text(TIE + "routing: {after_failure: keep}\nfailures: {tolerate: single-link}\n")
    assert run("plan", "--in-place", "topology.yaml").code == 0
    assert momlint.check("topology.yaml").verdict.status == "proved"


#: Only the static row keeps the messages off the slow link, and a plan replaces that row while `far` is down.
DETOUR = """\
momlint: 1
brokers: [bank, private, vault, far]
links:
  - {between: [bank, far], latency_ms: 1}
  - {between: [bank, vault], latency_ms: 50}
  - {between: [bank, private], latency_ms: 1}
  - {between: [private, vault], latency_ms: 1}
routing: {static_rows: withdraw, tables: {bank: {private: [vault]}}}
topics: {cash: {publishers: [bank], subscribers: [vault], max_latency_ms: 10}}
failures: {tolerate: {brokers: 1, among: [far]}}
"""


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), ("--output", "tables.csv"), ("--output", "tables.parquet", "--jobs", "1")])
def test_plan_changes_nothing_if_the_file_would_lose_its_proof(run, options):
    if "--jobs" in options:
        pytest.importorskip("pyarrow")
    Path("topology.yaml").write_text(DETOUR)
    files = sorted(Path().iterdir())
    result = run("plan", "--in-place", "topology.yaml", *options)
    assert result.code == 2
    assert "with the plan it would not be: MOM601" in " ".join(result.err.split())
    assert (Path("topology.yaml").read_text(), sorted(Path().iterdir())) == (DETOUR, files)


def test_render_prints_what_it_omits(run):
    Path("topology.yaml").write_text(UPLINKS)
    literal, whole = (run("render", "topology.yaml", "--to", "smv", *options) for options in (["--literal"], []))
    assert all("Omitted in whole or in part: uplinks" in text for text in (literal.out, literal.err))
    assert "Omitted" not in whole.out + whole.err
