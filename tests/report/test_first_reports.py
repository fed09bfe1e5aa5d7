"""Tests that a report of a wrong file starts with its fault, labels the right key, and agrees with its verdict."""

import json
import re
from pathlib import Path

import pytest

pytestmark = [pytest.mark.every_case, pytest.mark.usefixtures("empty_folder")]


def check(run, text, *options):
    Path("topology.yaml").write_text(text)
    return run("check", "topology.yaml", *options).out


def labelled_line(out, label):
    """Return the quoted source line above a label."""
    return re.search(rf"\d+ \| +(.*)\n +\| +[-^]+ {label}", out)[1]


#: Its links loop, so the searches for the requirements grow too large.
LOOP = """\
momlint: 1
routing: {product: rabbitmq}
brokers:
  "hub-{z}": {for_each: {z: [a, b, c]}}
  "shop-{n}": {for_each: {n: 01..12}}
  office:
links:
  - {from: office, to: "hub-*", unguarded: true}
  - {between: ["shop-*", hub-a], alternatives: {hub-a: [hub-b, hub-c]}, unguarded: true}
topics:
  "price.{n}": {publishers: [office], subscribers: ["shop-{n}"], never_others: ["shop-*"]}
failures:
  tolerate: {brokers: 1, among: ["hub-*"]}
"""


@pytest.mark.slow
def test_undecided_checks_follow_the_faults_in_one_block(run):
    also = [f"--also={form}={form}.txt" for form in ("json", "github", "markdown", "concise")]
    out = check(run, LOOP, *also)
    assert re.findall(r"^error\[(\w+)\]", out, re.MULTILINE) == ["MOM801", "MOM819", "MOM901"]
    undecided = [entry for entry in json.loads(Path("json.txt").read_text())["findings"] if entry["code"] == "MOM901"]
    assert len(undecided) > 12
    assert f"undecided: {len(undecided)} checks have no answer" in out
    assert "`price.01`: the search space is too large (and 11 similar checks)" in out
    assert "the check of the tolerated failures" in out
    assert re.findall(r"title=(\w+)", Path("github.txt").read_text()) == ["MOM801", "MOM819", "MOM901"]
    assert re.findall(r"\| error \| (\w+)", Path("markdown.txt").read_text()) == ["MOM801", "MOM819", "MOM901"]
    codes = re.findall(r" (MOM\d+) error", Path("concise.txt").read_text())
    assert codes[-len(undecided) :] == ["MOM901"] * len(undecided)


TIERS = """\
momlint: 1
routing: {product: rabbitmq}
brokers:
  office:
  "hub-{i}": {for_each: {i: [1, 2]}}
  "shop-{n}": {for_each: {n: 1..9}}
links:
  - {from: office, to: hub-1}
  - {from: hub-2, to: "shop-*"}
  - {from: hub-1, to: hub-2}
topics:
  prices: {publishers: [office], subscribers: ["shop-*"]}
"""


def test_an_entry_is_quoted_once_and_the_help_counts_all_its_links(run):
    out = check(run, TIERS)
    assert len(re.findall(r"^ *9 \|", out, re.MULTILINE)) == 1
    assert "the limits of 9 more links" in out
    assert "help: set `guard: {hops: 3}` under `routing`" in out
    assert "\nProved: " in check(run, TIERS.replace("rabbitmq}", "rabbitmq, guard: {hops: 3}}"))


def test_the_help_does_not_name_the_guard_if_a_link_has_its_own_limit(run):
    out = check(run, TIERS.replace('to: "shop-*"}', 'to: "shop-*", max_hops: 1}'))
    assert "MOM803" in out
    assert "guard" not in out


def test_the_label_of_a_hop_limit_lies_under_its_key(run):
    link = "from: hub-1\n    max_hops: 1\n    to: hub-2"
    out = check(run, TIERS.replace("{from: hub-1, to: hub-2}", link), "--verbose")
    assert labelled_line(out, "at most 1 hop") == "max_hops: 1"


TOLERANT = """\
momlint: 1
brokers: {north: , south: , gate: , farm: }
links: [[north, south], [north, gate], [south, gate], [gate, farm]]
topics:
  rain: {publishers: [north], subscribers: [farm]}
failures:
  tolerate:
"""


@pytest.mark.parametrize(
    ("cases", "key"),
    [
        (["- links: 1", "- brokers: 1", "  among: [south]"], "- links: 1"),
        (["- brokers: 1", "  among: [south]", "- links: 1"], "- links: 1"),
        (["- brokers: 1", "  among: [south]", "- among: [gate]", "  brokers: 1"], "brokers: 1"),
        (["brokers: 1", "among: [gate]"], "brokers: 1"),
    ],
)
def test_required_here_lies_under_the_key_that_covers_the_failure(run, cases, key):
    text = TOLERANT + "".join(f"    {line}\n" for line in cases)
    assert labelled_line(check(run, text), "required here") == key


