"""Tests `durable` for each product. tests/brokers confirms the basic Mosquitto and RabbitMQ cases on real brokers."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

import momlint

KEPT = None


def verdict(folder: Path, files: dict[str, str], topic: str, source: str = "a", target: str = "b") -> str | None:
    """Return the code and source line of the only finding about `durable`, or None if the route is durable."""
    for name, text in files.items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(text)
    requirement = f"{{publishers: [{source}], subscribers: [{target}], durable: true}}"
    head = files.get("topology.yaml") or "brokers:\n" + "".join(
        f"  {name[0]}: {{config: {name}, hosts: [{name[0]}.example]}}\n" for name in files
    )
    (folder / "topology.yaml").write_text(f'momlint: 1\n{head}topics:\n  "{topic}": {requirement}\n')
    report = momlint.check(folder / "topology.yaml")
    findings = [finding for finding in report.findings if finding.code not in ("MOM501", "MOM805", "MOM813")]
    assert report.summary.complete == all(finding.code != "MOM816" for finding in findings)
    if not findings:
        return KEPT
    assert len(findings) == 1, [finding.message for finding in findings]
    finding = findings[0]
    line = Path(finding.file).read_text().splitlines()[finding.span.start.line - 1]
    return f"{finding.code} {line.strip().rstrip(',')}"


LISTENER = "listener 1883\nallow_anonymous true\n"


@pytest.mark.parametrize(
    ("lines", "remote", "expected"),
    [
        ("topic t out 1", "persistent_client_expiration 1d", KEPT),
        ("topic t out 1\ntopic u out 0", "", KEPT),
        ("topic u out 1\ntopic t out 0", "", "MOM820 topic t out 0"),
        ("topic t out 1\ntopic # out 0", "", "MOM816 topic t out 1"),
        ("topic u out 1\ntopic # out 0", "", "MOM820 topic # out 0"),
        ("topic t out ${QOS}", "", "MOM816 topic t out ${QOS}"),
        ("topic t out 1\ncleansession true", "", "MOM820 cleansession true"),
        ("topic t out 1\nstart_type once", "", "MOM820 start_type once"),
        ("topic t out 1\nstart_type lazy", "", "MOM816 start_type lazy"),
        ("topic t out 1", "max_qos 0", "MOM816 max_qos 0"),
        ("topic t in 1", "max_queued_messages 0", KEPT),
        ("topic t in 1", "persistent_client_expiration 1d", "MOM820 persistent_client_expiration 1d"),
        ("topic t in 1\nbridge_protocol_version mqttv50", "", "MOM820 bridge_protocol_version mqttv50"),
        (
            "topic t in 1\nbridge_protocol_version mqttv50\nbridge_session_expiry_interval 600",
            "",
            "MOM820 bridge_session_expiry_interval 600",
        ),
    ],
)
def test_mosquitto(lines: str, remote: str, expected: str | None, tmp_path: Path) -> None:
    bridge = f"allow_duplicate_messages false\nconnection up\naddress b.example:1883\n{lines}\n"
    files = {"a.conf": LISTENER + bridge, "b.conf": f"{LISTENER}{remote}\n"}
    assert verdict(tmp_path, files, "t", *("ba" if " in " in lines else "ab")) == expected


@pytest.mark.parametrize(("direction", "expected"), [("out", KEPT), ("in", "MOM816 topic t in 1")])
def test_only_the_sending_broker_must_be_known(direction: str, expected: str | None, tmp_path: Path) -> None:
    files = {
        "a.conf": f"{LISTENER}connection up\naddress b.example:1883\ntopic t {direction} 1\n",
        "topology.yaml": "brokers:\n  a: {config: a.conf}\n  b: {external: true, hosts: [b.example]}\n",
    }
    assert verdict(tmp_path, files, "t", *("ba" if direction == "in" else "ab")) == expected


def test_redundant_qos_0_bridges_leave_a_later_bridge_nothing_to_queue(tmp_path: Path) -> None:
    def bridge(name: str, host: str, level: int) -> str:
        return f"connection {name}\naddress {host}.example:1883\ntopic t out {level}\n"

    files = {
        "a.conf": LISTENER + bridge("one", "b", 0) + bridge("two", "b", 0),
        "b.conf": LISTENER + bridge("up", "c", 1),
        "c.conf": LISTENER,
    }
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    brokers = "".join(f"  {name[0]}: {{config: {name}, hosts: [{name[0]}.example]}}\n" for name in files)
    for subscriber, links in (("b", []), ("c", ["b.up.out"])):
        topics = f"topics:\n  t: {{publishers: [a], subscribers: [{subscriber}], durable: true}}\n"
        (tmp_path / "topology.yaml").write_text(f"momlint: 1\nbrokers:\n{brokers}{topics}")
        findings = momlint.check(tmp_path / "topology.yaml", select=["MOM816", "MOM820"]).findings
        assert [(Path(finding.file).name, finding.data["link"]) for finding in findings] == [
            ("a.conf", link) for link in links
        ]


VERNEMQ = "plugins.vmq_bridge = on\nvmq_bridge.tcp.up = b.example:1883\nvmq_bridge.tcp.up.topic.1 = t out 1\n"
EMQX = """node.name = "emqx@a"
bridges.mqtt.up {
  server = "b.example:1883"
  egress { local.topic = "t", remote.topic = "t", remote.qos = 1 }
  %s
}
"""


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (VERNEMQ, "MOM820 vmq_bridge.tcp.up = b.example:1883"),
        (VERNEMQ + "vmq_bridge.tcp.up.max_outgoing_buffered_messages = 100\n", KEPT),
        (EMQX % "resource_opts.request_ttl = 1h", "MOM820 resource_opts.request_ttl = 1h"),
        (EMQX % "resource_opts.request_ttl = infinity", KEPT),
    ],
)
def test_other_mqtt_brokers(text: str, expected: str | None, tmp_path: Path) -> None:
    assert verdict(tmp_path, {"a.conf": text, "b.conf": LISTENER}, "t") == expected


def rabbit(queue: dict[str, Any], shovel: dict[str, Any] | None = None, **sections: Any) -> str:
    value = {"src-uri": "amqp://", "src-queue": "q", "dest-uri": "amqp://b.example", "dest-exchange": "x"}
    binding = {"source": "x", "destination": "q", "destination_type": "queue", "routing_key": "#"}
    definitions = {
        "exchanges": [{"name": "x", "type": "topic"}],
        "queues": [{"name": "q", **queue}],
        "bindings": [binding],
        "parameters": [] if shovel is None else [{"component": "shovel", "name": "s", "value": value | shovel}],
    }
    return json.dumps(definitions | sections, indent=1)


DURABLE = {"durable": True}
EXPIRY = [{"name": "p", "pattern": "^q$", "apply-to": "queues", "definition": {"expires": 60000}}]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (rabbit(DURABLE, {}), KEPT),
        (rabbit({"arguments": {"x-queue-type": "quorum", "x-max-length": 10}}, {}), 'MOM820 "x-max-length": 10'),
        (rabbit({}, {}), 'MOM816 "name": "q"'),
        (rabbit({"durable": False}, {}), 'MOM820 "durable": false'),
        (rabbit({**DURABLE, "auto_delete": True}, {}), 'MOM820 "auto_delete": true'),
        (rabbit(DURABLE, {}, policies=EXPIRY), 'MOM820 "expires": 60000'),
        (rabbit(DURABLE, {}, operator_policies=EXPIRY), 'MOM820 "expires": 60000'),
        (rabbit(DURABLE, {"ack-mode": "${MODE}"}), 'MOM816 "ack-mode": "${MODE}"'),
    ],
)
def test_rabbitmq_shovel(text: str, expected: str | None, tmp_path: Path) -> None:
    assert verdict(tmp_path, {"a.json": text, "b.json": rabbit(DURABLE)}, "x.k") == expected


@pytest.mark.parametrize(("flags", "code"), [(", durable", KEPT), ("", "MOM820"), (", durable, auto_delete", "MOM820")])
def test_rabbitmq_static_shovel(flags: str, code: str | None, tmp_path: Path) -> None:
    static = f"""[{{rabbitmq_shovel, [{{shovels, [{{s, [
      {{source, [{{uris, ["amqp://"]}}, {{queue, <<"q">>}}, {{declarations, [
        {{'queue.declare', [{{queue, <<"q">>}}{flags}]}},
        {{'queue.bind', [{{exchange, <<"x">>}}, {{queue, <<"q">>}}, {{routing_key, <<"#">>}}]}}]}}]}},
      {{destination, [{{uris, ["amqp://b.example"]}}]}}]}}]}}]}}].
    """
    found = verdict(tmp_path, {"a.config": static, "b.json": rabbit(DURABLE)}, "x.k")
    assert (found and found.split()[0]) == code


def test_core_nats_keeps_nothing(tmp_path: Path) -> None:
    files = {
        "a.conf": 'port: 4222\nleafnodes { remotes: [\n{url: "nats-leaf://b.example:7422"}\n] }\n',
        "b.conf": "port: 4222\nleafnodes { port: 7422 }\n",
    }
    assert verdict(tmp_path, files, "t") == 'MOM820 {url: "nats-leaf://b.example:7422"}'


def artemis(peer: str, body: str = "", queue: str = "") -> str:
    return f"""<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core">
