"""Tests that a baseline or a comment accepts only the faults that its finding showed."""

from __future__ import annotations

import json
from functools import partial
from pathlib import Path

import pytest

import momlint
from momlint.base.errors import UsageError
from momlint.cli import main

BASELINE = Path("momlint-baseline.json")
BRIDGED = """\
momlint: 1
routing: {{product: mosquitto}}
brokers: [east, west, hub, lake, pond]
links:
  - {{from: east, to: hub, durable: true}}
  - {{from: west, to: hub, durable: true}}
  - {{from: hub, to: lake, {keys}}}
  - {{from: lake, to: pond, durable: true}}
topics:
"""
ROUTED = """\
momlint: 1
brokers: [east, west, hub, lake, pond]
links: [[east, hub], [west, hub], [hub, lake], [lake, pond]]
{keys}
topics:
"""
#: For each rule, a file in which all routes from `east` or `west` to `lake` or `pond` share a finding, and the keys
#: that their entries need.
FAULTY = {
    "bridged MOM803": (BRIDGED.format(keys="topics: [clicks]"), ""),
    "bridged MOM820": (BRIDGED.format(keys="durable: false"), ", durable: true"),
    "bridged MOM502": (BRIDGED.format(keys="durable: true"), ", tolerate: {brokers: 1, among: [hub]}"),
    "routed MOM502": (ROUTED.format(keys="failures: {tolerate: {brokers: 1, among: [hub]}}"), ""),
    "routed MOM301": (ROUTED.format(keys="").replace("[hub, lake], ", ""), ""),
}
AUDIT = ("audit", "east", "lake")
FURTHER = {
    "topic": [AUDIT, ("payments", "east", "lake")],
    "publisher": [("audit", "east, west", "lake")],
    "subscriber": [("audit", "east", "lake, pond")],
}


@pytest.fixture(autouse=True)
def _in_own_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def with_entries(rule: str, entries: list[tuple[str, str, str]]) -> str:
    text, keys = FAULTY[rule]
    for topic, publishers, subscribers in entries:
        text += f"  {topic}: {{publishers: [{publishers}], subscribers: [{subscribers}]{keys}}}\n"
    return text


def record(text: str) -> None:
    Path("topology.yaml").write_text(text)
    assert main(["baseline", "write", "--quiet", "topology.yaml"]) == 0
    assert new_faults(text) == []


def new_faults(text: str) -> list[momlint.Finding]:
    Path("topology.yaml").write_text(text)
    report = momlint.check(["topology.yaml"], baseline=BASELINE, ignore=["MOM2", "MOM501", "MOM805"])
    return report.findings


@pytest.mark.every_case
@pytest.mark.parametrize("further", FURTHER)
@pytest.mark.parametrize("rule", FAULTY)
@pytest.mark.sample(5)
def test_a_further_fault_is_reported(rule: str, further: str) -> None:
    record(with_entries(rule, [AUDIT]))
    assert {finding.code for finding in new_faults(with_entries(rule, FURTHER[further]))} == {rule.split()[1]}


@pytest.mark.every_case
@pytest.mark.parametrize("rule", FAULTY)
def test_a_finding_with_fewer_faults_stays_hidden(rule: str) -> None:
    record(with_entries(rule, [("audit", "east, west", "lake, pond"), ("payments", "east, west", "lake, pond")]))
    assert new_faults(with_entries(rule, [("payments", "west", "pond")])) == []


@pytest.mark.slow
def test_one_fault_cannot_replace_another() -> None:
    record(with_entries("bridged MOM803", [AUDIT, ("payments", "east", "lake")]))
    (finding,) = new_faults(with_entries("bridged MOM803", [AUDIT, ("payments", "west", "lake")]))
    assert finding.help.startswith("the baseline has this finding, but not for `payments` from `west` to `lake`; ")


