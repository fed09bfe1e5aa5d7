"""Generates random environments for every product, as loose files or as a Compose project."""

import json

import yaml

from tests.support.repositories import mosquitto


def _vernemq(name, peers):
    bridges = (f"vmq_bridge.tcp.{p} = {p}:1883\nvmq_bridge.tcp.{p}.topic.1 = t/* out\n" for p in peers)
    return "plugins.vmq_bridge = on\nlistener.tcp.default = 0.0.0.0:1883\n" + "".join(bridges)


def _emqx(name, peers):
    return "".join(f"bridge.mqtt.{p}.address = {p}:1883\nbridge.mqtt.{p}.forwards = t/#\n" for p in peers)


def _nanomq(name, peers):
    forwards = 'forwards = [{local_topic = "t/#", remote_topic = ""}]'
    return "".join(f'bridges.mqtt.{p} {{\nserver = "mqtt-tcp://{p}:1883"\n{forwards}\n}}\n' for p in peers)


def _rsmb(name, peers):
    bridges = (f"connection {name}-{p}\naddress {p}:1883\ntopic t/# out\n" for p in peers)
    return "listener 1883 INADDR_ANY\n" + "".join(bridges)


def _nats(name, peers):
    remotes = ",\n".join(f'{{url: "nats-leaf://{p}:7422"}}' for p in peers)
    return f"server_name: {name}\nleafnodes {{\nport: 7422\nremotes: [{remotes}]\n}}\n"


def _rabbitmq(name, peers):
    upstream = {"vhost": "/", "component": "federation-upstream"}
    binding = {"source": "x", "destination": "q", "destination_type": "queue", "routing_key": "#"}
    definitions = {
        "vhosts": [{"name": "/"}],
        "exchanges": [{"vhost": "/", "name": "x", "type": "topic"}],
        "queues": [{"vhost": "/", "name": "q"}],
        "bindings": [{"vhost": "/", **binding}],
        "parameters": [{**upstream, "name": p, "value": {"uri": f"amqp://{p}", "max-hops": 2}} for p in peers],
        "policies": [{"vhost": "/", "name": "f", "pattern": "^x$", "definition": {"federation-upstream-set": "all"}}],
    }
    return json.dumps(definitions, indent=1)


def _activemq(name, peers):
    links = "".join(f'<networkConnector name="{p}" uri="static:(tcp://{p}:61616)" networkTTL="2"/>\n' for p in peers)
    listener = '<transportConnectors><transportConnector uri="tcp://0.0.0.0:61616"/></transportConnectors>'
    connectors = f"<networkConnectors>\n{links}</networkConnectors>\n"
    return f'<beans><broker brokerName="{name}">{connectors}{listener}</broker></beans>'


def _artemis(name, peers):
    connectors = "".join(f'<connector name="{p}">tcp://{p}:61616</connector>\n' for p in peers)
    queues = "".join(f'<queue name="{p}"/>' for p in peers)
    bridges = "".join(
        f'<bridge name="{p}"><queue-name>{p}</queue-name>'
        f"<static-connectors><connector-ref>{p}</connector-ref></static-connectors></bridge>\n"
        for p in peers
    )
    return (
        f'<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core"><name>{name}</name>\n'
        '<acceptors><acceptor name="a">tcp://0.0.0.0:61616</acceptor></acceptors>\n'
        f'<addresses><address name="t"><multicast>{queues}</multicast></address></addresses>\n'
        f"<connectors>{connectors}</connectors><bridges>{bridges}</bridges></core></configuration>"
    )


def _mm2(name, peers):
    lines = [
        f"clusters = {', '.join([name, *peers])}",
        *(f"{p}.bootstrap.servers = {p}.kafka:9092" for p in [name, *peers]),
    ]
    lines += [f"{name}->{p}.enabled = true" for p in peers]
    return "\n".join([*lines, "replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy\n"])


def _qpid(name, peers):
    # Routers do not loop, so the fault is a connector to the wrong port.
    ports = [*((peer, 55672) for peer in peers), (peers[0], 55671)]
    connectors = "".join(f"connector {{\n host: {p}\n port: {port}\n role: inter-router\n}}\n" for p, port in ports)
    return (
        f"router {{\n id: {name}\n mode: interior\n}}\nlistener {{\n port: 55672\n role: inter-router\n}}\n{connectors}"
    )


#: The generator, the image if there is one, the path of the configuration in the container, and the command.
PRODUCTS = {
    "mosquitto": (lambda _, peers: mosquitto(*peers), "eclipse-mosquitto", "/mosquitto/config/mosquitto.conf", None),
    "vernemq": (_vernemq, "vernemq/vernemq", "/vernemq/etc/vernemq.conf", None),
    "emqx": (_emqx, "emqx/emqx", "/opt/emqx/etc/emqx.conf", None),
    "nanomq": (_nanomq, "emqx/nanomq", "/etc/nanomq.conf", None),
    "rsmb": (_rsmb, None, "/broker.conf", None),
    "nats": (_nats, "nats", "/nats.conf", "-c /nats.conf"),
    "rabbitmq": (_rabbitmq, "rabbitmq", "/etc/rabbitmq/definitions.json", None),
    "activemq": (_activemq, "apache/activemq-classic", "/opt/apache-activemq/conf/activemq.xml", None),
    "artemis": (_artemis, "apache/activemq-artemis", "/var/lib/artemis-instance/etc-override/broker.xml", None),
    "qpid": (_qpid, "quay.io/interconnectedcloud/qdrouterd", "/etc/qpid-dispatch/qdrouterd.conf", None),
    "mm2": (_mm2, "apache/kafka", "/mm2.properties", "/opt/kafka/bin/connect-mirror-maker.sh /mm2.properties"),
}


def environment(kind, random, prefix="n"):
    """Return the files of a ring with a shortcut, which is faulty in every product, plus random links."""
    generate, image, target, command = PRODUCTS[kind]
    names = [f"{prefix}{number}" for number in random.sample(range(9), random.randint(3, 4))]
    files, services = {}, {}
    for number, name in enumerate(names):
        peers = {names[number - 1], *([names[-2]] if number == 0 else [])}
        peers |= {peer for peer in [*names, f"{prefix}cloud"] if peer != name and random.random() < 0.15}
        file = f"{name}/{target.rpartition('/')[2]}"
        files[file] = generate(name, sorted(peers))
        services[name] = {"image": image, "volumes": [f"./{file}:{target}"], "command": command}
    if image and random.random() < 0.5:
        files["compose.yaml"] = yaml.safe_dump({"services": services})
    return files
