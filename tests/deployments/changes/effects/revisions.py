"""Builds two revisions of resources or definitions, and compares them without Git."""

import json
from contextlib import chdir

import yaml

from momlint.base.read_cache import ReadCache
from momlint.checking.units import units_of
from momlint.deployments.changes.effects.deployed import read_deployed
from momlint.deployments.changes.effects.pairing import compare_deployed
from momlint.readers.inputs.deployment import contents_of
from momlint.readers.inputs.discovery.discover import discover
from momlint.source.workspace import Workspace

WORKSPACE = Workspace(folders=(".",))
COMPOSE = """\
services:
  loom:
    image: rabbitmq:4.2-management
    hostname: loom
    volumes:
    - ./rabbitmq.conf:/etc/rabbitmq/rabbitmq.conf:ro
    - ./enabled_plugins:/etc/rabbitmq/enabled_plugins:ro
    - ./definitions.json:/etc/rabbitmq/definitions.json:ro
    - data:/var/lib/rabbitmq
volumes:
  data: {}
"""


def resource(api, kind, name, spec, /, **metadata):
    body = {"apiVersion": api, "kind": kind, "metadata": {"name": name, "namespace": "works", **metadata}, "spec": spec}
    return "---\n" + yaml.safe_dump(body, sort_keys=False)


def stream(resource_name="orders", **spec):
    spec = {"name": "ORDERS", "subjects": ["orders.>"], **spec}
    return resource("jetstream.nats.io/v1beta2", "Stream", resource_name, spec)


def nats_server(version):
    container = {
        "name": "nats",
        "image": f"nats:{version}",
        "args": ["-js", "-sd", "/data"],
        "volumeMounts": [{"name": "data", "mountPath": "/data"}],
    }
    spec = {
        "serviceName": "nats",
        "selector": {"matchLabels": {"app": "nats"}},
        "template": {"metadata": {"labels": {"app": "nats"}}, "spec": {"containers": [container]}},
        "volumeClaimTemplates": [{"metadata": {"name": "data"}}],
    }
    return resource("apps/v1", "StatefulSet", "nats", spec)


def importing(compose=COMPOSE, settings="", **sections):
    """Return the files of a RabbitMQ container that imports some definitions at boot."""
    return {
        "compose.yaml": compose,
        "rabbitmq.conf": f"load_definitions = /etc/rabbitmq/definitions.json\n{settings}",
        "enabled_plugins": "[rabbitmq_management,rabbitmq_shovel].\n",
        "definitions.json": json.dumps({"vhosts": [{"name": "/"}], **sections}, indent=1),
    }


def queue_entry(name, **keys):
    return {"name": name, "vhost": "/", "durable": True, "auto_delete": False, "arguments": {}, **keys}


def exchange_entry(name, kind="topic"):
    return queue_entry(name, type=kind)


def binding_entry(source, destination, key):
    ends = {"source": source, "destination": destination, "destination_type": "queue"}
    return {"vhost": "/", **ends, "routing_key": key, "arguments": {}}


def shovel_entry(name, source, target, *, source_uri="amqp://", target_uri="amqp://"):
    value = {"src-uri": source_uri, "src-queue": source, "dest-uri": target_uri, "dest-queue": target}
    return {"component": "shovel", "vhost": "/", "name": name, "value": value}


def as_files(revision):
    return {"all.yaml": revision} if isinstance(revision, str) else revision


def write(folder, revision):
    folder.mkdir(parents=True, exist_ok=True)
    for name, text in as_files(revision).items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)


def _units(workspace):
    found = discover(["."], workspace.excludes, force=False, most=workspace.max_bytes, root=None)
    return units_of(found.files, workspace, found.kinds, supplements=True)


def compared(folder, old, new, workspace=WORKSPACE):
    """Write both revisions below `folder`, and compare them. A revision is one manifest, or texts by file name."""
    revisions = []
    for name, revision in (("old", old), ("new", new)):
        write(folder / name, revision)
        with chdir(folder / name), ReadCache().active():
            revisions.append(read_deployed(_units(workspace), workspace))
    changed = {name: text.encode() for name, text in as_files(new).items() if as_files(old).get(name) != text}
    result = compare_deployed(*revisions, changed)
    return result._replace(changes=[change for change in result.changes if change.effect != "harmless"])


def resulting_contents(folder, old, new):
    """Return the brokers and projects of the only deployment in the resulting state."""
    workspace = WORKSPACE._replace(kept=compared(folder, old, new).state.kept)
    with chdir(folder / "new"), ReadCache().active():
        (deployment,) = _units(workspace)
        return contents_of(deployment, workspace)
