"""Tests Strimzi's clusters and topics. The expected names and defaults follow the operator's source."""

import pytest

from tests.readers.products.kafka.strimzi_clusters import (
    PERSISTENT,
    UNKNOWN,
    clusters,
    kafka,
    pool,
    topic,
    topics,
    topics_by_cluster,
)
from tests.readers.products.kafka.strimzi_mirrors import mirror_maker
from tests.support.renderers import require_renderers
from tests.support.repositories import check, codes, inspect, write
from tests.support.timing import work_seconds

pytestmark = pytest.mark.usefixtures("repository")

ZOOKEEPER = {"zookeeper": {"replicas": 3, "storage": {"type": "ephemeral"}}}
BUS = kafka(config={"default.replication.factor": 3, "min.insync.replicas": 2}) + pool()
EPHEMERAL = {"type": "ephemeral"}


@pytest.mark.parametrize(
    ("text", "members", "is_complete"),
    [
        (kafka(replicas=2, storage=PERSISTENT, more=ZOOKEEPER), "kafka-0 kafka-1", True),
        (kafka(replicas=2, storage=PERSISTENT, more=ZOOKEEPER) + pool(), "kafka-0 kafka-1", True),
        (
            kafka(replicas=2, more=ZOOKEEPER, annotations={"node-pools": "enabled"}) + pool("a", 3, ["broker"]),
            "a-0 a-1 a-2",
            True,
        ),
        (kafka() + pool("z", 1, ["controller"]) + pool("b", 2, ["broker"]), "b-0 b-1 z-2", True),
        (kafka() + pool("a", 3, annotations={"next-node-ids": "[10-11]"}) + pool("b", 1), "a-10 a-11 a-0 b-1", True),
        (kafka() + pool("a", 2) + pool("b", cluster="other"), "a-0 a-1", True),
        (kafka(namespace="x") + pool("a", 2, namespace="x") + pool("b", namespace="y"), "a-0 a-1", True),
        (kafka() + pool("a", 2) + pool("b", "${COUNT}"), "a-0 a-1", False),
        (kafka() + pool("a", 2) + pool("b", 999_999_999), "a-0 a-1", False),
        (kafka() + pool("a", 2, ["broker"]) + pool("b", cluster="${NAME}"), "a-0 a-1", False),
    ],
)
def test_members_are_named_as_pods(text, members, is_complete):
    write({"kafka.yaml": text})
    (cluster,) = clusters()
    assert cluster["members"] == [f"bus-{name}" for name in members.split()]
    assert cluster["complete"] is is_complete


@pytest.mark.parametrize(
    ("storage", "is_kept"),
    [
        (PERSISTENT, True),
        (EPHEMERAL, False),
        ({"type": "jbod", "volumes": [{"id": 0, **PERSISTENT}, {"id": 1, **PERSISTENT}]}, True),
        ({"type": "jbod", "volumes": [{"id": 0, **PERSISTENT}, {"id": 1, **EPHEMERAL}]}, False),
    ],
)
def test_storage_decides_a_restart(storage, is_kept):
    flushed = topic("t", replicas=1, config={"flush.messages": 1})
    write({"kafka.yaml": kafka() + pool(storage=storage) + flushed})
    (store,) = (store for store in clusters()[0]["stores"] if store["name"] == "t")
    assert (store["restart"] == "kept") is is_kept


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (topic("t"), {"t": (3, 2)}),
        (topic("t", topicName="T.1", replicas=2, config={"min.insync.replicas": "1"}), {"T.1": (2, 1)}),
        (topic("t", replicas="${N}"), {"t": (None, 2)}),
        (topic("t", replicas={"n": None}, config="${CONFIG}"), {"t": UNKNOWN}),
        (topic("t", replicas=2, annotations={"managed": "false"}), {"t": UNKNOWN}),
        (topic("t", replicas=2, annotations={"pause-reconciliation": "true"}), {"t": UNKNOWN}),
        (topic("t", replicas=2) + topic("u", topicName="t", replicas=3), {"t": UNKNOWN}),
    ],
)
def test_topics(text, expected):
    write({"cluster/kafka.yaml": BUS, "apps/shop/topics.yaml": text})
    assert topics_by_cluster() == {"bus": expected}