FIVE_SHOPS = """\
momlint: 1
routing: {{{routing}}}
brokers: [a, b, c, d, e, hub, lake, pond]
links:
  - {{{ends[0]}, latency_ms: 1}}
  - {{{ends[1]}, latency_ms: 9}}
  - {{{ends[2]}, latency_ms: 1}}
{failures}
topics:
  audit: {{publishers: [{publishers}], {keys}}}
"""
ONE_WAY = "from: [a, b, c, d, e], to: hub", "from: hub, to: lake", "from: lake, to: pond"
TWO_WAY = "between: [[a, b, c, d, e], hub]", "between: [hub, lake]", "between: [lake, pond]"
TOO_SLOW = "subscribers: [lake], max_latency_ms: 5"
TOO_FAR = "subscribers: [lake], max_hops: 1"
#: For each case, its rule, the routing, the keys of ``audit``, and the failures. All shops share one finding.
SHARED_BY_SHOPS = {
    "bridged latency": ("MOM601", "product: mosquitto", TOO_SLOW, ""),
    "bridged hops": ("MOM602", "product: mosquitto", TOO_FAR, ""),
    "never": ("MOM819", "product: mosquitto", "subscribers: [hub], never: [pond]", ""),
    "arrives_as": ("MOM803", "product: mosquitto", 'subscribers: [lake], arrives_as: "eu/#"', ""),
    "routed latency": ("MOM601", "", TOO_SLOW, ""),
    "routed hops": ("MOM602", "", TOO_FAR, ""),
    "routed latency in failures": ("MOM601", "", TOO_SLOW, "failures: {tolerate: {brokers: 1, among: [pond]}}"),
    "routed hops in failures": ("MOM602", "", TOO_FAR, "failures: {tolerate: {brokers: 1, among: [pond]}}"),
}


@pytest.mark.slow
@pytest.mark.parametrize("case", SHARED_BY_SHOPS)
def test_another_route_is_new_although_the_count_stays_equal(case: str) -> None:
    code, routing, keys, failures = SHARED_BY_SHOPS[case]
    text = partial(
        FIVE_SHOPS.format, routing=routing, ends=ONE_WAY if routing else TWO_WAY, keys=keys, failures=failures
    )
    record(text(publishers="a, b, c"))
    (finding,) = new_faults(text(publishers="a, b, d"))
    assert finding.code == code
    assert "from `d`" in finding.help
    assert new_faults(text(publishers="a, c")) == []


BEYOND_AN_UPLINK = """\
momlint: 1
routing: {{product: mosquitto}}
brokers: [a, b, c, d, hub, lake]
links: [{{between: [[a, b, c, d], hub]}}, {{between: [hub, lake]}}]
failures: {{tolerate: {{links: 1}}, unprotected: [a, b, c, d]}}
topics:
  audit: {{publishers: [{publishers}], subscribers: [lake]}}
"""
EMPTY_STANDBY = """\
momlint: 1
routing: {{product: kafka}}
brokers: [a, b, c, d, hub, spare]
links: [{{from: [a, b, c, d], to: hub, kind: identity}}]
failures: {{tolerate: {{brokers: 1, among: [hub]}}, takeover: {{hub: [spare]}}}}
topics:
  audit: {{publishers: [{publishers}], subscribers: [hub], durable: true}}
"""
CONFINED = """\
momlint: 1
brokers: [a, b, c, d, hub, lake]
links: [{{between: [[a, b, c, d], hub]}}, [hub, lake]]
topics:
  audit: {{publishers: [{publishers}], subscribers: [lake]}}
"""
RULE = "{code: ACME1, id: no-hub, title: No hub, check: stays-within, with: {brokers: {names: [a, b, c, d, lake]}}}"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("code", "text"), [("MOM510", BEYOND_AN_UPLINK), ("MOM820", EMPTY_STANDBY), ("ACME1", CONFINED)]
)
def test_another_publisher_is_new(code: str, text: str) -> None:
    if code == "ACME1":
        Path("rules.yaml").write_text(RULE)
        Path("momlint.toml").write_text('rules = ["rules.yaml"]')
    record(text.format(publishers="a, b, c"))
    assert code in {finding.code for finding in new_faults(text.format(publishers="a, b, d"))}
    assert new_faults(text.format(publishers="a, c")) == []


def with_filters(filters: str, prefix: str = "") -> str:
    """Return a file in which the link to `lake` has some filters. ``-a`` denies ``plant/a``."""
    items = []
    for item in filters.split():
        items.append({"filter": f"{prefix}plant/{item.removeprefix('-')}", "deny": item.startswith("-")})
    text = BRIDGED.format(keys=f"topics: {json.dumps(items)}").replace("product: mosquitto", "protocol: relay")
    if prefix:
        text = text.replace("from: east, to: hub,", f'from: east, to: hub, topics: [{{filter: "#", add: {prefix}}}],')
    return text + f'  "plant/#": {{publishers: [east], subscribers: [lake], arrives_as: "{prefix}plant/#"}}\n'


