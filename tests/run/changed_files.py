"""A repository with several deployments, and changes to its files."""

from __future__ import annotations

from pathlib import Path

from tests.cli.topologies import LOOP

BRIDGE = "listener 1883\nallow_anonymous true\nconnection to-{0}\naddress {0}:1883\ntopic # both 0\n"
ARTEMIS = """\
<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core">
  <acceptors><acceptor name="in">tcp://0.0.0.0:61616</acceptor></acceptors>
  <connectors><connector name="peer">tcp://{}:61616</connector></connectors>
  <addresses><address name="news"><multicast><queue name="out"/></multicast></address></addresses>
  <bridges><bridge name="out">
    <queue-name>out</queue-name>
    <static-connectors><connector-ref>peer</connector-ref></static-connectors>
  </bridge></bridges>
</core></configuration>
"""
MIRROR = """\
clusters = a, b
a.bootstrap.servers = kafka-a:9092
b.bootstrap.servers = kafka-b:9092
replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy
{}.enabled = true
"""
COMPOSE = """\
services:
  left: {image: eclipse-mosquitto, volumes: ["./1.conf:/mosquitto/config/mosquitto.conf"]}
  right: {image: eclipse-mosquitto, volumes: ["./2.txt:/mosquitto/config/mosquitto.conf"]}
"""
#: Each top-level folder has an error that no single file shows.
FILES = {
    "mqtt/north.conf": BRIDGE.format("south"),
    "mqtt/south.conf": BRIDGE.format("north"),
    ".deploy/upper.conf": BRIDGE.format("lower"),
    ".deploy/lower.conf": BRIDGE.format("upper"),
    "artemis/east.xml": ARTEMIS.format("west"),
    "artemis/west.xml": ARTEMIS.format("east"),
    "kafka/out.properties": MIRROR.format("a->b"),
    "kafka/back.properties": MIRROR.format("b->a"),
    "stack/compose.yaml": COMPOSE,
    "stack/1.conf": BRIDGE.format("right"),
    "stack/2.txt": BRIDGE.format("left"),
    "split/hub/mosquitto.conf": BRIDGE.format("edge"),
    "split/edge/mosquitto.conf": "include_dir conf.d\n",
    "split/edge/conf.d/bridge.conf": BRIDGE.format("hub"),
    "routed/topology.yaml": LOOP.partition("routing:")[0] + "include: [routes.yaml]\n",
    "routed/routes.yaml": LOOP[LOOP.index("routing:") :],
}
#: A changed file, and the error that the hook must report for it.
CHANGES = {
    "mqtt/south.conf": "MOM801",
    ".deploy/lower.conf": "MOM801",
    "artemis/west.xml": "MOM801",
    "kafka/back.properties": "MOM801",
    "stack/compose.yaml": "MOM801",
    "stack/2.txt": "MOM801",
    "split/edge/conf.d/bridge.conf": "MOM801",
    "routed/routes.yaml": "MOM302",
}


def write_files(root: Path, files: dict[str, str]) -> None:
    """Write files below `root`, creating their folders."""
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


FLEET = {
    "hub/mosquitto.conf": "listener 1883\nallow_anonymous true\n",
    "edge/mosquitto.conf": "connection up\naddress hub:1883\ntopic t/# out 1\n",
    "topology.yaml": "momlint: 1\ndeployment: .\ntopics: {t/x: {publishers: [edge], subscribers: [hub]}}\n",
    "notes.txt": "text\n",
}
