"""The addresses of nodes and of Strimzi clusters, and the variables that may hold an address."""

import pytest

from tests.readers.formats.kubernetes.manifests import broker, config_map, dump, resource, service, workload
from tests.readers.formats.unlisted import verdict_of

HOST_PORT = {"ports": [{"containerPort": 1883, "hostPort": 1883}]}
ON_NODE = {"key": "kubernetes.io/hostname", "operator": "In", "values": ["node7"]}
REQUIRED = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [{"matchExpressions": [ON_NODE]}]}}


@pytest.mark.parametrize(
    ("address", "pod", "container", "expected"),
    [
        ("node7", {"nodeName": "node7"}, HOST_PORT, "Failed"),
        ("node7", {"nodeSelector": {"kubernetes.io/hostname": "node7"}}, HOST_PORT, "Failed"),
        ("node7", {"affinity": {"nodeAffinity": REQUIRED}}, HOST_PORT, "Failed"),
        ("node7", {"nodeName": "node7", "hostNetwork": True}, {"ports": [{"containerPort": 1883}]}, "Failed"),
        ("node7.example.org", {"nodeName": "node7", "hostNetwork": True}, {}, "Incomplete"),
        ("node7", {}, HOST_PORT, "Incomplete"),
        ("10.0.0.7", {"hostNetwork": True}, {}, "Incomplete"),
        ("node7", {"nodeName": "node7"}, {}, "Proved"),
        ("cloud.example.org", {"hostNetwork": True}, HOST_PORT, "Proved"),
    ],
)
def test_a_node_leads_to_the_pods_that_have_a_port_on_it(address, pod, container, expected):
    depot = dump(config_map("depot", "kiosk"), workload("depot", pod=pod, container=container))
    assert verdict_of({"depot.yaml": depot, "kiosk.yaml": dump(*broker("kiosk", address))}) == expected


@pytest.mark.parametrize(
    ("type_", "port", "expected"),
    [
        ("NodePort", 31883, "Incomplete"),
        ("ClusterIP", 31883, "Proved"),
        ("NodePort", 1884, "Proved"),
        # The address may be that of the pod itself.
        ("ClusterIP", 1883, "Incomplete"),
    ],
)
def test_kubernetes_may_pick_any_node_port(type_, port, expected):
    depot = dump(config_map("depot", "kiosk"), workload("depot"), service("depot", type=type_))
    assert verdict_of({"depot.yaml": depot, "kiosk.yaml": dump(*broker("kiosk", f"10.0.0.7:{port}"))}) == expected


@pytest.mark.slow
@pytest.mark.parametrize(("field", "expected"), [("imagePullPolicy", "Proved"), ("args", "Incomplete")])
def test_a_misplaced_field_matters_only_if_it_would_in_its_place(field, expected):
    depot = dump(config_map("depot", "cloud.example.org"), workload("depot", pod={field: "x"}))
    assert verdict_of({"depot.yaml": depot}) == expected


KNOWN, ABSENT = {"configMapRef": {"name": "site"}}, {"secretRef": {"name": "absent"}}


@pytest.mark.parametrize(
    ("container", "expected"),
    [
        ({"envFrom": [KNOWN, ABSENT]}, "Incomplete"),
        ({"envFrom": [KNOWN, {"configMapRef": {"name": "absent", "optional": True}}]}, "Incomplete"),
        ({"envFrom": [ABSENT], "env": [{"name": "PEER", "value": "$(OTHER)"}]}, "Incomplete"),
        ({"envFrom": [ABSENT, KNOWN]}, "Proved"),
        ({"envFrom": [KNOWN, ABSENT | {"prefix": "DB_"}]}, "Proved"),
        ({"envFrom": [KNOWN, ABSENT], "env": [{"name": "PEER", "value": "cloud.example.org"}]}, "Proved"),
    ],
)
def test_an_absent_source_may_override_earlier_variables(container, expected):
    config = "listener 1883\nallow_anonymous true\nconnection up\naddress $PEER:1883\ntopic # out 1\n"
    script = f"cat > /tmp/m.conf <<E\n{config}E\nexec mosquitto -c /tmp/m.conf\n"
    started = workload("depot", volume={"emptyDir": {}}, container=container | {"command": ["sh", "-c", script]})
    depot = dump(started, service("depot"), resource("ConfigMap", "site", data={"PEER": "cloud.example.org"}))
    assert verdict_of({"depot.yaml": depot, "kiosk.yaml": dump(*broker("kiosk", "depot"))}) == expected


