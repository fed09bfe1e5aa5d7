"""Builds ActiveMQ and Artemis workloads with replicas."""

import json

from tests.support.repositories import write

ACTIVEMQ = "apache/activemq-classic:6.1.0", "/opt/apache-activemq/conf/activemq.xml"
ARTEMIS = "apache/activemq-artemis:2.37.0", "/var/lib/artemis-instance/etc-override/broker.xml"
CLAIM = {"persistentVolumeClaim": {"claimName": "store"}}
LISTENER = '<transportConnectors><transportConnector uri="tcp://0.0.0.0:61616"/></transportConnectors>'
ACCEPTOR = '<acceptors><acceptor name="all">tcp://0.0.0.0:61616</acceptor></acceptors>'


def workload(name, product, config, replicas=1, store=None):
    """Write a StatefulSet with its configuration and its Service. `store` is the volume of its data folder."""
    image, path = product
    mounts = [{"name": "conf", "mountPath": path, "subPath": "conf"}]
    volumes = [{"name": "conf", "configMap": {"name": name}}]
    if store is not None:
        mounts.append({"name": "data", "mountPath": f"{path.rsplit('/', 2)[0]}/data"})
        volumes.append({"name": "data", **store})
    pod = {"containers": [{"name": "broker", "image": image, "volumeMounts": mounts}], "volumes": volumes}
    template = {"metadata": {"labels": {"app": name}}, "spec": pod}
    objects = [
        ("v1", "ConfigMap", "data", {"conf": config}),
        ("apps/v1", "StatefulSet", "spec", {"replicas": replicas, "serviceName": name, "template": template}),
        ("v1", "Service", "spec", {"selector": {"app": name}, "ports": [{"port": 61616}], "clusterIP": "None"}),
    ]
    documents = (
        f"apiVersion: {api}\nkind: {kind}\nmetadata: {{name: {name}}}\n{key}: {json.dumps(body)}\n"
        for api, kind, key, body in objects
    )
    write({f"{name}.yaml": "---\n".join(documents)})


def activemq(body=""):
    broker = f'<broker xmlns="http://activemq.apache.org/schema/core" useLocalHostBrokerName="true">{body}{LISTENER}'
    return f'<beans xmlns="http://www.springframework.org/schema/beans">{broker}</broker></beans>'


def connector(uri):
    link = f'<networkConnector name="up" uri="{uri}" duplex="true" networkTTL="2"/>'
    return activemq(f"<networkConnectors>{link}</networkConnectors>")


def artemis(body=""):
    core = f"<security-enabled>false</security-enabled>{ACCEPTOR}{body}"
    return f'<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core">{core}</core></configuration>'
