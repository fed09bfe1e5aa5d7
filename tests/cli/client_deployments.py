"""Provides small deployments with clients, as file names and texts."""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path

from tests.run.changed_files import write_files

STRIMZI = "apiVersion: kafka.strimzi.io/v1beta2\n"
_AUTHORISATION = "    authorization: {type: simple}\n"
#: The mirror does not log in.
_ANONYMOUS_ACCESS = """\
      - {name: plain, port: 9093, type: internal, tls: false}
    authorization: {type: simple, superUsers: [ANONYMOUS]}
"""


def kafka(name: str = "bus") -> str:
    return f"""\
{STRIMZI}kind: Kafka
metadata: {{name: {name}, namespace: streams}}
spec:
  kafka:
    replicas: 3
    listeners:
      - {{name: sasl, port: 9092, type: internal, tls: false, authentication: {{type: scram-sha-512}}}}
    authorization: {{type: simple}}
    storage: {{type: persistent-claim, size: 10Gi}}
  entityOperator: {{topicOperator: {{}}, userOperator: {{}}}}
"""


def acl(name: str, operation: str, kind: str = "topic", pattern: str = "literal") -> str:
    resource = f"{{type: {kind}, name: {json.dumps(name)}, patternType: {pattern}}}"
    return f"      - {{resource: {resource}, operations: [{operation}]}}\n"


def user(name: str, *acls: str, cluster: str = "bus") -> str:
    """Return a KafkaUser whose first grant is on line 9."""
    return f"""\
{STRIMZI}kind: KafkaUser
metadata: {{name: {name}, namespace: streams, labels: {{strimzi.io/cluster: {cluster}}}}}
spec:
  authentication: {{type: scram-sha-512}}
  authorization:
    type: simple
    acls:
{"".join(acls)}"""


def workload(name: str, variables: Mapping[str, str]) -> str:
    """Return a Deployment whose first variable is on line 11."""
    lines = "".join(f"            - {{name: {key}, value: {json.dumps(value)}}}\n" for key, value in variables.items())
    return f"""\
apiVersion: apps/v1
kind: Deployment
metadata: {{name: {name}, namespace: streams}}
spec:
  template:
    spec:
      containers:
        - name: {name}
          image: example/{name}:1
          env:
{lines}"""


def kafka_client(name: str, cluster: str = "bus", **variables: str) -> str:
    """Return a client with its address on line 11, its user on line 12, and further variables from line 14."""
    login = {
        "KAFKA_BOOTSTRAP_SERVERS": f"{cluster}-kafka-bootstrap:9092",
        "KAFKA_SASL_USERNAME": name,
        "KAFKA_SASL_PASSWORD": "hunter2-secret",
    }
    return workload(name, login | variables)


#: One cluster without links. The sorter writes what the loader reads.
PARCELS = {
    "kafka.yaml": kafka(),
    "sorter.yaml": kafka_client("sorter", KAFKA_OUTPUT_TOPIC="parcels.sorted"),
    "sorter-user.yaml": user("sorter", acl("parcels.sorted", "Write"), acl("parcels.scanned", "Read")),
    "loader.yaml": kafka_client("loader", KAFKA_INPUT_TOPIC="parcels.sorted", KAFKA_GROUP_ID="loader"),
    "loader-user.yaml": user("loader", acl("parcels.sorted", "Read"), acl("loader", "Read", "group")),
}

#: A sensor at the edge, whose messages reach a dashboard at the hub under another name.
PLANT = {
    "compose.yaml": """\
services:
  hub:
    image: eclipse-mosquitto:2
    volumes: [./hub.conf:/mosquitto/config/mosquitto.conf, ./acl:/mosquitto/config/acl]
  edge:
    image: eclipse-mosquitto:2
    volumes: [./edge.conf:/mosquitto/config/mosquitto.conf]
  sensor:
    image: example/sensor
    environment:
      MQTT_URL: mqtt://edge:1883
      MQTT_PUBLISH_TOPIC: status
  dashboard:
    image: example/dashboard
    environment:
      MQTT_URL: mqtt://hub:1883
      MQTT_USERNAME: dashboard
      MQTT_PASSWORD: hunter2-secret
      MQTT_SUBSCRIBE_TOPIC: site/+/status
""",
    "hub.conf": "listener 1883\nallow_anonymous true\nacl_file /mosquitto/config/acl\n",
    "acl": "user bridge\ntopic readwrite #\nuser dashboard\ntopic read site/#\n",
    "edge.conf": """\
listener 1883
allow_anonymous true
connection up
address hub:1883
remote_username bridge
topic alarm/# out 1
topic status out 1 "" site/7/
""",
}


