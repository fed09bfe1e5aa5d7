"""A pod's containers as clients, from their manifests to the findings."""

import json

import pytest

from momlint.cli import main

MANIFESTS = """\
apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: {name: bus}
spec: {kafka: {replicas: 3, listeners: [{name: plain, port: 9092, type: internal, tls: false}]}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: bus}
data: {BUS: bus-kafka-bootstrap, KAFKA_SECURITY_PROTOCOL: SSL}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: audit}
data:
  application.yaml: |
    kafka:
      bootstrap-servers: ${BUS}:9094
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: sorter}
spec:
  replicas: 3
  template:
    spec:
      containers:
        - name: main
          image: example/sorter
          envFrom: [{configMapRef: {name: bus}}]
          env: [{name: KAFKA_BOOTSTRAP_SERVERS, value: "$(BUS):9092"}]
        - name: audit
          image: example/audit
          envFrom: [{configMapRef: {name: bus}}]
          volumeMounts: [{name: config, mountPath: /config}]
      volumes: [{name: config, configMap: {name: audit}}]
"""


@pytest.mark.slow
def test_each_container_of_a_stateful_set_is_one_client(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "all.yaml").write_text(MANIFESTS, encoding="utf-8")
    main(["check", ".", "--format", "json"])
    findings = [finding for finding in json.loads(capsys.readouterr().out)["findings"] if finding["code"] == "MOM808"]
    assert [finding["message"] for finding in findings] == [
        "the client `sorter-audit` cannot connect: `bus` has no listener on port 9094",
        "the client `sorter` cannot connect: `bus` has no TLS on port 9092, but the client uses it",
    ]