<acceptors><acceptor name="all">tcp://0.0.0.0:61616</acceptor></acceptors>
<connectors><connector name="peer">tcp://{peer}.example:61616</connector></connectors>
<addresses><address name="t"><multicast><queue name="q">
{queue}
</queue></multicast></address></addresses>
{body}
</core></configuration>"""


BRIDGE = """<bridges><bridge name="up"><queue-name>q</queue-name>
%s
<static-connectors><connector-ref>peer</connector-ref></static-connectors></bridge></bridges>"""
TTL = """<address-settings><address-setting match="#">
<expiry-delay>10</expiry-delay>
</address-setting></address-settings>"""
WHEN_FULL = TTL.replace("<expiry-delay>10</expiry-delay>", "%s")
DROP = "<address-full-policy>DROP</address-full-policy>"
ATTEMPTS = "<reconnect-attempts>3</reconnect-attempts>"
FEDERATION = """<federations><federation name="f"><upstream name="u">
<static-connectors><connector-ref>peer</connector-ref></static-connectors><policy ref="p"/></upstream>
%s
<include address-match="t"/></address-policy></federation></federations>"""
POLICY = '<address-policy name="p" max-hops="1"%s>'


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        (artemis("b", BRIDGE % ""), artemis("a"), KEPT),
        (artemis("b", BRIDGE % ATTEMPTS), artemis("a"), f"MOM820 {ATTEMPTS}"),
        (artemis("b", BRIDGE % "", "<durable>false</durable>"), artemis("a"), "MOM820 <durable>false</durable>"),
        (artemis("b", BRIDGE % "" + TTL), artemis("a"), "MOM820 <expiry-delay>10</expiry-delay>"),
        (artemis("b", BRIDGE % "" + WHEN_FULL % DROP), artemis("a"), f"MOM820 {DROP}"),
        (artemis("b", BRIDGE % "" + WHEN_FULL % DROP.replace("DROP", "BLOCK")), artemis("a"), KEPT),
        (artemis("b", BRIDGE % "", "<ring-size>3</ring-size>"), artemis("a"), "MOM820 <ring-size>3</ring-size>"),
        (artemis("b"), artemis("a", FEDERATION % (POLICY % "")), f"MOM820 {POLICY % ''}"),
        (artemis("b"), artemis("a", FEDERATION % (POLICY % ' auto-delete="false"')), KEPT),
    ],
    ids=["bridge", "attempts", "transient", "expiry", "drop", "block", "ring", "federation", "federation-kept"],
)
def test_artemis(first: str, second: str, expected: str | None, tmp_path: Path) -> None:
    assert verdict(tmp_path, {"a.xml": first, "b.xml": second}, "t") == expected


def test_activemq_topics_depend_on_the_subscribers(tmp_path: Path) -> None:
    broker = """<beans><broker xmlns="http://activemq.apache.org/schema/core" brokerName="%s"><networkConnectors>
