"""Packaging without a reader is reported if it could define links, and is silent otherwise."""

from __future__ import annotations

from base64 import b64encode

import pytest

from momlint.readers.formats.unread import find, may_matter
from momlint.readers.inputs.packagings import known_products

BRIDGE = "connection up\naddress hub:1883\nremote_password hunter2\ntopic # both 0\n"
SHOVEL = """rabbitmqctl set_parameter shovel a '{"src-uri": "amqp://u:hunter2@a"}'"""

REPORTED = [
    ("bridge.conf.j2", "connection {{ name }}\naddress {{ host }}\n", 1, "Mosquitto bridge"),
    ("entrypoint", f"#!/bin/sh\ncat > a.conf <<END\n{BRIDGE}END\n", 3, "Mosquitto bridge"),
    ("Dockerfile.edge", "FROM a\nRUN printf 'connection a\\naddress b\\n' >> a.conf\n", 2, "Dockerfile"),
    ("secret.yaml", f"kind: Secret\ndata:\n  a.conf: {b64encode(BRIDGE.encode()).decode()}\n", 3, "Mosquitto"),
    ("map.yaml", "apiVersion: v1\nkind: ConfigMap\ndata:\n  mosquitto.conf: |\n    listener 1\n", 4, "Kubernetes"),
    ("pod.yaml", "env:\n- name: EMQX_BRIDGES__MQTT__A__SERVER\n", 2, "MQTT bridge"),
    ("values.yaml", "mosquitto:\n  bridges:\n  - address: hub\n", 2, "MQTT bridge"),
    ("emqx.tpl", "connectors {\n  mqtt {\n", 1, "MQTT bridge"),
    ("link.sh", "curl $API/api/v5/bridges -d @bridge.json", 1, "EMQX"),
    ("config.xml", "<hivemq-bridge-extension>", 1, "HiveMQ"),
    ("Makefile", f"link:\n\t{SHOVEL}\n", 2, "Makefile"),
    ("link.bat", f"REM {SHOVEL}\n{SHOVEL}\n", 2, "shovel"),
    ("link.ps1", "Invoke-RestMethod -Method Put `\n $api/parameters/federation-upstream/%2f/a", 2, "request"),
    ("link.py", 'requests.put(f"{api}/parameters/shovel/%2f/a", json=body)', 1, "request"),
    ("compose.yml", f"services:\n  a:\n    command: |\n      {SHOVEL}\n", 4, "Compose file"),
    ("compose.yml", f"configs:\n  a:\n    content: |\n      {SHOVEL}\n", 4, "Compose file"),
    ("main.yml", "- name: Link\n  rabbitmq_parameter:\n    component: federation-upstream\n", 3, "Ansible"),
    ("shovel.yaml", "apiVersion: rabbitmq.com/v1beta1\nkind: Shovel\n", 2, "operator"),
    ("main.tf", 'resource "rabbitmq_shovel" "a" {}', 1, "Terraform"),
    ("advanced.config", "[{rabbitmq_shovel,\n [{shovels, [{a, []}]}]}].", 2, "static"),
    ("pod.yaml", "image: nats:2\nargs: [--routes, 'nats://b:6222']\n", 2, "NATS"),
    ("values.yaml", "leafnodes:\n  remotes:\n  - url: tls://hub\n", 1, "Helm"),
    ("server.erb", "cluster {\n  port: 6222\n  routes = [<%= peers %>]\n}", 1, "NATS"),
    ("Chart.yaml", "dependencies:\n- name: emqx\n", 2, "chart"),
    ("stream.json", '{"retention": "limits",\n"mirror": {"name": "a"}}', 2, "JetStream"),
    ("stream.sh", "nats stream add a \\\n --source b", 1, "JetStream"),
    ("stack.yaml", "Type: AWS::AmazonMQ::Configuration\nData: <networkConnector uri='a'/>", 2, "CloudFormation"),
    ("node.xml.in", '<cluster-connection name="a"><connector-ref>', 1, "Artemis"),
    ("broker.properties", "AMQPConnections.a.uri=tcp://b:5672", 1, "Artemis"),
    ("create.sh", "artemis create --clustered a", 1, "Artemis"),
    ("flow.json", '{"connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector"}', 1, "Connect"),
    ("flow.yaml", "apiVersion: kafka.strimzi.io/v1\nkind: KafkaMirrorMaker2\n", 2, "MirrorMaker"),
    ("flow.tmpl", "clusters = a, b\na->b.enabled = true\n", 2, "MirrorMaker"),
    ("main.tf", 'resource "aws_msk_replicator" "a" {}', 1, "Kafka"),
    ("start.sh", 'sed -i "s/HUB/$HUB/" /etc/mosquitto.conf', 1, "edit"),
    ("pipe.yaml", "input:\n  mqtt:\n    urls: [a]\noutput:\n  nats:\n    urls: [b]\n", 1, "pipeline"),
    ("router.conf.in", "connector {\n  role: inter-router\n}", 1, "Qpid"),
    ("link.sh", "qdmanage create --type=connector role=edge host=hub", 1, "router"),
    ("link.sh", "skupper link create token.yaml", 1, "link command"),
]

