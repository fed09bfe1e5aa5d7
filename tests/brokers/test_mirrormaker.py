"""Compare the topics that momlint expects MirrorMaker 2 to replicate with a real one between two real clusters."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from pathlib import Path

import pytest
import yaml

from momlint import State
from tests.brokers.edits.kafka_images import Launch
from tests.brokers.edits.kafka_project import STUCK_SECONDS
from tests.brokers.java import JavaProgram
from tests.brokers.kafka import KAFKA_3, Console, cluster, compose_file, running
from tests.brokers.mirrormaker import MIRROR, SETTINGS, run_mirrormaker
from tests.support.repositories import check, write

pytestmark = [
    pytest.mark.slow,
    pytest.mark.usefixtures("repository"),
    pytest.mark.release,
]

CLUSTERS = cluster("east") | cluster("west")
TOPICS = (
    *("orders", "orders2", "Orders", "orders-eu", "orders.eu", "preorders", "audit7", "audit77", "secret.keys"),
    *("west.stock", "west-stock", "orders.west.new", "orders.west", "north.west.stock"),
    *("orders.internal", "orders-internal", "orders.replica", "__orders", ".orders", "heartbeats", "north.heartbeats"),
)
OWN_TOPICS = re.compile(r"mm2.*|.*checkpoints.internal|heartbeats")
IDENTITY = "org.apache.kafka.connect.mirror.IdentityReplicationPolicy"
#: The prefix of each flow's remote topics, and its own settings. Each flow has its own alias for `east`, so that one
#: process can run them all, and each replicates `orders`.
FLOWS = {
    "east": ("east.", {}),
    "lists": ("lists.", {"topics": r'orders.*, audit\\d, "preorders", Orders # too', "topics.exclude": "orders-eu"}),
    "identity": ("", {"replication.policy.class": IDENTITY, "topics.blacklist": "secret.*"}),
    "separator": ("separator-", {"replication.policy.separator": "-", "topics": "(?!audit).*"}),
}


def properties(aliases: Sequence[str], without: str = "") -> str:
    """Return the text of ``mm2.properties`` for some flows, without one of the shared settings."""
    settings = {"clusters": ", ".join([*aliases, "west"]), **SETTINGS}
    for alias in aliases:
        _, own_settings = FLOWS[alias]
        settings[f"{alias}.bootstrap.servers"] = "east:9092"
        settings |= {f"{alias}->west.{key}": value for key, value in {"enabled": "true", **own_settings}.items()}
    return "".join(f"{key} = {value}\n" for key, value in settings.items() if key != without)


def flow_of(remote_topic: str) -> str:
    """Return the alias of the flow that created a topic on `west`."""
    return next((alias for alias in FLOWS if remote_topic.startswith(alias)), "identity")


def states(
    text: str, alias: str, arrivals: Mapping[str, str], servers: Mapping[str, object] = CLUSTERS
) -> dict[str, State]:
    """Return momlint's answer to the requirement that each topic arrives at `west` under a name or pattern."""
    mirror = {
        "image": KAFKA_3,
        "command": "/opt/kafka/bin/connect-mirror-maker.sh /mm2.properties",
        "volumes": ["./mm2.properties:/mm2.properties"],
    }
    requirements = {
        topic: {"publishers": [alias], "subscribers": ["west"], "arrives_as": name} for topic, name in arrivals.items()
    }
    topology = yaml.safe_dump({"momlint": 1, "deployment": ".", "topics": requirements}, sort_keys=False)
    write({**compose_file({**servers, "mirror": mirror}), "mm2.properties": text, "topology.yaml": topology})
    return {requirement.topic: requirement.state for requirement in check().verdict.requirements}


def start_mirror(console: Console, text: str, topics: Sequence[str]) -> None:
    """Write each topic's name to that topic on `east`, and start MirrorMaker."""
    console.require(f"east:9092 create {topic} 1 1" for topic in topics)
    console.require(f"east:9092 write {topic} {topic}" for topic in topics)
    run_mirrormaker(console, text)


