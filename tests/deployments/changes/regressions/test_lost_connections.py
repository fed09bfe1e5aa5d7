"""Tests the clients and links whose broker a change removes or switches off."""

import pytest
import yaml

from tests.deployments.changes.regressions.deployments import (
    AMQP_URL,
    PRODUCTS,
    application,
    broker,
    chart,
    check_edit,
    faults,
    manifests,
    service,
    workload,
)
from tests.support.evidence import compose, kafka
from tests.support.repositories import mosquitto, run, verdict

pytestmark = pytest.mark.usefixtures("repository")

ERROR = ["MOM808 error"]
SHOP = {"compose.yaml": compose(bus=broker(), orders=application())}
INFRASTRUCTURE = compose(post=broker(container_name="bus"))
EXTERNAL = {"AMQP_URL": "amqp://app:fern-moss-71@mq.example.com:5672"}


def notes(report):
    return [finding.data["client"] for finding in report.findings if finding.reason == "client-no-longer-checked"]


@pytest.mark.parametrize("product", PRODUCTS)
def test_removing_a_compose_broker_fails(product):
    orders = application(PRODUCTS[product][3])
    before = {"compose.yaml": compose(bus=broker(product), orders=orders)}
    assert faults(check_edit(before, {"compose.yaml": compose(orders=orders)})) == ERROR


@pytest.mark.slow
@pytest.mark.parametrize("product", PRODUCTS)
def test_deleting_the_manifest_of_a_broker_fails(product):
    assert faults(check_edit(manifests(product), {"k8s/bus.yaml": None})) == ERROR


def test_one_finding_cites_the_clients_and_the_old_broker():
    clients = {"billing": application(), "orders": application()}
    report = check_edit({"compose.yaml": compose(bus=broker(), **clients)}, {"compose.yaml": compose(**clients)})
    (finding,) = report.findings
    assert finding.span.start.line == 5
    assert [place.span.start.line for place in finding.related] == [2, 9]
    assert "2 services (`billing` and `orders`)" in finding.help
    for output in ("text", "json", "sarif"):
        exit_code, text = run("check", "--base", "HEAD", "--format", output)
        assert exit_code == 1
        assert "fern-moss-71" not in text


@pytest.mark.slow
@pytest.mark.parametrize(
    ("services", "expected", "noted"),
    [
        ({"orders": application(EXTERNAL)}, [], ["orders"]),
        ({"orders": application({"LOG_LEVEL": "info"})}, [], ["orders"]),
        ({"bus": broker(), "orders": application(EXTERNAL)}, [], ["orders"]),
        ({"bus": broker()}, [], []),
        ({"web": {"image": "nginx"}}, [], []),
        ({"post": broker(), "orders": application({"AMQP_URL": AMQP_URL.replace("bus", "post")})}, [], []),
        ({"bus": {"image": "acme/gateway:1"}, "orders": application()}, [], ["orders"]),
        ({"orders": application(extra_hosts=["bus:10.0.0.7"])}, [], ["orders"]),
        ({"orders": application(image="acme/orders:2")}, ["MOM808 warning"], []),
        ({"orders": application({"AMQP_URL": AMQP_URL, "USE_QUEUE": "false"})}, ["MOM808 warning"], []),
        ({"orders": application(), "web": {"image": "nginx"}}, ERROR, []),
    ],
)
def test_other_edits_of_a_compose_project(services, expected, noted):
    report = check_edit(SHOP, {"compose.yaml": compose(**services)})
    assert (faults(report), notes(report)) == (expected, noted)
    assert ("No longer checked: 1 service" in verdict(report)) == bool(noted)


@pytest.mark.slow
def test_a_client_loses_one_of_its_two_brokers():
    orders = application({"AMQP_URL": AMQP_URL, "NATS_URL": "nats://events:4222"})
    before = {"compose.yaml": compose(bus=broker(), events=broker("nats"), orders=orders)}
    (finding,) = check_edit(before, {"compose.yaml": compose(bus=broker(), orders=orders)}).findings
    assert (finding.severity, finding.data["broker"]) == ("error", "events")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        (SHOP["compose.yaml"], SHOP["compose.yaml"], ERROR),
        (INFRASTRUCTURE, INFRASTRUCTURE, ["MOM808 warning"]),
        (compose(web={"image": "nginx"}), compose(bus=broker()), []),
    ],
    ids=["alternative", "had-a-copy", "moved"],
)
def test_another_compose_file_has_the_broker(before, after, expected):
    files = {"compose.shop.yaml": SHOP["compose.yaml"], "compose.other.yaml": before}
    report = check_edit(files, {"compose.shop.yaml": compose(orders=application()), "compose.other.yaml": after})
    assert (faults(report), notes(report)) == (expected, [])


@pytest.mark.slow
def test_a_client_that_had_a_fault_loses_no_proof():
    orders = application({"AMQP_URL": AMQP_URL.replace("5672", "5699")})
    before = {"compose.yaml": compose(bus=broker(), orders=orders)}
    assert faults(check_edit(before, {"compose.yaml": compose(orders=orders)})) == []


