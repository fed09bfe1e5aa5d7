"""Test that the objects of other operators neither look like brokers nor hide the Services that they create."""

import pytest

from tests.support.repositories import check, codes, write

KAFKA = """\
apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: {name: NAME, namespace: SPACE}
spec:
  kafka:
    version: 3.7.0
    replicas: 3
    listeners: [{name: plain, port: 9092, type: internal, tls: false}]
    storage: {type: persistent-claim, size: 10Gi}
  zookeeper: {replicas: 3, storage: {type: persistent-claim, size: 10Gi}}
"""
POLICY = """\
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: metrics}
spec:
  podSelector:
    matchLabels:
      LABEL: KafkaMirrorMaker2
  policyTypes: [Ingress]
"""
MIRROR = """\
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaMirrorMaker2
metadata: {name: mirror, namespace: bus}
spec:
  replicas: 1
  connectCluster: south
  clusters:
    - {alias: north, bootstrapServers: "north-kafka-bootstrap:9092"}
    - {alias: south, bootstrapServers: "south-kafka-bootstrap:9092"}
  mirrors:
    - {sourceCluster: north, targetCluster: south, topicsPattern: ".*", sourceConnector: {}}
"""
LISTENER = """\
apiVersion: skupper.io/v2alpha1
kind: Listener
metadata: {name: north, namespace: bus}
spec: {routingKey: north, host: HOST, port: 9092}
"""


def kafka(name, namespace):
    return KAFKA.replace("NAME", name).replace("SPACE", namespace)


@pytest.mark.parametrize("label", ["strimzi.io/kind", "app.kind", "workload-kind"])
def test_a_label_is_no_resource(label, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"all.yaml": kafka("logs", "bus") + "---\n" + POLICY.replace("LABEL", label)})
    report = check()
    assert (codes(report), report.summary.complete) == ([], True)


@pytest.mark.parametrize(("host", "is_refused"), [("north-kafka-bootstrap", False), ("ledger", True)])
def test_a_skupper_listener_defines_a_service(host, is_refused, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"north.yaml": kafka("north", "far"), "south.yaml": kafka("south", "bus"), "mirror.yaml": MIRROR})
    write({"listener.yaml": LISTENER.replace("HOST", host)})
    assert ("MOM808 error" in codes(check())) == is_refused
