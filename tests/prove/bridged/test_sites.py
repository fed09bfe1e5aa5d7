"""Tests which sites share a proof, and that the sample of a fleet changes no report."""

from collections import Counter

import pytest

import momlint
from momlint.checking.options import Options
from momlint.checking.pipeline import ALONE, open_input
from momlint.model.bridged.network import net_of
from momlint.prove.bridged.reductions.sites import sample_of
from tests.reference import site_series
from tests.reference.site_series import FORMS, PRODUCTS, differences, plain_fleet, report_of
from tests.support.budget import seeds

ALL_SITES = ["1", "2", "3", "4", "5", "6"]


def kept_values(fleet, folder):
    """Return the values of the sites that are checked."""
    (loaded,) = open_input(str(fleet.write(folder)), Options(), ALONE).topologies
    assert not loaded.topology.incomplete, loaded.problems
    sample = sample_of(net_of(loaded.topology), lambda topic: "", 1)
    names = [broker.id for broker in (sample or loaded).topology.brokers]
    return sorted({name.rpartition("-")[2] for name in names if name.startswith("site-")})


def findings_of(fleet, folder):
    findings = report_of(fleet.write(folder), has_sample=True)["findings"]
    return [(finding["code"], finding["message"]) for finding in findings]


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("product", PRODUCTS)
def test_three_sites_stand_for_all(product, form, tmp_path):
    fleet = plain_fleet(product, form)
    site_series.prefixes(fleet)
    site_series.clusters(fleet)
    assert kept_values(fleet, tmp_path) == ["1", "2", "3"]


@pytest.mark.parametrize(
    ("tolerate", "kept"),
    [({"brokers": 1}, 4), ({"brokers": 1, "links": 1}, 5), ({"brokers": 2, "among": ["hub-*", "hq"]}, 3)],
)
def test_each_failure_that_can_stop_a_site_keeps_another(tolerate, kept, tmp_path):
    fleet = plain_fleet("mosquitto")
    fleet.failures["tolerate"] = tolerate
    assert kept_values(fleet, tmp_path) == ALL_SITES[:kept]


def _other_rate(fleet):
    site_series.backlogs(fleet)
    fleet.odd["cmd"] = {"rate": "7/s"}


def _value_as_level(fleet):
    fleet.shared["news"]["topic"] = "news/6"


def _takes_over(fleet):
    fleet.failures["takeover"] = {"hq": ["site-6"]}


def _standby_address(fleet):
    fleet.shared["back"] |= {"to": "hub-a", "alternatives": {"hub-a": ["site-6"]}}


def _other_tolerance(fleet):
    fleet.odd["cmd"] = {"tolerate": {"brokers": 1, "among": ["hq"]}}


@pytest.mark.parametrize(
    "single_out",
    [
        site_series.denied_value,
        site_series.forbidden_site,
        site_series.failed_site,
        _other_rate,
        _value_as_level,
        _takes_over,
        _standby_address,
        _other_tolerance,
    ],
)
def test_a_site_that_something_singles_out_is_checked_as_itself(single_out, tmp_path):
    fleet = plain_fleet("mosquitto")
    single_out(fleet)
    assert kept_values(fleet, tmp_path) == ["1", "2", "3", "6"]


def _linked_sites(fleet):
    fleet.shared["mesh"] = {"between": ["site-*", "site-*"], "topics": ["chat/#"]}


def _relaying_sites(fleet):
    fleet.own["up"] |= {"connection": "up {n}", "topics": ["sales/{n}/#", "news/#"]}


def _shared_connection(fleet):
    fleet.own["up"]["connection"] = fleet.own["down"]["connection"] = "radio"


def _choice_among_sites(fleet):
    fleet.own["down"]["choice"] = {"group": "sites", "alternative": "{n}"}


def _demand(fleet):
    fleet.own["down"]["demand_hops"] = 1


def _prefix_inside_a_level(fleet):
    fleet.own["up"]["topics"].append({"filter": "till/#", "add": "x{n}"})


def _routes_between_sites(fleet):
    fleet.own["cmd"]["publishers"] = ["site-*"]


@pytest.mark.parametrize(
    "exclude",
    [
        _linked_sites,
        _relaying_sites,
        _shared_connection,
        _choice_among_sites,
        _demand,
        _prefix_inside_a_level,
        _routes_between_sites,
    ],
)
def test_sites_that_may_affect_each_other_are_all_checked(exclude, tmp_path):
    fleet = plain_fleet("relay")
    exclude(fleet)
    assert kept_values(fleet, tmp_path) == ALL_SITES


def test_the_members_of_one_cluster_are_no_sites(tmp_path):
    fleet = plain_fleet("nats")
    fleet.shared["routes"] = {"between": ["site-*", "site-*"], "kind": "route"}
    assert kept_values(fleet, tmp_path) == ALL_SITES


@pytest.mark.parametrize("text", ["cmd.?.go", "/cmd\\.[0-9]\\.go/", "cmd.*1*.go"])
def test_a_kafka_pattern_that_may_read_a_value_in_any_way_keeps_all_sites(text, tmp_path):
    fleet = plain_fleet("kafka")
    fleet.shared["back"]["topics"].insert(0, {"filter": text, "deny": True})
    assert kept_values(fleet, tmp_path) == ALL_SITES


