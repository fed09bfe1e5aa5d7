"""Generates working deployments with requirements, and plants one typo or wrong direction in each.

A deployment is a tree of brokers. Each topic family has one publisher and one or two subscribers, and the links forward
exactly the families that they must. The generator knows nothing about how momlint locates a fault.
"""

from __future__ import annotations

import random
import re
import string
from collections.abc import Callable, Iterator
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

from momlint.checking import Options
from momlint.findings import Finding, Severity
from tests.support.checking import lint_files

_BROKERS = ("berlin", "lisbon", "central", "depot", "harbour", "site1", "site2", "site3", "north", "south")
_FAMILIES = ("telemetry", "alarms", "orders", "prices", "cmd", "status", "invoices", "metrics", "audit", "stock")
_SLOT = re.compile("\0([0-9]+)\0")


class Plan:
    """The brokers, flows and files of one deployment. A slot in a file is a place where a fault can be planted."""

    def __init__(self, rng: random.Random) -> None:
        self.rng = rng
        self.brokers = rng.sample(_BROKERS, rng.randint(3, 6))
        self.parent = {name: rng.choice(self.brokers[:index]) for index, name in enumerate(self.brokers) if index}
        self.flows: dict[str, list[str]] = {}
        self.carried: dict[tuple[str, str], list[str]] = {}
        least = rng.randint(3, 6)
        for family in rng.sample(_FAMILIES, len(_FAMILIES)):
            is_connected = all(self.sent(*hop) or self.sent(*hop[::-1]) for hop in self.parent.items())
            if is_connected and len(self.flows) >= least:
                break
            publisher, *subscribers = self.flows[family] = rng.sample(self.brokers, rng.randint(2, 3))
            for hop in dict.fromkeys(hop for end in subscribers for hop in pairwise(self._path(publisher, end))):
                self.carried.setdefault(hop, []).append(family)
        self.brokers = [name for name in self.brokers if any(name in hop for hop in self.carried)]
        self.parent = {name: parent for name, parent in self.parent.items() if {name, parent} <= {*self.brokers}}
        self.files: dict[str, str] = {}
        #: The fault number, correct text and wrong text of each slot. The slots of one fault change together.
        self.slots: list[tuple[int, str, str]] = []
        self.kinds: list[str] = []

    def _path(self, start: str, end: str) -> list[str]:
        up, down = [start], [end]
        for chain in (up, down):
            while chain[-1] in self.parent:
                chain.append(self.parent[chain[-1]])
        top = next(name for name in up if name in down)
        return up[: up.index(top)] + down[: down.index(top) + 1][::-1]

    def sent(self, source: str, target: str) -> list[str]:
        return self.carried.get((source, target), [])

    def word(self, text: str) -> str:
        """Return a slot in which `text` may be misspelt."""
        return self._fault("typo", (text, _misspelt(text, self.rng)))[0]

    def direction(self, *pairs: tuple[str, str]) -> list[str]:
        """Return a slot for each pair of a correct and a wrong text."""
        return self._fault("direction", *pairs)

    def _fault(self, kind: str, *pairs: tuple[str, str]) -> list[str]:
        self.slots += [(len(self.kinds), *pair) for pair in pairs]
        self.kinds.append(kind)
        return [f"\0{index}\0" for index in range(len(self.slots) - len(pairs), len(self.slots))]

    def write(self, folder: Path, fault: int | None) -> set[tuple[str, int]]:
        """Write the files with one fault or none. Return the file and number of each line that the fault changes."""
        planted = set()
        for name, text in self.files.items():
            lines = []
            for number, line in enumerate(text.splitlines(), 1):
                parts = _SLOT.split(line)
                for index in range(1, len(parts), 2):
                    owner, right, wrong = self.slots[int(parts[index])]
                    parts[index] = wrong if owner == fault else right
                    if owner == fault:
                        planted.add((str(folder / name), number))
                lines.append("".join(parts))
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text("\n".join(lines) + "\n")
        return planted

    def compose(self, image: str, target: str, configs: dict[str, str], extra: str = "") -> None:
        """Add a configuration file for each broker, and the Compose file that runs them."""
        services = ""
        for name, text in configs.items():
            file = f"{name}/{target.rpartition('/')[2]}"
            self.files[file] = text
            services += f'  {name}:\n    image: {image}\n    volumes: ["./{file}:{target}"{extra}]\n'
        self.files["compose.yaml"] = f"services:\n{services}"

    def require(self, form: str, head: str = "deployment: .", subscriber: str = "{}") -> None:
        """Add the topology file. The arguments format a family's filter and a subscriber."""
        text = f"momlint: 1\n{head}\ntopics:\n"
        for family, (publisher, *subscribers) in self.flows.items():
            ends = ", ".join(subscriber.format(name, family) for name in subscribers)
            text += f'  "{form.format(family)}":\n    publishers: [{publisher}]\n'
            text += f"    subscribers: [{ends}]\n"
        self.files["topology.yaml"] = text