def mirror(name, source, target):
    policy = {"replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy"}
    spec = {
        "connectCluster": "target",
        "clusters": [{"alias": "source", "bootstrapServers": source}, {"alias": "target", "bootstrapServers": target}],
        "mirrors": [{"sourceCluster": "source", "targetCluster": "target", "sourceConnector": {"config": policy}}],
    }
    return resource("KafkaMirrorMaker2", name, spec=spec) | {"apiVersion": "kafka.strimzi.io/v1beta2"}


def mirrors(address, *others):
    turin = "turin-kafka-bootstrap:9092"
    return {"all.yaml": dump(mirror("a", turin, "gent-kafka-bootstrap:9092"), mirror("b", address, turin), *others)}


@pytest.mark.parametrize(
    ("address", "expected"),
    [
        ("gent-kafka-0.gent-kafka-brokers:9092", "Failed"),
        ("gent-big-pool-12.gent-kafka-brokers.default.svc.cluster.local:9092", "Failed"),
        ("gent-kafka-0.gent-kafka-brokers.default:9092", "Failed"),
        ("gent-kafka-outer-1:9094", "Failed"),
        ("gent-kafka-1.default.svc:9094", "Failed"),
        ("gent-kafka-0.gent-kafka-brokers.other.svc:9092", "Proved"),
        ("oslo-kafka-0.oslo-kafka-brokers:9092", "Proved"),
    ],
)
def test_the_brokers_of_a_strimzi_cluster_belong_to_it(address, expected):
    assert verdict_of(mirrors(address)) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("first", "second"),
    [
        ("gent-kafka-tls-bootstrap-mq.apps.example.org:443", "gent-kafka-tls-2-mq.apps.example.org:443"),
        ("gent-kafka-bootstrap.mq.svc.site.local:9092", "gent-kafka-0.gent-kafka-brokers.mq.svc.site.local:9093"),
    ],
)
def test_two_names_in_one_domain_are_one_strimzi_cluster(first, second):
    turin = "turin-kafka-bootstrap:9092"
    there = mirror("a", turin, first)
    assert verdict_of({"all.yaml": dump(there, mirror("b", second, turin))}) == "Failed"
    assert verdict_of({"all.yaml": dump(there, mirror("b", f"{second.partition(':')[0]}.far:443", turin))}) == "Proved"


def ingress_listener(**brokers):
    return {"type": "ingress", "tls": True, "configuration": {"bootstrap": {"host": "in.example.org"}, **brokers}}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("address", "listener"),
    [
        ("in.example.org:443", ingress_listener(hostTemplate="b{nodeId}.example.org")),
        (
            "b0.example.org:443",
            ingress_listener(brokers=[{"broker": n, "host": f"b{n}.example.org"} for n in range(3)]),
        ),
        ("b0.example.org:443", ingress_listener(hostTemplate="b{nodeId}.example.org")),
        ("b0.example.org:9094", {"configuration": {"advertisedHostTemplate": "b{nodeId}.example.org"}}),
        ("10.0.0.9:9094", {"configuration": {"bootstrap": {"loadBalancerIP": "10.0.0.9"}}}),
        ("node7:32100", {"type": "nodeport", "configuration": {"bootstrap": {"nodePort": 32100}}}),
        ("gent-kafka-outer-bootstrap-default.apps.example.org:443", {"type": "route", "tls": True}),
        ("gent-main-outer-0-default.apps.example.org:443", {"type": "route", "tls": True}),
        ("gent-main-outer-0:9094", {}),
    ],
)
def test_the_outer_addresses_of_a_strimzi_cluster_belong_to_it(address, listener):
    inner = {"name": "plain", "port": 9092, "type": "internal", "tls": False}
    outer = {"name": "outer", "port": 9094, "type": "loadbalancer", "tls": False} | listener
    version = {"apiVersion": "kafka.strimzi.io/v1beta2"}
    kafka = resource("Kafka", "gent", spec={"kafka": {"listeners": [inner, outer]}}) | version
    nodes = {"replicas": 3, "roles": ["broker", "controller"], "storage": {"type": "persistent-claim", "size": "1Gi"}}
    pool = resource("KafkaNodePool", "main", spec=nodes) | version
    pool["metadata"]["labels"] = {"strimzi.io/cluster": "gent"}
    assert verdict_of(mirrors(address, kafka, pool)) == "Failed"
    assert verdict_of(mirrors("other.example.org:9094", kafka, pool)) == "Proved"