@pytest.mark.parametrize("file", ["kafka/topics.yaml", "apps/topics.yaml"])
@pytest.mark.parametrize(("watched", "own"), [("", "kafka"), ("shop", "shop")])
def test_a_cluster_has_the_topics_of_one_namespace(file, watched, own):
    operator = {"entityOperator": {"topicOperator": {"watchedNamespace": watched}}}
    cluster = kafka(namespace="kafka", more=operator) + pool(namespace="kafka")
    write({"kafka/kafka.yaml": cluster, file: "".join(topic(name, namespace=name) for name in ("kafka", "shop"))})
    assert [[*topics(cluster)] for cluster in clusters() if cluster["complete"]] == [[own]]


def test_topics_without_their_cluster_are_unknown():
    write({"topics.yaml": topic("a", replicas=5) + topic("b", replicas=1) + topic("c", "")})
    assert codes(check()) == ["MOM808 warning"]  # The last topic has no label.
    assert topics_by_cluster() == {"bus": {"a": (5, None), "b": (1, None)}, "kafka": {"c": UNKNOWN}}


def test_more_replicas_than_brokers():
    nodes = pool("b", 2, ["broker"]) + pool("c", 3, ["controller"])
    write(
        {"kafka.yaml": kafka(config={"offsets.topic.replication.factor": 2}) + nodes, "t.yaml": topic("t", replicas=3)}
    )
    assert [(finding.code, finding.file) for finding in check().findings] == [("MOM838", "t.yaml")]


def test_a_development_cluster_is_quiet():
    cluster = kafka(config={"offsets.topic.replication.factor": 1}) + pool(replicas=1, storage=EPHEMERAL)
    write({"kafka.yaml": cluster + topic("t", replicas=1)})
    assert codes(check()) == []


def test_a_mirror_uses_the_clusters_behind_its_services():
    both = "".join(kafka(name, "data") + pool(name, cluster=name, namespace="data") for name in "ab")
    write({"clusters/kafka.yaml": both, "mirror/mirror.yaml": mirror_maker("a", "b")})
    (deployment,) = inspect()
    assert {broker["name"] for broker in deployment["brokers"]} == {"a", "b"}
    assert [len(cluster["members"]) for cluster in deployment["clusters"]] == [3, 3]


def test_alternative_clusters_do_not_multiply_unrelated_mirrors():
    write({"small.yaml": kafka() + pool(replicas=1), "large.yaml": BUS, "mirror.yaml": mirror_maker("a", "b")})
    assert sorted(len(deployment["links"]) for deployment in inspect()) == [0, 0, 1]


def test_kustomize_supplies_the_label_and_the_namespace():
    labels = "labels:\n  - pairs: {strimzi.io/cluster: bus}\n"
    write(
        {
            "kafka/kustomization.yaml": "namespace: data\nresources: [kafka.yaml]\n",
            "kafka/kafka.yaml": BUS,
            "shop/kustomization.yaml": f"namespace: data\nresources: [topic.yaml]\n{labels}",
            "shop/topic.yaml": topic("t", ""),
        }
    )
    assert topics_by_cluster() == {"bus": {"t": (3, 2)}}


def patched(*resources, path="/spec/replicas"):
    patch = f"patches:\n  - target: {{kind: KafkaTopic}}\n    patch: '- {{op: add, path: {path}, value: 2}}'\n"
    write({"kustomization.yaml": f"resources: [all.yaml]\n{patch}", "all.yaml": "---\n".join(resources)})


