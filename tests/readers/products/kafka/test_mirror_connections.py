"""A mirror is a Kafka client, so it dials the addresses that each cluster advertises."""

import pytest
import yaml

from tests.readers.products.kafka.kraft_server import APACHE, KRAFT
from tests.support.repositories import check, codes, write

pytestmark = pytest.mark.slow
STORES = (
    "checkpoints.topic",
    "heartbeats.topic",
    "offset-syncs.topic",
    "offset.storage",
    "status.storage",
    "config.storage",
)


def server(name):
    variables = {f"KAFKA_{key}": str(value).replace("bus", name) for key, value in KRAFT.items() if key != "CLUSTER_ID"}
    return {"image": APACHE, "environment": variables}


@pytest.mark.parametrize(
    ("source", "target", "options", "expected"),
    [
        ("east:29092", "west:29092", {}, []),
        ("east:9092", "west:29092", {}, ["MOM808 warning"]),
        ("east:29092", "west:9092", {}, ["MOM808 warning"]),
        ("east:9092", "west:29092", {"network_mode": "service:east"}, []),
    ],
)
def test_a_mirror_cannot_use_the_listener_for_the_host(source, target, options, expected, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_mirror(source, target, options, server("east"))
    assert codes(check()) == expected


@pytest.mark.parametrize("address", ["west:29092", "west:9092"])
def test_a_cluster_that_advertises_another_server_is_not_proved(address, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    east = server("east")
    variables = east["environment"]
    variables["KAFKA_ADVERTISED_LISTENERS"] = variables["KAFKA_ADVERTISED_LISTENERS"].replace("east:29092", address)
    write_mirror("east:29092", "west:29092", {}, east)
    report = check()
    assert any(finding.code == "MOM808" and "the server `west`" in finding.message for finding in report.findings)
    assert report.verdict.status != "proved"


def write_mirror(source, target, options, east):
    mirror = {
        "image": APACHE,
        "command": "/opt/kafka/bin/connect-mirror-maker.sh /mm2.properties",
        "volumes": ["./mm2.properties:/mm2.properties"],
    }
    services = {"east": east, "west": server("west"), "mirror": mirror | options}
    properties = [
        "clusters=east,west",
        f"east.bootstrap.servers={source}",
        f"west.bootstrap.servers={target}",
        "east->west.enabled=true",
        "replication.factor=1",
        *(f"{store}.replication.factor=1" for store in STORES),
    ]
    write({"compose.yaml": yaml.safe_dump({"services": services}), "mm2.properties": "\n".join(properties)})