@pytest.mark.slow
@pytest.mark.parametrize("prefix", ["", "east/"])
@pytest.mark.parametrize(
    ("before", "after", "lost"),
    [
        ("-debug #", "-debug -alarms #", "alarms"),
        ("-debug/trace #", "-debug/# #", "debug"),
        ("alarms orders", "orders", "alarms"),
        ("alarms orders", "orders debug", "alarms"),
        ("-debug/# #", "-debug/trace #", None),
        ("-debug -alarms #", "-alarms #", None),
        ("alarms", "alarms/# orders", None),
    ],
)
@pytest.mark.sample(5)
def test_a_further_topic_of_a_wildcard_entry_is_new(before: str, after: str, lost: str | None, prefix: str) -> None:
    record(with_filters(before, prefix))
    findings = new_faults(with_filters(after, prefix))
    assert [finding.code for finding in findings] == (["MOM803"] if lost else [])
    assert all(f"plant/{lost}`" in f"{finding.message} {finding.help}" for finding in findings)


TWO_PREFIXES = """\
momlint: 1
routing: {{protocol: relay}}
brokers: [east, west, hub, lake]
links:
  - {{from: east, to: hub, topics: [{{filter: "#", add: east/}}]}}
  - {{from: west, to: hub, topics: [{{filter: "#", add: west/}}]}}
  - {{from: hub, to: lake, topics: [{filters}]}}
topics:
  "plant/#": {{publishers: [east, west], subscribers: [lake], arrives_as: "+/plant/#"}}
"""


@pytest.mark.slow
def test_a_topic_that_is_lost_under_one_prefix_is_new_under_another() -> None:
    record(TWO_PREFIXES.format(filters="east/plant/alarms, east/plant/orders, west/plant/orders"))
    (finding,) = new_faults(TWO_PREFIXES.format(filters="east/plant/orders, west/plant/orders"))
    assert "but not for `plant/alarms` from `east`" in finding.help


def test_an_entry_that_counts_its_routes_is_compared_with_the_count_of_the_finding() -> None:
    """The finding counts the publishers at the first forbidden broker, and lists the routes to both."""
    keys = "subscribers: [hub], never: [lake, pond]"
    text = partial(FIVE_SHOPS.format, routing="product: mosquitto", ends=ONE_WAY, keys=keys, failures="")
    record(text(publishers="a, b"))
    document = json.loads(BASELINE.read_text())
    for entry in document["findings"]:
        if entry["code"] == "MOM819":
            entry["faults"] = [{"topic": "audit"}, {"routes": 2}]
    BASELINE.write_text(json.dumps(document))
    assert new_faults(text(publishers="a, b")) == []
    assert {finding.code for finding in new_faults(text(publishers="a, b, c"))} == {"MOM819"}


@pytest.mark.slow
def test_an_entry_without_faults_hides_whatever_has_its_key() -> None:
    record(with_entries("bridged MOM803", [AUDIT]))
    document = json.loads(BASELINE.read_text())
    (entry,) = (entry for entry in document["findings"] if entry["code"] == "MOM803")
    assert entry["about"] == {"broker": "lake", "source": "east", "topic": "audit"}
    assert entry.pop("faults") == [{"topic": "audit", "from": ["east"], "to": ["lake"]}]
    BASELINE.write_text(json.dumps(document))
    assert new_faults(with_entries("bridged MOM803", FURTHER["topic"])) == []


@pytest.mark.slow
def test_a_topic_that_only_a_scenario_loses_at_the_same_link_is_new() -> None:
    text = with_entries("bridged MOM803", [AUDIT, ("payments", "west", "pond")])
    text = text.replace("topics:\n", "  - {id: direct, from: west, to: pond}\ntopics:\n")
    record(text)
    assert [finding.code for finding in new_faults(text + "colours: {cut: [direct]}\n")] == ["MOM803"]


