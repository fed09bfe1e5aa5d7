"""Builds brokers with applications, and reads where those attach."""

import json
import pickle

from bench.deployments import bench_clients
from momlint.readers.inputs.deployment import open_deployment
from momlint.readers.inputs.lookup import deployments_at
from momlint.source.workspace import RenderSettings, Workspace
from tests.support.repositories import check

KAFKA = bench_clients.KAFKA + bench_clients.GRANT.format(number=1)
BOOTSTRAP = "bus-kafka-bootstrap.streams.svc:9092"
RABBITMQ = "apiVersion: rabbitmq.com/v1beta1\nkind: RabbitmqCluster\nmetadata: {name: hutch, namespace: queues}\n"


def manifest(kind, name, namespace="shop", version="v1", **body):
    metadata = {"name": name, **({"namespace": namespace} if namespace else {})}
    return f"---\napiVersion: {version}\nkind: {kind}\nmetadata: {json.dumps(metadata)}\n" + "".join(
        f"{key}: {json.dumps(value)}\n" for key, value in body.items()
    )


def workload(name="api", address=BOOTSTRAP, namespace="shop", topic="events-1", user="app-1", **container):
    values = {"KAFKA_BOOTSTRAP_SERVERS": address, "KAFKA_SASL_USERNAME": user, "KAFKA_OUTPUT_TOPIC": topic}
    variables = [{"name": key, "value": value} for key, value in values.items() if value]
    containers = [{"name": "main", "image": "app", "env": variables, **container}]
    return manifest("Deployment", name, namespace, "apps/v1", spec={"template": {"spec": {"containers": containers}}})


def attached(render=False):
    """Return each deployment's clients with their brokers and names. It is read again, as in a worker."""
    workspace, found = Workspace(folders=(".",), render=RenderSettings() if render else None), {}
    for deployment in deployments_at(".", workspace):
        opened = open_deployment(pickle.loads(pickle.dumps(deployment)), workspace)
        hops = (hop for joined in opened.joined.values() for hop in joined.client_hops)
        found[deployment.name] = sorted(
            " ".join([f"{hop.client}@{hop.node}", *(name.name or "?" for name in hop.names)]) for hop in hops
        )
    return found


def located(**options):
    return [(finding.code, finding.file, finding.span.start.line) for finding in check(**options).findings]
