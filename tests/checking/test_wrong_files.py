"""Tests that an error shortens the search, and that a hidden error does not."""

import json
from pathlib import Path

import pytest

from momlint.checking.advice import trials as running
from momlint.prove.routed import confirm
from momlint.solvers.sessions import STEPS_PER_CALL
from momlint.solvers.with_z3 import Z3Session

pytestmark = pytest.mark.every_case

#: Both hubs must be up for `stock`, so the search finds MOM502. `qos` is an unknown key.
ROUTED = """\
momlint: 1
brokers:
  east:
  west:
  "shop-{n}": {for_each: {n: 01..40}, transit: false}
links: [[east, west], ["shop-*", east]]
topics:
  stock: {publishers: ["shop-*"], subscribers: [west]}
  mail: {publishers: [east], subscribers: [west], qos: 1}
failures:
  tolerate: {brokers: 1, among: [east]}
"""
BRIDGED = ROUTED + "routing: {product: mosquitto}\n"
TRIANGLE = """\
momlint: 1
brokers: [mill, silo, office]
links: [[mill, silo], [silo, office], [office, mill]]
topics:
  "weight/#": {publishers: [mill], subscribers: [office], qos: 1}
routing: {product: mosquitto}
"""
WIDE_CUT = """\
momlint: 1
brokers:
  east:
  west:
  office:
  "shop-{n}": {for_each: {n: 01..14}, transit: false}
links: [[east, west], [office, west], ["shop-*", east]]
topics:
  stock: {publishers: ["shop-*"], subscribers: ["shop-*"]}
  mail: {publishers: [office], subscribers: [west]}
colours: {green: [], red: [east]}
"""


def check(run, text, *options):
    Path("topology.yaml").write_text(text)
    return json.loads(run("check", "topology.yaml", "--format", "json", *options).out)


def faults(report):
    return {finding["code"] for finding in report["findings"] if finding["severity"] != "note"}


def states(report):
    return {(entry["state"], entry["reason"]) for entry in report["verdict"]["requirements"]}


@pytest.fixture
def solver_calls(monkeypatch):
    calls, find = [], Z3Session.find

    def counted_find(session, also=None):
        calls.append(also)
        return find(session, also)

    monkeypatch.setattr(Z3Session, "find", counted_find)
    return calls


@pytest.mark.parametrize("text", [ROUTED, BRIDGED], ids=["routed", "bridged"])
def test_an_input_error_ends_the_check_before_a_long_search(run, text, solver_calls):
    report = check(run, text)
    assert faults(report) == {"MOM102"}
    assert states(report) == {("unchecked", "input error at topology.yaml:9 (MOM102)")}
    assert not solver_calls
    assert all(entry["state"] != "holds" for entry in report["verdict"]["properties"])


def test_a_small_file_is_searched_beside_its_input_error(run):
    report = check(run, TRIANGLE)
    assert faults(report) == {"MOM102", "MOM801"}
    assert states(report) == {("unchecked", "input error at topology.yaml:5 (MOM102)")}


def test_a_network_that_its_product_refuses_is_not_searched(run, solver_calls):
    mesh = BRIDGED.replace(", qos: 1", "").replace("mosquitto", "nats").replace('["shop-*", east]', '["shop-*", "*t"]')
    report = check(run, mesh)
    assert faults(report) == {"MOM206"}
    assert states(report) == {("unchecked", "product mismatch at topology.yaml:6 (MOM206)")}
    assert not solver_calls


def test_unread_links_refute_no_requirement(run):
    text = TRIANGLE.replace(", qos: 1", "").replace("[silo, office], [office, mill]", "[silo, ofice]")
    assert states(check(run, text)) == {("unchecked", "input error at topology.yaml:3 (MOM104)")}


@pytest.mark.parametrize(
    ("text", "options", "settings"),
    [
        (ROUTED.replace("qos: 1}", "qos: 1}  # momlint: ignore[MOM102]"), [], ""),
        (ROUTED + "ignore: [{code: MOM102, about: qos}]\n", [], ""),
        (ROUTED, ["--ignore", "MOM102"], ""),
        (ROUTED, [], '[severity]\nMOM102 = "warning"\n'),
        (ROUTED, [], '[per-file-ignores]\n"topology.yaml" = ["MOM102"]\n'),
    ],
    ids=["comment", "entry", "option", "severity", "per-file"],
)
def test_the_search_runs_if_the_input_error_fails_no_run(run, text, options, settings):
    Path("momlint.toml").write_text(settings)
    assert "MOM502" in faults(check(run, text, *options))


