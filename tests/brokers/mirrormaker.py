"""Runs a real MirrorMaker 2 between clusters of one server."""

from pathlib import Path

from tests.brokers.edits.kafka_images import Launch
from tests.brokers.java import JavaProgram
from tests.brokers.kafka import Console

MIRROR = {"mirror": {"image": "mirror:1"}}
SETTINGS = {
    "west.bootstrap.servers": "west:9092",
    "replication.factor": 1,
    "offset-syncs.topic.replication.factor": 1,
    "config.storage.replication.factor": 1,
    "offset.storage.replication.factor": 1,
    "status.storage.replication.factor": 1,
    "offset.storage.partitions": 1,
    "status.storage.partitions": 1,
    "emit.heartbeats.enabled": "false",
    "emit.checkpoints.enabled": "false",
}


def run_mirrormaker(console: Console, text: str, service: str = "mirror") -> None:
    """Start MirrorMaker in a service such as `MIRROR`, with the text of its ``mm2.properties``."""
    program = JavaProgram(Path(__file__).with_name("MirrorMakerMain.java"), "mirrormaker")
    console.project.run(service, Launch(program, ("/mm2.properties",), files={"/mm2.properties": text}))
