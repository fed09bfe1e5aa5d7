"""Tests `tolerate` on an entry of `topics`. The reference series compare it with an independent definition."""

import json

import pytest

from momlint.api import check_text
from momlint.findings.verdict import LevelScope, State, Status
from tests.support.repositories import run, write
from tests.support.service_levels import BRIDGED, ROUTED, both_kinds, topology


def problems(report):
    return [(finding.code, finding.span.start.line) for finding in report.findings if finding.severity != "note"]


def states(report):
    return {requirement.topic: requirement.state for requirement in report.verdict.requirements}


@both_kinds
@pytest.mark.parametrize(
    "levels", [{"alarms": "single-link"}, {"logs": "none", "more": "failures: {tolerate: single-link}"}], ids=str
)
def test_each_topic_survives_only_its_own_failures(network, levels):
    verdict = check_text(topology(network, **levels)).verdict
    assert verdict.status is Status.PROVED
    assert {*verdict.service_levels} == {LevelScope(("alarms",), "the loss of any one link"), LevelScope(("logs",), "")}


@both_kinds
@pytest.mark.parametrize("alarms", [None, "single-link"])
def test_a_lost_route_is_reported_at_the_tolerate_of_its_entry(network, alarms):
    report = check_text(topology(network, alarms=alarms, logs="{links: 1}"))
    assert {*problems(report)} == {("MOM502", 6)}
    assert states(report) == {"alarms": State.HOLDS, "logs": State.FAILS}


@both_kinds
def test_a_written_colour_binds_every_entry_and_gets_one_finding(network):
    cut = "[hq--oslo, oslo--bern, bern--lab]" if network is ROUTED else "[east, west]"
    report = check_text(topology(network, alarms="single-link", logs="none", more=f"colours: {{red: {cut}}}"))
    assert len(problems(report)) == 1
    assert State.HOLDS not in states(report).values()


@both_kinds
@pytest.mark.parametrize(
    ("value", "code"), [("", "MOM205"), ("{}", "MOM205"), ("{link: 1}", "MOM102"), ("yes", "MOM102")]
)
def test_a_mistake_gets_one_finding_and_no_guess(network, value, code):
    report = check_text(topology(network, alarms=value, logs="none", more="failures: {tolerate: single-link}"))
    assert problems(report) == [(code, 5)]
    assert report.verdict.status is not Status.PROVED


def test_a_route_of_two_entries_survives_the_failures_of_each():
    text = topology(BRIDGED).replace("  logs:", '  "#": {subscribers: [edge], tolerate: single-link}\n  logs:')
    assert {*problems(check_text(text))} == {("MOM502", 6)}


def test_never_is_checked_in_the_failures_of_another_entry():
    text = """momlint: 1
routing: {protocol: relay}
brokers: [shop, hub, spare, hq]
links:
  - {from: shop, to: hub, alternatives: {hub: [spare]}, returns: true}
  - {from: hub, to: hq}
  - {from: spare, to: hq}
topics:
  cards: {publishers: [shop], subscribers: [hq], never: [spare], tolerate: none}
  sales: {publishers: [shop], subscribers: [hq], tolerate: {brokers: 1, among: hub}}
"""
    assert states(check_text(text)) == {"cards": State.FAILS, "sales": State.HOLDS}


def test_among_takes_the_variables_of_its_entry():
    text = """momlint: 1
brokers: [hq, hub-eu-a, hub-eu-b, hub-us-a, shop-eu, shop-us]
links: [[hq, "hub-*"], ["shop-{r}", "hub-{r}-*"]]
topics:
  "sales/{r}": {publishers: ["shop-{r}"], subscribers: [hq], tolerate: {brokers: 1, among: "hub-{r}-*"}}
"""
    assert states(check_text(text)) == {"sales/eu": State.HOLDS, "sales/us": State.FAILS}


@pytest.mark.usefixtures("repository")
def test_the_reports_give_the_scope_of_each_group():
    write({"topology.yaml": topology(ROUTED, alarms="single-link")})
    text = run("check", "topology.yaml")[1]
    assert "  alarms  from `hq` reaches `oslo` and `bern`. It is also delivered if any one link is lost.\n" in text
    assert "  logs    from `lab` reaches `hq`. No further failure is covered.\n" in text
    assert json.loads(run("check", "topology.yaml", "--format", "json")[1])["verdict"]["service_levels"] == [
        {"topics": ["alarms"], "subscriptions": False, "survives": "the loss of any one link"},
        {"topics": ["logs"], "subscriptions": False, "survives": ""},
    ]


#: While the cable is down, messages for `vault` circle between `north` and `south`. `logs` need not arrive then.
LOOPING = """momlint: 1
brokers: {hq: , east: , north: , south: , vault: , shop: {transit: false}}
routing: {uplinks: one, tables: {north: {south: [vault]}}}
groups: {cable: [south--vault]}
topics:
  alarms: {publishers: [east], subscribers: [vault], tolerate: {groups: 1}}
  logs: {publishers: [hq], subscribers: [vault]}
links:
  - {between: [hq, east], cost: 2}
  - [east, [vault, north, shop]]
  - [south, [vault, north]]
"""
LOOPS = {
    "MOM302": LOOPING.replace("publishers: [hq]", "publishers: [north]"),
    "MOM307": LOOPING + "  - [hq, north]\n",
    "MOM308": LOOPING.replace("publishers: [hq]", "publishers: [shop]") + "  - [shop, north]\n",
    "MOM409": LOOPING.replace("[south--vault]", "[south--vault, hq]") + "failures: {takeover: {hq: north}}\n",
}
PLANNED = """momlint: 1
brokers: [hq, oslo, bern]
links: [[hq, oslo], [hq, bern], [oslo, bern]]
groups: {cable: [hq--oslo]}
topics:
  alarms: {publishers: [hq], subscribers: [bern], tolerate: {groups: 1}}
  logs: {publishers: [hq], subscribers: [oslo], max_hops: 1}
failures:
  colours: {green: [], cut: [hq--oslo]}
  planned: {network: "0", added: [green, cut]}
  recovery:
    hq: [{to: bern, via: bern, except: []}, {to: oslo, via: oslo, colours: [green]}]
"""


