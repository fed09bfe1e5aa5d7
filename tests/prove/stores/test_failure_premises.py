"""The declared failures or the placement rules contradict what a proof assumes of a cluster."""

from pathlib import Path

import pytest

from tests.prove.stores.placed import IN_KAFKA, broker, checked
from tests.readers.formats.kubernetes.placement.manifests import HOST, OWN, REQUIRED, ZONE, apart, kafka, term

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]


def withheld(report):
    """Return the status, and the reason and the line of each MOM816."""
    found = [finding for finding in report.findings if finding.code == "MOM816"]
    lines = [Path(finding.file).read_text().splitlines()[finding.span.start.line - 1].strip() for finding in found]
    return report.verdict.status, [(finding.reason, line) for finding, line in zip(found, lines, strict=True)]


@pytest.mark.parametrize(("seconds", "status"), [(600, "proved"), (30, "failed")])
def test_a_grace_period_that_cuts_the_stop_hook_short(seconds, status):
    report = checked(broker(apart(term(OWN)), terminationGracePeriodSeconds=seconds), "drains: 1")
    assert report.verdict.status == status
    assert ("stop-hook" in dict(report.verdict.assumptions)) == (status == "proved")


def on_machines(*names):
    terms = [{"matchExpressions": [{"key": HOST, "operator": "In", "values": [*names]}]}]
    return {"affinity": {"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": terms}}}}


def together(key):
    return {"affinity": {"podAffinity": {REQUIRED: [term(OWN, key)]}}}


@pytest.mark.parametrize(
    ("pod", "is_shared"),
    [
        ({"nodeSelector": {HOST: "a"}}, True),
        (on_machines("a", "b"), True),
        (together(HOST), True),
        (on_machines("a", "b", "c"), False),
        ({"nodeSelector": {ZONE: "a"}}, False),
        (together(ZONE), False),
    ],
)
def test_a_rule_that_puts_two_servers_on_one_machine(pod, is_shared):
    status, found = withheld(checked(broker(pod), "brokers: 1"))
    assert status == ("incomplete" if is_shared else "proved")
    assert [reason for reason, _ in found] == ["servers-share-machine"] * is_shared


def test_servers_may_share_a_machine_if_none_has_to_fail():
    assert withheld(checked(broker({"nodeSelector": {HOST: "a"}}), "links: 1")) == ("proved", [])


@pytest.mark.parametrize(
    ("servers", "tolerate", "is_lost"),
    [
        (1, "machines: 1", True),
        (2, "machines: 1", True),
        (1, "zones: 1", True),
        (3, "machines: 1", False),
        (3, "zones: 1", False),
        (1, "brokers: 1", False),
    ],
)
def test_too_few_zookeeper_servers_for_a_lost_machine(servers, tolerate, is_lost):
    pod = apart(term({"strimzi.io/name": "ferry-kafka"}, ZONE))
    cluster = kafka({"pod": pod}, zookeeper={"replicas": servers, "storage": {"type": "ephemeral"}})
    cluster["spec"]["kafka"]["config"] = {"default.replication.factor": 3, "min.insync.replicas": 2}
    expected = ("incomplete", [("coordinator-loses-majority", f"replicas: {servers}")]) if is_lost else ("proved", [])
    assert withheld(checked([cluster], tolerate, topic=IN_KAFKA)) == expected
