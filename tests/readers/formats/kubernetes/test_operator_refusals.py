"""Tests what Kubernetes and the operators refuse. The expectations follow their resource definitions and source."""

import pytest
import yaml

from tests.readers.products.kafka.strimzi_clusters import PERSISTENT, PLAIN, acl, kafka, pool, secured, topic, user
from tests.readers.products.kafka.strimzi_mirrors import mirror_maker
from tests.readers.products.rabbitmq.packaging.operator_resources import rabbitmq_cluster, topology
from tests.support.repositories import check, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]

BUS = kafka() + pool()
NO_OPERATORS = secured(more={"entityOperator": None})
ZOOKEEPER = {"zookeeper": {"replicas": 3, "storage": {"type": "persistent-claim", "size": "1Gi"}}}
HOSTS = {"bootstrap": {"host": "bus.example"}}


def listening(*listeners):
    return kafka(listeners=[PLAIN | listener for listener in listeners]) + pool()


def rabbit(kind, **spec):
    return yaml.safe_dump_all([rabbitmq_cluster("a"), topology(kind, "a", **spec)])


def alarms(files):
    """Return the severity and the source line of each error and warning."""
    write(files)
    report = check()
    assert not report.failures
    return [
        f"{finding.severity} {files[finding.file].splitlines()[finding.span.start.line - 1].strip(' -')}"
        for finding in report.findings
        if finding.severity != "note"
    ]


FAULTS = [
    (BUS + topic("t", partitions=0), "error partitions: 0"),
    (BUS + topic("t", partitions="3"), "error partitions: '3'"),
    (BUS + topic("t", topicName=2024), "error topicName: 2024"),
    (topic("t", partitions="three"), "error partitions: three"),
    (BUS + topic("t", replica=3), "warning replica: 3"),
    (BUS + topic("t", config={"retention.ms": "7d"}), "error retention.ms: 7d"),
    (secured() + user("u", {"resource": {"type": "cluster"}, "operation": ["All"]}), "error operation:"),
    (secured() + user("u", login="scram-sha-256"), "error type: scram-sha-256"),
    (secured() + user("u" * 65, login="tls"), f"error name: {'u' * 65}"),
    (listening({"name": "in-cluster"}), "error name: in-cluster"),
    (listening({"port": 9091}), "error port: 9091"),
    (listening({"port": 9404}), "error port: 9404"),
    (listening({"tls": None}), "error name: plain"),
    (listening({}, {"name": "b"}), "error port: 9092"),
    (listening({"type": "NodePort"}), "error type: NodePort"),
    (listening({"type": "mesh"}).replace("v1beta2", "v1"), "warning type: mesh"),
    (listening({"type": "route"}), "error tls: false"),
    (listening({"authentication": {"type": "tls"}}), "error tls: false"),
    (listening({"configuration": HOSTS}), "error host: bus.example"),
    (listening({"type": "ingress", "tls": True, "configuration": HOSTS}), "error type: ingress"),
    (kafka() + pool(roles=["broker"]), "error name: bus"),
    (kafka() + pool(storage={"type": "persistent-claim"}), "error type: persistent-claim"),
    (kafka() + pool(storage={"type": "jbod", "volumes": [PERSISTENT]}), "error type: persistent-claim"),
    (kafka(version="4.0.0", replicas=3, storage=PERSISTENT, more=ZOOKEEPER), "error version: 4.0.0"),
    (kafka(config={"transaction.state.log.min.isr": 4}) + pool(), "error transaction.state.log.min.isr: 4"),
    (kafka(config={"num.partitions": "many"}) + pool(), "error num.partitions: many"),
    (kafka(config={"super.users": "User:a"}) + pool(), "warning super.users: User:a"),
    (kafka(authorization={"type": "keycloak"}) + pool(), "error authorization:"),
    (NO_OPERATORS + topic("t") + user("u"), "error entityOperator: null"),
    (secured(authorization=None) + user("u", acl("*", "All")), "error name: bus"),
    (listening({"tls": True, "authentication": {"type": "tls"}}) + user("u"), "error type: tls"),
    (listening({}) + user("u"), "warning name: plain"),
    (rabbit("Queue", type="quorum", durable=False), "error durable: false"),
    (rabbit("Queue", durable="true"), "error durable: 'true'"),
    (rabbit("Queue", name=None), "error name: a"),
    (rabbit("Queue", autodelete=True), "warning autodelete: true"),
    (rabbit("Policy", pattern=".*", definition={"max-length": 1}, applyTo="queue"), "error applyTo: queue"),
    (rabbit("Permission", user="u", userReference={"name": "u"}, vhost="/", permissions={}), "error userReference:"),
    (rabbit("User", name=None, tags=["adminstrator"]), "error adminstrator"),
    (rabbit("SuperStream", routingKeys=["a"]).replace("beta1\nkind: S", "alpha1\nkind: S"), "error routingKeys:"),
    (yaml.safe_dump(rabbitmq_cluster("a", tls={"disableNonTLSListeners": True})), "error disableNonTLSListeners: true"),
    (
        yaml.safe_dump(rabbitmq_cluster("a", {"additionalConfig": "heartbeat = soon"})),
        "error additionalConfig: heartbeat = soon",
    ),
]