def _misspelt(word: str, rng: random.Random) -> str:
    """Drop, double, replace, insert or swap a letter, or change its case. One word in ten gets two such slips."""
    wrong = word
    for _ in range(2 if rng.random() < 0.1 else 1):
        at = rng.choice([index for index, sign in enumerate(wrong) if sign.isalpha()])
        head, sign, tail, other = wrong[:at], wrong[at], wrong[at + 1 :], rng.choice(string.ascii_lowercase)
        wrong = head + rng.choice((tail, sign * 2 + tail, other + tail, sign + other + tail, sign.upper() + tail))
        if rng.random() < 0.2 and tail[:1].isalpha():
            wrong = head + tail[0] + sign + tail[1:]
    return wrong if wrong != word else _misspelt(word, rng)


def _topic_lines(plan: Plan, name: str) -> Iterator[tuple[str, str]]:
    """Yield the slots for the family and direction of each topic that a broker bridges to or from its parent."""
    parent = plan.parent[name]
    lines = [(family, ("out", "in")) for family in plan.sent(name, parent)]
    lines += [(family, ("in", "out")) for family in plan.sent(parent, name)]
    plan.rng.shuffle(lines)
    return ((plan.word(family), plan.direction(pair)[0]) for family, pair in lines)


def _mosquitto(plan: Plan) -> None:
    configs = dict.fromkeys(plan.brokers, "listener 1883\nallow_anonymous true\n")
    for name, parent in plan.parent.items():
        if topics := "".join(f"topic {family}/# {way} 1\n" for family, way in _topic_lines(plan, name)):
            configs[name] += f"\nconnection {name}-to-{parent}\naddress {parent}:1883\n{topics}"
    plan.compose("eclipse-mosquitto:2.0.20", "/mosquitto/config/mosquitto.conf", configs)
    if plan.rng.random() < 0.5:
        plan.require("{}/#")
    else:
        del plan.files["compose.yaml"]
        brokers = "".join(f"\n  {name}: {{config: {name}/mosquitto.conf}}" for name in plan.brokers)
        plan.require("{}/latest", f"brokers:{brokers}")


def _vernemq(plan: Plan) -> None:
    configs = dict.fromkeys(plan.brokers, "allow_anonymous = on\nlistener.tcp.default = 0.0.0.0:1883\n")
    for name, parent in plan.parent.items():
        topics = [
            f"vmq_bridge.tcp.up.topic.{number} = {family}/* {way} 1\n"
            for number, (family, way) in enumerate(_topic_lines(plan, name), 1)
        ]
        if topics:
            configs[name] += f"plugins.vmq_bridge = on\nvmq_bridge.tcp.up = {parent}:1883\n{''.join(topics)}"
    plan.compose("vernemq/vernemq:2.0.1", "/vernemq/etc/vernemq.conf", configs)
    plan.require("{}/#")


def _emqx(plan: Plan) -> None:
    configs = {name: f'node {{ name = "emqx@{name}" }}\n' for name in plan.brokers}
    for name, parent in plan.parent.items():
        for is_out in (True, False):
            sender, receiver = (name, parent) if is_out else (parent, name)
            for family in plan.sent(sender, receiver):
                pairs = (("egress", "ingress"), ("local", "remote"), ("remote", "local"))
                way, source, target = plan.direction(*(pair if is_out else pair[::-1] for pair in pairs))
                configs[name] += (
                    f'bridges.mqtt.{family} {{\n  server = "{parent}:1883"\n  {way} {{\n'
                    f'    {source}.topic = "{plan.word(family)}/#"\n    {target}.topic = "${{topic}}"\n  }}\n}}\n'
                )
    plan.compose("emqx/emqx:5.3.2", "/opt/emqx/etc/emqx.conf", configs)
    plan.require("{}/#")


