"""Tests the links that every replica runs.

Sources: emqx#9601 (EMQX 5 receives copies), emqx#6897 (EMQX 4 sends copies), vernemq#1147 and vernemq#1688.
"""

import json

import pytest

from tests.support.repositories import check, codes, mosquitto, verdict, write

pytestmark = pytest.mark.slow
COPIES, CLASH = "MOM804 warning", "MOM809 error"
KUBERNETES = {"DOCKER_VERNEMQ_DISCOVERY_KUBERNETES": "1"}
DNS = {"EMQX_CLUSTER__DISCOVERY_STRATEGY": "dns", "EMQX_CLUSTER__DISCOVERY": "dns"}
FEED = 'bridges.mqtt.feed.server = "feed.example:1883"\nbridges.mqtt.feed.'
INGRESS = FEED + 'ingress { remote.topic = "%s", local.topic = "${topic}" }\n'
EGRESS = FEED + 'egress { local.topic = "a/#", remote.topic = "${topic}" }\n'
TO_EDGE = EGRESS.replace("feed.example", "edge").replace("a/#", "t/#")
FORWARDS = "".join(f"bridge.mqtt.up.{line}\n" for line in ("address = up.example", "start_type = auto", "forwards = a"))


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def faults(files):
    write(files)
    return [code for code in codes(check()) if not code.endswith("note")]


def manifest(kind, spec, version="apps/v1"):
    return f"---\napiVersion: {version}\nkind: {kind}\nmetadata: {{name: mq}}\nspec: {json.dumps(spec)}\n"


def workload(image, replicas, environment, path="/unused", config="", kind="StatefulSet"):
    key = path.rpartition("/")[2]
    container = {"name": "mq", "image": image, "env": [{"name": k, "value": v} for k, v in environment.items()]}
    container["volumeMounts"] = [{"name": "conf", "mountPath": path, "subPath": key}]
    pod = {"containers": [container], "volumes": [{"name": "conf", "configMap": {"name": "mq"}}]}
    data = f"apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: mq}}\ndata: {json.dumps({key: config})}\n"
    return {"mq.yaml": data + manifest(kind, {"replicas": replicas, "template": {"spec": pod}})}


def vernemq(line, client_id="auto"):
    settings = {"": "feed.example:1883", "__TOPIC__1": line, "__CLIENT_ID": client_id}
    variables = {f"DOCKER_VERNEMQ_VMQ_BRIDGE__TCP__FEED{key}": value for key, value in settings.items()}
    return {"DOCKER_VERNEMQ_PLUGINS__VMQ_BRIDGE": "on", **variables}


@pytest.mark.parametrize(
    ("replicas", "environment", "expected"),
    [
        (3, KUBERNETES | vernemq("a/* in"), [COPIES]),
        (3, KUBERNETES | vernemq("a/* out"), [COPIES]),
        (3, KUBERNETES | vernemq("a/* in", "site10"), [CLASH]),
        (3, KUBERNETES | vernemq("a/* out", "site"), [COPIES, CLASH]),
        (3, KUBERNETES | vernemq("$share/g/a/* in"), []),
        (1, KUBERNETES | vernemq("a/* in", "site"), []),
        (3, vernemq("a/* in"), []),
    ],
    ids=["in", "out", "in-with-one-id", "out-with-one-id", "shared", "single", "no-cluster"],
)
def test_vernemq(replicas, environment, expected):
    assert sorted(faults(workload("vernemq/vernemq:1.13.0", replicas, environment))) == expected


def test_another_node_gets_the_echo():
    assert "MOM801 error" in faults(workload("vernemq/vernemq", 2, KUBERNETES | vernemq("a/* both")))
    assert "MOM801 error" not in faults(workload("vernemq/vernemq", 1, KUBERNETES | vernemq("a/* both")))


def test_an_unknown_number_of_replicas_is_not_proved():
    assert faults(workload("vernemq/vernemq", "${COUNT}", KUBERNETES | vernemq("a/* in"))) == []
    assert verdict(check()).startswith("Incomplete")


@pytest.mark.parametrize(
    ("tag", "config", "expected"),
    [
        ("5.0.12", INGRESS % "a/#", [COPIES]),
        ("5.0.12", INGRESS % "$share/g/a/#", []),
        ("5.0.12", EGRESS, []),
        ("4.4.19", FORWARDS, [COPIES]),
    ],
    ids=["ingress", "shared", "egress", "forwards"],
)
def test_emqx(tag, config, expected):
    assert faults(workload(f"emqx/emqx:{tag}", 4, DNS, "/opt/emqx/etc/emqx.conf", config)) == expected


@pytest.mark.parametrize(
    ("templates", "copies"),
    [({}, []), ({"coreTemplate": {"spec": {"replicas": 2}}, "replicantTemplate": {"spec": {"replicas": 3}}}, [5])],
)
def test_emqx_operator(templates, copies):
    spec = {"image": "emqx:5.8.0", "config": {"data": INGRESS % "a/#"}, **templates}
    write({"mq.yaml": manifest("EMQX", spec, "apps.emqx.io/v2beta1")})
    assert [finding.data["copies"] for finding in check().findings] == copies


def static(seeds):
    return {"EMQX_CLUSTER__DISCOVERY_STRATEGY": "static", "EMQX_CLUSTER__STATIC__SEEDS": seeds}