def _definitions() -> str:
    def binding(key: str) -> dict[str, object]:
        ends = {"source": "orders", "destination": "packing", "destination_type": "queue"}
        return {"vhost": "/", **ends, "routing_key": key, "arguments": {}}

    sections: dict[str, list[dict[str, object]]] = {
        "users": [{"name": "packer", "password": "hunter2-secret", "tags": []}],
        "vhosts": [{"name": "/"}],
        "permissions": [{"user": "packer", "vhost": "/", "configure": "^$", "write": "^$", "read": "^packing$"}],
        "exchanges": [{"name": "orders", "vhost": "/", "type": "topic", "durable": True}],
        "queues": [{"name": "packing", "vhost": "/", "durable": True, "arguments": {}}],
        "bindings": [binding("placed"), binding("paid")],
    }
    lines = (f'"{key}": [\n' + ",\n".join(map(json.dumps, entries)) + "]" for key, entries in sections.items())
    return "{" + ",\n".join(lines) + "}\n"


#: A packer that reads a queue. Its permissions are on line 6 of the definitions, and the bindings on lines 12 and 13.
SHOP = {
    "compose.yaml": """\
services:
  mq:
    image: rabbitmq:4
    volumes: [./rabbitmq.conf:/etc/rabbitmq/rabbitmq.conf, ./definitions.json:/etc/rabbitmq/definitions.json]
  packer:
    image: example/packer
    environment:
      RABBITMQ_HOST: mq
      RABBITMQ_USERNAME: packer
      RABBITMQ_PASSWORD: hunter2-secret
      RABBITMQ_QUEUE: packing
""",
    "rabbitmq.conf": "load_definitions = /etc/rabbitmq/definitions.json\n",
    "definitions.json": _definitions(),
}


MIRROR = f"""\
{STRIMZI}kind: KafkaMirrorMaker2
metadata: {{name: copy, namespace: streams}}
spec:
  connectCluster: far
  clusters:
    - {{alias: bus, bootstrapServers: "bus-kafka-bootstrap:9093"}}
    - {{alias: far, bootstrapServers: "far-kafka-bootstrap:9093"}}
  mirrors:
    - sourceCluster: bus
      targetCluster: far
      sourceConnector: {{}}
      topicsPattern: "parcels.*"
"""

#: An archive that reads the sorter's topic in a second cluster. The mirror's pattern is on line 13.
MIRRORED = PARCELS | {
    "kafka.yaml": kafka().replace(_AUTHORISATION, _ANONYMOUS_ACCESS),
    "far.yaml": kafka("far").replace(_AUTHORISATION, _ANONYMOUS_ACCESS),
    "mirror.yaml": MIRROR,
    "archive.yaml": kafka_client("archive", "far", KAFKA_INPUT_TOPIC="bus.parcels.sorted"),
    "archive-user.yaml": user("archive", acl("bus.", "Read", pattern="prefix"), cluster="far"),
}


def edit(files: Mapping[str, str], name: str, before: str, after: str) -> None:
    """Write the folders ``old`` and ``new``, which differ in one file."""
    assert before in files[name]
    write_files(Path("old"), dict(files))
    write_files(Path("new"), {**files, name: files[name].replace(before, after)})


ORDERS = """\
resource "aws_sns_topic" "orders" { name = "orders" }
resource "aws_sns_topic_subscription" "billing" {
  topic_arn     = aws_sns_topic.orders.arn
  protocol      = "sqs"
  endpoint      = aws_sqs_queue.billing.arn
  filter_policy = jsonencode({ event_type = ["order.created"] })
}
resource "aws_sqs_queue" "billing" { name = "billing" }
"""
GRANTED = f"""{ORDERS}
resource "aws_sqs_queue_policy" "billing" {{
  queue_url = aws_sqs_queue.billing.id
  policy = jsonencode({{ Statement = [{{
    Effect = "Allow", Principal = {{ Service = "sns.amazonaws.com" }}, Action = "sqs:SendMessage"
    Resource = aws_sqs_queue.billing.arn
  }}] }})
}}
"""