def _nats(plan: Plan) -> None:
    application = "{user: application, password: example}"
    configs = {}
    for name in plan.brokers:
        users = remotes = ""
        for child in (child for child, parent in plan.parent.items() if parent == name):
            up, down = (
                ", ".join([*(f'"{plan.word(family)}.>"' for family in plan.sent(*hop)), '"_INBOX.>"'])
                for hop in ((child, name), (name, child))
            )
            publish, subscribe = plan.direction(("publish", "subscribe"), ("subscribe", "publish"))
            users += f"    {{\n      user: {child}, password: example\n      permissions: {{\n"
            users += f"        {publish}: [{up}]\n        {subscribe}: [{down}]\n      }}\n    }}\n"
        if parent := plan.parent.get(name):
            remotes = f'  remotes: [\n    {{\n      url: "nats://{name}:example@{parent}:7422"\n'
            if plan.sent(name, parent):
                (key,) = plan.direction(("deny_imports", "deny_exports"))
                remotes += f'      {key}: ["{plan.sent(name, parent)[0]}.>"]\n'
            remotes += "    }\n  ]\n"
        configs[name] = f"server_name: {name}\nport: 4222\nleafnodes {{\n  port: 7422\n{remotes}}}\n"
        configs[name] += f"authorization {{\n  users: [\n{users}    {application}\n  ]\n}}\n" if users else ""
    plan.compose("nats:2.10", "/nats-server.conf", configs)
    plan.require("{}.>")


def _activemq(plan: Plan) -> None:
    configs = {}
    for name in plan.brokers:
        connectors = ""
        for other in plan.brokers:
            back = plan.sent(other, name)
            is_duplex = bool(back and plan.sent(name, other))
            if not plan.sent(name, other) or (is_duplex and plan.parent.get(name) != other):
                continue
            duplex = plan.direction(("true", "false"))[0] if is_duplex else "false"
            connectors += f'<networkConnector name="to-{other}" uri="static:(tcp://{other}:61616)" networkTTL="6"'
            connectors += f' duplex="{duplex}">\n<dynamicallyIncludedDestinations>\n'
            for family in plan.sent(name, other) + back:
                connectors += f'<topic physicalName="{plan.word(family)}.>"/>\n'
            connectors += "</dynamicallyIncludedDestinations>\n</networkConnector>\n"
        configs[name] = (
            f'<beans>\n<broker xmlns="http://activemq.apache.org/schema/core" brokerName="{name}">\n'
            f"<networkConnectors>\n{connectors}</networkConnectors>\n<transportConnectors>\n"
            '<transportConnector uri="tcp://0.0.0.0:61616"/>\n</transportConnectors>\n</broker>\n</beans>\n'
        )
    plan.compose("apache/activemq-classic:6.1.4", "/opt/apache-activemq/conf/activemq.xml", configs)
    plan.require("{}.>")


def _artemis(plan: Plan) -> None:
    configs = dict.fromkeys(plan.brokers, "")
    for name, parent in plan.parent.items():
        policies = ""
        for hop, pair in (((parent, name), ("local", "remote")), ((name, parent), ("remote", "local"))):
            if plan.sent(*hop):
                (side,) = plan.direction(pair)
                policies += f'<{side}-address-policy name="from-{hop[0]}">\n'
                policies += "".join(f'<include address-match="{plan.word(topic)}.#"/>\n' for topic in plan.sent(*hop))
                policies += f"</{side}-address-policy>\n"
        if policies:
            configs[name] = f'<broker-connections>\n<amqp-connection uri="tcp://{parent}:61616" name="up">\n'
            configs[name] += f"<federation>\n{policies}</federation>\n</amqp-connection>\n</broker-connections>\n"
    for name, links in configs.items():
        configs[name] = (
            f'<configuration xmlns="urn:activemq">\n<core xmlns="urn:activemq:core">\n<name>{name}</name>\n'
            "<security-enabled>false</security-enabled>\n"
            '<acceptors>\n<acceptor name="all">tcp://0.0.0.0:61616</acceptor>\n</acceptors>\n'
            f"{links}</core>\n</configuration>\n"
        )
    plan.compose("apache/activemq-artemis:2.44.0", "/var/lib/artemis-instance/etc-override/broker.xml", configs)
    plan.require("{}.#")


