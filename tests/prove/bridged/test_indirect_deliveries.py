"""Tests the failures of subscriptions that receive renamed topics, or only a part of a publication."""

from __future__ import annotations

import json
from contextlib import nullcontext

import pytest

import momlint
from momlint.model.bridged.scenarios import MAX_FAILURES
from tests.support.reductions import forced_reductions
from tests.support.verdicts import own_severity

pytestmark = pytest.mark.usefixtures("without_causes")

RENAMING = {"filter": "line/#", "add": "site/"}
#: A subscription, a link filter that delivers all its messages, and one that delivers only some.
KINDS = {
    "renamed": ("site/#", RENAMING, RENAMING | {"filter": "line/speed"}),
    "part": ("line/+", {"filter": "#"}, {"filter": "line/speed"}),
}


@pytest.fixture(params=["unreduced", "reduced"], autouse=True)
def search(request):
    with forced_reductions() if request.param == "reduced" else nullcontext():
        yield


def plant(subscription, filters, **failures):
    """Return a plant with one link to the cloud for each filter."""
    links = [
        {"id": f"l{number}", "from": "plant", "to": "cloud", "topics": [entry], "deduplicated": True}
        for number, entry in enumerate(filters)
    ]
    return {
        "momlint": 1,
        "brokers": {"plant": {}, "cloud": {}},
        "routing": {"protocol": "relay", "syntax": "mqtt"},
        "links": links,
        "publications": [{"at": "plant", "filter": "line/#"}],
        "subscriptions": [{"at": "cloud", "filter": subscription}],
        "failures": failures,
    }


def errors(design):
    """Return the code and the failed elements of each certain fault. A design with no error or warning is proved."""
    report = momlint.check_text(json.dumps(design, indent=1))
    found = [(finding.code, *finding.witness.cut) for finding in report.findings if own_severity(finding) == "error"]
    has_lost_part = any(finding.code == "MOM803" for finding in report.findings)
    assert (report.verdict.status == "proved") == (not found and not has_lost_part)
    return found


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
def test_a_tolerated_failure_must_keep_every_message(kind):
    subscription, wide, narrow = KINDS[kind]
    assert errors(plant(subscription, [wide], tolerate={"links": 1})) == [("MOM502", "l0")]
    assert errors(plant(subscription, [wide, narrow], tolerate={"links": 1})) == [("MOM502", "l0")]
    assert errors(plant(subscription, [wide, wide], tolerate={"links": 1})) == []
    assert errors(plant(subscription, [wide, wide, narrow], tolerate={"links": 2})) == [("MOM502", "l0", "l1")]
    assert errors(plant(subscription, [wide, wide, wide], tolerate={"links": 2})) == []


@pytest.mark.parametrize("kind", KINDS)
def test_a_colour_must_keep_every_message(kind):
    subscription, wide, narrow = KINDS[kind]
    assert errors(plant(subscription, [wide, narrow], colours={"cut": ["l0"]})) == [("MOM803",)]
    assert errors(plant(subscription, [wide, narrow], colours={"cut": ["l1"]})) == []


@pytest.mark.parametrize(("prefix", "expected"), [("site/", []), ("spare/", [("MOM502", "plant")])])
def test_a_failover_target_must_rename_alike(prefix, expected):
    design = plant("site/#", [RENAMING], tolerate={"brokers": 1}, takeover={"plant": "spare"})
    design["brokers"]["spare"] = {}
    design["links"].append({"from": "spare", "to": "cloud", "topics": [RENAMING | {"add": prefix}]})
    assert errors(design) == expected


@pytest.mark.parametrize(("own", "other"), [("", "amq/"), ("amq/", ""), ("amq/", "other/topic/")])
@pytest.mark.parametrize(("forwarded", "expected"), [("line/+", []), ("line/speed", [("MOM502", "plant")])])
def test_a_failover_target_may_have_another_prefix(own, other, forwarded, expected):
    design = plant("site/#", [], tolerate={"brokers": 1}, takeover={"plant": "spare"})
    for broker, prefix, topics in (("plant", own, "line/+"), ("spare", other, forwarded)):
        design["brokers"][broker] = {"prefix": prefix} if prefix else {}
        entry = {"filter": prefix + topics, "add": "site/"} | ({"strip": prefix} if prefix else {})
        design["links"].append({"from": broker, "to": "cloud", "topics": [entry]})
    assert errors(design) == expected