@pytest.mark.slow
def test_a_profile_that_is_no_longer_active_switches_the_broker_off():
    before = {"compose.yaml": compose(bus=broker(profiles=["mq"]), orders=application())}
    assert faults(check_edit(before | {".env": "COMPOSE_PROFILES=mq\n"}, {".env": "COMPOSE_PROFILES=\n"})) == ERROR


@pytest.mark.slow
def test_an_address_from_a_sample_is_a_guess():
    orders = application({"AMQP_URL": "amqp://app:fern-moss-71@${MQ_HOST}:5672"})
    before = {"compose.yaml": compose(bus=broker(), orders=orders), ".env.example": "MQ_HOST=bus\n"}
    assert faults(check_edit(before, {"compose.yaml": compose(orders=orders)})) == ["MOM808 warning"]


@pytest.mark.slow
def test_a_comment_accepts_the_loss():
    accepted = compose(orders=application()).replace(":5672", ":5672  # momlint: ignore[MOM808]")
    assert check_edit(SHOP, {"compose.yaml": accepted}).findings == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (service("bus"), ERROR),
        (workload("bus", broker(), replicas=0) + service("bus"), ERROR),
        (service("bus", type="ExternalName", externalName="mq.example.com"), []),
        (workload("bus", {"image": "acme/gateway:1", "environment": {}}) + service("bus"), []),
        ("apiVersion: rabbitmq.com/v1beta1\nkind: RabbitmqCluster\nmetadata: {name: bus}\n", []),
    ],
    ids=["only-service", "no-replicas", "external-name", "unknown-image", "operator"],
)
def test_what_takes_the_place_of_a_workload(text, expected):
    report = check_edit(manifests(), {"k8s/bus.yaml": text})
    assert [fault for fault in faults(report) if "error" in fault] == expected


@pytest.mark.slow
def test_a_broker_that_moves_out_of_the_checked_folder_is_not_lost():
    files = manifests()
    report = check_edit(files, {"k8s/bus.yaml": None, "infra/bus.yaml": files["k8s/bus.yaml"]}, paths="k8s")
    assert (faults(report), notes(report)) == ([], ["orders"])


@pytest.mark.slow
def test_an_overlay_that_drops_its_broker_fails():
    files = {name.replace("k8s", "k8s/prod"): text for name, text in manifests().items()}
    before = files | {"k8s/prod/kustomization.yaml": "resources: [bus.yaml, orders.yaml]\n"}
    edits = {"k8s/prod/kustomization.yaml": "resources: [orders.yaml]\n"}
    assert faults(check_edit(before, edits)) == ERROR


@pytest.mark.slow
@pytest.mark.parametrize(
    ("other_files", "expected"),
    [({}, ERROR), ({"deploy.sh": "kubectl apply -k k8s/bus\nkubectl apply -k k8s/prod\n"}, [])],
    ids=["dropped", "applied-separately"],
)
def test_an_overlay_drops_the_base_of_its_broker(other_files, expected):
    bus, orders = manifests().values()
    before = {
        "k8s/bus/bus.yaml": bus,
        "k8s/bus/kustomization.yaml": "resources: [bus.yaml]\n",
        "k8s/prod/orders.yaml": orders,
        "k8s/prod/kustomization.yaml": "resources: [../bus, orders.yaml]\n",
    }
    edits = {"k8s/prod/kustomization.yaml": "resources: [orders.yaml]\n"} | other_files
    assert faults(check_edit(before, edits)) == expected


@pytest.mark.slow
@pytest.mark.parametrize(("host", "expected"), [("bus", ERROR), ("mq.example.com", [])])
def test_a_chart_switches_its_broker_off(host, expected):
    edits = {"shop/values.yaml": f"bus:\n  enabled: false\nhost: {host}\n"}
    assert faults(check_edit(chart(), edits, render=True)) == expected


@pytest.mark.slow
@pytest.mark.parametrize(("address", "expected"), [("hub:1883", ERROR), ("mq.example.com:1883", [])])
def test_removing_the_far_end_of_a_bridge_fails(address, expected):
    edge, hub = (
        {"image": "eclipse-mosquitto:2.0", "volumes": [f"./{name}.conf:/mosquitto/config/mosquitto.conf"]}
        for name in ("edge", "hub")
    )
    before = {"compose.yaml": compose(edge=edge, hub=hub), "edge.conf": mosquitto("hub:1883"), "hub.conf": mosquitto()}
    edits = {"compose.yaml": compose(edge=edge), "edge.conf": mosquitto(address), "hub.conf": None}
    assert faults(check_edit(before, edits)) == expected