@pytest.mark.parametrize(
    "faults",
    [3, [3], [{}], [{"topic": 1}], [{"from": ["a"]}], [{"from": [1], "to": ["b"]}], [{"topic": "a", "filters": ["b"]}]],
)
def test_invalid_faults_are_refused(faults: object) -> None:
    entry = {"file": "topology.yaml", "code": "MOM803", "about": {}, "faults": faults}
    BASELINE.write_text(json.dumps({"version": 1, "findings": [entry]}))
    with pytest.raises(UsageError, match="entry 1 is invalid"):
        new_faults(with_entries("bridged MOM803", [AUDIT]))


LOOP = """\
momlint: 1
routing: {{product: mosquitto}}
brokers: [a, b, c, d, spare]
links:
  - {{from: a, to: b}}
  - {{from: b, to: c}}
  - {{from: c, to: a, topics: ["debug/#"]}}{comment}
  - {{from: c, to: d}}
{further}
topics:
  prices: {{publishers: [a], subscribers: [c]}}
{entries}
"""
BACK = '  - {from: d, to: b, topics: ["orders/#"]}'
DECLARED = "  debug/1: {publishers: [a], subscribers: [c]}\n  orders/1: {publishers: [a], subscribers: [c]}"
#: A second loop over `b → c`: the links that close it, and the rest of the file.
SECOND_LOOPS = {
    "both undeclared": (BACK, ""),
    "both declared": (BACK, DECLARED),
    "only the first declared": (BACK, DECLARED.splitlines()[0]),
    "in a scenario": (
        '  - {from: d, to: spare, topics: ["orders/#"], alternatives: {spare: [b]}}',
        DECLARED + "\ncolours: {down: [spare]}",
    ),
}


def looping_topics(findings: list[momlint.Finding]) -> list[str]:
    return [str(finding.data["topic"]).split("/")[0] for finding in findings if finding.code == "MOM801"]


@pytest.mark.every_case
@pytest.mark.parametrize("second", SECOND_LOOPS)
def test_the_search_goes_on_after_a_suppressed_loop(second: str) -> None:
    further, entries = SECOND_LOOPS[second]
    text = LOOP.format(comment="  # momlint: ignore[MOM801]", further=further, entries=entries)
    findings = momlint.check_text(text).findings
    assert looping_topics(findings) == ["orders"]
    assert "MOM109" not in {finding.code for finding in findings}


@pytest.mark.slow
@pytest.mark.parametrize("second", SECOND_LOOPS)
def test_the_search_goes_on_after_a_loop_in_the_baseline(second: str) -> None:
    further, entries = SECOND_LOOPS[second]
    record(LOOP.format(comment="", further="", entries=entries))
    both = LOOP.format(comment="", further=further, entries=entries)
    assert looping_topics(new_faults(both)) == ["orders"]
    record(both)


def test_the_search_goes_on_after_an_ignored_loop() -> None:
    text = LOOP.format(comment="", further=BACK, entries='ignore: [{code: MOM801, about: "debug/#"}]')
    assert looping_topics(momlint.check_text(text).findings) == ["orders"]


@pytest.mark.every_case
@pytest.mark.parametrize(("commented", "codes"), [("north", ["MOM109", "MOM801"]), ("south", [])])
def test_a_comment_does_not_split_the_directions_of_a_loop(commented: str, codes: list[str]) -> None:
    for name, other in (("north", "south"), ("south", "north")):
        comment = "# momlint: ignore[MOM801]\n" if name == commented else ""
        bridge = f"connection to-{other}\naddress {other}.example:1883\n{comment}topic # both 1\n"
        Path(f"{name}.conf").write_text(f"listener 1883\npassword_file /passwords\n{bridge}")
    assert [finding.code for finding in momlint.check(["."]).findings] == codes


def test_a_suppressed_loop_of_undeclared_topics_still_allows_the_proof() -> None:
    text = LOOP.format(comment="  # momlint: ignore[MOM801]", further="", entries="")
    assert momlint.check_text(text).verdict.status == "proved"


def test_a_further_topic_with_duplicates_is_reported() -> None:
    text = BRIDGED.format(keys="durable: true").replace("topics:\n", "  - {from: east, to: lake}\ntopics:\n")
    text += "  audit: {publishers: [east], subscribers: [lake]}\n"
    record(text)
    findings = new_faults(text + "  payments: {publishers: [east], subscribers: [lake]}\n")
    assert [finding.code for finding in findings] == ["MOM804"]