def test_a_comment_at_the_start_of_the_block_still_hides_the_finding(run):
    text = TOLERANT + "    - brokers: 1\n      among: [south]\n    - links: 1\n"
    findings = json.loads(check(run, text, "--format=json"))["findings"]
    assert [entry["span"]["start"]["line"] for entry in findings if entry["code"] == "MOM502"] == [7]
    assert "error[" not in check(run, text.replace("tolerate:", "tolerate:  # momlint: ignore[MOM502]"))


BUDGETS = """\
momlint: 1
routing: {{product: {product}}}
brokers: [north, gate, farm]
links:
  - between: [north, gate]
    latency_ms: 10
  - between: [gate, farm]
    latency_ms: 10
topics:
  rain:
    publishers: [north]
    subscribers: [farm]
    max_latency_ms:
      normal: 5
      failure: 50
"""


@pytest.mark.parametrize("product", ["qpid", "mosquitto"])
def test_exceeded_lies_under_the_budget_that_is_exceeded(run, product):
    out = check(run, BUDGETS.format(product=product), "--also=github=github.txt")
    assert labelled_line(out, "exceeded") == "normal: 5"
    assert "line=13,endLine=14," in Path("github.txt").read_text()


def test_the_label_of_a_whole_block_lies_under_its_first_line(run):
    text = BUDGETS.format(product="qpid").replace("normal: 5", "normal: 25") + "failures: {tolerate: {links: 1}}\n"
    assert labelled_line(check(run, text), "this link crosses the cut").startswith("- between: ")


SHOPS = """\
momlint: 1
brokers:
  "hub-{z}": {for_each: {z: [a, b]}}
  "shop-{n}": {for_each: {n: 1..3}}
links:
  - [hub-a, hub-b]
  - ["shop-*", hub-a]
topics:
  prices: {publishers: [hub-b], subscribers: ["shop-*"]}
failures: {tolerate: {links: 1}}
"""


def test_the_verdict_locates_and_counts_the_block(run):
    out = check(run, SHOPS, "--also=json=json.txt", "--also=markdown=markdown.txt")
    assert re.findall(r"--> (topology.yaml:\d+)", out) == ["topology.yaml:7"]
    assert "Found 1 error in 1 file (4 findings in all)." in out
    assert "Failed: 1 fault-tolerance violation." in out
    assert "fails: fault-tolerance violation at topology.yaml:7 (MOM502)." in out
    assert "violation at topology&#46;yaml&#58;7 (MOM502)" in Path("markdown.txt").read_text()
    record = json.loads(Path("json.txt").read_text())
    assert "topology.yaml:10" in record["verdict"]["requirements"][0]["reason"]


def test_an_annotation_at_a_cause_is_relative_to_the_repository(run, monkeypatch):
    monkeypatch.setenv("GITHUB_WORKSPACE", str(Path.cwd()))
    Path("estate").mkdir()
    monkeypatch.chdir("estate")
    assert check(run, SHOPS, "--format=github").startswith("::error file=estate/topology.yaml,line=7,")
    assert "violation at estate/topology&#46;yaml&#58;7 " in check(run, SHOPS, "--format=markdown")


@pytest.mark.parametrize("form", ["text", "markdown"])
def test_a_missing_file_is_not_free_of_problems(run, form):
    Path("topology.yaml").write_text(SHOPS.replace("hub-a]\ntopics", '"hub-*"]\ntopics'))
    for files in (["absent.yaml"], ["topology.yaml", "absent.yaml"]):
        out = run("check", *files, "--format", form).out
        assert "Incomplete: 1 input could not be read." in out
        assert "no problems" not in out


def test_the_concise_format_has_one_line_for_the_single_points_of_an_entry(run):
    text = SHOPS.replace("failures: {tolerate: {links: 1}}\n", "")
    at_entry = [line for line in check(run, text, "--format=concise").splitlines() if "yaml:7:" in line]
    assert len(at_entry) == 1
    assert at_entry[0].endswith("(and 2 more for this entry, which `--verbose` shows)")
    assert check(run, text, "--format=concise", "--verbose").count("yaml:7:") == 3


def test_the_concise_format_has_no_single_points_beside_an_error(run):
    out = check(run, SHOPS, "--format=concise")
    assert "MOM502" in out
    assert "MOM501" not in out
