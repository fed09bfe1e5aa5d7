"""Provide a faulty deployment of each product, with a password in or next to the lines that findings quote."""

from __future__ import annotations

import json

#: Each half is searched for separately, which catches a password that a message splits or truncates.
HALVES = ("qzx7", "wvk9")
PASSWORD = "".join(HALVES)

_RABBITMQ = {
    "users": [{"name": "fed", "password_hash": "SECRET"}],
    "parameters": [
        {"component": "federation-upstream", "vhost": "/", "name": "up", "value": {"uri": "amqp://fed:SECRET@PEER"}}
    ],
    "rabbitmq_version": "3.13.7",
    "vhosts": [{"name": "/"}],
    "exchanges": [{"name": "prices", "vhost": "/", "type": "topic"}],
    "policies": [{"vhost": "/", "name": "all", "pattern": ".*", "definition": {"federation-upstream-set": "all"}}],
}
#: The file extension and config text of a broker SELF that links to PEER.
BROKERS = {
    "qpid": (
        "conf",
        "router {\n id: SELF\n mode: interior\n}\nlistener {\n port: 55672\n role: inter-router\n}\n"
        "connector {\n host: PEER\n saslPassword: SECRET\n port: 55671\n role: inter-router\n}\n",
    ),
    "rsmb": (
        "conf",
        "listener 1883 INADDR_ANY\nconnection to-PEER\naddress PEER:1883\npassword SECRET\ntopic # both\n",
    ),
    "mosquitto": (
        "conf",
        "listener 1883\nconnection to-PEER\naddress PEER:1883\nremote_password SECRET\ntopic # both 1\n"
        "#local_password SECRET\nlocal_password=SECRET\n",
    ),
    "vernemq": (
        "conf",
        "listener.tcp.default = 0.0.0.0:1883\nvmq_bridge.tcp.br0 = PEER:1883\nvmq_bridge.tcp.br0.password = SECRET\n"
        "vmq_bridge.tcp.br0.topic.1 = * both 1\n",
    ),
    "emqx": (
        "conf",
        'node { name = "emqx@SELF", cookie = "SECRET" }\nbridges.mqtt.out {\n  server = "PEER:1883"\n'
        '  password = "SECRET"\n  egress { local.topic = "#", remote.topic = "${topic}" }\n}\n',
    ),
    "nanomq": (
        "conf",
        'bridges.mqtt.out {\n  server = "mqtt-tcp://fed:SECRET@PEER:1883"\n  password = SECRET\n'
        '  forwards = [{local_topic = "#", remote_topic = ""}]\n}\n',
    ),
    "nats": (
        "conf",
        "server_name: SELF\nauthorization { token: SECRET }\nleafnodes {\n  port: 7422\n"
        '  remotes: [{url: "nats-leaf://fed:SECRET@PEER:7422"}]\n}\n',
    ),
    "rabbitmq": ("json", json.dumps(_RABBITMQ)),
    "activemq": (
        "xml",
        '<beans><bean><property name="password" value="SECRET"/></bean>\n'
        '<broker xmlns="http://activemq.apache.org/schema/core" brokerName="SELF"><networkConnectors>\n'
        '<networkConnector uri="static:(tcp://PEER:61616?jms.password=SECRET)" duplex="true" password="SECRET"/>\n'
        "</networkConnectors></broker></beans>\n",
    ),
    "artemis": (
        "xml",
        '<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core"><name>SELF</name>\n'
        "<cluster-password>SECRET</cluster-password><broker-connections>\n"
        '<amqp-connection uri="tcp://PEER:5672?trustStorePassword=SECRET" name="out" password="SECRET">\n'
        '<sender address-match="#"/></amqp-connection></broker-connections></core></configuration>\n',
    ),
    "redpanda-connect": (
        "yaml",
        'input:\n  mqtt:\n    urls: ["tcp://fed:SECRET@SELF:1883"]\n    password: "SECRET"\n    topics: ["#"]\n'
        'output:\n  mqtt:\n    urls: ["tcp://fed:SECRET@PEER:1883"]\n    topic: ${! @mqtt_topic }\n',
    ),
    "mm2": (
        "properties",
        "clusters = SELF, PEER\nSELF.bootstrap.servers = SELF:9092\nPEER.bootstrap.servers = PEER:9092\n"
        'PEER.sasl.jaas.config = PlainLoginModule required \\\n  password="SECRET";\nSELF->PEER.enabled = true\n'
        "ssl.key.password = SECRET\n"
        "replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy\n",
    ),
    "kafka": (
        "properties",
        'broker.id=1\nzookeeper.connect=SELF-zk:2181\nsasl.jaas.config=PlainLoginModule required password="SECRET";\n'
        "min.insync.replicas=0\nssl.keystore.password=SECRET\n",
    ),
}
TOPOLOGY = """\
momlint: 1
brokers:
  east: {address: "amqp://fed:SECRET@east"}
  west: {}  # password: SECRET
links:
  - {between: [east, west]}  # password: SECRET
routing:
  tables:
    east: {west: [west]}  # password: SECRET
"""
_COMPOSE = """\
services:
  east:
    image: nats:2
    command: --pass SECRET --cluster nats://0.0.0.0:6222 --routes nats://fed:${BRIDGE}@west:6222,nats://fed:SECRET@far:6222
  west:
    image: eclipse-mosquitto:2
    environment:
      - MQTT_PASSWORD=SECRET
    volumes: ["./missing.conf:/mosquitto/config/mosquitto.conf"]
  north:
    image: rabbitmq:3
    environment:
      RABBITMQ_DEFAULT_PASS: SECRET
"""
PRODUCTS = (*BROKERS, "compose", "topology")


def deployment(product: str, password: str = PASSWORD) -> dict[str, str]:
    """Return the files of a deployment by name. Two brokers link to each other, and a third to an external one."""
    if product == "compose":
        files = {"compose.yaml": _COMPOSE, ".env": "BRIDGE=SECRET\n"}
    elif product == "topology":
        files = {"topology.yaml": TOPOLOGY}
    else:
        extension, text = BROKERS[product]
        peers = {"east": "west", "west": "east", "north": "far.example"}
        files = {
            f"{name}.{extension}": text.replace("SELF", name).replace("PEER", peer) for name, peer in peers.items()
        }
    return {name: text.replace("SECRET", password) for name, text in files.items()}