def _mirrormaker(plan: Plan) -> None:
    text = f"clusters = {', '.join(plan.brokers)}\n"
    text += "".join(f"{name}.bootstrap.servers = {name}:9092\n" for name in plan.brokers)
    text += "replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy\n"
    for (source, target), families in plan.carried.items():
        (flow,) = plan.direction((f"{source}->{target}", f"{target}->{source}"))
        text += f"\n{flow}.enabled = true\n{flow}.topics = {', '.join(map(plan.word, families))}\n"
    plan.files["mm2.properties"] = text
    plan.require("{}")


def _rabbitmq(plan: Plan) -> None:
    """Federate each exchange with its own policy or move it with a shovel. Bind a queue at each subscriber."""
    uses_shovels, configs = plan.rng.random() < 0.4, {}
    for name in plan.brokers:
        parameters, policies, bindings = [], [], []
        for source in (source for source in plan.brokers if plan.sent(source, name)):
            if not uses_shovels:
                value = f'{{"uri": "amqp://{source}", "max-hops": 6}}'
                parameters.append(f'"component": "federation-upstream", "name": "from-{source}",\n"value": {value}')
            for family in plan.sent(source, name):
                if uses_shovels:
                    ends = plan.direction((source, name), (name, source))
                    parameters.append(
                        f'"component": "shovel", "name": "{family}", "value": {{\n"src-uri": "amqp://{ends[0]}",\n'
                        f'"src-exchange": "{plan.word(family)}",\n"src-exchange-key": "{plan.word("event")}.#",\n'
                        f'"dest-uri": "amqp://{ends[1]}",\n"dest-exchange": "{plan.word(family)}"}}'
                    )
                else:
                    policies.append(
                        f'"name": "federate-{family}", "apply-to": "exchanges",\n"pattern": "^{plan.word(family)}$",\n'
                        f'"definition": {{"federation-upstream": "from-{plan.word(source)}"}}'
                    )
        wanted = [family for family, ends in plan.flows.items() if name in ends[1:]]
        for family in wanted:
            bindings.append(
                f'"source": "{plan.word(family)}",\n"destination": "{family}-inbox", "destination_type": "queue",\n'
                f'"routing_key": "{plan.word("event")}.#"'
            )
        sections = {
            "exchanges": [f'"name": "{family}", "type": "topic", "durable": true' for family in plan.flows],
            "queues": [f'"name": "{family}-inbox", "durable": true' for family in wanted],
            "bindings": bindings,
            "parameters": parameters,
            "policies": policies,
        }
        configs[name] = '{"vhosts": [{"name": "/"}], "users": [{"name": "guest", "password": "guest", "tags": []}], '
        configs[name] += (
            '"permissions": [{"user": "guest", "vhost": "/", "configure": ".*", "write": ".*", "read": ".*"}]'
        )
        for key, items in sections.items():
            configs[name] += f',\n"{key}": [\n' + ",\n".join(f'{{"vhost": "/", {item}}}' for item in items) + "]"
        configs[name] += "}\n"
    plan.files["rabbitmq.conf"] = "load_definitions = /etc/rabbitmq/definitions.json\n"
    plan.files["enabled_plugins"] = "[rabbitmq_federation, rabbitmq_shovel].\n"
    mount = ', "./rabbitmq.conf:/etc/rabbitmq/rabbitmq.conf", "./enabled_plugins:/etc/rabbitmq/enabled_plugins"'
    plan.compose("rabbitmq:4.1", "/etc/rabbitmq/definitions.json", configs, mount)
    plan.require("{}.event.#", subscriber="{{broker: {}, queue: {}-inbox}}")


