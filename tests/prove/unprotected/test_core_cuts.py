"""``failures.unprotected`` does not hide a single point of failure in the core."""

import json

import pytest

import momlint
from momlint.model.routed.required_routes import UnprotectedEnds
from tests.prove.unprotected.checking import checked


def estate(ends, shops, is_bridged):
    """Return unprotected shops that send to the broker `h0`."""
    links = []
    for tail, head in ends:
        links.append(
            {"id": f"{tail}-{head}", **({"from": tail, "to": head} if is_bridged else {"between": [tail, head]})}
        )
    return {
        "momlint": 1,
        "brokers": sorted({broker for pair in ends for broker in pair}),
        "routing": {"protocol": "relay" if is_bridged else "shortest-path"},
        "links": links,
        "topics": {"sales": {"publishers": shops, "subscribers": ["h0"]}},
        "failures": {"tolerate": [{"links": 1}, {"brokers": 1}], "unprotected": ["s*"]},
    }


@pytest.mark.slow
@pytest.mark.parametrize("is_bridged", [False, True])
def test_one_core_link_among_many_uplinks(is_bridged):
    shops = [f"s{number}" for number in range(20)]
    topology = estate([*((shop, "h1") for shop in shops), ("h1", "h0")], shops, is_bridged)
    report = checked(topology, "graph")
    assert [(finding.code, finding.witness.cut) for finding in report.findings] == [("MOM510", ("h1-h0",))]
    assert report.verdict.status != "proved"
    accepted = topology | {"failures": topology["failures"] | {"unprotected": ["s*", "h1"]}}
    assert checked(accepted, "graph").verdict.status == "proved"
    topology["topics"]["sales"]["publishers"] = [*shops, "h1"]
    assert [finding.code for finding in checked(topology, "graph").findings] == ["MOM502"]


def routed(links, topics, **failures):
    """Return a routed topology. `links` and the routes of `topics` are written as ``a-b``."""
    return {
        "momlint": 1,
        "brokers": sorted({broker for link in links.split() for broker in link.split("-")}),
        "links": [{"id": link, "between": link.split("-")} for link in links.split()],
        "topics": {
            route: {"publishers": route.split("-")[:1], "subscribers": route.split("-")[1:]} for route in topics.split()
        },
        "failures": failures,
    }


def outcome(topology, engine):
    """Return the code and the failure of each error and warning, and the topics that do not hold."""
    report = checked(topology, engine)
    findings = [(finding.code, finding.witness.cut) for finding in report.findings if finding.severity != "note"]
    return findings, {entry.topic for entry in report.verdict.requirements if entry.state != "holds"}


in_each_engine = pytest.mark.parametrize("engine", ["auto", "smt"])


@in_each_engine
def test_a_standby_must_reach_the_sites(engine):
    failures = {
        "tolerate": [{"links": 1}, {"brokers": 1, "among": ["office"]}],
        "takeover": {"office": "spare"},
        "unprotected": ["kiosk"],
    }
    links = "office-east office-west east-west kiosk-east"
    behind_office = routed(f"{links} spare-office", "kiosk-office", **failures)
    assert outcome(behind_office, engine) == ([("MOM510", ("office",))], {"kiosk-office"})
    assert outcome(routed(f"{links} spare-west", "kiosk-office", **failures), engine) == ([], set())


@in_each_engine
def test_one_uplink_and_the_core_behind_the_other_may_fail_together(engine):
    links = "office-east office-west kiosk-east kiosk-west till-office"
    topology = routed(links, "kiosk-office till-office", tolerate={"links": 2}, unprotected=["kiosk", "till"])
    assert outcome(topology, engine) == ([("MOM510", ("office-east", "office-west"))], {"kiosk-office"})


@in_each_engine
def test_a_failure_that_is_already_an_error_still_withholds_the_proof_of_a_site(engine):
    topology = routed(
        "office-east kiosk-east", "east-office kiosk-office", tolerate={"links": 1}, unprotected=["kiosk"]
    )
    assert outcome(topology, engine) == ([("MOM502", ("office-east",))], {"east-office", "kiosk-office"})


@in_each_engine
def test_a_protected_dead_end_behind_a_site_belongs_to_the_core(engine):
    topology = routed("office-kiosk kiosk-store", "kiosk-office", tolerate={"links": 1}, unprotected=["kiosk"])
    assert outcome(topology, engine) == ([("MOM510", ("office-kiosk",))], {"kiosk-office"})


@in_each_engine
def test_a_listed_hub_on_the_way_to_a_site_is_no_empty_item(engine):
    links = "office-east kiosk-east office-store"
    topology = routed(links, "kiosk-office", tolerate={"links": 1}, unprotected=["kiosk", "east"])
    assert outcome(topology, engine) == ([], set())


def test_the_solver_notices_a_cut_that_the_graph_engine_takes_for_exempt(monkeypatch):
    monkeypatch.setattr(UnprotectedEnds, "cut_off", lambda ends, overlay, colour: (ends.sources, ends.dests))
    topology = routed(
        "office-east kiosk-east office-store", "kiosk-office", tolerate={"links": 1}, unprotected=["kiosk"]
    )
    assert {finding.code for finding in momlint.check_text(json.dumps(topology)).findings} == {"MOM902"}


@in_each_engine
def test_a_long_one_way_chain_of_sites_reaches_the_core(engine):
    ends = [("s1", "s2"), ("s2", "s3"), ("s3", "s4"), ("s4", "h1"), ("h1", "h0")]
    topology = estate(ends, ["s1"], is_bridged=True)
    topology["failures"]["tolerate"] = {"links": 1}
    assert outcome(topology, engine) == ([("MOM510", ("h1-h0",))], {"sales"})


@in_each_engine
@pytest.mark.parametrize("is_bridged", [False, True])
@pytest.mark.parametrize(("transit", "codes"), [(True, ["MOM510"]), (False, [])])
def test_only_a_broker_that_relays_joins_a_site_to_the_core(engine, is_bridged, transit, codes):
    topology = estate([("s1", "h0"), ("s1", "till"), ("till", "h1")], ["s1"], is_bridged)
    topology["brokers"] = {"s1": {}, "h0": {}, "h1": {}, "till": {"transit": transit}}
    topology["failures"]["tolerate"] = {"links": 1}
    findings, _ = outcome(topology, engine)
    assert [code for code, _ in findings if code.startswith("MOM5")] == codes
