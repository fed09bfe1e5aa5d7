"""Builds small deployments with requirements, each with one fault on the required route."""

import json

OPEN = "listener 1883\nallow_anonymous true\n"
CLOSED = "listener 1883\nallow_anonymous false\n"
TO_HUB = '"t/#": {publishers: [edge], subscribers: [hub]}'


def topology(*topics, more=""):
    entries = "".join(f"  {entry}\n" for entry in topics)
    return {"topology.yaml": f"momlint: 1\ndeployment: .\ntopics:\n{entries}{more}"}


def bridge(addresses, topic="t/#", more=""):
    name = addresses.partition(":")[0]
    return f"connection to-{name}\naddress {addresses}\n{more}topic {topic} out 1\n"


def compose(image, mounts):
    """Return a Compose project. `mounts` holds the files of each service, by their path in the container."""
    files, services = {}, {}
    for service, contents in mounts.items():
        sources = {target: f"{service}/{target.rpartition('/')[2]}" for target in contents}
        files |= {sources[target]: text for target, text in contents.items()}
        services[service] = {"image": image, "volumes": [f"./{source}:{target}" for target, source in sources.items()]}
    return files | {"compose.yaml": json.dumps({"services": services}, indent=1)}


def mosquittos(**configs):
    mounts = {name: {"/mosquitto/config/mosquitto.conf": text} for name, text in configs.items()}
    return compose("eclipse-mosquitto:2.0.18", mounts)


def nats_servers(**configs):
    return compose("nats:2.10.20", {name: {"/nats-server.conf": text} for name, text in configs.items()})


def definitions(queues=(), **more):
    """Return RabbitMQ definitions with the topic exchange `sales`, and with queues that get all its messages."""
    binding = {"vhost": "/", "source": "sales", "destination_type": "queue", "routing_key": "#"}
    declared = {
        "vhosts": [{"name": "/"}],
        "users": [{"name": "guest", "password": "guest", "tags": []}],
        "permissions": [{"user": "guest", "vhost": "/", "configure": ".*", "write": ".*", "read": ".*"}],
        "exchanges": [{"vhost": "/", "name": "sales", "type": "topic", "durable": True}],
        "queues": [{"vhost": "/", "name": name, "durable": True, "arguments": {}} for name in queues],
        "bindings": [{**binding, "destination": name} for name in queues],
    }
    return json.dumps(declared | more, indent=1)


def shovel(queue, uri):
    value = {"src-uri": "amqp://", "src-queue": queue, "dest-uri": uri, "dest-exchange": "sales"}
    return {"vhost": "/", "component": "shovel", "name": f"move-{queue}", "value": value}


def rabbits(plugins="rabbitmq_shovel", **loaded):
    mounts = {
        name: {
            "/etc/rabbitmq/definitions.json": text,
            "/etc/rabbitmq/rabbitmq.conf": "load_definitions = /etc/rabbitmq/definitions.json\n",
            "/etc/rabbitmq/enabled_plugins": f"[{plugins}].\n",
        }
        for name, text in loaded.items()
    }
    return compose("rabbitmq:4.1", mounts)


def activemq(name, body=""):
    return (
        f'<beans>\n<broker xmlns="http://activemq.apache.org/schema/core" brokerName="{name}">\n{body}\n'
        '<transportConnectors><transportConnector uri="tcp://0.0.0.0:61616"/></transportConnectors>\n'
        "</broker>\n</beans>\n"
    )


def artemis(name, address_type, body=""):
    return (
        f'<configuration xmlns="urn:activemq">\n<core xmlns="urn:activemq:core">\n<name>{name}</name>\n'
        '<acceptors><acceptor name="all">tcp://0.0.0.0:61616</acceptor></acceptors>\n'
        f'<addresses><address name="t"><{address_type}><queue name="t"/></{address_type}></address></addresses>\n'
        f"{body}\n</core>\n</configuration>\n"
    )


def cluster_member(*routes):
    listed = ", ".join(f'"nats://{route}"' for route in routes)
    return f'cluster {{ name: east, listen: "0.0.0.0:6222", routes: [{listed}] }}\n'