%s
</networkConnectors><transportConnectors><transportConnector uri="tcp://0.0.0.0:61616"/></transportConnectors>
</broker></beans>"""
    connector = '<networkConnector uri="static:(tcp://b.example:61616)"/>'
    files = {"a.xml": broker % ("a", connector), "b.xml": broker % ("b", "")}
    assert verdict(tmp_path, files, "t") == f"MOM816 {connector}"


@pytest.mark.parametrize(("line", "is_lost"), [("", False), ("b.producer.acks = 0", True)])
def test_mirrormaker(line: str, is_lost: bool, tmp_path: Path) -> None:
    properties = (
        "clusters = a, b\na.bootstrap.servers = a:9092\nb.bootstrap.servers = b:9092\na->b.enabled = true\n"
        f"replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy\n{line}\n"
    )
    files = {"deploy/mm2.properties": properties, "topology.yaml": "deployment: deploy\n"}
    assert verdict(tmp_path, files, "t") == (f"MOM820 {line}" if is_lost else KEPT)


PIPELINE = """input:
  mqtt:
    urls: ["tcp://a:1883"]
    topics: [t]
    client_id: pipe
    %s
output:
  mqtt:
    urls: ["tcp://b:1883"]
    topic: t
    %s
"""
COMPOSE = """services:
  a: {image: "eclipse-mosquitto:2", volumes: ["./a.conf:/mosquitto/config/mosquitto.conf"]}
  b: {image: "eclipse-mosquitto:2", volumes: ["./b.conf:/mosquitto/config/mosquitto.conf"]}
  pipe: {image: redpandadata/connect, volumes: ["./pipe.yaml:/connect.yaml"]}
