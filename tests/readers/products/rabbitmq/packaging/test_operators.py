"""Tests the RabbitMQ Cluster Operator and Messaging Topology Operator. Field names follow their CRDs."""

import base64

import pytest
import yaml

from tests.readers.products.rabbitmq.packaging.operator_resources import custom, rabbitmq_cluster, topology
from tests.readers.products.rabbitmq.scenarios import SCENARIOS, document
from tests.readers.products.rabbitmq.static_shovels import LOOPING
from tests.support.repositories import check, codes, run, write

pytestmark = pytest.mark.usefixtures("empty_folder")


@pytest.fixture(autouse=True)
def working_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def secret(name, **values):
    data = {key: base64.b64encode(value.encode()).decode() for key, value in values.items()}
    return {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "data": data}


def shovel(cluster, host):
    ends = {"srcExchange": "amq.topic", "srcExchangeKey": "#", "destExchange": "amq.topic", "destQueue": ""}
    uris = secret(cluster, srcUri="amqp://", destUri=f"amqp://user:hunter2@{host}")
    return [uris, topology("Shovel", cluster, uriSecret={"name": cluster}, **ends)]


def checked(*objects):
    write({"k8s.yaml": yaml.safe_dump_all(objects)})
    report = check()
    assert not report.failures
    return report


@pytest.mark.parametrize(
    ("host", "clusters"), [("b", "ab"), ("b", "a"), ("b-server-1.b-nodes.default", "ab"), ("b.default.svc", "")]
)
@pytest.mark.slow
def test_opposite_shovels(host, clusters):
    objects = [*shovel("a", host), *shovel("b", "a.default.svc.cluster.local")]
    report = checked(*objects, *(rabbitmq_cluster(name, replicas=3) for name in clusters))
    # A shovel to one pod stops with that pod.
    assert codes(report) == ["MOM505 note"] * ("-server-" in host) + ["MOM801 error"]
    output = run("check", ".", "--engine", "graph")[1]
    assert "hunter2" not in output
    assert objects[0]["data"]["destUri"][:30] not in output


@pytest.mark.parametrize(
    ("secrets", "expected"), [([secret("s", uri="amqps://hub.example")], []), ([], ["MOM816 note"])]
)
def test_federation(secrets, expected):
    report = checked(
        *secrets,
        topology("Federation", "a", uriSecret={"name": "s"}, maxHops=0),
        topology("Policy", "a", pattern="", definition={"federation-upstream": "x"}),
    )
    assert (codes(report), report.summary.links) == (expected, 1)


@pytest.mark.parametrize("kind", ["Exchange", "SuperStream"])
def test_an_exchange_is_direct_by_default(kind):
    binding = topology("Binding", "a", source="x", destination="q", routingKey="a.*")
    assert codes(checked(topology(kind, "a"), topology("Queue", "a", name="q"), binding)) == ["MOM806 warning"]


def test_a_malformed_object_does_not_hide_the_others():
    report = checked(*shovel("a", "b"), *shovel("b", "a"), topology("Queue", "a", arguments=["x"]))
    assert codes(report) == ["MOM801 error", "MOM813 error"]


def test_static_shovels_in_a_cluster():
    assert codes(checked(rabbitmq_cluster("a", rabbitmq={"advancedConfig": LOOPING}))) == ["MOM801 error"]


def test_definitions_from_a_config_map():
    pod = {
        "containers": [{"name": "rabbitmq", "volumeMounts": [{"name": "d", "mountPath": "/import"}]}],
        "volumes": [{"name": "d", "configMap": {"name": "d"}}],
    }
    cluster = rabbitmq_cluster(
        "a",
        override={"statefulSet": {"spec": {"template": {"spec": pod}}}},
        rabbitmq={"additionalConfig": "load_definitions = /import/d.json"},
    )
    data = {"d.json": document("v", **SCENARIOS["replay"].sections)}
    report = checked(cluster, {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "d"}, "data": data})
    assert (codes(report), report.summary.deployments) == (["MOM801 error"], 1)


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ({"spec": None}, []),
        ({"spec": {}}, []),
        ({"apiVersion": "rabbitmq.com.example.org/v1"}, []),
        ({}, ["MOM808 warning"]),
    ],
)
def test_scaffolds_are_ignored(change, expected):
    assert codes(checked(custom("RabbitmqCluster", "a"), custom("Shovel", "s", name="s") | change)) == expected


@pytest.mark.parametrize(
    ("secrets", "state"),
    [
        ([], "was not found"),
        ([secret("hub", uri="")], "is empty"),
        ([secret("hub", password="hunter2")], "is missing"),
        ([secret("hub", uri="hunter2")], "is encrypted or is not a URI"),
    ],
)
def test_an_unknown_uri_names_its_secret_key(secrets, state):
    policy = topology("Policy", "a", pattern="", definition={"federation-upstream": "x"})
    (finding,) = checked(*secrets, topology("Federation", "a", uriSecret={"name": "hub"}), policy).findings
    assert finding.message == f"the URI is unknown, because the key `uri` of the Secret `hub` {state}"
    assert "--var hub_uri=" in finding.help
    assert "No faults found" in run("check", ".", "--engine", "graph", "--var", "hub_uri=amqp://hub.example")[1]


@pytest.mark.parametrize("key", ["url", "URI", "uris"])
def test_a_secret_with_a_similar_key_creates_no_link(key):
    uris = secret("hub", **{key: "amqp://user:hunter2@hub.example"})
    report = checked(uris, topology("Federation", "a", uriSecret={"name": "hub"}))
    (finding,) = report.findings
    assert (finding.code, finding.help, report.summary.links) == ("MOM813", f"rename the key `{key}` to `uri`", 0)


def test_a_secret_with_the_longest_name_has_a_variable():
    policy = topology("Policy", "a", pattern="", definition={"federation-upstream": "x"})
    (finding,) = checked(topology("Federation", "a", uriSecret={"name": "h" * 253}), policy).findings
    variable = finding.help.partition("--var ")[2].partition("=")[0]
    assert "No faults found" in run("check", ".", "--engine", "graph", "--var", f"{variable}=amqp://hub.example")[1]
