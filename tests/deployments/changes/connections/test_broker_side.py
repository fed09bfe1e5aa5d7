"""Tests the edits of a broker. The expected findings are model-labelled."""

import pytest

from tests.deployments.changes.connections.deployments import DOCKERFILE, compose, outcome, service, workload
from tests.support.renderers import require_renderers

pytestmark = pytest.mark.slow

C, SETTINGS = "compose.yaml", "shop/etc/intake.yml"
RABBIT = {
    "image": "rabbitmq:4.1",
    "environment": {"RABBITMQ_DEFAULT_USER": "shop", "RABBITMQ_DEFAULT_PASS": "walrus41"},
}
SHOP = {
    C: compose(post=RABBIT, shop={"build": "shop"}),
    "shop/Dockerfile": DOCKERFILE,
    SETTINGS: "jobs:\n  from: amqp://shop:walrus41@post:5672\n",
}
RENAME = C, "  post:", "  mail:"
PASSWORD = C, "walrus41", "heron77"
IN_CODE = {SETTINGS: "", "shop/main.py": 'connect("amqp://shop:walrus41@post:5672")\n'}
SPRING = {
    C: compose(post=RABBIT, shop={"build": "shop", "environment": {"JOBS_HOST": "post"}}),
    SETTINGS: "jobs:\n  host: localhost\n  username: shop\n  password: walrus41\n",
}


@pytest.mark.parametrize(
    ("files", "edits", "expected"),
    [
        ({}, [RENAME], f"error {C}"),
        ({}, [RENAME, (SETTINGS, "post", "mail")], ""),
        ({}, [(C, "  post:", "  mail:\n    container_name: post")], ""),
        ({}, [RENAME, (C, "rabbitmq:4.1", "nats:2.10")], ""),
        ({}, [RENAME, (C, "build: shop", "build: shop\n    links: ['mail:post']")], ""),
        ({}, [PASSWORD, (C, "USER: shop", "USER: till")], f"error {C}"),
        ({}, [(C, "USER: shop", "USER: till"), (SETTINGS, "shop", "till")], ""),
        (IN_CODE, [RENAME], f"warning {C}"),
        (
            {SETTINGS: "# amqp://post\n", "shop/tests/a.yml": "a: amqp://post\n", "README.md": "amqp://post"},
            [RENAME],
            "",
        ),
        ({SETTINGS: "", ".gitlab-ci.yml": "variables:\n  AMQP: amqp://post\n"}, [RENAME], ""),
        ({SETTINGS: "broker: post\nimage: post:4222\n"}, [RENAME], ""),
        ({SETTINGS: "", "shop/etc/prod.yml": SHOP[SETTINGS]}, [RENAME], f"warning {C}"),
        ({"k8s/post.yaml": workload("post", "rabbitmq:4.1") + service("post", "post", 5672)}, [RENAME], ""),
        ({C: SHOP[C].replace("rabbitmq:4.1", "acme/bus:1")}, [RENAME], f"error {C}"),
        ({C: SHOP[C].replace("rabbitmq:4.1", "acme/db:1"), SETTINGS: "host: post\n"}, [RENAME], ""),
        ({SETTINGS: "jobs:\n  from: ${JOBS:amqp://post}\n"}, [RENAME], f"error {C}"),
        (
            {SETTINGS: "jobs:\n  from: ${JOBS:amqp://post}\n"},
            [RENAME, (C, "build: shop", "build: shop\n    environment: {JOBS: 'amqp://shop:walrus41@mail'}")],
            "",
        ),
        ({}, [(C, "  post:", "  post:\n    deploy: {replicas: 0}")], f"error {C}"),
        ({SETTINGS: ""}, [(C, "  post:", "  post:\n    deploy: {replicas: 0}")], f"warning {C}"),
        ({}, [PASSWORD], f"error {C}"),
        ({}, [PASSWORD, (SETTINGS, "walrus41", "heron77")], ""),
        (IN_CODE, [PASSWORD], f"warning {C}"),
        ({SETTINGS: ""}, [PASSWORD], f"warning {C}"),
        (SPRING, [PASSWORD], f"error {C}"),
        (SPRING, [PASSWORD, (C, "JOBS_HOST: post", "JOBS_HOST: post\n      JOBS_PASSWORD: heron77")], ""),
        (
            {C: compose(post=RABBIT, shop={"image": "shop", "environment": {"AMQP_PASS": "walrus41"}}), SETTINGS: ""},
            [(C, "DEFAULT_PASS: walrus41", "DEFAULT_PASS: heron77")],
            f"error {C}",
        ),
        ({}, [(C, "  post:", "  mail:  # momlint: ignore[MOM854]")], ""),
        ({C: SHOP[C].replace("  post:", "  post:  # momlint: ignore[MOM854]")}, [RENAME], f"error {C}"),
    ],
)
@pytest.mark.sample(14)
def test_a_name_or_a_password_in_compose(files, edits, expected):
    assert outcome(SHOP | files, *edits) == expected


