"""Kubernetes objects: mounts, variables, Services and malformed input."""

import base64
import json
from pathlib import Path

import pytest

from momlint.readers.formats.kubernetes import WORKLOADS
from tests.readers.formats.kubernetes.manifests import (
    GAP,
    LOOP,
    broker,
    config_map,
    dump,
    links,
    marked,
    resource,
    service,
    workload,
)
from tests.support.repositories import check, codes, mosquitto, run, verdict, write

BACK = mosquitto("edge")


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def with_edge(*objects, address="hub"):
    write({"edge.yaml": dump(*broker("edge", address)), "hub.yaml": dump(*objects)})
    return check()


@pytest.mark.parametrize("kind", WORKLOADS)
@pytest.mark.slow
def test_every_workload_kind_is_located_in_its_config_map(kind):
    report = with_edge(config_map("hub", "edge"), workload("hub", kind), service("hub"))
    assert codes(report) == LOOP
    assert marked(report) == {("edge.yaml", "topic t/# out"), ("hub.yaml", "topic t/# out")}


@pytest.mark.parametrize(
    ("fields", "volume", "mount"),
    [
        ({"data": {"mosquitto.conf": encoded(BACK)}}, {"secret": {"secretName": "s"}}, None),
        (
            {"data": {"mosquitto.conf": ""}, "stringData": {"mosquitto.conf": BACK}},
            {"secret": {"secretName": "s"}},
            None,
        ),
        (
            {"stringData": {"x": BACK}},
            {"secret": {"secretName": "s", "items": [{"key": "x", "path": "mosquitto.conf"}]}},
            None,
        ),
        (
            {"stringData": {"x": BACK}},
            {"secret": {"secretName": "s"}},
            {"subPath": "x", "mountPath": "/mosquitto/config/mosquitto.conf"},
        ),
        (
            {"stringData": {"mosquitto.conf": BACK}},
            {"projected": {"sources": [{"secret": {"name": "s"}}, {"secret": {"name": "tls"}}]}},
            None,
        ),
    ],
)
@pytest.mark.slow
def test_volumes(fields, volume, mount):
    assert (
        codes(with_edge(resource("Secret", "s", **fields), workload("hub", volume=volume, mount=mount), service("hub")))
        == LOOP
    )


@pytest.mark.parametrize(
    "volume", [None, {"persistentVolumeClaim": {"claimName": "c"}}, {"hostPath": {"path": "/srv"}}]
)
def test_unknown_config_is_incomplete(volume):
    assert codes(with_edge(workload("hub", volume=volume), service("hub"))) == GAP


def test_config_that_the_broker_does_not_load_is_incomplete():
    store = resource("ConfigMap", "hub-config", data={"mosquitto.conf": mosquitto(), "bridge.conf": BACK})
    assert codes(with_edge(store, workload("hub"), service("hub"))) == GAP


@pytest.mark.parametrize("others", [[], [workload("hub", container={"image": "shop/x", "command": ["x"]})]])
def test_config_without_a_known_broker_is_read(others):
    assert codes(with_edge(config_map("hub", "edge"), service("hub"), *others)) == LOOP


@pytest.mark.parametrize(
    ("key", "text"),
    [
        (
            "vernemq.conf",
            "plugins.vmq_bridge = on\nvmq_bridge.tcp.b = far:1883\nvmq_bridge.tcp.b.topic.1 = t/* out 0\n",
        ),
        ("nats.conf", 'port: 4222\nleafnodes { remotes: [{url: "nats://far:7422"}] }\n'),
        ("nanomq.conf", 'bridges.mqtt.b {\nserver = "mqtt-tcp://far:1883"\nforwards = ["t/#"]\n}\n'),
        (
            "emqx.conf",
            'bridges.mqtt.b {\nserver = "far:1883"\negress { local.topic = "t/#", remote.topic = "${topic}" }\n}\n',
        ),
        ("mm2.properties", "clusters=a,b\na.bootstrap.servers=a:9092\nb.bootstrap.servers=b:9092\na->b.enabled=true\n"),
        (
            "broker.properties",
            "AMQPConnections.dr.uri=tcp://far:5672\nAMQPConnections.dr.connectionElements.m.type=MIRROR\n",
        ),
        (
            "definitions.json",
            json.dumps(
                {
                    "vhosts": [{"name": "/"}],
                    "exchanges": [],
                    "parameters": [
                        {
                            "vhost": "/",
                            "component": "shovel",
                            "name": "s",
                            "value": {
                                "src-uri": "amqp://",
                                "src-exchange": "amq.topic",
                                "src-exchange-key": "#",
                                "dest-uri": "amqp://far",
                                "dest-exchange": "amq.topic",
                            },
                        }
                    ],
                }
            ),
        ),
    ],
    ids=lambda value: value[:12],
)
@pytest.mark.slow
def test_unmounted_config_equals_the_plain_file(key, text):
    write({f"plain/{key}": text, "k8s/map.yaml": dump(resource("ConfigMap", "near", data={key: text}))})
    plain, embedded = check("plain"), check("k8s")
    assert embedded.summary.links == plain.summary.links > 0
    assert codes(embedded) == codes(plain)


