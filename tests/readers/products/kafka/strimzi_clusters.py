"""Builds Strimzi resources, and reports what `momlint inspect` finds in the current folder."""

import yaml

from tests.support.repositories import inspect

UNKNOWN = (None, None)
PERSISTENT = {"type": "persistent-claim", "size": "10Gi"}
PLAIN = {"name": "plain", "port": 9092, "type": "internal", "tls": False}


def resource(kind, name, spec, cluster="", namespace="", annotations=None):
    metadata = {"name": name}
    metadata |= {"namespace": namespace} if namespace else {}
    metadata |= {"labels": {"strimzi.io/cluster": cluster}} if cluster else {}
    metadata |= {"annotations": {f"strimzi.io/{key}": value for key, value in (annotations or {}).items()}}
    body = {"apiVersion": "kafka.strimzi.io/v1beta2", "kind": kind, "metadata": metadata, "spec": spec}
    return "---\n" + yaml.safe_dump(body)


def kafka(name="bus", namespace="", annotations=None, more=None, **fields):
    operators = {"topicOperator": {}, "userOperator": {}}
    listeners = [PLAIN, PLAIN | {"name": "other", "port": 9093}]
    spec = {
        "kafka": {"version": "3.9.0", "listeners": listeners, **fields},
        "entityOperator": operators,
        **(more or {}),
    }
    return resource("Kafka", name, spec, namespace=namespace, annotations=annotations)


def pool(name="nodes", replicas=3, roles=("broker", "controller"), cluster="bus", storage=None, **metadata):
    spec = {"replicas": replicas, "roles": [*roles], "storage": storage or PERSISTENT}
    return resource("KafkaNodePool", name, spec, cluster, **metadata)


def topic(name, cluster="bus", namespace="", annotations=None, **spec):
    return resource("KafkaTopic", name, {"partitions": 1, **spec}, cluster, namespace, annotations)


def clusters(*arguments):
    """Return the clusters of all deployments, each of which must be complete."""
    deployments = inspect(*arguments)
    assert all(deployment["complete"] for deployment in deployments)
    return [cluster for deployment in deployments for cluster in deployment.get("clusters", ())]


def topics(cluster):
    """Return the copies of each declared topic, and the number that a write needs."""
    return {store["name"]: (store["copies"], store["needs"]) for store in cluster["stores"] if store["noun"] == "topic"}


def topics_by_cluster(*arguments):
    return {cluster["name"]: topics(cluster) for cluster in clusters(*arguments)}


def acl(name, *operations, kind="topic", pattern="literal", **fields):
    return {"resource": {"type": kind, "name": name, "patternType": pattern}, "operations": [*operations], **fields}


def user(name, *acls, cluster="bus", namespace="", login="scram-sha-512"):
    spec = {"authentication": {"type": login}, "authorization": {"type": "simple", "acls": [*acls]}}
    return resource("KafkaUser", name, spec, cluster, namespace)


def secured(name="bus", *, super_users=(), **fields):
    """Return a cluster with simple authorisation, and a listener for each kind of login."""
    listeners = [
        {"name": "sasl", "port": 9092, "type": "internal", "tls": False, "authentication": {"type": "scram-sha-512"}},
        {"name": "tls", "port": 9093, "type": "internal", "tls": True, "authentication": {"type": "tls"}},
        {"name": "open", "port": 9095, "type": "internal", "tls": False},
    ]
    fields = {"authorization": {"type": "simple", "superUsers": [*super_users]}, "listeners": listeners, **fields}
    return kafka(name, **fields) + pool(cluster=name, namespace=fields.get("namespace", ""))
