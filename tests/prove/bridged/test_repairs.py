"""Links that stay at a standby after a repair. `tests/brokers/test_repairs.py` confirms the facts on real brokers."""

import json
from contextlib import nullcontext

import pytest

import momlint
from tests.prove.bridged.certifying import certify
from tests.support.reductions import forced_reductions
from tests.support.repositories import run, write

KIOSK = """\
momlint: 1
brokers: [kiosk, north, south, spare]
routing: {routing}
links:
  - {{between: [kiosk, north], alternatives: {{north: [south, spare]}}{keys}}}
{links}topics:
  sales: {{publishers: [kiosk], subscribers: [north]{entry}}}
failures:
  tolerate: {{brokers: 1, among: [north]}}
  takeover: {{north: [south]}}
"""
ANY_PRODUCT = "{protocol: relay, guard: {split_horizon: connection}}"
HUBS_LINKED = "  - {between: [south, north]}\n"
REQUIREMENTS = """\
momlint: 1
deployment: .
topics:
  sales: {publishers: [kiosk], subscribers: [north]}
failures:
  tolerate: {brokers: 1, among: [north]}
  takeover: {north: [south]}
"""


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def kiosk(routing="{product: nats}", keys="", links="", entry=""):
    return KIOSK.format(routing=routing, keys=keys, links=links, entry=entry)


def faults(report):
    return [(finding.code, finding.span.start.line) for finding in report.findings if finding.severity != "note"]


def checked(text):
    return momlint.check_text(text, ignore=["MOM201"])


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("routing", "keys", "is_lost"),
    [
        ("{product: nats}", "", True),
        ("{product: nats}", ", returns: true", False),
        ("{product: mosquitto}", "", False),
        ("{product: mosquitto}", ", returns: false", True),
        (ANY_PRODUCT, ", returns: false", True),
    ],
)
def test_the_product_says_whether_a_link_returns_unless_the_link_does(routing, keys, is_lost):
    report = checked(kiosk(routing, keys))
    assert faults(report) == [("MOM803", 5)] * is_lost
    assert "links-return" not in dict(report.verdict.assumptions)


def test_without_a_product_the_proof_assumes_that_links_return():
    report = checked(kiosk(ANY_PRODUCT))
    assert report.verdict.status == "proved"
    assert "links-return" in dict(report.verdict.assumptions)


def test_nothing_is_assumed_of_a_link_that_no_failure_moves():
    report = checked(kiosk(ANY_PRODUCT).partition("failures:")[0])
    assert report.verdict.status == "proved"
    assert "links-return" not in dict(report.verdict.assumptions)


def test_a_link_stays_only_at_the_standbys_that_a_failure_can_take_it_to():
    text = kiosk(links=HUBS_LINKED)
    assert checked(text).verdict.status == "proved"
    assert ("MOM803", 5) in faults(checked(text.replace("among: [north]", "among: [north, south]")))


def test_a_budget_must_hold_at_the_standby():
    assert faults(checked(kiosk(links=HUBS_LINKED, entry=", max_hops: 1"))) == [("MOM602", 8)]


def test_returns_without_alternatives_has_no_effect():
    text = kiosk(links="  - {between: [south, north], returns: false}\n")
    assert faults(checked(text)) == [("MOM102", 6)]


@pytest.mark.slow
def test_a_duplicate_needs_one_link_that_has_stayed_and_one_that_a_later_failure_moves():
    text = """\
momlint: 1
brokers: [plant, a, b, c, d, spare]
routing: {product: mosquitto}
links:
  - {id: first, from: plant, to: a, alternatives: {a: [b]}, returns: false}
  - {id: second, from: plant, to: c, alternatives: {c: [d]}}
  - {from: b, to: spare}
  - {from: d, to: spare}
  - {from: plant, to: spare, topics: [other]}
topics:
  sales: {publishers: [plant], subscribers: [plant]}
  other: {publishers: [plant], subscribers: [spare]}
failures:
  tolerate: {brokers: 1, among: [a, c]}
"""
    for old in ("{from: b, to: spare}", "{from: d, to: spare}"):
        text = text.replace(old, old.replace("}", ", topics: [sales]}"))
    text = text.replace("topics:\n", "subscriptions: [{at: spare, filter: sales}]\ntopics:\n", 1)
    duplicates = [finding for finding in checked(text).findings if finding.code == "MOM804"]
    assert [finding.witness.cut for finding in duplicates] == [("c",)]
    assert "MOM804" not in dict(faults(checked(text.replace("returns: false", "returns: true"))))


@pytest.mark.parametrize(("standby", "expected"), [("cloud", [("MOM819", 5)]), ("spare", [])])
def test_never_is_checked_at_each_standby_without_any_failure(standby, expected):
    report = checked(f"""\
momlint: 1
brokers: [plant, hub, spare, cloud]
routing: {{product: mosquitto}}
links:
  - {{from: plant, to: hub, alternatives: {{hub: [{standby}]}}}}
topics:
  "recipes/#": {{publishers: [plant], subscribers: [hub], never: [cloud]}}
""")
    assert faults(report) == expected
    assert [entry.state for entry in report.verdict.requirements] == ["doubted" if expected else "holds"]


@pytest.mark.slow
def test_trace_doubts_a_delivery_that_a_choice_can_prevent_only_at_the_standby():
    text = """\
momlint: 1
brokers: [plant, north, south, kiosk]
routing: {product: mosquitto}
links:
  - {from: plant, to: north, choice: {group: hubs}}
  - {from: plant, to: south, choice: {group: hubs}}
  - {from: south, to: north}
  - {from: north, to: kiosk, alternatives: {north: [south]}, returns: false}
topics:
  sales: {publishers: [plant], subscribers: [kiosk]}
failures:
  tolerate: {brokers: 1, among: [north]}
"""
    write({"topology.yaml": text})
    _, output = run(
        "trace", "topology.yaml", "--from", "plant", "--to", "kiosk", "--topic", "sales", "--format", "json"
    )
    assert json.loads(output)["certain"] is False