def test_a_patch_of_a_topic_is_applied():
    patched(BUS, topic("t", replicas=9))
    assert topics_by_cluster() == {"bus": {"t": (2, 2)}}


@pytest.mark.slow
def test_an_unapplied_patch_of_a_topic_is_no_gap():
    patched(BUS, topic("t", replicas=9), mirror_maker("a", "b"), path="/metadata/name")
    write({"momlint.toml": "render = false\n"})
    assert codes(check()) == []
    (cluster,) = clusters()
    assert (cluster["complete"], topics(cluster)) == (True, {"t": UNKNOWN})


@pytest.mark.slow
def test_rendering_applies_patches_and_charts():
    require_renderers()
    patched(BUS, topic("t", replicas=9))
    chart = {
        "Chart.yaml": "apiVersion: v2\nname: topics\nversion: 1.0.0\n",
        "values.yaml": "copies: 3\n",
        "templates/topic.yaml": topic("u", replicas="N").replace(": N", ": {{ .Values.copies }}"),
        "templates/secret.yaml": '# a -> b\n{{ b64dec "" }}\n',
    }
    assert topics_by_cluster() == {"bus": {"t": (2, 2)}}
    write(chart, "chart")
    assert [deployment["name"] for deployment in inspect("--no-render") if not deployment["complete"]] == ["chart"]
    assert topics_by_cluster() == {"bus": {"t": (2, 2), "u": (3, 2)}}


@pytest.mark.parametrize(
    "text",
    [
        topic("t").replace("partitions: 1", "partitions: {{ count }} x"),
        topic("t").replace("partitions: 1", "partitions: [${COUNT}"),
        topic("t").replace("partitions: 1", "partitions: @COUNT@"),
        topic("t") + topic("t", replicas=3),
    ],
    ids=["template", "variable", "marker", "repeated"],
)
def test_a_topic_with_unknown_values_is_no_gap(text):
    write({"kafka.yaml": BUS + text, "mirror.yaml": mirror_maker("a", "b")})
    assert codes(check()) == []


@pytest.mark.parametrize(
    "others",
    [
        {},
        {"kafka.yaml": BUS},
        {"kafka.yaml": BUS, "mirror.yaml": mirror_maker("a", "b")},
        {"kafka.yaml": BUS, "kustomization.yaml": "resources: [kafka.yaml, topic.yaml]\n"},
    ],
    ids=["alone", "cluster", "mirror", "kustomization"],
)
def test_a_topic_with_a_syntax_error_is_a_gap_at_its_line(others):
    text = topic("t").rstrip("\n") + "\n\tstatus: {}\n"
    write({"topic.yaml": text, **others})
    (finding,) = check().findings
    assert (finding.code, finding.file, finding.span.start.line) == ("MOM816", "topic.yaml", text.count("\n"))
    assert "not valid YAML" in finding.message


@pytest.mark.parametrize("cluster_file", ["kafka.yaml", "topics.yaml"])
def test_a_syntax_error_hides_no_fault_of_another_topic(cluster_file):
    files = {"topics.yaml": topic("t") + "\tstatus: {}\n" + topic("u", replicas=9)}
    files[cluster_file] = files.get(cluster_file, "") + BUS
    write(files)
    assert sorted(finding.code for finding in check().findings) == ["MOM816", "MOM838"]


@pytest.mark.slow
@pytest.mark.parametrize("per_file", [1, 10_000])
def test_topics_are_read_in_linear_time(per_file):
    def seconds(count):
        text = topic("NAME", replicas=3)
        files = {
            f"topics/{first}.yaml": "".join(text.replace("NAME", f"t{n}") for n in range(first, count)[:per_file])
            for first in range(0, count, per_file)
        }
        write({"kafka/kafka.yaml": BUS, **files}, str(count))
        started = work_seconds()
        assert codes(check(str(count))) == []
        return work_seconds() - started

    large = 1_000
    assert seconds(large) < 30 * max(seconds(large // 10), 0.1)
