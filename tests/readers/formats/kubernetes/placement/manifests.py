"""Builds manifests with placement rules, and reads their placement."""

import yaml

from tests.readers.products.rabbitmq.clusters import clusters
from tests.support.repositories import check, write

HOST, ZONE, NAME = "kubernetes.io/hostname", "topology.kubernetes.io/zone", "app.kubernetes.io/name"
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
OWN = {NAME: "pottery"}
SERVERS = ("pottery-server-0", "pottery-server-1", "pottery-server-2")


def resource(api_version, kind, name, spec, **metadata):
    metadata = {"name": name, "namespace": "works", **metadata}
    return {"apiVersion": api_version, "kind": kind, "metadata": metadata, "spec": spec}


def term(labels, key=HOST, **fields):
    return {"topologyKey": key, "labelSelector": {"matchLabels": labels}, **fields}


def apart(*terms):
    return {"affinity": {"podAntiAffinity": {REQUIRED: [*terms]}}}


def spread(labels, key=ZONE, **fields):
    return {"topologySpreadConstraints": [term(labels, key, maxSkew=1, whenUnsatisfiable="DoNotSchedule") | fields]}


def budget(labels, name="pottery-budget", namespace="works", **limit):
    spec = {**(limit or {"maxUnavailable": 1}), "selector": {"matchLabels": labels}}
    return resource("policy/v1", "PodDisruptionBudget", name, spec, namespace=namespace)


def rabbit(pod=None, name="pottery", **spec):
    if pod:
        spec["override"] = {"statefulSet": {"spec": {"template": {"spec": {"containers": [], **pod}}}}}
    return resource("rabbitmq.com/v1beta1", "RabbitmqCluster", name, {"replicas": 3, **spec})


def workload(name, labels, pod=None, replicas=2, **container):
    pod = {"containers": [{"name": "main", "image": "nginx", **container}], **(pod or {})}
    spec = {"replicas": replicas, "serviceName": name, "selector": {"matchLabels": labels}}
    return resource("apps/v1", "StatefulSet", name, spec | {"template": {"metadata": {"labels": labels}, "spec": pod}})


def kafka(template=None, **spec):
    listeners = [{"name": "plain", "port": 9092, "type": "internal", "tls": False}]
    nodes = {"version": "3.9.0", "listeners": listeners, "template": template or {}}
    if "zookeeper" in spec:
        nodes |= {"replicas": 3, "storage": {"type": "ephemeral"}}
    return resource("kafka.strimzi.io/v1beta2", "Kafka", "ferry", {"kafka": nodes, **spec})


def pool(name, roles=("broker", "controller"), pod=None, **labels):
    spec = {"replicas": 3, "roles": [*roles], "storage": {"type": "ephemeral"}}
    if pod is not None:
        spec["template"] = {"pod": pod}
    labels["strimzi.io/cluster"] = "ferry"
    return resource("kafka.strimzi.io/v1beta2", "KafkaNodePool", name, spec, labels=labels)


def nats_values(**values):
    return {"config": {"cluster": {"enabled": True, "replicas": 3}, "jetstream": {"enabled": True}}, **values}


def release(chart, version, values, source="nats", **spec):
    chart = {"spec": {"chart": chart, "version": version, "sourceRef": {"kind": "HelmRepository", "name": source}}}
    return resource("helm.toolkit.fluxcd.io/v2", "HelmRelease", "bus", {"chart": chart, "values": values, **spec})


def save(file, *documents):
    write({file: yaml.safe_dump_all(documents, sort_keys=False)})


def placement(*documents):
    """Return the placement of the only cluster, after writing any documents to ``deploy/cluster.yaml``."""
    if documents:
        save("deploy/cluster.yaml", *documents)
    (cluster,) = clusters("momlint: 1\ndeployment: deploy\n").values()
    return cluster.placement


def warnings(*documents, **options):
    if documents:
        save("deploy/cluster.yaml", *documents)
    return [finding for finding in check(**options).findings if finding.code == "MOM509"]
