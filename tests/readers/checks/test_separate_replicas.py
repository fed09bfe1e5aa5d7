"""Tests the report of replicas that form no cluster (MOM849)."""

from pathlib import Path

import pytest

from tests.readers.inputs.packagings.common import dump, resource
from tests.readers.inputs.packagings.workloads import PRODUCTS, kubernetes
from tests.support.repositories import check, verdict, write

pytestmark = pytest.mark.slow

COOKIE = {"RABBITMQ_ERLANG_COOKIE": "made-up"}
JOIN = "[ $HOSTNAME = bus-0 ] || rabbitmqctl join_cluster rabbit@bus-0.bus"
RABBITMQ_CONF = "/etc/rabbitmq/conf.d/20-cluster.conf"


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def deploy(product, *, replicas=3, clients=2, host="bus", kind="Deployment", service=(), **changes):
    """Write a broker and its clients. `changes` has its `image`, `env`, `args`, `hook`, `file` or `volume`."""
    broker, port = PRODUCTS[product].broker, PRODUCTS[product].port
    variables = {**broker.environment, **changes.get("env", {})}
    container = {
        "name": "bus",
        "image": changes.get("image", broker.image),
        "env": [{"name": name, "value": value} for name, value in variables.items()],
        "args": [*changes.get("args", broker.arguments)],
    }
    pod, labels, objects = {"enableServiceLinks": False, "containers": [container]}, {"app": "bus"}, []
    if "hook" in changes:
        container["lifecycle"] = {"postStart": {"exec": {"command": ["sh", "-c", changes["hook"]]}}}
    if "file" in changes:
        path, text = changes["file"]
        container["volumeMounts"] = [{"name": "config", "mountPath": path, "subPath": Path(path).name}]
        pod["volumes"] = [{"name": "config", "configMap": {"name": "bus"}}]
        if text:
            objects.append(resource("v1", "ConfigMap", "bus", data={Path(path).name: text}))
    if "volume" in changes:
        container["volumeMounts"] = [{"name": "data", "mountPath": changes["volume"]}]
        pod["volumes"] = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    template = {"metadata": {"labels": labels}, "spec": pod}
    spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template}
    if kind == "StatefulSet":
        spec["serviceName"] = "bus"
    objects.append(resource("apps/v1", kind, "bus", spec=spec))
    objects.append(
        resource("v1", "Service", "bus", spec={"selector": labels, "ports": [{"port": port}], **dict(service)})
    )
    write({"bus.yaml": dump(*objects)})
    write(kubernetes(*(PRODUCTS[product].client(host)._replace(name=f"till{number}") for number in range(clients))))


def findings():
    return [finding for finding in check().findings if finding.code == "MOM849"]


def line_of(finding):
    return Path(finding.file).read_text().splitlines()[finding.span.start.line - 1].strip()


@pytest.mark.parametrize("product", sorted(PRODUCTS.keys() - {"hivemq"}))
def test_stock_replicas_are_separate_brokers(product):
    deploy(product)
    report = check()
    (finding,) = [finding for finding in report.findings if finding.severity != "note"]
    assert (finding.code, finding.severity, line_of(finding)) == ("MOM849", "error", "replicas: 3"), finding.help
    assert "Proved" not in verdict(report)


@pytest.mark.parametrize(
    ("product", "changes"),
    [
        ("rabbitmq", {"replicas": 1}),
        ("rabbitmq", {"kind": "StatefulSet", "env": COOKIE, "hook": JOIN}),
        ("rabbitmq", {"env": COOKIE, "file": (RABBITMQ_CONF, "cluster_formation.peer_discovery_backend = dns\n")}),
        ("rabbitmq", {"kind": "StatefulSet", "host": "bus-0.bus"}),
        ("rabbitmq", {"kind": "StatefulSet", "service": {"selector": {"statefulset.kubernetes.io/pod-name": "bus-0"}}}),
        ("nats", {"args": ["--cluster", "nats://0.0.0.0:6222", "--routes", "nats://bus:6222"]}),
        ("nats", {"clients": 0, "service": {"clusterIP": "None"}}),
        ("nats", {"clients": 0, "service": {"ports": [{"port": 8080}]}}),
        ("emqx", {"env": {"EMQX_CLUSTER__DISCOVERY_STRATEGY": "k8s"}}),
        ("vernemq", {"env": {"DOCKER_VERNEMQ_DISCOVERY_KUBERNETES": "1"}}),
        ("kafka", {"env": {"KAFKA_CONTROLLER_QUORUM_VOTERS": "1@bus-0.bus:9093"}}),
        ("redpanda", {"args": ["redpanda", "start", "--seeds=bus-0.bus:33145"]}),
        ("activemq", {"volume": "/opt/apache-activemq/data"}),
        ("artemis", {"env": {"EXTRA_ARGS": "--clustered --host bus --cluster-user a --cluster-password b"}}),
    ],
)
def test_joined_or_separately_addressed_replicas_pass(product, changes):
    deploy(product, **changes)
    assert findings() == []