@pytest.mark.parametrize(
    ("address", "objects", "expected"),
    [
        ("hub:80", [service("hub", ports=[{"port": 80, "targetPort": 1883}])], LOOP),
        ("hub:80", [service("hub", ports=[{"port": 80, "targetPort": "mqtt"}])], LOOP),
        ("hub:1883", [service("hub", ports=[{"port": 80, "targetPort": 1883}])], [*LOOP, "MOM808 error"]),
        ("hub:1883", [service("hub", ports=[{"port": 1883, "targetPort": 80}])], [*LOOP, "MOM808 error"]),
        ("hub:1883", [service("hub", clusterIP="None", ports=[{"port": 80}])], LOOP),
        ("hub.default.svc.cluster.local.", [service("hub")], LOOP),
        ("hub.other.svc", [service("hub")], ["MOM815 warning"]),
        ("192.0.2.7", [service("hub", loadBalancerIP="192.0.2.7")], LOOP),
        (
            "up",
            [service("hub"), resource("Service", "up", spec={"externalName": "hub.default.svc.cluster.local"})],
            LOOP,
        ),
        ("hub", [resource("Service", "hub", spec={"externalName": "iot.provider.example"})], []),
        ("proxy", [service("proxy")], ["MOM815 note"]),
        (
            "x.apps.example:443",
            [service("hub"), resource("Route", "r", spec={"host": "x.apps.example", "to": {"name": "hub"}})],
            LOOP,
        ),
    ],
)
def test_services(address, objects, expected):
    hub = workload("hub", container={"ports": [{"name": "mqtt", "containerPort": 1883}]})
    assert codes(with_edge(config_map("hub", "edge"), hub, *objects, address=address)) == expected


@pytest.mark.parametrize(
    ("folder", "expected"), [("", ["MOM801 error", "MOM808 error"]), ("other/", ["MOM815 warning"])]
)
def test_short_names_stay_in_their_namespace(folder, expected):
    """In one project, the name evidently means the other broker. The broken link still counts for the loop."""
    write(
        {
            "a.yaml": dump(*broker("edge", "hub"), namespace="a"),
            f"{folder}b.yaml": dump(*broker("hub", "edge.a"), namespace="b"),
        }
    )
    assert codes(check()) == expected


def test_same_name_in_two_namespaces():
    write(
        {
            f"{namespace}.yaml": dump(*broker("mqtt", f"mqtt.{other}.svc"), namespace=namespace)
            for namespace, other in ("ab", "ba")
        }
    )
    assert links() == [["mqtt.a>mqtt.b", "mqtt.b>mqtt.a"]]