@pytest.mark.parametrize(("forwarded", "expected"), [("line/#", []), ("line/speed", [("MOM502", "plant")])])
def test_a_takeover_is_not_blamed_for_the_messages_that_its_target_always_loses(forwarded, expected):
    design = plant("#", [{"filter": "line/#"}], tolerate={"brokers": 1}, takeover={"plant": "spare"})
    design["brokers"]["spare"] = {}
    design["publications"].append({"at": "spare", "filter": "yard/#"})
    design["links"].append({"from": "spare", "to": "cloud", "topics": [{"filter": forwarded}]})
    assert sorted(errors(design)) == [*expected, ("MOM803",)]


@pytest.mark.parametrize(
    ("failures", "error"),
    [({"tolerate": {"brokers": 1}}, ("MOM502", "plant")), ({"colours": {"down": ["plant"]}}, ("MOM803",))],
)
def test_a_split_takeover_must_keep_every_local_message(failures, error):
    design = plant("line/+", [], takeover={"plant": {"publishers": "spare", "subscribers": "cloud"}}, **failures)
    design["brokers"]["spare"] = {}
    design["subscriptions"][0]["at"] = "plant"
    design["links"] = [{"from": "spare", "to": "cloud", "topics": ["line/speed"]}]
    assert errors(design) == [error]
    design["links"][0]["topics"] = ["line/+"]
    assert errors(design) == []


def test_a_filter_counts_as_used_if_publishers_need_it_after_a_takeover():
    design = plant("site/#", [RENAMING], tolerate={"brokers": 1}, takeover={"plant": "spare"})
    design["brokers"] |= {"spare": {}, "hub": {}}
    design["links"].append({"from": "spare", "to": "hub", "topics": [RENAMING, {"filter": "lien/#"}]})
    design["links"].append({"from": "hub", "to": "cloud", "topics": [{"filter": "site/#"}]})

    def unused_filters():
        findings = momlint.check_text(json.dumps(design, indent=1)).findings
        return [finding.data["filter"] for finding in findings if finding.code == "MOM805"]

    assert unused_filters() == ["lien/#"]
    design["failures"]["takeover"] = {"plant": {"subscribers": "spare"}}
    assert unused_filters() == ["line/#", "lien/#", "site/#"]


@pytest.mark.parametrize("filters", [("#", "line/alarm"), ("line/alarm", "#")])
def test_a_wider_publication_does_not_hide_a_covered_one(filters):
    design = plant("+/alarm", [{"filter": "yard/#"}])
    design["publications"] = [{"at": "plant", "filter": pattern} for pattern in filters]
    design["subscriptions"].append({"at": "plant", "filter": "#"})
    assert errors(design) == [("MOM803",)]
    design["links"][0]["topics"].append({"filter": "line/#"})
    assert errors(design) == []


@pytest.mark.slow
@pytest.mark.sample(1)
def test_many_sites_with_their_own_prefixes_are_decided():
    sites = [f"s{number}" for number in range(MAX_FAILURES // 2 + 1)]
    design = plant("+/line/#", [], tolerate={"links": 1})
    design["brokers"] = {name: {} for name in (*sites, "east", "west", "cloud")}
    design["publications"] = [{"at": site, "filter": "line/#"} for site in sites]
    for hub in ("east", "west"):
        design["links"].append({"from": hub, "to": "cloud", "deduplicated": True})
        for site in sites:
            entry = RENAMING | {"add": f"{site}/"}
            design["links"].append({"id": f"{site}-{hub}", "from": site, "to": hub, "topics": [entry]})
    assert errors(design) == []
    design["links"][-1]["topics"][0]["filter"] = "line/speed"
    assert errors(design) == [("MOM502", "east->cloud"), ("MOM502", f"{sites[-1]}-east")]