CONF = "hive.conf"
HIVE = {
    C: compose(hive={"image": "eclipse-mosquitto:2.0.20", "volumes": [f"./{CONF}:/mosquitto/config/mosquitto.conf"]}),
    CONF: "allow_anonymous true\nlistener 1883\n",
    SETTINGS: "feed: tcp://hive:1883\n",
}


@pytest.mark.parametrize(
    ("edits", "expected"),
    [
        ([(CONF, "1883", "1883 127.0.0.1")], f"error {CONF}"),
        ([(CONF, "listener 1883\n", "")], f"error {CONF}"),
        ([(CONF, "1883", "1883\nlistener 1890 127.0.0.1")], ""),
        ([(CONF, "1883", "1883 127.0.0.1\nlistener 1890"), (SETTINGS, "1883", "1890")], ""),
        ([(CONF, "1883", "1890")], f"warning {CONF}"),
        ([(CONF, "1883", "1890"), (SETTINGS, "1883", "1890")], ""),
        ([(CONF, "true", "false")], f"warning {CONF}"),
        ([(CONF, "true", "false"), (SETTINGS, "feed:", "user: shop\nfeed:")], ""),
    ],
)
def test_a_listener(edits, expected):
    assert outcome(HIVE, *edits) == expected


def kafka(advertised):
    variables = {
        "KAFKA_NODE_ID": "1",
        "KAFKA_PROCESS_ROLES": "broker,controller",
        "KAFKA_LISTENERS": "IN://:9092,OUT://:9094,CONTROLLER://:9093",
        "KAFKA_ADVERTISED_LISTENERS": advertised,
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "IN:PLAINTEXT,OUT:PLAINTEXT,CONTROLLER:PLAINTEXT",
        "KAFKA_INTER_BROKER_LISTENER_NAME": "IN",
        "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
        "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9093",
    }
    return {C: compose(log={"image": "apache/kafka:3.9.0", "environment": variables})}


@pytest.mark.parametrize(("other", "severity"), [("localhost", "error"), ("log", "warning")])
def test_a_broker_advertises_loopback(other, severity):
    files = kafka(f"IN://log:9092,OUT://{other}:9094")
    assert outcome(files, (C, "IN://log", "IN://localhost")) == f"{severity} {C}"


def test_a_broker_that_advertises_loopback_on_the_network_of_the_host_only_warns():
    edits = (C, "IN://log", "IN://localhost"), (C, "    image:", "    network_mode: host\n    image:")
    assert outcome(kafka("IN://log:9092,OUT://localhost:9094"), *edits) == f"warning {C}"


POD, SERVICE = "k8s/pod.yaml", "k8s/service.yaml"
PROXY = workload("proxy", "haproxy:3", ports=[4222])
SIDECAR = "containers:\n      - {name: proxy, image: 'haproxy:3', ports: [{containerPort: 4333}]}"
TARGET = SERVICE, "targetPort: 4222", "targetPort: 4333"


@pytest.mark.parametrize("image", ["nats:2.10", "acme/bus:1"])
@pytest.mark.parametrize(
    ("edits", "expected"),
    [
        ([(SERVICE, "app: bus", "app: buses")], f"error {SERVICE}"),
        ([(POD, "app: bus", "app: buses")], f"error {POD}"),
        ([(SERVICE, "app: bus", "app: buses"), (POD, "app: bus", "app: buses")], ""),
        ([(SERVICE, "app: bus", "app: proxy"), ("k8s/proxy.yaml", "", PROXY)], ""),
        ([TARGET], f"error {SERVICE}"),
        ([TARGET, (POD, "containers:", SIDECAR)], ""),
        ([(SERVICE, "targetPort: 4222", "targetPort: p4222")], ""),
        ([(SERVICE, "targetPort: 4222", "targetPort: clients")], f"error {SERVICE}"),
        ([(SERVICE, "targetPort: 8222", "targetPort: 8333")], ""),
        ([(SERVICE, "name: pulse", "name: beat")], f"error {SERVICE}"),
        ([(SERVICE, " port: 4222", " port: 4333")], f"error {SERVICE}"),
        ([(SERVICE, " port: 4222", " port: 4333"), (SETTINGS, "4222", "4333")], ""),
        ([(SERVICE, "selector:\n    app: bus", "type: ExternalName\n  externalName: bus.example.com")], ""),
        ([(POD, "replicas: 1", "replicas: 0")], f"error {POD}"),
    ],
)
@pytest.mark.sample(14)
def test_a_kubernetes_service(image, edits, expected):
    files = {
        POD: workload("bus", image, ports=[4222]),
        SERVICE: service("pulse", "bus", 4222, 8222),
        SETTINGS: "feed: nats://pulse:4222\n",
    }
    assert outcome(files, *edits) == expected