_PULLING_SHOVEL = shovel("out", "amqp://")
_PULLING_SHOVEL["value"]["src-uri"] = "amqp://edge:5673"
_SALES = '"sales.#": {publishers: [edge], subscribers: [{broker: hub, queue: ledger}]}'
_SUBJECTS = '"t.>": {publishers: [edge], subscribers: [hub]}'
_PLAIN = "t: {publishers: [edge], subscribers: [hub]}"
_ARTEMIS_BRIDGE = (
    '<connectors><connector name="hub">tcp://hub:61616</connector></connectors>\n'
    '<bridges><bridge name="up"><queue-name>t</queue-name>\n<routing-type>ANYCAST</routing-type>\n'
    "<static-connectors><connector-ref>hub</connector-ref></static-connectors></bridge></bridges>"
)
_ACTIVEMQ_USERS = (
    "<plugins><simpleAuthenticationPlugin><users>"
    '<authenticationUser username="bridge" password="made-up" groups="all"/>'
    "</users></simpleAuthenticationPlugin></plugins>"
)
_ACTIVEMQ_CONNECTOR = '<networkConnectors>\n<networkConnector uri="static:(tcp://hub:61616)"/>\n</networkConnectors>'

#: Deployments in which the only link of the only requirement does not work, with the code of the cause.
REFUSED = {
    "anonymous": ("MOM808", mosquittos(hub=CLOSED, edge=OPEN + bridge("hub:1883")) | topology(TO_HUB)),
    "port": ("MOM808", mosquittos(hub=OPEN, edge=OPEN + bridge("hub:1884")) | topology(TO_HUB)),
    "loopback": (
        "MOM808",
        mosquittos(hub="listener 1883 127.0.0.1\nallow_anonymous true\n", edge=OPEN + bridge("hub:1883"))
        | topology(TO_HUB),
    ),
    "leaf-login": (
        "MOM808",
        nats_servers(
            hub='leafnodes {\n port: 7422\n authorization { user: leaf, password: "made-up" }\n}\n',
            edge='leafnodes {\n remotes: [{url: "nats://hub:7422"}]\n}\n',
        )
        | topology(_SUBJECTS),
    ),
    "shovel-scheme": (
        "MOM808",
        rabbits(hub=definitions(["ledger"]), edge=definitions(["out"], parameters=[shovel("out", "amqps://hub:5672")]))
        | topology(_SALES),
    ),
    "plugin-of-second-shovel": (
        "MOM808",
        rabbits(
            plugins="rabbitmq_management",
            hub=definitions(["ledger"]),
            other=definitions(["counts"]),
            edge=definitions(["a", "b"], parameters=[shovel("a", "amqp://other"), shovel("b", "amqp://hub")]),
        )
        | topology(_SALES),
    ),
    "connector-login": (
        "MOM808",
        {"hub.xml": activemq("hub", _ACTIVEMQ_USERS), "edge.xml": activemq("edge", _ACTIVEMQ_CONNECTOR)}
        | topology(_PLAIN),
    ),
    "shovel-source": (
        "MOM808",
        rabbits(edge=definitions(["out"]), hub=definitions(["ledger"], parameters=[_PULLING_SHOVEL]))
        | topology(_SALES),
    ),
    "route-of-the-subscriber": (
        "MOM808",
        nats_servers(edge=cluster_member(), hub=cluster_member("edge:6223")) | topology(_SUBJECTS),
    ),
    "routing-type": (
        "MOM811",
        {"hub.xml": artemis("hub", "multicast"), "edge.xml": artemis("edge", "multicast", _ARTEMIS_BRIDGE)}
        | topology(_PLAIN),
    ),
}

_SAME_ID = "remote_clientid edge\n"
_POLICY = {"vhost": "/", "pattern": "^sales$", "apply-to": "exchanges", "priority": 0}
_UPSTREAM = {"vhost": "/", "component": "federation-upstream", "name": "edge", "value": {"uri": "amqp://edge"}}
_ROUTED = (
    "momlint: 1\nbrokers: {edge: , hub: }\nlinks:\n  - {between: [edge, hub]}\ntopics:\n"
    "  t: {publishers: [edge], subscribers: [hub]}\n"
)


