"""Builds one broker and its clients in each packaging, and checks an edit of them."""

import yaml

from tests.deployments.changes.effects.histories import commit, edit
from tests.support.evidence import KAFKA
from tests.support.renderers import require_renderers
from tests.support.repositories import check

_LOGIN = {"RABBITMQ_DEFAULT_USER": "app", "RABBITMQ_DEFAULT_PASS": "fern-moss-71"}
_KAFKA = KAFKA | {"KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9093"}
AMQP_URL = "amqp://app:fern-moss-71@bus:5672"
#: The image, variables and port of each product, and the variable with which a client reaches it at `bus`.
PRODUCTS = {
    "rabbitmq": ("rabbitmq:4.1", _LOGIN, 5672, {"AMQP_URL": AMQP_URL}),
    "kafka": ("apache/kafka:3.9.0", _KAFKA, 9092, {"KAFKA_BOOTSTRAP_SERVERS": "bus:9092"}),
    "nats": ("nats:2.11", {}, 4222, {"NATS_URL": "nats://bus:4222"}),
    "mosquitto": ("eclipse-mosquitto:1.6", {}, 1883, {"MQTT_HOST": "bus", "MQTT_PORT": "1883"}),
    "artemis": ("apache/activemq-artemis:2.40.0", {}, 61616, {"SPRING_ARTEMIS_BROKER_URL": "tcp://bus:61616"}),
    "activemq": ("apache/activemq-classic:6.1.4", {}, 61616, {"SPRING_ACTIVEMQ_BROKER_URL": "tcp://bus:61616"}),
}


def broker(product="rabbitmq", **more):
    image, variables, _, _ = PRODUCTS[product]
    return {"image": image, "environment": variables} | more


def application(variables=None, **more):
    return {"image": "acme/orders:1", "environment": variables or {"AMQP_URL": AMQP_URL}} | more


def workload(name, container, replicas=1):
    variables = [{"name": key, "value": value} for key, value in container["environment"].items()]
    pod = {"containers": [{"name": name, "image": container["image"], "env": variables}]}
    template = {"metadata": {"labels": {"app": name}}, "spec": pod}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}
    return _document("apps/v1", "Deployment", name, spec)


def service(name, port=5672, **spec):
    return _document("v1", "Service", name, spec or {"selector": {"app": name}, "ports": [{"port": port}]})


def _document(version, kind, name, spec):
    body = {"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec}
    return "---\n" + yaml.safe_dump(body, sort_keys=False)


def manifests(product="rabbitmq"):
    _, _, port, variables = PRODUCTS[product]
    return {
        "k8s/bus.yaml": workload("bus", broker(product)) + service("bus", port),
        "k8s/orders.yaml": workload("orders", application(variables)),
    }


def chart():
    require_renderers()
    files = manifests()
    return {
        "shop/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
        "shop/values.yaml": "bus:\n  enabled: true\nhost: bus\n",
        "shop/templates/bus.yaml": "{{- if .Values.bus.enabled }}\n" + files["k8s/bus.yaml"] + "{{- end }}\n",
        "shop/templates/orders.yaml": files["k8s/orders.yaml"].replace("@bus:", "@{{ .Values.host }}:"),
    }


def check_edit(before, edits, **options):
    """Return the report of ``check --base``."""
    edit(before)
    commit()
    edit(edits)
    return check(base="HEAD", **options)


def faults(report):
    """Return the code and the severity of each finding that is no note."""
    return [f"{finding.code} {finding.severity}" for finding in report.findings if finding.severity != "note"]