@pytest.mark.parametrize(
    ("seeds", "edge", "own", "expected"),
    [
        ("[emqx@a,emqx@b]", "", "", "Nothing to prove"),
        ("[emqx@a,emqx@b]", mosquitto("a"), "", "Proved"),
        # The cluster closes this loop: edge, a, b, edge.
        ("[emqx@a,emqx@b]", mosquitto("a") + "connection back\naddress b\ntopic t/# in\n", "", "Incomplete"),
        ("[emqx@a,emqx@b]", mosquitto("b"), TO_EDGE, "Incomplete"),
        ("[emqx@a,emqx@far.example]", mosquitto("a"), "", "Incomplete"),
        ("[emqx@a,${MORE}]", mosquitto("a"), "", "Incomplete"),
    ],
    ids=["no-link", "one-target", "two-targets", "own-bridge", "external-node", "unknown-node"],
)
def test_static_seeds_matter_only_if_messages_may_cross_the_cluster(seeds, edge, own, expected):
    node = {"image": "emqx/emqx:5.0.12", "environment": static(seeds)}
    services = {"a": node | {"volumes": ["./a.conf:/opt/emqx/etc/emqx.conf"] if own else []}, "b": node}
    services["edge"] = {"image": "eclipse-mosquitto:2", "volumes": ["./edge.conf:/mosquitto/config/mosquitto.conf"]}
    write({"compose.yaml": f"services: {json.dumps(services, indent=1)}\n", "edge.conf": edge or mosquitto()})
    write({"a.conf": own} if own else {})
    assert verdict(check()).startswith(expected)


@pytest.mark.parametrize(("config", "expected"), [(EGRESS, []), (INGRESS % "a/#", [COPIES])])
def test_static_seeds_that_name_the_replicas_need_no_note(config, expected):
    files = workload("emqx/emqx:5.0.12", 2, static("[emqx@mq-0.mq,emqx@mq-1.mq]"), "/opt/emqx/etc/emqx.conf", config)
    write({"mq.yaml": files["mq.yaml"].replace('{"replicas"', '{"serviceName": "mq", "replicas"')})
    assert codes(check()) == expected


def test_static_seeds_in_a_file():
    cluster = 'cluster { discovery_strategy = static, static.seeds = ["emqx@a", "emqx@b"] }\n'
    assert faults({"emqx.conf": cluster + INGRESS % "a/#"}) == [COPIES]


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        ({"environment": vernemq("a/* in")}, {"environment": vernemq("a/* in")}, [COPIES]),
        ({"environment": vernemq("a/* in")}, {"environment": {}}, []),
        ({"environment": {}}, {"environment": vernemq("a/* in"), "deploy": {"replicas": 2}}, [COPIES]),
    ],
    ids=["both-nodes", "one-node", "replicas"],
)
def test_compose_cluster(first, second, expected):
    second = second | {"environment": second["environment"] | {"DOCKER_VERNEMQ_DISCOVERY_NODE": "seed"}}
    services = {"seed": first | {"image": "vernemq/vernemq"}, "node": second | {"image": "vernemq/vernemq"}}
    assert faults({"compose.yaml": f"services: {json.dumps(services, indent=1)}\n"}) == expected


@pytest.mark.parametrize(("count", "expected"), [(1, []), (2, [COPIES])])
def test_ecs(count, expected):
    variables = vernemq("a/* in") | {"DOCKER_VERNEMQ_DISCOVERY_NODE": "mq.local"}
    environment = [{"Name": name, "Value": value} for name, value in variables.items()]
    task = {"ContainerDefinitions": [{"Name": "mq", "Image": "vernemq/vernemq", "Environment": environment}]}
    resources = {
        "Task": {"Type": "AWS::ECS::TaskDefinition", "Properties": task},
        "Mq": {"Type": "AWS::ECS::Service", "Properties": {"TaskDefinition": {"Ref": "Task"}, "DesiredCount": count}},
    }
    assert faults({"stack.json": json.dumps({"Resources": resources}, indent=1)}) == expected


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ("mqtt: {urls: ['tcp://in.example:1883'], topics: [a]}", [COPIES]),
        ("mqtt: {urls: ['tcp://in.example:1883'], topics: [a], client_id: relay}", [CLASH]),
        ("mqtt: {urls: ['tcp://in.example:1883'], topics: [$share/g/a]}", []),
        ("nats: {urls: ['nats://in.example'], subject: a}", [COPIES]),
        ("nats: {urls: ['nats://in.example'], subject: a, queue: relays}", []),
        ("kafka: {addresses: ['in.example:9092'], topics: [a], consumer_group: relays}", []),
    ],
)
def test_pipeline(source, expected):
    config = f"input:\n  {source}\noutput:\n  nats: {{urls: ['nats://out.example'], subject: b}}\n"
    assert faults(workload("redpandadata/connect:4", 2, {}, "/connect.yaml", config, "Deployment")) == expected


@pytest.mark.parametrize(
    ("target", "most", "client_id", "expected"),
    [("mq", 4, "pumps", [CLASH]), ("mq", 4, "", []), ("mq", 1, "pumps", []), ("web", 4, "pumps", [])],
)
def test_an_autoscaler_adds_replicas(target, most, client_id, expected):
    """Source: mosquitto#2892."""
    config = "listener 1883\nconnection up\naddress up.example\ntopic a/# out 1\n"
    config += f"remote_clientid {client_id}\n" if client_id else ""
    files = workload("eclipse-mosquitto:2.0", 1, {}, "/mosquitto/config/mosquitto.conf", config, "Deployment")
    spec = {"scaleTargetRef": {"kind": "Deployment", "name": target}, "maxReplicas": most}
    assert faults(files | {"scale.yaml": manifest("HorizontalPodAutoscaler", spec, "autoscaling/v2")}) == expected
