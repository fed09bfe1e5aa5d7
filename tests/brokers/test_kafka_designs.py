"""Compares random Kafka designs with a real MirrorMaker: the names and numbers of the copies, and the loops.

The designs share the clusters and one Connect worker, which runs a connector for each flow. Each design has a tag in
the names of its topics, and its connectors copy only those.
"""

from __future__ import annotations

import json
import random
import time
from collections import Counter
from pathlib import Path

import pytest

from tests.brokers.edits.kafka_images import Launch
from tests.brokers.java import JavaProgram
from tests.brokers.kafka import Console, cluster, running
from tests.deployments.designs.kind_estates import KafkaEstate, design_of, flow_settings, topology_text
from tests.support.repositories import check, run, write
from tests.support.timing import HANG_SECONDS, stretched

pytestmark = [
    pytest.mark.slow,
    pytest.mark.usefixtures("repository"),
    pytest.mark.release,
]

CLUSTERS = ["east", "west", "north"]
#: The last two seeds give cycles that mix the policies, so that the names grow.
SEEDS = [*range(18), 46, 116]
#: A message loops if a topic has this many copies of it, or a name has this many prefixes. No flow copies such a name.
MANY_COPIES, MANY_PREFIXES = 12, 5
REFRESH_SECONDS = 3
WORKER = {
    "bootstrap.servers": "east:9092",
    "key.converter": "org.apache.kafka.connect.converters.ByteArrayConverter",
    "value.converter": "org.apache.kafka.connect.converters.ByteArrayConverter",
    "plugin.discovery": "service_load",
    "offset.storage.file.filename": "/tmp/offsets",
}
CONNECTOR = {
    "connector.class": "MirrorSourceConnector",
    "replication.factor": 1,
    "refresh.topics.interval.seconds": REFRESH_SECONDS,
    "sync.topic.acls.enabled": "false",
    "sync.topic.configs.enabled": "false",
    "emit.offset-syncs.enabled": "false",
    # A flow copies two messages a second, so that a loop takes little CPU time.
    "source.consumer.fetch.min.bytes": 100_000,
    "source.consumer.max.partition.fetch.bytes": 1,
    "producer.override.batch.size": 0,
}


class Design:
    """A random design, and what momlint predicts for one message on each of its topics."""

    def __init__(self, seed):
        self.tag = f"X{seed}X"
        self.estate = estate = KafkaEstate(seed, CLUSTERS, self.tag)
        draw = random.Random(seed)
        self.publishers = {topic: draw.choice(estate.flows).source for topic in estate.topics}
        topics = {
            topic: {"publishers": [publisher], "subscribers": CLUSTERS, "arrives_as": f"*{topic}"}
            for topic, publisher in self.publishers.items()
        }
        write({"topology.yaml": topology_text(design_of(estate), {"topics": topics})})
        self.reports_loop = any(finding.code in ("MOM801", "MOM807") for finding in check("topology.yaml").findings)
        #: The copies of each message by cluster and name, or None if it loops.
        self.predicted = {topic: self._traced(topic, publisher) for topic, publisher in self.publishers.items()}

    @staticmethod
    def _traced(topic, publisher):
        trace = json.loads(run("trace", "topology.yaml", "--from", publisher, "--topic", topic, "--format", "json")[1])
        if trace["loops"]:
            return None
        copies = Counter({(publisher, topic): 1})
        copies.update({(entry["broker"], entry["topic"]): entry["copies"] for entry in trace["deliveries"]})
        return dict(copies)

    def connectors(self):
        for flow in self.estate.flows:
            settings = flow_settings(flow)
            allowed = settings.get("topics", ".*").replace(", ", "|")
            too_deep = "[a-z]+[.]" * MANY_PREFIXES
            yield {
                **CONNECTOR,
                **settings,
                "name": f"{self.tag}-{flow.source}-{flow.target}",
                "topics": f"(?=.*{self.tag})(?!{too_deep})(?:{allowed})",
                "source.cluster.alias": flow.source,
                "target.cluster.alias": flow.target,
                "source.cluster.bootstrap.servers": f"{flow.source}:9092",
                "target.cluster.bootstrap.servers": f"{flow.target}:9092",
                "producer.override.bootstrap.servers": f"{flow.target}:9092",
            }


def observed(console: Console, topics):
    """Return the copies of each topic's message by cluster and name, or None if it loops."""
    copies = {topic: {} for topic in topics}
    for host, answer in zip(CLUSTERS, console.ask(f"{host}:9092 sizes" for host in CLUSTERS), strict=True):
        for name, size in (pair.split("=") for pair in answer.split()):
            if (topic := name.rpartition(".")[2]) in copies and int(size):
                copies[topic][host, name] = int(size)
    for topic, sizes in copies.items():
        if any(size >= MANY_COPIES or name.count(".") >= MANY_PREFIXES for (_, name), size in sizes.items()):
            copies[topic] = None
    return copies


def settled(console: Console, predicted):
    """Return the copies once they are as predicted and have stayed so for several refreshes, or after a long wait."""
    deadline = time.monotonic() + HANG_SECONDS
    while observed(console, predicted) != predicted and time.monotonic() < deadline:
        assert console.project.is_running("mirror"), console.project.complaints()
        time.sleep(REFRESH_SECONDS)
    time.sleep(stretched(4 * REFRESH_SECONDS))
    return observed(console, predicted)


def test_a_design_predicts_the_copies_and_the_loops() -> None:
    designs = [Design(seed) for seed in SEEDS]
    predicted = {topic: copies for design in designs for topic, copies in design.predicted.items()}
    services = {"mirror": {"image": "mirror:1"}}
    for host in CLUSTERS:
        services |= cluster(host)
    files = {}
    for number, config in enumerate([WORKER, *(config for design in designs for config in design.connectors())]):
        files[f"/{number}.properties"] = "".join(f"{key}={value}\n" for key, value in config.items())
    with running(services) as console:
        messages = [message for design in designs for message in design.publishers.items()]
        console.require(f"{host}:9092 create {topic} 1 1" for topic, host in messages)
        console.require(f"{host}:9092 write {topic} {topic}" for topic, host in messages)
        program = JavaProgram(Path(__file__).with_name("ConnectMain.java"), "mirrormaker")
        console.project.run("mirror", Launch(program, tuple(files), files=files))
        real = settled(console, predicted)
        assert real == predicted, console.project.complaints()
    loops = [any(real[topic] is None for topic in design.publishers) for design in designs]
    assert loops == [design.reports_loop for design in designs]
    assert {*loops} == {False, True}