@pytest.mark.slow
def test_a_baseline_records_and_hides_the_findings_behind_an_input_error(run, monkeypatch, tmp_path):
    monkeypatch.delenv("MOMLINT_NO_CACHE", raising=False)
    cache = "--cache-dir", str(tmp_path / "cache")
    assert faults(check(run, ROUTED, *cache)) == {"MOM102"}
    run("baseline", "write", "topology.yaml", "--output", "known.json")
    known = json.loads(Path("known.json").read_text())
    assert {"MOM102", "MOM502"} <= {entry["code"] for entry in known["findings"]}
    assert not faults(check(run, ROUTED, "--baseline", "known.json", *cache))

    known["findings"] = [entry for entry in known["findings"] if entry["code"] == "MOM102"]
    Path("known.json").write_text(json.dumps(known))
    assert faults(check(run, ROUTED, "--baseline", "known.json", *cache)) == {"MOM502"}


def test_what_hides_a_finding_of_the_skipped_search_is_not_called_unused(run):
    Path("topology.yaml").write_text(ROUTED.replace(", qos: 1", ""))
    run("baseline", "write", "topology.yaml", "--output", "known.json")
    Path("topology.yaml").write_text(ROUTED.replace("[east]}", "[east]}  # momlint: ignore[MOM502]"))
    ran = run("check", "topology.yaml", "--baseline", "known.json")
    assert "MOM102" in ran.out
    assert "MOM109" not in ran.out
    assert "did not find" not in ran.err


@pytest.mark.slow
def test_fix_corrects_a_key_that_conceals_other_errors(run):
    Path("topology.yaml").write_text(ROUTED.replace("qos: 1", "tgas: [post]"))
    run("fix", "topology.yaml")
    assert "tags: [post]" in Path("topology.yaml").read_text()


def test_the_solver_gets_few_steps_unless_the_counterexample_is_accepted(run, solver_calls, monkeypatch):
    monkeypatch.setattr(confirm, "QUICK_STEPS", 10 * STEPS_PER_CALL)
    assert faults(check(run, WIDE_CUT)) == {"MOM506"}
    quick_calls = len(solver_calls)
    assert 0 < quick_calls <= 10
    accepted = check(run, WIDE_CUT, "--ignore", "MOM506")
    assert len(solver_calls) - quick_calls > 10
    assert accepted["verdict"]["status"] == "proved"


@pytest.mark.slow
def test_one_misspelt_word_in_a_large_file_takes_few_trials(run, monkeypatch):
    trials, open_edited = [], running.open_edited

    def counted_open(*arguments):
        trials.append(arguments)
        return open_edited(*arguments)

    monkeypatch.setattr(running, "open_edited", counted_open)
    text = """\
momlint: 1
brokers:
  office:
  "shop-{n}": {for_each: {n: 001..200}}
routing: {product: mosquitto}
links:
  - {from: office, to: "shop-{n}", topics: [{filter: "order/{n}/#"}]}
topics:
  "orders/{n}/#": {for_each: "shop-{n}", publishers: [office], subscribers: ["shop-{n}"]}
"""
    report = check(run, text)
    helps = {finding["help"] for finding in report["findings"] if finding["code"] == "MOM803"}
    assert helps == {"change `order` to `orders`"}
    assert 1 <= len(trials) <= 3


@pytest.mark.parametrize("routing", ["", "routing: {product: mosquitto}\n"], ids=["routed", "bridged"])
def test_a_row_that_a_link_misses_gets_one_block(run, routing):
    Path("shops.csv").write_text("id,region\n1,eu\n2,EU\n3,us\n4,eu\n")
    Path("topology.yaml").write_text(f"""\
momlint: 1
brokers: {{hq: , hub-eu: , hub-us: , "shop-{{id}}": {{for_each: shops.csv, site: "{{region}}"}}}}
links: [[hq, "hub-*"], ["hub-{{r}}", {{name: "shop-*", site: "{{r}}"}}]]
topics: {{prices: {{publishers: [hq], subscribers: ["shop-*"]}}}}
{routing}""")
    ran = run("check", "topology.yaml")
    assert ran.code == 1
    assert [line.strip() for line in ran.out.splitlines() if "-->" in line] == ["--> shops.csv:3:3"]
    assert "change `EU` to `eu`" in ran.out