def test_each_flow_replicates_the_topics_that_momlint_proves() -> None:
    with running(CLUSTERS | MIRROR) as console:
        start_mirror(console, properties(list(FLOWS)), TOPICS)
        # A flow creates all its remote topics before it copies the first message.
        console.ask(f"west:9092 read {prefix}orders" for prefix, _ in FLOWS.values())
        (listed,) = console.ask(["west:9092 topics"])
        remote = [topic for topic in listed.split() if not OWN_TOPICS.fullmatch(topic)]
        sources = dict(zip(remote, console.ask(f"west:9092 read {topic}" for topic in remote), strict=True))
    disagreements = []
    for alias in FLOWS:
        arrivals = {source: topic for topic, source in sources.items() if flow_of(topic) == alias}
        predicted = states(properties([alias]), alias, dict.fromkeys(TOPICS, "*") | arrivals)
        for topic in TOPICS:
            if predicted[topic] is not (State.HOLDS if topic in arrivals else State.FAILS):
                disagreements.append(f"{alias}: {topic} {predicted[topic]}, but arrives as {arrivals.get(topic)}")
    assert not disagreements, "\n".join(disagreements)


@pytest.mark.parametrize(
    "setting", ["replication.factor", "offset.storage.replication.factor", "offset-syncs.topic.replication.factor"]
)
def test_a_default_replication_factor_on_a_single_server(setting: str) -> None:
    text = properties(["east"], without=setting)
    with running(CLUSTERS | MIRROR) as console:
        start_mirror(console, text, ["orders"])
        has_arrived = console.attempt(["west:9092 read east.orders"], 2 * STUCK_SECONDS) == ["orders"]
        complaints = console.project.complaints()
    assert (states(text, "east", {"orders": "east.orders"})["orders"] is not State.FAILS) == has_arrived, complaints


LOGIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule"
SECURED = cluster(
    "east",
    LISTENERS="PLAINTEXT://:9092,CONTROLLER://:9093,LOGIN://:9094",
    ADVERTISED_LISTENERS="PLAINTEXT://east:9092,LOGIN://east:9094",
    LISTENER_SECURITY_PROTOCOL_MAP="PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,LOGIN:SASL_PLAINTEXT",
    SASL_ENABLED_MECHANISMS="PLAIN",
    LISTENER_NAME_LOGIN_PLAIN_SASL_JAAS_CONFIG=f'{LOGIN_MODULE} required user_copier="tulip-42";',
) | cluster("west")


def login(password: str) -> dict[str, str]:
    return {
        "bootstrap.servers": "east:9094",
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "PLAIN",
        "sasl.jaas.config": f'{LOGIN_MODULE} required username="copier" password="{password}";',
    }


#: The settings of `east` under the alias of each flow. `plain` is the sound twin of `port`, and `login` of the others.
SOUND = {"plain": {"bootstrap.servers": "east:9092"}, "login": login("tulip-42")}
WRONG = {
    "port": {"bootstrap.servers": "east:9099"},
    "protocol": login("tulip-42") | {"security.protocol": "PLAINTEXT"},
    "password": login("daisy-17"),
}
CONNECTIONS = SOUND | WRONG


def connecting(aliases: Sequence[str]) -> str:
    """Return the text of ``mm2.properties`` for some of the `CONNECTIONS`."""
    settings = {"clusters": ", ".join([*aliases, "west"]), **SETTINGS}
    for alias in aliases:
        settings |= {f"{alias}.{key}": value for key, value in CONNECTIONS[alias].items()}
        settings[f"{alias}->west.enabled"] = "true"
    return "".join(f"{key} = {value}\n" for key, value in settings.items())


