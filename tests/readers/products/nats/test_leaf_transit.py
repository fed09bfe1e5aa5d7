"""Tests the routes through a leaf node. `tests/brokers/test_nats_demand.py` confirms them with real servers."""

from __future__ import annotations

from itertools import permutations

import pytest

import momlint
from momlint.readers.products.nats import mesh_transit
from tests.readers.products.nats.leaf_networks import LOSSES, Remote, importing, network, without_accounts
from tests.support.repositories import codes, verdict, write


def checked(folder, files, *topics):
    write({f"{name}.conf": text for name, text in files.items()}, folder)
    brokers = {name: {"config": f"{name}.conf", "hosts": [f"{name}.example"]} for name in files}
    write({"topology.yaml": f"momlint: 1\nbrokers: {brokers}\ntopics:\n  " + "\n  ".join(topics)}, folder)
    return momlint.check(folder / "topology.yaml", ignore=["MOM501", "MOM502"])


def route(source, target):
    return f"t.{source}{target}: {{publishers: [{source}], subscribers: [{target}]}}"


def in_state(report, state):
    return {entry.topic.removeprefix("t.") for entry in report.verdict.requirements if entry.state == state}


@pytest.mark.parametrize("case", LOSSES)
def test_only_the_lost_routes_fail(case, tmp_path):
    files, lost = LOSSES[case]
    routes = {source + target for source, target in permutations(without_accounts(files), 2)}
    report = checked(tmp_path, files, *(route(*ends) for ends in sorted(routes)))
    assert in_state(report, "fails") == set(lost.split())
    assert in_state(report, "holds") == routes - set(lost.split())


@pytest.mark.parametrize("case", ["gateway and sibling", "two hubs"])
def test_one_finding_although_every_server_subscribes(case, tmp_path):
    files, _ = LOSSES[case]
    (finding,) = checked(tmp_path, files, f"t: {{publishers: {[*files]}, subscribers: {[*files]}}}").findings
    assert "the leaf node `a` passes no subscriptions" in finding.message
    assert finding.file.endswith("a.conf")


@pytest.mark.parametrize(("case", "forbidden"), [("gateway", "b"), ("two hubs", "i"), ("stream import", "i")])
def test_a_leaf_node_does_not_keep_messages_away(case, forbidden, tmp_path):
    report = checked(tmp_path, LOSSES[case][0], f"t.x: {{publishers: [h], never: [{forbidden}]}}")
    assert in_state(report, "fails") == {"x"}


def test_a_standby_hub_may_reach_the_other_hub(tmp_path):
    files = network("a h g i", Remote("a", "h", "no_randomize: true"), Remote("a", "i"))
    files["a"] = files["a"].replace(
        'url: "nats://h.example:7422"', 'urls: ["nats://h.example:7422", "nats://g.example:7422"]'
    )
    forbidden = "t.x: {publishers: [g], never: [i]}"
    without_failures = checked(tmp_path, files, forbidden)
    assert ("MOM819", "error") in [(finding.code, finding.severity) for finding in without_failures.findings]
    assert in_state(without_failures, "doubted") == {"x"}
    assert in_state(checked(tmp_path, files, forbidden + "\nfailures: {tolerate: {brokers: 1}}"), "fails") == {"x"}


def test_failures_of_an_import_between_a_gateway_and_a_hub_are_a_gap(tmp_path):
    files = network("a-b h", Remote("a", "h", "account: B"), accounts=dict.fromkeys("ab", importing("stream")))
    required = "t.x: {publishers: [b/A], subscribers: [h]}"
    assert in_state(checked(tmp_path, files, required), "holds") == {"x"}
    assert in_state(checked(tmp_path, files, required + "\nfailures: {tolerate: {brokers: 1}}"), "holds") == set()


def test_external_hubs_need_no_finding(tmp_path):
    files = network("a-b", Remote("a", "h"), Remote("a", "i"), Remote("b", "j"))
    write({f"{name}.conf": text for name, text in files.items()}, tmp_path)
    assert codes(momlint.check(tmp_path)) == []


def test_too_many_paths_are_a_gap(tmp_path, monkeypatch):
    monkeypatch.setattr(mesh_transit, "MAX_PATHS", 1)
    assert "Incomplete" in verdict(checked(tmp_path, LOSSES["two hubs"][0], "t: {publishers: [h], never: [i]}"))


def test_a_cycle_fails_the_routes_over_each_of_its_remotes(tmp_path):
    files = network("ab h i c", Remote("ab", "h"), Remote("abh", "i"), Remote("c", "h"))
    report = checked(tmp_path, files, *(route(*ends) for ends in ("ah", "bh", "bi", "ch")))
    assert in_state(report, "fails") == {"ah", "bh", "bi"}
    assert in_state(report, "holds") == {"ch"}
    assert codes(report) == ["MOM803 error"]


@pytest.mark.parametrize("ends", ["hi", "ai", "ih"])
def test_a_cycle_has_one_finding(ends, tmp_path):
    files = network("a h i", Remote("a", "h"), Remote("ah", "i"))
    (finding,) = checked(tmp_path, files, route(*ends)).findings
    assert "closes a cycle" in finding.message


def test_a_loop_through_gateways_has_one_finding(tmp_path):
    report = checked(tmp_path, network("a-b h", Remote("ab", "h")), route("h", "a"), route("h", "b"))
    assert codes(report) == ["MOM801 error"]
    assert "give each server of the hub a remote to one of the clusters" in report.findings[0].help
