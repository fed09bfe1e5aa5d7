"""Tests the policies of checkpoint connectors. `tests/brokers/test_mirrormaker.py` has the real connectors."""

import json

import pytest
import yaml

from tests.support.repositories import check, write

pytestmark = pytest.mark.usefixtures("repository")

CLASS, SEPARATOR = "replication.policy.class", "replication.policy.separator"
IDENTITY = {CLASS: "org.apache.kafka.connect.mirror.IdentityReplicationPolicy"}
CLUSTERS = {"source.cluster.bootstrap.servers": "east:9092", "target.cluster.bootstrap.servers": "west:9092"}


def configs(source, checkpoint):
    return {
        kind.lower(): {"connector.class": f"org.apache.kafka.connect.mirror.Mirror{kind}Connector", **CLUSTERS, **own}
        for kind, own in (("Source", source), ("Checkpoint", checkpoint))
    }


def resource(kind, name, spec):
    metadata = {"name": name, "labels": {"strimzi.io/cluster": "connect"}}
    return yaml.safe_dump({"apiVersion": "kafka.strimzi.io/v1beta2", "kind": kind, "metadata": metadata, "spec": spec})


def as_list(*settings):
    return {"all.json": json.dumps([{"name": name, "config": config} for name, config in configs(*settings).items()])}


def as_script(*settings):
    files = {"create.sh": "#!/bin/sh\n"}
    for name, config in configs(*settings).items():
        files[f"{name}.json"] = json.dumps({"name": name, "config": config})
        files["create.sh"] += f"curl -X POST -d @{name}.json http://connect:8083/connectors\n"
    return files


def as_resources(*settings):
    return {
        f"{name}.yaml": resource("KafkaConnector", name, {"class": config.pop("connector.class"), "config": config})
        for name, config in configs(*settings).items()
    }


def as_mirror(source, checkpoint):
    connectors = {"sourceConnector": {"config": source}, "checkpointConnector": {"config": checkpoint}}
    spec = {
        "replicas": 1,
        "connectCluster": "west",
        "clusters": [{"alias": alias, "bootstrapServers": f"{alias}:9092"} for alias in ("east", "west")],
        "mirrors": [{"sourceCluster": "east", "targetCluster": "west", **connectors}],
    }
    return {"mirror.yaml": resource("KafkaMirrorMaker2", "standby", spec)}


def as_terraform(*settings):
    blocks = (
        f'resource "aws_mskconnect_connector" "{name}" {{\n  connector_configuration = {json.dumps(config)}\n}}\n'
        for name, config in configs(*settings).items()
    )
    return {"main.tf": "".join(blocks)}


def advice(files):
    write(files)
    report = check()
    assert not report.failures
    return [finding.help for finding in report.findings if finding.code == "MOM811"]


@pytest.mark.parametrize("form", [as_mirror, as_list, as_script, as_resources, as_terraform])
def test_each_form(form):
    assert advice(form(IDENTITY, {})) == [f"copy the source connector's `{CLASS}` to the checkpoint connector"]
    assert advice(form(IDENTITY, dict(IDENTITY))) == []


@pytest.mark.parametrize(("key", "value"), [*IDENTITY.items(), (SEPARATOR, "_")])
def test_a_setting_of_the_checkpoint_connector(key, value):
    assert advice(as_mirror({}, {key: value})) == [f"remove `{key}` from the checkpoint connector"]


@pytest.mark.parametrize(
    "checkpoint",
    [
        {CLASS: "org.apache.kafka.connect.mirror.DefaultReplicationPolicy", SEPARATOR: "."},
        {CLASS: "${env:POLICY}"},
        {**IDENTITY, "emit.checkpoints.enabled": "false"},
        {**IDENTITY, "source.cluster.bootstrap.servers": "north:9092"},
    ],
)
def test_no_certain_difference(checkpoint):
    assert advice(as_list({}, checkpoint)) == []
