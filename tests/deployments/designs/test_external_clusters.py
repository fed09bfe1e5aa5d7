"""The check of written files takes what no file shows from the design: external Kafka clusters and assumed links."""

import pytest

from tests.deployments.designs.round_trip import COMPARED, TARGETS, check, round_trip

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("target", TARGETS)]

SAFE = "replicas: 3, min_insync_replicas: 2, durable: true"
TWO_CLUSTERS = """\
momlint: 1
routing: {product: kafka}
brokers:
  "core-{z}":
    {for_each: {z: [a, b, c]}, cluster: core, site: core, zone: "core-{z}", external: true, hosts: ["core-{z}.example"]}
  "lake-{z}": {for_each: {z: [a, b, c]}, cluster: lake, site: lake, zone: "lake-{z}"}
"""
FROM_CORE = f"""{TWO_CLUSTERS}\
links: [{{from: core, to: lake}}]
topics:
  orders: {{publishers: [core], subscribers: [lake], arrives_as: core.orders, {SAFE}}}
"""
GROUP = "groups: {power: [core-b]}\nfailures: {tolerate: {groups: 1}}\n"


def confirmed(text, folder, target):
    """Return the verdict about the files of a design, which must keep its promises."""
    assert round_trip(text, folder, target)[:2] == ("confirmed", ())
    return check(folder).verdict


def conditions(verdict):
    return {assumption.condition for assumption in verdict.assumptions}


def errors_after_edit(text, folder):
    """Return the errors of the written files under another design."""
    (folder / "topology.yaml").write_text(text + COMPARED)
    return [finding for finding in check(folder).findings if finding.severity == "error"]


@pytest.mark.parametrize(
    "failures",
    [
        GROUP,
        "failures: {scenarios: {repair: [core-b]}}\n",
        "failures: {tolerate: {brokers: 1}}\n",
        "failures: {tolerate: {zones: 1}}\n",
    ],
    ids=["group", "scenario", "brokers", "zones"],
)
def test_the_servers_of_an_external_cluster_fail_one_by_one(failures, target, tmp_path):
    verdict = confirmed(FROM_CORE + failures, tmp_path, target)
    assert not verdict.exemptions
    assert "external-as-designed" in conditions(verdict)


def test_a_failure_that_stops_the_topic_of_an_external_cluster_is_an_error(target, tmp_path):
    confirmed(FROM_CORE + GROUP, tmp_path, target)
    errors = errors_after_edit(FROM_CORE + GROUP.replace("[core-b]", "[core-a, core-b]"), tmp_path)
    assert ("MOM504", "core", "orders") in {
        (each.code, each.data.get("cluster"), each.data.get("store")) for each in errors
    }


def test_the_settings_of_an_external_cluster_stay_listed(target, tmp_path):
    text = f"""{TWO_CLUSTERS}\
links: [{{from: lake, to: core}}]
topics:
  orders: {{publishers: [lake], subscribers: [core], arrives_as: lake.orders, {SAFE}}}
failures: {{tolerate: {{brokers: 1}}}}
"""
    settings = confirmed(text, tmp_path, target).settings
    assert ("min.insync.replicas", "2", ("core",)) in {(each.name, each.value, each.where.at) for each in settings}


@pytest.mark.parametrize("member", ["core: {", "core-1: {cluster: core, "], ids=["broker", "cluster"])
def test_the_retention_at_an_external_source_comes_from_its_config(member, target, tmp_path):
    text = f"""\
momlint: 1
routing: {{product: kafka}}
brokers: {{{member}external: true, hosts: [core.example]}}, lake: {{}}}}
links: [{{between: [core, lake]}}]
topics:
  orders:
    publishers: [core, lake]
    subscribers: [lake]
    arrives_as: "*orders"
    durable: true
    max_outage: 10d
    config: {{retention.ms: 30d}}
"""
    assert "external-as-designed" in conditions(confirmed(text, tmp_path, target))
    errors = errors_after_edit(text.replace("30d", "5d"), tmp_path)
    assert "MOM820" in {error.code for error in errors}


def test_an_assumed_link_returns_no_mirror_to_its_origin(target, tmp_path):
    text = f"""\
momlint: 1
routing: {{product: kafka}}
brokers:
  "{{c}}-{{n}}": {{for_each: {{c: [east, west], n: 1..3}}, cluster: "{{c}}", site: "{{c}}"}}
links: [{{from: east, to: west, assumed: true}}, {{from: west, to: east}}]
topics:
  orders: {{publishers: [east, west], subscribers: [east, west], arrives_as: "*orders", {SAFE}}}
failures: {{tolerate: {{brokers: 1}}}}
"""
    confirmed(text, tmp_path, target)