def test_a_wrong_port_protocol_or_password_stops_its_flow() -> None:
    with running(SECURED | MIRROR) as console:
        start_mirror(console, connecting(list(CONNECTIONS)), ["orders"])
        assert console.ask(f"west:9092 read {alias}.orders" for alias in SOUND) == ["orders"] * len(SOUND)

        def has_given_up() -> bool:
            log = console.project.log("mirror")
            return all(re.search(rf"{alias}->west\|MirrorSourceConnector (?:caught|timed)", log) for alias in WRONG)

        # A connector waits a minute for its source.
        assert console.project.wait(has_given_up, 9 * STUCK_SECONDS), console.project.complaints()
        (listed,) = console.ask(["west:9092 topics"])
    for alias in CONNECTIONS:
        predicted = states(connecting([alias]), alias, {"orders": f"{alias}.orders"}, SECURED)["orders"]
        assert predicted is (State.HOLDS if f"{alias}.orders" in listed.split() else State.FAILS), alias


WORKER = {
    "bootstrap.servers": "west:9092",
    "key.converter": "org.apache.kafka.connect.converters.ByteArrayConverter",
    "value.converter": "org.apache.kafka.connect.converters.ByteArrayConverter",
    "plugin.discovery": "service_load",
}
#: By topic: the naming settings of its source connector and of its checkpoint connector, and its remote name.
POLICIES = {
    "alike": ({"replication.policy.class": IDENTITY}, {"replication.policy.class": IDENTITY}, "alike"),
    "forgotten": ({"replication.policy.class": IDENTITY}, {}, "forgotten"),
    "separated": ({"replication.policy.separator": "-"}, {}, "east-separated"),
}


def connectors(topic: str) -> list[dict[str, object]]:
    """Return the source and the checkpoint connector of a topic, which a group of the same name reads."""
    shared = {
        "source.cluster.alias": "east",
        "target.cluster.alias": "west",
        "source.cluster.bootstrap.servers": "east:9092",
        "target.cluster.bootstrap.servers": "west:9092",
        "topics": topic,
        "groups": topic,
        "replication.factor": 1,
        "offset-syncs.topic.replication.factor": 1,
        "checkpoints.topic.replication.factor": 1,
        "replication.policy.internal.topic.separator.enabled": "false",
        "emit.checkpoints.interval.seconds": 1,
        "sync.group.offsets.enabled": "true",
        "sync.group.offsets.interval.seconds": 1,
    }
    return [
        {"name": f"{topic}-{kind}", "connector.class": f"Mirror{kind}Connector", **shared, **naming}
        for kind, naming in zip(("Source", "Checkpoint"), POLICIES[topic], strict=False)
    ]


def test_checkpoints_name_topics_by_their_own_policy() -> None:
    configs = [WORKER | {"offset.storage.file.filename": "/tmp/offsets"}]
    for topic in POLICIES:
        configs += connectors(topic)
    files = {}
    for number, config in enumerate(configs):
        files[f"/{number}.properties"] = "".join(f"{key}={value}\n" for key, value in config.items())
    with running(CLUSTERS | MIRROR) as console:
        for topic in POLICIES:
            console.require(f"east:9092 {command}" for command in (f"create {topic} 1 1", f"write {topic} {topic}"))
            # Kafka refuses the offsets of a missing topic, so an empty one shows where they go.
            console.require([f"east:9092 commit {topic} {topic}", f"west:9092 create east.{topic} 1 1"])
        program = JavaProgram(Path(__file__).with_name("ConnectMain.java"), "mirrormaker")
        console.project.run("mirror", Launch(program, tuple(files), files=files))
        assert console.ask(f"west:9092 read {remote}" for _, _, remote in POLICIES.values()) == [*POLICIES]
        positions = console.ask(f"west:9092 positions {topic}" for topic in POLICIES)
    assert positions == ["alike", "east.forgotten", "east.separated"]
    for (topic, (_, _, remote)), position in zip(POLICIES.items(), positions, strict=True):
        write({"connectors.json": json.dumps(connectors(topic))})
        reasons = [finding.reason for finding in check("connectors.json").findings]
        assert reasons == ([] if position == remote else ["checkpoint-policy-differs"])