"""


@pytest.mark.parametrize(
    ("source", "target", "general", "expected"),
    [
        ("clean_session: false", "", "", KEPT),
        ("", "", "", "MOM820 mqtt:"),
        ("clean_session: false\n    auto_replay_nacks: false", "", "", "MOM816 auto_replay_nacks: false"),
        ("clean_session: false", "qos: 0", "", "MOM820 qos: 0"),
        ("clean_session: false", "", "persistent_client_expiration 1h", "MOM820 persistent_client_expiration 1h"),
    ],
)
def test_pipeline(source: str, target: str, general: str, expected: str | None, tmp_path: Path) -> None:
    files = {
        "deploy/compose.yaml": COMPOSE,
        "deploy/a.conf": f"{LISTENER}{general}\n",
        "deploy/b.conf": LISTENER,
        "deploy/pipe.yaml": PIPELINE % (source, target),
        "topology.yaml": "deployment: deploy\n",
    }
    assert verdict(tmp_path, files, "t") == expected


def operator_site(name: str, *objects: tuple[str, str]) -> str:
    """Return a RabbitMQ cluster with the exchange `x`, and objects given by their kind and further fields."""
    head = "apiVersion: rabbitmq.com/v1beta1\nkind: %s\nmetadata: {name: %s, namespace: " + name + "}\nspec:\n"
    documents = [head % ("RabbitmqCluster", "rabbit") + "  rabbitmq: {additionalPlugins: [rabbitmq_federation]}\n"]
    for kind, fields in (("Exchange", "type: topic"), *objects):
        lines = ["name: x", "rabbitmqClusterReference: {name: rabbit}", *fields.splitlines()]
        documents.append(head % (kind, "x") + "".join(f"  {line}\n" for line in lines))
    return "---\n".join(documents)


@pytest.mark.parametrize(
    ("line", "is_lost"),
    [("expires: 0", False), ("expires: 60000", True), ("messageTTL: 60000", True), ("ackMode: no-ack", True)],
)
@pytest.mark.slow
def test_rabbitmq_topology_operator(line: str, is_lost: bool, tmp_path: Path) -> None:
    secret = "---\napiVersion: v1\nkind: Secret\nmetadata: {name: up, namespace: b}\n"
    secret += 'stringData: {uri: "amqp://rabbit.a.svc"}\n'
    federation = ("Federation", f"uriSecret: {{name: up}}\n{line}")
    policy = ("Policy", 'pattern: "^x$"\napplyTo: exchanges\ndefinition: {federation-upstream: x}')
    files = {
        "deploy/a.yaml": operator_site("a"),
        "deploy/b.yaml": operator_site("b", federation, policy) + secret,
        "topology.yaml": "deployment: deploy\n",
    }
    assert verdict(tmp_path, files, "x.k", "rabbit.a", "rabbit.b") == (f"MOM820 {line}" if is_lost else KEPT)
