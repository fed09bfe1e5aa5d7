"""`design: true` compares the sizes of clusters and the copies of topics with the deployment."""

import pytest

from tests.deployments.designs.kafka_regions import CONTROLLERS, DESIGN, FILES
from tests.support.repositories import check, codes, verdict, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]


def after_edit(file, old, new):
    assert old in FILES[file]
    write(FILES | {file: FILES[file].replace(old, new)})
    return check()


def test_a_matching_deployment_is_proved_apart_from_its_placement():
    write(FILES)
    report = check()
    assert not report.summary.errors, [finding.message for finding in report.findings]
    assert verdict(report).startswith("Proved")
    assert {"designed-members", "built-in-topics"} <= {limit.name for limit in report.verdict.limits}


@pytest.mark.parametrize(
    ("file", "old", "new", "difference"),
    [
        ("west.yaml", "  replicas: 3", "  replicas: 5", "`west` has 5 brokers instead of 3"),
        ("west.yaml", "1Gi}\n", "1Gi}\n" + CONTROLLERS, "`west` has 5 controllers instead of 3"),
        ("east.yaml", "factor: 3", "factor: 2", "`orders` of `east` has 2 replicas instead of 3"),
        ("east.yaml", "insync.replicas: 2", "insync.replicas: 1", "needs 1 replica for a write instead of 2"),
        ("mirror.yaml", "{replication.factor: 3}", "{}", "of `west` has 2 replicas instead of 3"),
    ],
)
def test_a_difference_is_reported_in_the_deployed_file(file, old, new, difference):
    findings = [finding for finding in after_edit(file, old, new).findings if finding.code == "MOM855"]
    assert {finding.file for finding in findings} == {file}
    assert difference in "\n".join(finding.message for finding in findings)


def test_the_deployed_standby_needs_the_topic_too():
    assert "MOM820 error" in codes(after_edit("topology.yaml", ' arrives_as: "*orders",', ""))


def test_sites_cannot_divide_a_deployed_cluster():
    report = after_edit("topology.yaml", 'site: "{r}"', 'site: "dc{n}"')
    assert [finding.reason for finding in report.findings if finding.code == "MOM102"] == [
        "tolerate-key-selects-cluster"
    ]


def test_the_deployment_decides_the_zones():
    assert "MOM504 error" in codes(after_edit("topology.yaml", "sites: 1", "zones: 1"))


def test_a_deployed_cluster_that_is_lost_with_its_site_needs_a_failover_target():
    assert "MOM409 error" in codes(after_edit("topology.yaml", "  takeover: {east: [west]}\n", ""))


@pytest.mark.parametrize(
    ("tolerate", "takeover", "is_proved"),
    [("clusters: 1", True, True), ("clusters: 1", False, False), ("clusters: 1, among: [west]", False, True)],
)
def test_clusters_loses_a_deployed_cluster(tolerate, takeover, is_proved):
    design = DESIGN.replace("sites: 1", tolerate)
    write(FILES | {"topology.yaml": design if takeover else design.replace("  takeover: {east: [west]}\n", "")})
    assert ("MOM409 error" not in codes(check())) == is_proved


def test_a_narrower_entry_decides_which_numbers_are_compared():
    topic = "---\napiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic\n"
    topic += "metadata: {name: logs-debug, labels: {strimzi.io/cluster: east}}\nspec: {partitions: 1, replicas: 2}\n"
    entry = '  "logs-%s": {publishers: [east], subscribers: [east], tolerate: none, replicas: %d}\n'
    for entries, differs in ((entry % ("*", 3), True), (entry % ("*", 3) + entry % ("debug", 2), False)):
        design = DESIGN.replace("failures:", entries + "failures:")
        write(FILES | {"east.yaml": FILES["east.yaml"] + topic, "topology.yaml": design})
        assert ("MOM855 error" in codes(check())) == differs