def nats_server(name):
    return {"image": "nats:2.11", "command": ["-c", "/etc/nats/n.conf"], "volumes": [f"./{name}.conf:/etc/nats/n.conf"]}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("hub", "edge", "expected"),
    [
        ("leafnodes {port: 7422}", 'leafnodes {remotes: [{url: "nats://hub:7422"}]}', ERROR),
        ("cluster {name: c, port: 6222}", 'cluster {name: c, port: 6222, routes: ["nats://hub:6222"]}', []),
    ],
    ids=["leaf", "cluster"],
)
def test_a_removed_server_leaves_its_configuration_behind(hub, edge, expected):
    before = {"compose.yaml": compose(edge=nats_server("edge"), hub=nats_server("hub"))}
    before |= {"hub.conf": f"port: 4222\n{hub}\n", "edge.conf": f"port: 4222\n{edge}\n"}
    assert faults(check_edit(before, {"compose.yaml": compose(edge=nats_server("edge"))})) == expected


@pytest.mark.slow
def test_a_patch_deletes_the_broker_of_one_overlay():
    before = {name.replace("k8s", "k8s/base"): text for name, text in manifests().items()}
    before["k8s/base/kustomization.yaml"] = "resources: [bus.yaml, orders.yaml]\n"
    before |= {f"k8s/{name}/kustomization.yaml": "resources: [../base]\n" for name in ("dev", "prod")}
    edits = {
        "k8s/prod/kustomization.yaml": "resources: [../base]\npatches: [{path: delete.yaml}]\n",
        "k8s/prod/delete.yaml": "$patch: delete\napiVersion: apps/v1\nkind: Deployment\nmetadata: {name: bus}\n",
    }
    assert faults(check_edit(before, edits)) == ERROR


@pytest.mark.slow
def test_removing_the_target_of_a_mirror_fails():
    topics = ("offset-syncs.topic.", "checkpoints.topic.", "heartbeats.topic.", "")
    topics += ("offset.storage.", "status.storage.", "config.storage.")
    settings = "clusters=a,b\na.bootstrap.servers=bus:9092\nb.bootstrap.servers=far:9092\na->b.enabled=true\n"
    settings += "".join(f"{topic}replication.factor=1\n" for topic in topics)
    far = kafka(
        CLUSTER_ID="r1Sh-9_ISia_zwGINzRvyQ",
        KAFKA_CONTROLLER_QUORUM_VOTERS="1@far:9093",
        KAFKA_ADVERTISED_LISTENERS="PLAINTEXT://far:9092",
    )
    mirror = {
        "image": "apache/kafka:3.9.0",
        "command": "/opt/kafka/bin/connect-mirror-maker.sh /mm2.properties",
        "volumes": ["./mm2.properties:/mm2.properties"],
    }
    before = {"compose.yaml": compose(bus=kafka(), far=far, mirror=mirror), "mm2.properties": settings}
    assert faults(check_edit(before, {"compose.yaml": compose(bus=kafka(), mirror=mirror)})) == ERROR


SETTINGS = "transport: rabbitmq\nrabbitmq:\n  url: amqp://bus:5672\n"
SWITCHED = SETTINGS.replace("transport: rabbitmq", "transport: inline")
KIOSK = {"image": "acme/kiosk:2", "volumes": ["./kiosk.yaml:/etc/kiosk/config.yaml"]}


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("kiosk", "edits", "expected"),
    [
        (KIOSK, {"kiosk.yaml": SWITCHED}, ["MOM808 warning"]),
        (application(volumes=["./etc:/etc/kiosk"]), {"etc/mode.txt": "inline\n"}, ["MOM808 warning"]),
        (KIOSK, {"etc/mode.txt": "inline\n"}, ERROR),
        (application(volumes=[".:/app"]), {"README.md": "No broker.\n"}, ERROR),
    ],
    ids=["file", "folder", "not-mounted", "documentation"],
)
def test_a_mounted_file_may_switch_the_transport(kiosk, edits, expected):
    before = {"compose.yaml": compose(bus=broker(), kiosk=kiosk), "kiosk.yaml": SETTINGS, "etc/mode.txt": "amqp\n"}
    assert faults(check_edit(before, {"compose.yaml": compose(kiosk=kiosk), **edits})) == expected


@pytest.mark.parametrize(("settings", "expected"), [(SWITCHED, ["MOM808 warning"]), (SETTINGS, ERROR)])
def test_a_config_map_may_switch_the_transport(settings, expected):
    def config_map(text):
        content = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "kiosk"}}
        return yaml.safe_dump(content | {"data": {"config.yaml": text}})

    container = {"name": "kiosk", "image": "acme/kiosk:2", "volumeMounts": [{"name": "etc", "mountPath": "/etc/kiosk"}]}
    spec = {"containers": [container], "volumes": [{"name": "etc", "configMap": {"name": "kiosk"}}]}
    pod = yaml.safe_dump({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "kiosk"}, "spec": spec})
    before = {"k8s/bus.yaml": manifests()["k8s/bus.yaml"], "k8s/kiosk.yaml": pod, "k8s/map.yaml": config_map(SETTINGS)}
    assert faults(check_edit(before, {"k8s/bus.yaml": None, "k8s/map.yaml": config_map(settings)})) == expected