def _rabbitmq_operator(plan: Plan) -> None:
    for name in plan.brokers:
        resources = [("Exchange", family, f"name: {family}\n  type: topic") for family in plan.flows]
        for family in (family for family, ends in plan.flows.items() if name in ends[1:]):
            binding = f"source: {plan.word(family)}\n  destination: {family}-inbox\n  destinationType: queue\n"
            resources.append(("Queue", family, f"name: {family}-inbox"))
            resources.append(("Binding", family, f'{binding}  routingKey: "{plan.word("event")}.#"'))
        text = "apiVersion: rabbitmq.com/v1beta1\nkind: RabbitmqCluster\n"
        text += f"metadata: {{name: {name}, namespace: {name}}}\n"
        text += "spec:\n  rabbitmq:\n    additionalPlugins: [rabbitmq_federation]\n"
        for source in (source for source in plan.brokers if plan.sent(source, name)):
            text += f"---\napiVersion: v1\nkind: Secret\nmetadata: {{name: {source}, namespace: {name}}}\n"
            text += f"stringData:\n  uri: amqp://{source}.{source}.svc.cluster.local\n"
            resources.append(("Federation", source, f"name: {source}\n  maxHops: 6\n  uriSecret: {{name: {source}}}"))
            pattern = "|".join(map(plan.word, plan.sent(source, name)))
            policy = f'name: from-{source}\n  pattern: "^({pattern})$"\n  applyTo: exchanges\n  definition:\n'
            resources.append(("Policy", source, f"{policy}    federation-upstream: {plan.word(source)}"))
        for kind, key, spec in resources:
            text += f"---\napiVersion: rabbitmq.com/v1beta1\nkind: {kind}\n"
            text += f"metadata: {{name: {key}, namespace: {name}}}\n"
            text += f"spec:\n  {spec}\n  rabbitmqClusterReference: {{name: {name}}}\n"
        plan.files[f"{name}/rabbit.yaml"] = text
    plan.require("{}.event.#", subscriber="{{broker: {}, queue: {}-inbox}}")


def _topology(plan: Plan) -> None:
    head = f"brokers: {{{', '.join(f'{name}: ' for name in plan.brokers)}}}\n"
    head += "routing: {protocol: relay, syntax: mqtt}\nlinks:"
    for (source, target), families in plan.carried.items():
        ends = plan.direction((source, target), (target, source))
        head += f"\n  - from: {ends[0]}\n    to: {ends[1]}\n    topics:"
        head += "".join(f'\n      - {{filter: "{plan.word(family)}/#"}}' for family in families)
    plan.require("{}/#", head)


PRODUCTS: dict[str, Callable[[Plan], None]] = {
    "Mosquitto": _mosquitto,
    "VerneMQ": _vernemq,
    "EMQX": _emqx,
    "NATS": _nats,
    "ActiveMQ": _activemq,
    "Artemis": _artemis,
    "MirrorMaker 2": _mirrormaker,
    "RabbitMQ definitions": _rabbitmq,
    "RabbitMQ operators": _rabbitmq_operator,
    "Topology file": _topology,
}


class Trial(NamedTuple):
    """One planted fault. `findings` holds its MOM803 findings or, if there are none, the other errors and warnings."""

    product: str
    kind: str
    lines: set[tuple[str, int]]
    findings: list[Finding]

    @property
    def is_located(self) -> bool:
        """Return whether the primary location of every finding is a planted line."""
        return bool(self.findings) and all(
            (finding.file, finding.span.start.line) in self.lines for finding in self.findings
        )

    @property
    def is_mentioned(self) -> bool:
        """Return whether every finding has a planted line as its primary or a related location."""
        places = [{(at.file, at.span.start.line) for at in (finding, *finding.related)} for finding in self.findings]
        return bool(places) and all(several & self.lines for several in places)


def faults_in(folder: Path) -> list[Finding]:
    """Return the errors, warnings and gaps of a generated deployment."""
    findings = lint_files([str(folder / "topology.yaml")], Options(engine="graph")).findings
    return [
        finding for finding in findings if finding.severity is not Severity.NOTE or finding.code in ("MOM815", "MOM816")
    ]


def plant(seed: int, folder: Path) -> Trial:
    """Write the deployment of a seed with one fault, and check it. The products take turns."""
    product, plan = list(PRODUCTS)[seed % len(PRODUCTS)], Plan(random.Random(seed))
    PRODUCTS[product](plan)
    plan.write(folder, None)
    assert faults_in(folder) == [], f"seed {seed} does not work without a fault"
    kind = plan.rng.choice(sorted(set(plan.kinds)))
    faults = [number for number, other in enumerate(plan.kinds) if other == kind]
    plan.rng.shuffle(faults)
    # Swapping two settings changes nothing if neither carries a family.
    for fault in faults:
        lines = plan.write(folder, fault)
        if findings := faults_in(folder):
            break
    return Trial(product, kind, lines, [finding for finding in findings if finding.code == "MOM803"] or findings)