@pytest.mark.slow
def test_stateful_set_pods_select_their_own_config():
    store = resource(
        "ConfigMap", "mq-config", data={f"mq-{n}.conf": mosquitto(f"mq-{(n + 1) % 3}.peers") for n in range(3)}
    )
    container = {
        "envFrom": [{"prefix": "CONFIG_", "configMapRef": {"name": "env"}}],
        "env": [
            {"name": "POD", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
            {"name": "FILE", "value": "$(CONFIG_DIR)/$(POD).conf"},
        ],
        "command": ["mosquitto", "-c", "$(FILE)"],
    }
    pods = workload("mq", "StatefulSet", container=container, replicas=3, serviceName="peers")
    write(
        {
            "mq.yaml": dump(store, pods),
            "env/env.yaml": dump(resource("ConfigMap", "env", data={"DIR": "/mosquitto/config"})),
        }
    )
    assert links() == [["mq-0>mq-1", "mq-1>mq-2", "mq-2>mq-0"]]
    assert codes(check()) == LOOP


@pytest.mark.parametrize(
    ("replicas", "more", "expected"),
    [(0, "", []), (2, "", []), (2, "clientid x\n", ["MOM809"]), (10**8, "", ["MOM816"])],
)
@pytest.mark.slow
def test_replicas(replicas, more, expected):
    write({"all.yaml": dump(config_map("edge", "hub", more=more), workload("edge", replicas=replicas), *broker("hub"))})
    assert [finding.code for finding in check().findings] == expected


def test_sidecars_share_localhost():
    pod = workload("a", "Pod")
    pod["spec"]["volumes"].append({"name": "b", "configMap": {"name": "b-config"}})
    mounts = [{"name": "b", "mountPath": "/mosquitto/config"}]
    pod["spec"]["initContainers"] = [
        {"name": "b", "image": "eclipse-mosquitto", "restartPolicy": "Always", "volumeMounts": mounts}
    ]
    write({"pod.yaml": dump(pod, config_map("a", "localhost:1884"), config_map("b", "localhost", port=1884))})
    assert links() == [["a-b>a", "a>a-b"]]


def test_init_container_fills_a_shared_volume():
    volumes = [{"name": "config", "emptyDir": {}}, {"name": "in", "configMap": {"name": "hub-config"}}]
    init = {
        "name": "init",
        "image": "busybox",
        "command": ["sh", "-c", "envsubst < /in/mosquitto.conf > /out/mosquitto.conf"],
        "env": [{"name": "PEER", "value": "edge"}],
        "volumeMounts": [{"name": "in", "mountPath": "/in"}, {"name": "config", "mountPath": "/out"}],
    }
    hub = workload("hub", pod={"volumes": volumes, "initContainers": [init]})
    assert codes(with_edge(config_map("hub", "${PEER}"), hub, service("hub"))) == LOOP


def test_json_list():
    write(
        {
            "all.json": json.dumps(
                {"apiVersion": "v1", "kind": "List", "items": broker("a", "b") + broker("b", "a")}, indent="\t"
            )
        }
    )
    report = check()
    assert codes(report) == LOOP
    assert marked(report) == {("all.json", 'topic t/# out\\nallow_anonymous true\\n"')}


def test_openshift_template():
    parameters = [{"name": "NAME", "value": "hub"}, {"name": "PEER", "required": True}]
    assert (
        codes(with_edge(resource("Template", "t", parameters=parameters, objects=broker("${NAME}", "${PEER}")))) == GAP
    )
    assert marked(check(variables={"PEER": "edge"})) == {("edge.yaml", "topic t/# out"), ("hub.yaml", "topic t/# out")}


ALIASES = "a0: &a0 [x, x]\n" + "".join(f"a{n + 1}: &a{n + 1} [*a{n}, *a{n}]\n" for n in range(40))
DOUBLING = [{"name": "A", "value": "$(A)$(A)"}] * 12 + [{"name": "B", "value": "$(A)" * 200}]


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        (dump(workload("c")) + " x: [", "not valid YAML"),
        (dump(workload("c", pod={"volumes": ["x"]})), "must be a list of mappings"),
        (dump(workload("c")) + ALIASES, "expands to more than"),
        (dump(workload("c")) + "x: " + "[" * 100, "nested more than"),
        (dump(workload("c", container={"env": DOUBLING})), "expands to more than"),
    ],
    ids=["syntax", "type", "aliases", "depth", "variables"],
)
def test_malformed_object_does_not_hide_the_others(text, reason):
    write({"all.yaml": dump(*broker("a", "b"), *broker("b", "a")) + "---\n" + text})
    report = check()
    assert codes(report) == LOOP + GAP
    assert reason in report.findings[-1].message


def test_unrelated_objects_have_no_findings():
    client = workload(
        "shop", container={"image": "shop", "volumeMounts": [], "env": [{"name": "HOST", "value": "rabbitmq"}]}
    )
    write({"shop.yaml": dump(client) + "x: {{ y }}\n"})
    assert verdict(with_edge(*broker("hub"))).startswith("Proved")


@pytest.mark.slow
def test_suppression_hook_and_fix():
    with_edge(*broker("hub", "edge")[:2])
    write({"net/service.yaml": dump(service("hub"))})
    assert run("check", "--engine", "graph", "--changed", "net/service.yaml")[0] == 1
    before = Path("hub.yaml").read_text()
    run("fix", ".")
    assert Path("hub.yaml").read_text() == before
    write({"hub.yaml": before.replace("    topic", "    # momlint: ignore[MOM801]\n    topic")})
    assert codes(check()) == []


@pytest.mark.parametrize("form", ["text", "json", "sarif"])
@pytest.mark.slow
def test_secrets_are_masked(form):
    config = mosquitto("edge", more="remote_password hunter2x\ntopic x hunter2x\n")
    secret = resource(
        "Secret", "s", data={"a": encoded("hunter2x"), "mosquitto.conf": encoded(config)}, stringData={"b": "hunter2x"}
    )
    hub = workload(
        "hub", volume={"secret": {"secretName": "s"}}, container={"env": [{"name": "PASSWORD", "value": "hunter2x"}]}
    )
    report = with_edge(secret, hub, service("hub"))
    output = run("check", ".", "--engine", "graph", "--format", form)[1]
    assert "MOM813" in output
    for text in ("hunter2x", encoded("hunter2x"), encoded(config)[8:24]):
        assert text not in output + "".join(report.sources["hub.yaml"])


