"""What ``failures.unprotected`` accepts, its findings, and its effect on the commands."""

import json

import pytest

import momlint

ROUTED = """\
momlint: 1
brokers: [office, east, west, shop, kiosk]
links: [[office, east], [office, west], [shop, east], [shop, west], [kiosk, east]]
topics:
  sales: {publishers: [shop, kiosk], subscribers: [office]}
failures:
  tolerate: [{links: 1}, {brokers: 1}]
  unprotected: [kiosk]
"""
BRIDGED = """\
momlint: 1
brokers: [office, east, west, shop, kiosk]
routing: {protocol: relay}
links:
  - {from: [east, west], to: office, topics: ["#"]}
  - {from: shop, to: east, topics: ["#"], alternatives: {east: [west]}}
  - {from: kiosk, to: east, topics: ["#"]}
topics:
  sales: {publishers: [shop, kiosk], subscribers: [office], max_hops: 2}
failures:
  tolerate: {brokers: 1}
  unprotected: [kiosk]
"""
KEY = "  unprotected: [kiosk]\n"
in_both = pytest.mark.parametrize("text", [ROUTED, BRIDGED], ids=["routed", "bridged"])


def problems(text):
    return [finding for finding in momlint.check_text(text).findings if finding.severity in ("error", "warning")]


@in_both
@pytest.mark.parametrize("selector", ["kiosk", '"k*"', '{name: "*", except: [office, east, west, shop]}'])
def test_the_verdict_names_the_brokers(text, selector):
    verdict = momlint.check_text(text.replace(KEY, f"  unprotected: [{selector}]\n")).verdict
    assert (verdict.status, verdict.unprotected) == ("proved", ("kiosk",))


@in_both
def test_the_help_for_one_uplink_mentions_the_key(text):
    assert "if `kiosk` may be cut off, list it under `failures.unprotected`" in problems(text.replace(KEY, ""))[0].help


@in_both
@pytest.mark.parametrize(
    ("value", "code"),
    [
        ("[kiosc]", "MOM104"),
        ('["till-*"]', "MOM104"),
        ("kiosk", "MOM102"),
        ("[[kiosk]]", "MOM102"),
    ],
)
def test_a_mistake_gets_one_finding(text, value, code):
    [finding] = problems(text.replace(KEY, f"  unprotected: {value}\n"))
    assert (finding.code, finding.span.start.line) == (code, text.count("\n"))


@in_both
@pytest.mark.parametrize("broker", ["shop", "west"])
def test_a_needless_item_gets_a_note_and_the_proof_stands(text, broker):
    report = momlint.check_text(text.replace(KEY, f"  unprotected: [kiosk, {broker}]\n"), "topology.yaml")
    [note] = [finding for finding in report.findings if finding.code == "MOM205"]
    assert (note.severity, note.span.start.line, report.verdict.status) == ("note", text.count("\n"), "proved")


@in_both
def test_the_key_needs_tolerate(text):
    assert [finding.code for finding in problems(text.replace("  tolerate:", "  #"))] == ["MOM205"]


@in_both
def test_only_a_tolerated_scenario_may_cut_a_broker_off(text):
    assert not problems(text + "  scenarios: {red: [east]}\n")
    text = text.replace("brokers: [", "brokers: [spare, ")
    assert "MOM506" in [finding.code for finding in problems(text + "  scenarios: {red: [east, spare]}\n")]


def test_a_connected_edge_needs_each_of_its_uplinks():
    text = """\
momlint: 1
brokers: {east: , west: , kiosk: {transit: false}, shop: {transit: false}}
routing: {uplinks: one}
links: [[east, west], [kiosk, east], [shop, east], [shop, west]]
topics:
  sales: {publishers: [kiosk], subscribers: [shop]}
failures:
  tolerate: {links: 1}
  unprotected: [kiosk]
"""
    assert [finding.code for finding in problems(text)] == ["MOM308"]
    assert momlint.check_text(text.replace("{links: 1}", "{brokers: 1}")).verdict.status == "proved"


@pytest.mark.slow
@in_both
def test_diff_accepts_the_loss_of_a_second_uplink(run, folder, text):
    redundant = text.replace("[kiosk, east]", "[kiosk, east], [kiosk, west]")
    redundant = redundant.replace("kiosk, to: east", "kiosk, alternatives: {east: [west]}, to: east")
    (folder / "old.yaml").write_text(redundant.replace(KEY, ""))
    (folder / "new.yaml").write_text(text)
    assert run("diff", "old.yaml", "new.yaml")[0] == 0
    (folder / "new.yaml").write_text(text.replace(KEY, ""))
    assert run("diff", "old.yaml", "new.yaml")[0] == 1


@pytest.mark.slow
@in_both
def test_why_and_view_show_the_exemption(run, folder, text):
    (folder / "t.yaml").write_text(text)
    topic = ["--topic", "sales"] if text is BRIDGED else []
    answer = run("why", "t.yaml", "--from", "kiosk", "--to", "office", "--fail", "east", *topic)
    assert "exempt" in answer[1], answer
    assert run("view", "t.yaml", "-o", "page.html")[0] == 0
    page = (folder / "page.html").read_text()
    assert "1 route is exempt" in page
    assert '["open",' not in page


@pytest.mark.slow
def test_planned_tables_keep_the_proof(run, folder):
    (folder / "t.yaml").write_text(ROUTED)
    planned = run("plan", "t.yaml", "--in-place")
    assert planned[0] == 0, planned
    assert "recovery:" in (folder / "t.yaml").read_text()
    verdict = json.loads(run("check", "t.yaml", "--format", "json")[1])["verdict"]
    assert (verdict["status"], verdict["unprotected"]) == ("proved", ["kiosk"])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "limit"),
    [(ROUTED, "except in 2 cases where a failure leaves no path"), (BRIDGED, "not covered: `failures`")],
    ids=["routed", "bridged"],
)
def test_a_certificate_claims_no_delivery_over_a_cut(run, folder, text, limit):
    (folder / "t.yaml").write_text(text)
    assert run("check", "t.yaml", "--certificate", "proof.json")[0] == 0
    assert limit in " ".join(run("verify", "proof.json")[1].split())