def write_mosquitto(setting):
    hub = "listener 1883\nallow_anonymous true\n"
    bridge = f"connection up\naddress north:1883 south:1883\n{setting}topic sales out\n"
    write({"north.conf": hub, "south.conf": hub, "kiosk.conf": hub + bridge, "topology.yaml": REQUIREMENTS})


@pytest.mark.slow
@pytest.mark.parametrize(("setting", "expected"), [("round_robin true\n", [("MOM803", 5)]), ("", [])])
def test_a_mosquitto_bridge_stays_with_round_robin(setting, expected):
    write_mosquitto(setting)
    assert faults(momlint.check(["."])) == expected


@pytest.mark.slow
def test_a_design_that_says_a_link_returns_differs_from_round_robin():
    write_mosquitto("round_robin true\n")
    link = "{from: kiosk, to: north, topics: [sales], alternatives: {north: [south]}, returns: true}"
    design = f"momlint: 1\ndeployment: .\ndesign: true\nbrokers: [kiosk, north, south]\nlinks: [{link}]\n"
    write({"topology.yaml": design})
    [finding] = [finding for finding in momlint.check(["."]).findings if finding.severity == "error"]
    assert (finding.file, finding.span.start.line) == ("kiosk.conf", 5)
    assert "returns" in finding.message


@pytest.mark.slow
def test_a_certificate_does_not_depend_on_where_links_stay():
    write({"topology.yaml": kiosk(links=HUBS_LINKED).replace(", spare", "")})
    assert certify("topology.yaml") == 0
    assert run("verify", "proof.cert")[0] == 0


def fleet(leaves, failures):
    hubs = ["hub-1", "hub-2"]
    vans = [f"van-{number}" for number in range(leaves)]
    links = [{"between": [van, hubs[0]], "alternatives": {hubs[0]: hubs[1:]}} for van in vans]
    links += [{"id": name, "between": [hub, "office"]} for name, hub in zip("ab", hubs, strict=True)]
    topics = {f"state.{van}": {"publishers": [van], "subscribers": ["office"]} for van in vans}
    topics["firmware"] = {"publishers": ["office"], "subscribers": vans}
    document = {"momlint": 1, "brokers": ["office", *hubs, *vans], "routing": {"product": "nats"}, "links": links}
    return json.dumps(document | {"topics": topics, "failures": failures}, indent=1)


@pytest.mark.slow
def test_a_fleet_needs_no_solver_to_select_its_failures(monkeypatch):
    monkeypatch.delattr("momlint.prove.bridged.failures.tolerated_failures.Screening")
    monkeypatch.setattr("momlint.rules.bridged.stages.SITES_FROM", 1_000)  # The solver suits a sample of the vans.
    report = momlint.check_text(fleet(75, {"tolerate": {"brokers": 1}}))
    assert report.verdict.status == "proved"


@pytest.mark.slow
def test_a_fleet_fails_if_the_link_of_its_standby_hub_can_fail():
    failures = {"tolerate": {"links": 1}, "unprotected": ["van-*"]}
    report = momlint.check_text(fleet(20, failures))
    cuts = {finding.witness.cut for finding in report.findings if finding.code == "MOM510"}
    assert cuts == {("a",), ("b",)}


def test_a_link_that_stays_can_take_the_messages_of_a_choice_at_its_standby():
    text = f"""\
momlint: 1
brokers: [north, south, kiosk]
routing: {ANY_PRODUCT}
links:
  - {{from: south, to: north, choice: {{group: consumers}}}}
  - {{from: north, to: kiosk, choice: {{group: consumers}}, alternatives: {{north: [south]}}, returns: false}}
topics:
  sales: {{publishers: [south], subscribers: [north]}}
failures:
  colours: {{outage: [north--kiosk]}}
"""
    assert [code for code, _ in faults(checked(text))] == ["MOM803"]
    assert checked(text.replace("returns: false", "returns: true")).verdict.status == "proved"


@pytest.mark.parametrize("search", [nullcontext, forced_reductions])
def test_a_link_that_stays_can_join_an_unprotected_subscriber_to_the_core(search):
    text = f"""\
momlint: 1
brokers: [north, south, kiosk, relay]
routing: {ANY_PRODUCT}
links:
  - {{between: [north, south]}}
  - {{between: [kiosk, south]}}
  - {{between: [relay, north], alternatives: {{north: [south]}}, returns: false}}
topics:
  prices: {{publishers: [north], subscribers: [kiosk]}}
failures:
  tolerate: {{links: 1}}
  unprotected: [kiosk, south]
"""
    with search():
        assert [code for code, _ in faults(checked(text))] == ["MOM510"]
        assert checked(text.replace("returns: false", "returns: true")).verdict.status == "proved"


@pytest.mark.slow
def test_two_brokers_stay_independently_although_their_links_share_a_connection():
    text = """\
momlint: 1
brokers: [till, screen, north, south]
routing: {protocol: relay}
links:
  - {from: till, to: north, connection: shop, alternatives: {north: [south]}, returns: false}
  - {from: north, to: screen, connection: shop, alternatives: {north: [south]}, returns: false}
topics:
  sales: {publishers: [till], subscribers: [screen]}
failures:
  tolerate: {brokers: 1, among: [north]}
"""
    assert {code for code, _ in faults(checked(text))} == {"MOM803"}
    assert checked(text.replace("returns: false", "returns: true")).verdict.status == "proved"