@pytest.mark.parametrize(
    ("product", "changes", "doubt"),
    [
        ("rabbitmq", {"env": COOKIE}, "join_cluster"),
        (
            "rabbitmq",
            {"env": COOKIE, "file": (RABBITMQ_CONF, "cluster_formation.dns.hostname = bus\n")},
            "join_cluster",
        ),
        ("rabbitmq", {"image": "acme/rabbitmq:3.13"}, "custom image"),
        ("rabbitmq", {"file": (RABBITMQ_CONF, "")}, "not read"),
        ("emqx", {"kind": "StatefulSet"}, "cluster join"),
        ("nats", {"clients": 1}, "no client needs"),
        ("nats", {"clients": 0}, "no client needs"),
    ],
)
def test_a_doubt_makes_it_a_warning(product, changes, doubt):
    deploy(product, **changes)
    (finding,) = findings()
    assert finding.severity == "warning"
    assert doubt in finding.help


def test_an_autoscaler_adds_separate_brokers():
    deploy("nats", replicas=1)
    spec = {"scaleTargetRef": {"kind": "Deployment", "name": "bus"}, "maxReplicas": 4}
    write({"scaler.yaml": dump(resource("autoscaling/v2", "HorizontalPodAutoscaler", "bus", spec=spec))})
    (finding,) = findings()
    assert "unless the autoscaler" in finding.help


def test_the_finding_is_in_the_kustomization_that_sets_the_number():
    deploy("rabbitmq", replicas=1)
    files = ["bus.yaml", "till0.yaml", "till1.yaml"]
    write({"kustomization.yaml": dump({"resources": files, "replicas": [{"name": "bus", "count": 2}]})})
    (finding,) = findings()
    assert (finding.file, line_of(finding)) == ("kustomization.yaml", "count: 2")


@pytest.mark.parametrize("product", ["nats", "rabbitmq"])
def test_the_name_of_a_compose_service_leads_to_any_replica(product):
    broker, client = PRODUCTS[product].broker, PRODUCTS[product].client()
    services = {
        container.name: {"image": container.image, "environment": {**container.environment}, "scale": 2}
        for container in (broker, client)
    }
    write({"compose.yaml": dump({"services": services})})
    assert [line_of(finding) for finding in findings()] == ["scale: 2"]


@pytest.mark.parametrize(("discovery", "count"), [("", 1), ("QUERY", 0)])
def test_routers_need_a_mesh(discovery, count):
    config = "router {\n  mode: interior\n}\nlistener {\n  port: 5672\n}\n"
    variables = {"QDROUTERD_CONF": config, "QDROUTERD_AUTO_MESH_DISCOVERY": discovery}
    deploy("activemq", clients=0, image="quay.io/interconnectedcloud/qdrouterd:1.19.0", env=variables)
    assert len(findings()) == count


@pytest.mark.parametrize(("clients", "severities"), [(1, []), (2, ["warning"])])
def test_bridged_replicas_may_only_collect_messages(clients, severities):
    config = "listener 1883\nallow_anonymous true\nconnection up\naddress hub.example.com\ntopic # out\n"
    deploy("mosquitto", clients=clients, args=[], file=("/mosquitto/config/mosquitto.conf", config))
    assert [finding.severity for finding in findings()] == severities