def test_config_map_that_a_script_creates():
    write({"deploy.sh": "kubectl create configmap hub-config \\\n --from-file=mosquitto.conf=x.conf\n", "x.conf": BACK})
    assert marked(with_edge(workload("hub"), service("hub"))) == {
        ("edge.yaml", "topic t/# out"),
        ("x.conf", "topic t/# out"),
    }


def test_addresses_that_resemble_other_clusters_are_incomplete():
    for site, peer in (("north", "south"), ("south", "north")):
        write({f"{site}/all.yaml": dump(*broker("mosquitto", f"mqtt.{peer}.corp.example"))})
    assert set(codes(check())) == {"MOM815 warning"}


@pytest.mark.parametrize(("has_links", "expected"), [(True, LOOP), (False, GAP)])
@pytest.mark.slow
def test_service_variables(has_links, expected):
    config = mosquitto("$EDGE_SERVICE_HOST:$EDGE_SERVICE_PORT")
    container = {"command": ["sh", "-c", f'echo "{config}" > /m.conf; mosquitto -c /m.conf'], "volumeMounts": []}
    hub = workload("hub", container=container, pod={"enableServiceLinks": has_links})
    assert codes(with_edge(hub, service("hub"))) == expected


@pytest.mark.parametrize(("port", "expected"), [(5672, GAP), (8080, [])])
def test_image_whose_tag_names_a_broker(port, expected):
    container = {"image": "corp/suite:v3-rabbitmq", "ports": [{"containerPort": port}], "volumeMounts": []}
    assert codes(with_edge(workload("other", container=container))) == expected


def test_script_starts_a_broker_in_another_image():
    container = {"image": "alpine", "command": ["sh", "-c", "sleep 1; mosquitto -c /mosquitto/config/mosquitto.conf"]}
    report = with_edge(config_map("hub", "edge"), workload("hub", container=container), service("hub"))
    assert (codes(report), report.summary.brokers) == (LOOP, 2)


SHOVEL = json.dumps(
    {
        "src-uri": "amqp://",
        "src-exchange": "amq.topic",
        "src-exchange-key": "#",
        "dest-uri": "amqp://mq",
        "dest-exchange": "amq.topic",
    }
)
CALL = f"curl -X PUT http://mq:15672/api/parameters/shovel/%2f/s -d '{{\"value\": {SHOVEL}}}'\n"


@pytest.mark.parametrize(
    ("command", "hook", "expected"),
    [(["sh", "/job/run.sh"], [], LOOP), (["python", "/job/run.sh"], [], GAP), (["true"], ["sh", "/job/run.sh"], LOOP)],
)
@pytest.mark.slow
def test_jobs_and_hooks(command, hook, expected):
    container = {"image": "tools", "command": command, "lifecycle": {"postStart": {"exec": {"command": hook}}}}
    job = workload("job", "Job", mount={"mountPath": "/job"}, container=container)
    plugins = {"name": "RABBITMQ_ENABLED_PLUGINS", "value": "rabbitmq_management,rabbitmq_shovel"}
    rabbit = workload("mq", container={"image": "rabbitmq:4", "env": [plugins], "volumeMounts": []})
    write(
        {
            "mq.yaml": dump(rabbit, service("mq", clusterIP="None")),
            "jobs/job.yaml": dump(job, resource("ConfigMap", "job-config", data={"run.sh": CALL})),
        }
    )
    assert codes(check()) == expected


def test_files_that_are_built_into_images_stay_linked():
    for name, peer in (("north", "south"), ("south", "north")):
        pods = workload(name, container={"image": "shop/site-mosquitto", "volumeMounts": []})
        write({f"{name}/mosquitto.conf": mosquitto(peer), f"k8s/{name}.yaml": dump(pods, service(name))})
    assert "MOM801 error" in codes(check())


def test_a_link_outside_the_root_does_not_split_the_others():
    write({"outside.yaml": dump(service("x"))})
    write({f"in/{n}.yaml": dump(manifest) for n, manifest in enumerate(broker("a", "b") + broker("b", "a"))})
    Path("in/link.yaml").symlink_to("../outside.yaml")
    assert "MOM801 error" in codes(check("in"))
