"""One broker and one client, for every product and every packaging that starts containers."""

import json
import shlex
from collections.abc import Mapping
from typing import NamedTuple

from tests.readers.inputs.packagings.common import dump, resource


class Planted(NamedTuple):
    """A container."""

    name: str
    image: str
    environment: Mapping[str, str] = {}
    arguments: tuple[str, ...] = ()


class Product(NamedTuple):
    """A broker named `bus`, and the variable and the start of the address with which a client uses it."""

    broker: Planted
    port: int
    variable: str
    scheme: str
    chart: str

    def client(self, host="bus", port=None):
        return Planted("till", "acme/till:1", {self.variable: f"{self.scheme}{host}:{port or self.port}"})


_KRAFT = {
    "KAFKA_NODE_ID": "1",
    "KAFKA_PROCESS_ROLES": "broker,controller",
    "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9093",
    "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
    "KAFKA_LISTENERS": "PLAINTEXT://:9092,CONTROLLER://:9093",
    "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://bus:9092",
    "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1",
}
_KAFKA, _MQTT = (9092, "KAFKA_BOOTSTRAP_SERVERS", ""), (1883, "MQTT_URL", "mqtt://")
_AMQP = (5672, "AMQP_URL", "amqp://shop:made-up@")
_LOGIN = {"RABBITMQ_DEFAULT_USER": "shop", "RABBITMQ_DEFAULT_PASS": "made-up"}
_OPEN = ("mosquitto", "-c", "/mosquitto-no-auth.conf")
_ANONYMOUS = {"DOCKER_VERNEMQ_ACCEPT_EULA": "yes", "DOCKER_VERNEMQ_ALLOW_ANONYMOUS": "on"}
PRODUCTS = {
    "kafka": Product(Planted("bus", "apache/kafka:3.8.0", _KRAFT), *_KAFKA, "kafka"),
    "rabbitmq": Product(Planted("bus", "rabbitmq:3.13", _LOGIN), *_AMQP, "rabbitmq"),
    "nats": Product(Planted("bus", "nats:2.10"), 4222, "NATS_URL", "nats://", "nats"),
    "mosquitto": Product(Planted("bus", "eclipse-mosquitto:2.0.18", {}, _OPEN), *_MQTT, "mosquitto"),
    "emqx": Product(Planted("bus", "emqx/emqx:5.8.0"), *_MQTT, "emqx"),
    "vernemq": Product(Planted("bus", "vernemq/vernemq:2.0.1", _ANONYMOUS), *_MQTT, "vernemq"),
    "nanomq": Product(Planted("bus", "emqx/nanomq:0.22.1"), *_MQTT, "nanomq"),
    "activemq": Product(Planted("bus", "apache/activemq-classic:6.1.0"), *_AMQP, "activemq"),
    "artemis": Product(Planted("bus", "apache/activemq-artemis:2.37.0"), *_AMQP, "activemq-artemis"),
    "redpanda": Product(
        Planted("bus", "redpandadata/redpanda:v24.2.4", {}, ("redpanda", "start", "--advertise-kafka-addr=bus")),
        *_KAFKA,
        "redpanda",
    ),
    "hivemq": Product(Planted("bus", "hivemq/hivemq-ce:2024.3"), *_MQTT, "hivemq-platform"),
}


def compose(*containers):
    services = {
        name: {"image": image, "environment": {**environment}} | ({"command": [*arguments]} if arguments else {})
        for name, image, environment, arguments in containers
    }
    return {"compose.yaml": dump({"services": services})}


def _pairs(environment):
    return [{"name": name, "value": value} for name, value in environment.items()]


def kubernetes(*containers):
    files = {}
    for name, image, environment, arguments in containers:
        container = {"name": name, "image": image, "env": _pairs(environment), "args": [*arguments]}
        pod = {"enableServiceLinks": False, "containers": [container]}
        template = {"metadata": {"labels": {"app": name}}, "spec": pod}
        spec = {"selector": {"matchLabels": {"app": name}}, "template": template}
        service = resource("v1", "Service", name, spec={"clusterIP": "None", "selector": {"app": name}})
        files[f"{name}.yaml"] = dump(resource("apps/v1", "Deployment", name, spec=spec), service)
    return files