def test_a_service_in_another_folder_loses_its_pods():
    files = {"pods/bus.yaml": workload("bus", "nats:2.10"), "services/bus.yaml": service("pulse", "bus", 4222)}
    assert outcome(files, ("services/bus.yaml", "app: bus", "app: web")) == "error services/bus.yaml"


def test_a_service_selects_an_application():
    files = {
        POD: workload("bus", "nats:2.10") + workload("web", "web") + service("web", "web", 80),
        SERVICE: service("pulse", "bus", 4222),
    }
    assert outcome(files, (SERVICE, "app: bus", "app: web")) == f"error {SERVICE}"


@pytest.mark.parametrize(
    ("broker", "old", "new"),
    [
        ({"image": "nats:2.10", "command": "--user shop --pass walrus41"}, "walrus41", "heron77"),
        (
            {"image": "emqx/emqx:5.8.0", "environment": {"EMQX_LISTENERS__TCP__DEFAULT__BIND": "0.0.0.0:1883"}},
            "0.0.0.0",
            "127.0.0.1",
        ),
    ],
)
def test_a_setting_that_no_reader_evaluates(broker, old, new):
    files = {C: compose(bus=broker), SETTINGS: "feed: nats://shop:walrus41@bus\n"}
    assert outcome(files, (C, old, new)) == f"error {C}"


def test_a_patch_counts_in_its_overlay():
    patch = (
        "patches:\n- target: {kind: Service}\n  patch: |\n    - {op: replace, path: /spec/selector/app, value: buses}\n"
    )
    files = {
        "base/kustomization.yaml": "resources: [bus.yaml]\n",
        "base/bus.yaml": workload("bus", "nats:2.10") + service("pulse", "bus", 4222),
        "dev/kustomization.yaml": "resources: [../base]\n",
        "prod/kustomization.yaml": "resources: [../base]\n",
    }
    assert outcome(files, ("prod/kustomization.yaml", "]\n", f"]\n{patch}")) == "error prod/kustomization.yaml"


@pytest.mark.parametrize(("file", "severity"), [(".env", "error"), (".env.example", "warning")])
def test_an_address_in_a_sample_that_replaces_an_absent_file_only_warns(file, severity):
    files = {C: compose(post=RABBIT, shop={"image": "shop", "env_file": ".env"}), file: "FEED=post:5672\n"}
    assert outcome(files, RENAME).startswith(severity)


VALUES = "chart/values.yaml"
CHART = {
    "chart/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
    VALUES: "name: pulse\napp: bus\nfeed: pulse\n",
    "chart/templates/bus.yaml": workload("bus", "nats:2.10")
    + service("NAME", "APP", 4222).replace("NAME", "{{ .Values.name }}").replace("APP", "{{ .Values.app }}"),
    "chart/templates/shop.yaml": workload("shop", "shop", {"FEED": "HOST:4222"}).replace("HOST", "{{ .Values.feed }}"),
}


@pytest.mark.parametrize(
    ("edits", "fails"),
    [
        ([(VALUES, "app: bus", "app: buses")], True),
        ([(VALUES, "name: pulse", "name: beat")], True),
        ([(VALUES, "feed: pulse", "feed: beat")], True),
        ([(VALUES, "pulse", "beat")], False),
    ],
)
def test_a_rendered_chart(edits, fails):
    require_renderers()
    assert outcome(CHART, *edits, render=True) == (f"error {VALUES}" if fails else "")


@pytest.mark.parametrize(("edit", "fails"), [(("4222", "4223"), False), (("dial: 4222", "dial: 4223"), True)])
def test_a_release_without_the_broker_follows_its_chart_and_not_a_namesake(edit, fails):
    require_renderers()
    bus = workload("bus", "nats:2.10") + service("pulse", "bus", 4222).replace("port: 4222", "port: {{ .Values.port }}")
    shop = workload("shop", "shop", {"NATS_SERVERS": "pulse:DIAL"}).replace("DIAL", "{{ .Values.dial }}")
    files = {
        **CHART,
        VALUES: "port: 4222\ndial: 4222\nenabled: true\n",
        "chart/templates/bus.yaml": "{{ if .Values.enabled }}\n" + bus + "{{ end }}\n",
        "chart/templates/shop.yaml": shop,
        "chart/values-mock.yaml": "enabled: false\n",
        "chart/values-full.yaml": "enabled: true\n",
        "static/bus.yaml": workload("bus", "nats:2.10") + service("pulse", "bus", 4222),
    }
    assert outcome(files, (VALUES, *edit), render=True) == (f"error {VALUES}" if fails else "")


def test_a_chart_with_guessed_values_only_warns():
    require_renderers()
    files = {
        **CHART,
        "chart/templates/note.yaml": "# {{ .Values.site.name }}\n",
        "chart/ci/test-values.yaml": "site: {name: north}\n",
    }
    assert outcome(files, (VALUES, "app: bus", "app: buses"), render=True) == f"warning {VALUES}"