SILENT = [
    ("README.md", SHOVEL),
    ("README", SHOVEL),
    ("HOWTO", f"Some people use {SHOVEL} here."),
    ("link.sh", f"# {SHOVEL}\ntrue # set_parameter shovel\n"),
    ("link.sh", "echo 'Next, run rabbitmqctl set_parameter shovel NAME'\n"),
    ("link.py", f'"""Run:\n{SHOVEL}\n"""\n'),
    ("status.sh", "rabbitmq-plugins enable rabbitmq_shovel\ncurl $API/parameters/shovel\n"),
    ("wait.sh", 'echo "connection failed"\necho "address unknown"\n'),
    ("client.py", 'log("connection %s" % a)\nlog("address %s" % b)\n'),
    ("app.yaml", "mqtt:\n  address: mosquitto:1883\n  topic: a/#\nnats: nats://a:4222\nroutes:\n- path: /\n"),
    ("app.yaml", "gateway:\n  routes:\n  - path: /\nbus: nats://a:4222\n"),
    ("app.yaml", "kind: ConfigMap\ndata:\n  url: amqp://rabbitmq\n"),
    ("values.yaml", "leafnodes:\n  remotes: []\n"),
    ("stream.json", '{"retention": "limits", "sources": [], "mirror": null}'),
    ("advanced.config", "%% {shovels, [{a, []}]}\n[{rabbitmq_shovel, [{shovels, []}]}]."),
    ("beans.xml", "<!--\n<networkConnector uri='a'/>\n-->"),
    ("pipe.yaml", "input:\n  file:\n    path: a\noutput:\n  nats:\n    urls: [b]\n"),
    ("vm.xml", "<network><bridge name='virbr0'/></network>"),
    ("compose.yml", "services:\n  a: {image: nats, command: '--routes nats://b:6222'}\n"),
    ("compose.yml", "configs:\n  a:\n    content: |\n      " + BRIDGE.replace("\n", "\n      ")),
    ("program", f"\0\0{SHOVEL}"),
]


@pytest.mark.parametrize(("name", "text", "line", "words"), REPORTED, ids=[case[0] for case in REPORTED])
def test_link_definition_is_reported(name: str, text: str, line: int, words: str) -> None:
    assert may_matter(name)
    for data in (text.encode(), text.replace("\n", "\r\n").encode("utf-16")):
        (problem,) = find(name, data, known_products())
        assert (problem.code, problem.file, problem.span.start.line) == ("MOM816", name, line)
        assert words in problem.message
        assert "hunter2" not in repr(problem)


@pytest.mark.parametrize(("name", "text"), SILENT, ids=[case[0] for case in SILENT])
def test_unrelated_file_is_silent(name: str, text: str) -> None:
    assert find(name, text.encode(), known_products()) == []


def test_built_dockerfile_reports_only_commands_that_are_not_read() -> None:
    data = f"FROM nats:2\nRUN {SHOVEL}\nCMD --routes nats://b\nCOPY <<END /a.conf\n{BRIDGE}END\n".encode()
    assert [problem.span.start.line for problem in find("Dockerfile", data, known_products())] == [2, 5]
    assert [problem.span.start.line for problem in find("Dockerfile", data, known_products(), built=True)] == [2]