def kustomize(*containers):
    files = kubernetes(*containers)
    return files | {"kustomization.yaml": dump({"namespace": "shop", "resources": [*files]})}


def ecs(*containers):
    definitions = [
        {"name": name, "image": image, "environment": _pairs(environment), "command": [*arguments]}
        for name, image, environment, arguments in containers
    ]
    for client in definitions[1:]:
        client["links"] = ["bus"]
    task = {"family": "bus", "networkMode": "bridge", "containerDefinitions": definitions}
    return {"task.json": json.dumps(task, indent=1)}


def _run(container):
    options = [word for pair in container.environment.items() for word in ("-e", "=".join(pair))]
    words = shlex.join([*options, container.image, *container.arguments])
    return f"docker run -d --name {container.name} --network shop \\\n  {words}\n"


def docker_run(*containers):
    return {"start.sh": "#!/bin/sh\ndocker network create shop\n" + "".join(map(_run, containers))}


def makefile(*containers):
    return {"Makefile": "up:\n" + "".join(f"\t{_run(container)}" for container in containers)}


def ansible(*containers):
    tasks = [
        {"community.docker.docker_container": {"name": name, "image": image, "env": {**env}, "command": [*arguments]}}
        for name, image, env, arguments in containers
    ]
    return {"site.yml": dump([{"hosts": "all", "tasks": tasks}])}


def terraform(*containers):
    blocks = (
        f'resource "docker_container" "{name}" {{\n  name = "{name}"\n  image = "{image}"\n'
        f"  env = {json.dumps([*map('='.join, environment.items())])}\n  command = {json.dumps(arguments)}\n}}\n"
        for name, image, environment, arguments in containers
    )
    return {"main.tf": "".join(blocks)}


def nomad(*containers):
    tasks = (
        f'  task "{name}" {{\n    driver = "docker"\n    env = {json.dumps(environment)}\n'
        f'    config {{\n      image = "{image}"\n      args = {json.dumps(arguments)}\n    }}\n  }}\n'
        for name, image, environment, arguments in containers
    )
    return {"shop.nomad.hcl": f'job "shop" {{\n{"".join(tasks)}}}\n'}


def quadlet(*containers):
    return {
        f"{name}.container": f"[Container]\nContainerName={name}\nImage=docker.io/{image}\n"
        + "".join(f"Environment={variable}={value}\n" for variable, value in environment.items())
        + f"Exec={' '.join(arguments)}\n\n[Install]\nWantedBy=default.target\n"
        for name, image, environment, arguments in containers
    }


def unrendered_chart(*containers):
    templates = kubernetes(
        *(container._replace(image=f"{{{{ .Values.{container.name}.image }}}}") for container in containers)
    )
    return {f"templates/{name}": text for name, text in templates.items()} | {
        "Chart.yaml": dump({"apiVersion": "v2", "name": "shop", "version": "1.0.0"}),
        "values.yaml": dump({container.name: {"image": container.image} for container in containers}),
    }


def invalid_compose(*containers):
    return {"compose.yaml": compose(*containers)["compose.yaml"] + " wrongly: indented\n"}


def releases(chart):
    """Return the ways to install a chart that is not in the repository."""
    source = {"chart": chart, "sourceRef": {"kind": "HelmRepository", "name": "vendor"}}
    flux = resource("helm.toolkit.fluxcd.io/v2", "HelmRelease", "bus", spec={"chart": {"spec": source}})
    task = {"kubernetes.core.helm": {"name": "bus", "chart_ref": f"vendor/{chart}"}}
    return {
        "flux": {"release.yaml": dump(flux)},
        "helmfile": {"helmfile.yaml": dump({"releases": [{"name": "bus", "chart": f"vendor/{chart}"}]})},
        "terraform": {"main.tf": f'resource "helm_release" "bus" {{\n  name = "bus"\n  chart = "{chart}"\n}}\n'},
        "ansible": {"site.yml": dump([{"hosts": "localhost", "tasks": [task]}])},
        "script": {"install.sh": f"#!/bin/sh\nhelm upgrade --install -n shop bus vendor/{chart} --wait\n"},
    }


#: The packagings whose containers momlint reads, and those in which it only names them.
READ = (compose, kubernetes, kustomize, ecs, docker_run)
UNREAD = (ansible, terraform, nomad, quadlet, makefile, unrendered_chart, invalid_compose)