def _edge_with(config, *topics, more=""):
    return {"hub.conf": OPEN, "edge.conf": OPEN + config} | topology(*(topics or [TO_HUB]), more=more)


#: For each rule that affects delivery and whose own example has no requirement, an input that has one on its path.
ON_A_REQUIRED_ROUTE = {
    "MOM308": {
        "topology.yaml": """\
momlint: 1
brokers: {office: , east: , west: , mill: {transit: false}}
links: [[office, east], [mill, east], [mill, west]]
routing: {product: zenoh}
topics:
  flour: {publishers: [office], subscribers: [mill]}
"""
    },
    "MOM101": {"topology.yaml": _ROUTED + "failures: {colours: [}\n"},
    "MOM102": {"topology.yaml": _ROUTED.replace("hub]}\ntopics", "hub], cots: 2}\ntopics")},
    "MOM104": {"topology.yaml": _ROUTED.replace("subscribers: [hub]", "subscribers: [hub, hbu]")},
    "MOM107": {"topology.yaml": _ROUTED.replace("hub]}\ntopics", 'hub], cost: "{{ cost }}"}\ntopics')},
    "MOM108": {"topology.yaml": _ROUTED + "failures:\n  colours: {normal: [], cut: [edge--spare]}\n"},
    "MOM504": {
        "server.properties": "broker.id=1\nzookeeper.connect=zk:2181\nmin.insync.replicas=2\n",
        "compose.yaml": "services:\n  zk: {image: zookeeper}\n  kafka:\n    image: confluentinc/cp-kafka:7.4.0\n"
        "    command: kafka-server-start /server.properties\n    volumes: [./server.properties:/server.properties]\n",
    }
    | topology("orders: {publishers: [kafka], subscribers: [kafka]}"),
    "MOM838": {
        "server.properties": "broker.id=1\nzookeeper.connect=zk:2181\noffsets.topic.replication.factor=1\n",
        "compose.yaml": "services:\n  zk: {image: zookeeper}\n  kafka:\n    image: confluentinc/cp-kafka:7.4.0\n"
        "    command: kafka-server-start /server.properties\n    volumes: [./server.properties:/server.properties]\n"
        "  till: {image: till, environment: {KAFKA_BROKERS: 'kafka:9092', KAFKA_TRANSACTIONAL_ID: till}}\n",
    }
    | topology("orders: {publishers: [{client: till}], subscribers: [kafka]}"),
    "MOM849": {
        "compose.yaml": "services:\n  hub: {image: 'nats:2.10', scale: 2}\n"
        "  till: {image: till, environment: {NATS_URL: 'nats://hub:4222'}}\n"
        "  ledger: {image: ledger, environment: {NATS_URL: 'nats://hub:4222'}}\n",
    }
    | topology("orders: {publishers: [till], subscribers: [ledger]}"),
    "MOM808": REFUSED["anonymous"][1],
    "MOM809": _edge_with(bridge("hub:1883", more=_SAME_ID)) | {"twin.conf": OPEN + bridge("hub:1883", "u/#", _SAME_ID)},
    "MOM810": nats_servers(
        hub='cluster { name: west, listen: "0.0.0.0:6222" }\n',
        edge='cluster { name: east, listen: "0.0.0.0:6222", routes: ["nats://hub:6222"] }\n',
    )
    | topology(_SUBJECTS),
    "MOM811": REFUSED["routing-type"][1],
    "MOM813": _edge_with(bridge("hub:1883", more="cleansession perhaps\n")),
    "MOM814": _edge_with(bridge("hub:1883", more="bridge_colour blue\n")),
    "MOM815": mosquittos(hub=OPEN, edge=OPEN + bridge("mqtt-hub.prod.example:1883")) | topology(TO_HUB),
    "MOM816": _edge_with(bridge("hub:1883", "${TOPIC}")),
    "MOM817": {
        "edge.json": definitions(),
        "hub.json": definitions(
            ["ledger"],
            parameters=[_UPSTREAM],
            policies=[
                {**_POLICY, "name": "federate", "definition": {"federation-upstream": "edge"}},
                {**_POLICY, "name": "other", "definition": {"alternate-exchange": "amq.fanout"}},
            ],
        ),
    }
    | topology(_SALES),
}