@pytest.mark.parametrize(("sites", "status"), [(3, "proved"), (5, "failed")])
def test_a_mesh_is_checked_at_its_own_size(sites, status, tmp_path):
    # Each path has at most `sites - 1` hops, so only the larger mesh exceeds the budget.
    path = tmp_path / "topology.yaml"
    path.write_text(f"""
        momlint: 1
        routing: {{protocol: relay, guard: {{visited: broker}}}}
        brokers: {{"site-{{n}}": {{for_each: {{n: 1..{sites}}}}}}}
        links: [{{between: ["site-*", "site-*"], deduplicated: true}}]
        topics:
          "news/{{n}}": {{publishers: ["site-{{n}}"], subscribers: ["site-*"], max_hops: 3}}
    """)
    assert report_of(path, has_sample=True)["verdict"]["status"] == status


def leaking_fleet():
    fleet = plain_fleet("mosquitto")
    fleet.own["down"]["topics"] = ["cmd/#", "news/#"]
    return fleet


def overflowing_fleet():
    fleet = plain_fleet("mosquitto")
    site_series.backlogs(fleet)
    site_series.short_trunk(fleet)
    return fleet


def fleet_with_glob():
    fleet = plain_fleet("kafka", values=["2", "3", "4", "5", "10", "100"])
    fleet.shared["back"]["topics"].insert(0, {"filter": "cmd.1*", "deny": True})
    return fleet


def test_a_leak_between_sites_is_reported_for_each_of_them(tmp_path):
    leaks = [message for code, message in findings_of(leaking_fleet(), tmp_path) if code == "MOM819"]
    assert len(leaks) == 6 * 5
    assert "`cmd/6/go` from `hq` reaches `site-5`, which `cmd of site-6` must never reach" in leaks


def test_a_backlog_counts_all_sites(tmp_path):
    # Six sites send 3,600 messages each. The trunk has room for those of four.
    ((code, message),) = findings_of(overflowing_fleet(), tmp_path)
    assert code == "MOM820"
    assert "21,600" in message


def test_a_glob_tells_values_apart(tmp_path):
    lost = [message for code, message in findings_of(fleet_with_glob(), tmp_path) if code == "MOM803"]
    assert lost
    assert all("site-10" in message for message in lost)
    assert kept_values(fleet_with_glob(), tmp_path) == ["10", "100", "2", "3", "4"]


@pytest.mark.parametrize("product", ["mosquitto", "rabbitmq"])
def test_the_sample_gives_the_sums_and_the_settings_of_all_sites(product, tmp_path):
    fleet, counts = plain_fleet(product), Counter()
    site_series.backlogs(fleet)
    site_series.local_topics(fleet)
    fleet.own["sales"]["subscribers"].append(fleet.site)
    assert differences(fleet, tmp_path, counts) == []
    assert counts["outages"] == counts["proved"] == 1


def test_a_site_does_not_queue_its_own_messages_for_all_the_others(tmp_path):
    fleet, counts = plain_fleet("mosquitto"), Counter()
    site_series.backlogs(fleet)
    site_series.gossip(fleet)
    # Each downlink queues 39,660 messages with the chat of the five other sites, and each uplink 10,800.
    fleet.own["up"]["backlog"] = fleet.own["down"]["backlog"] = {"max_messages": 39_660}
    fleet.shared["chat"]["subscribers"] = ["site-*"]
    assert differences(fleet, tmp_path, counts) == []
    assert counts["outages"] == counts["proved"] == 1


@pytest.mark.parametrize(
    ("build", "target", "fault"),
    [
        (leaking_fleet, "momlint.model.bridged.sites.ENDS", 1),
        (overflowing_fleet, "momlint.prove.bridged.reductions.sites.Sample.further_copies", lambda *_: 0),
        (fleet_with_glob, "momlint.model.bridged.sites._Vocabulary.matches", lambda *_: ()),
    ],
    ids=["too few sites", "a sum that is not weighted", "a pattern that tells values apart"],
)
def test_the_comparison_catches_a_planted_fault(build, target, fault, tmp_path, monkeypatch):
    assert differences(build(), tmp_path) == []
    monkeypatch.setattr(target, fault)
    assert differences(build(), tmp_path) != []


@pytest.mark.slow
def test_a_large_fleet_gets_a_sample_and_the_verdict_says_so(tmp_path, monkeypatch):
    fleet = plain_fleet("mosquitto", values=[str(number) for number in range(60)])
    monkeypatch.setattr("momlint.prove.bridged.reductions.topics.Signatures.trace_all", None)  # Only 60 sites need it.
    report = momlint.check(fleet.write(tmp_path))
    assert report.verdict.status.value == "proved"
    assert report.proof.required_routes == 3 * 60
    assert all(checked.trusted for checked in report.verdict.properties)


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(12))
@pytest.mark.sample(6)
def test_a_sample_changes_no_report(seed, tmp_path):
    assert site_series.compare(seed, tmp_path) == []