@pytest.mark.parametrize(("text", "expected"), FAULTS, ids=[expected[:40] for _, expected in FAULTS])
def test_a_fault_gives_one_finding_at_its_line(text, expected):
    assert alarms({"all.yaml": text}) == [expected]


@pytest.mark.parametrize("key", ["default.replication.factor", "offsets.topic.replication.factor"])
def test_the_operator_refuses_a_factor_that_kafka_would_start_with(key):
    assert alarms({"all.yaml": kafka(config={key: 4}) + pool()}) == [f"error {key}: 4", f"warning {key}: 4"]


NO_SIZE = kafka() + pool(storage={"type": "persistent-claim"})
ACCEPTED = {
    "placeholders": {"all.yaml": BUS + topic("t", partitions="${N}", replicas="REPLICAS")},
    "newer field": {"all.yaml": (kafka(version="4.1.0") + pool() + topic("t", colour="blue")).replace("v1beta2", "v1")},
    "newer API": {"all.yaml": topic("t", partitions="auto").replace("v1beta2", "v2")},
    "exponent": {"all.yaml": BUS + topic("t", config={"retention.ms": "N"}).replace(": N", ": 6.048e+08")},
    "allowed setting": {"all.yaml": kafka(config={"ssl.protocol": "TLSv1.3"}) + pool()},
    "host template": {
        "all.yaml": listening({"type": "ingress", "tls": True, "configuration": HOSTS | {"hostTemplate": "b{nodeId}"}})
    },
    "patch file": {"kafka-patch.yaml": kafka(listeners=None)},
    "completed by a patch": {
        "kustomization.yaml": "resources: [all.yaml]\npatches: [{path: size.yaml}]\n",
        "all.yaml": NO_SIZE,
        "size.yaml": pool(),
    },
    "pool in another project": {
        "a/kustomization.yaml": "resources: [all.yaml]\n",
        "a/all.yaml": kafka() + pool(roles=["broker"]),
        "b/kustomization.yaml": "resources: [all.yaml]\n",
        "b/all.yaml": pool("c", roles=["controller"]),
    },
    "standalone operator": {"all.yaml": NO_OPERATORS + topic("t"), "to.yaml": "args: [bin/topic_operator_run.sh]\n"},
    "alternative cluster": {"a.yaml": NO_OPERATORS, "b.yaml": secured(), "topic.yaml": topic("t")},
    "default of durable": {"all.yaml": rabbit("Queue", type="quorum")},
}


@pytest.mark.parametrize("case", ACCEPTED)
def test_a_resource_that_may_be_valid_gives_no_alarm(case):
    assert alarms(ACCEPTED[case]) == []


def test_a_topic_of_another_project_needs_the_topic_operator():
    files = {"kafka/all.yaml": NO_OPERATORS, "shop/all.yaml": topic("t")}
    files |= {f"{folder}/kustomization.yaml": "resources: [all.yaml]\n" for folder in ("kafka", "shop")}
    assert alarms(files) == ["error entityOperator: null"]


def test_clusters_that_run_together_need_different_pool_names():
    files = {f"{name}.yaml": kafka(name, "data") + pool(cluster=name, namespace="data") for name in "ab"}
    assert alarms(files) == []
    assert alarms(files | {"mirror.yaml": mirror_maker("a", "b")}) == ["error name: nodes"]