def codes(report):
    """Return the codes of the problems, except those about routes that no topic needs or that take a detour."""
    return {code for code, _ in problems(report)} - {"MOM305", "MOM306"}


@pytest.mark.slow
@pytest.mark.parametrize("code", LOOPS)
def test_a_message_must_not_loop_in_the_failure_of_another_entry(code):
    report = check_text(LOOPS[code])
    assert codes(report) == {code}
    assert report.verdict.status is not Status.PROVED


@pytest.mark.slow
@pytest.mark.parametrize("code", LOOPS)
def test_a_message_may_be_dropped_in_the_failure_of_another_entry(code):
    dropping = LOOPS[code].replace("{north: {south: [vault]}}", "{north: {south: [vault]}, south: {vault: [vault]}}")
    assert check_text(dropping).verdict.status is Status.PROVED


@pytest.mark.slow
@pytest.mark.parametrize("after_failure", ["heal", "keep"])
@pytest.mark.parametrize("more_links", ["", ", [core, vault]"], ids=["cut off", "connected"])
def test_a_default_route_must_not_send_back_what_another_entry_may_lose(after_failure, more_links):
    text = f"""momlint: 1
brokers: [core, hub, vault]
links: [[core, hub], [hub, vault]{more_links}]
routing:
  after_failure: {after_failure}
  static_rows: withdraw
  tables: {{hub: {{vault: [vault], core: ["*"]}}, core: {{hub: [vault]}}}}
groups: {{cable: [hub--vault]}}
topics:
  alarms: {{publishers: [core], subscribers: [hub], tolerate: {{groups: 1}}}}
  logs: {{publishers: [core], subscribers: [vault]}}
"""
    report = check_text(text)
    assert codes(report) == {"MOM302"}
    assert report.verdict.status is Status.FAILED
    assert check_text(text.replace(', core: ["*"]}, core: {hub: [vault]}', "}")).verdict.status is Status.PROVED


@pytest.mark.slow
def test_a_loop_that_breaks_a_level_gets_one_finding():
    text = LOOPS["MOM308"].replace("subscribers: [vault]}", "subscribers: [vault], tolerate: {groups: 1}}")
    assert [code for code, _ in problems(check_text(text))].count("MOM308") == 1


def test_a_planned_colour_binds_only_the_entries_that_tolerate_it():
    report = check_text(PLANNED)
    assert report.verdict.status is Status.PROVED
    assert report.proof.decided_twice
    written = PLANNED.replace('  planned: {network: "0", added: [green, cut]}\n', "")
    assert codes(check_text(written)) == {"MOM405"}


def test_a_broker_needs_a_target_only_in_the_failures_of_its_own_entries():
    alarms = "{brokers: 2, among: [lab, spare]}"
    text = topology(ROUTED, alarms=alarms, more="colours: {red: [lab]}\nfailures: {takeover: {lab: spare}}")
    text = text.replace("bern, lab]\nlinks: [", "bern, lab, spare]\nlinks: [[spare, hq], ")
    assert check_text(text).verdict.status is Status.PROVED
    assert "MOM409" in codes(check_text(text.replace("subscribers: [hq]", f"subscribers: [hq], tolerate: {alarms}")))


def test_an_unprotected_broker_is_idle_only_if_no_level_needs_it():
    text = """momlint: 1
brokers: [hq, hub, shop, spare, lab]
links: [[hq, [hub, shop, lab]], [hub, spare]]
topics:
  alarms: {publishers: [hq], subscribers: [hub], tolerate: none}
  sales: {publishers: [shop], subscribers: [hq], tolerate: {brokers: 2, among: [shop, hub]}}
failures:
  takeover: {shop: spare}
  unprotected: [shop, spare]
"""
    assert check_text(text).verdict.status is Status.PROVED
    findings = check_text(text.replace("unprotected: [", "unprotected: [lab, ")).findings
    assert [finding.span.start.line for finding in findings if finding.code == "MOM205"] == [9]


@both_kinds
def test_the_groups_of_survives_are_no_sites(network, tmp_path):
    relay = "bern" if network is ROUTED else "east"
    text = topology(network, alarms="{sites: 1}", more="groups: {rack: [spare]}\n")
    names = text.partition("brokers: [")[2].partition("]")[0]
    brokers = {name: {"site": "north"} if name == relay else {} for name in (*names.split(", "), "spare")}
    (tmp_path / "momlint.toml").write_text('rules = ["rule.yaml"]')
    rule = "{code: ACME1, id: racks, title: Racks, check: survives, with: {groups: 1}}"
    (tmp_path / "rule.yaml").write_text(rule)
    text = text.replace(f"[{names}]", json.dumps(brokers), 1)
    assert codes(check_text(text, config=tmp_path / "momlint.toml")).isdisjoint(("ACME1", "MOM902"))
    assert "ACME1" in codes(check_text(text.replace("[spare]", f"[{relay}]"), config=tmp_path / "momlint.toml"))
