"""Tests how RabbitMQ, ActiveMQ, Artemis and MirrorMaker containers are recognised and configured."""

from __future__ import annotations

import json
import shlex
from pathlib import Path

import pytest

from momlint.readers.formats.containers import Container
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.reading import read_container
from momlint.source.decoding import Text
from momlint.source.origin import Sourced
from tests.readers.products.linked_configs import CONNECTOR, FEDERATED, FLOW, UPSTREAM, check, codes
from tests.readers.products.memory_files import MemoryFiles
from tests.readers.products.rabbitmq import clusters as rabbit_clusters
from tests.readers.products.rabbitmq import definitions as rabbit
from tests.readers.products.shovelling import RABBIT

RABBIT_CONF = "/etc/rabbitmq/rabbitmq.conf"
#: The second file prevents the fallback to a container's only definitions file.
DEFINITIONS = {"/app/load_definition.json": FEDERATED, "/other.json": rabbit.evt("other")}
Strings = dict[str, str]


def sourced(value: str) -> Sourced:
    text = Text("services:")
    return Sourced(value, "compose.yaml", text, text.span(0, 1))


def launch(line: str, files: Strings, environment: Strings, *opaque: str) -> BrokerBuilder | None:
    """Read a container whose image and command are the words of `line`."""
    image, *command = map(sourced, shlex.split(line))
    variables = {name: sourced(value) for name, value in environment.items()}
    container = Container(sourced("a"), image.value, (), command, variables, sorted(files), [*map(sourced, opaque)])
    return read_container(container, ReaderContext("a", MemoryFiles(files), environment))


@pytest.mark.parametrize(
    ("line", "files", "environment"),
    [
        ("rabbitmq:4", {**DEFINITIONS, RABBIT_CONF: "load_definitions = /app/load_definition.json # x\r\n"}, {}),
        ("rabbitmq", {**DEFINITIONS, "/etc/rabbitmq/conf.d/20.conf": "definitions.local.path = $(D)"}, {"D": "/app"}),
        ("rabbitmq", {**DEFINITIONS, "/c.conf": "load_definitions = /app"}, {"RABBITMQ_CONFIG_FILE": "/c"}),
        ("rabbitmq", DEFINITIONS, {"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": '-rabbit load_definitions "/app"'}),
        ("bitnami/rabbitmq", DEFINITIONS, {"RABBITMQ_LOAD_DEFINITIONS": "yes"}),
        ("example/bus", {"/srv/bus.json": FEDERATED}, {}),
        (
            "rmohr/activemq",
            {"/opt/activemq/conf/activemq.xml": CONNECTOR.replace('"7"', '"${t}"')},
            {"ACTIVEMQ_OPTS": "-Dt=2"},
        ),
        ("java bin/activemq console xbean:file:conf/b.xml", {"/x/conf/a.xml": "", "/x/conf/b.xml": CONNECTOR}, {}),
        ("apache/activemq-artemis", {"/var/lib/artemis-instance/etc-override/broker.xml": UPSTREAM}, {}),
        ("apache/kafka /opt/kafka/bin/connect-mirror-maker.sh /m.cfg", {"/m.cfg": FLOW}, {}),
        ("cp-kafka connect-mirror-maker /m --clusters A", {"/m": FLOW + "B->A.enabled = true"}, {}),
    ],
)
def test_the_configuration_is_found(line: str, files: Strings, environment: Strings) -> None:
    native = launch(line, files, environment)
    assert native is not None
    assert (codes(native), len(native.routes), native.id) == (set(), 1, "a")


@pytest.mark.parametrize(
    ("image", "kind", "folder"),
    [
        ("rabbitmq:4-management", "rabbitmq", "/etc/rabbitmq"),
        ("apache/activemq-classic", "activemq", "/opt/apache-activemq/conf"),
        ("apache/artemis:latest", "artemis", "/var/lib/artemis-instance/etc"),
    ],
)
def test_a_stock_image_is_complete_unless_a_mount_hides_its_config(image: str, kind: str, folder: str) -> None:
    for mount, expected in (("/data", set()), (folder, {"MOM816"})):
        native = launch(image, {}, {}, mount)
        assert native is not None
        assert (native.kind, native.file, codes(native)) == (kind, "compose.yaml", expected)


@pytest.mark.parametrize(
    "line",
    [
        "kbudde/rabbitmq-exporter",
        "rabbitmq rabbitmqadmin import /d.json",
        "curlimages/curl",
        "python:3",
        "apache/kafka kafka-console-producer.sh",
        "apache/activemq-classic activemq producer",
    ],
)
def test_clients_are_not_read(line: str) -> None:
    assert launch(line, {"/d.json": FEDERATED, "/mm2.properties": FLOW}, {}) is None


@pytest.mark.parametrize(
    ("line", "files", "environment"),
    [
        ("rabbitmq", {RABBIT_CONF: "load_definitions = /missing.json"}, {}),
        ("rabbitmq", {"/etc/rabbitmq/advanced.config": "[{rabbitmq_shovel, [{shovels, [{s, []}]}]}"}, {}),
        ("rabbitmq", {"/etc/rabbitmq/enabled_plugins": "[rabbitmq_federation]."}, {}),
        ("example/rabbitmq-federated", {}, {}),
        ("apache/activemq-classic /custom.sh", {}, {}),
        ("apache/activemq-artemis", {}, {"AMQ_CLUSTERED": "true"}),
        ("apache/kafka connect-mirror-maker.sh /missing", {}, {}),
    ],
)
def test_generated_or_missing_configuration_is_incomplete(line: str, files: Strings, environment: Strings) -> None:
    native = launch(line, files, environment)
    assert native is not None
    assert codes(native) == {"MOM816"}


@pytest.mark.parametrize(
    ("formation", "expected"), [("cluster_formation.classic_config.nodes.1 = rabbit@n1", set()), ("", {"MOM816"})]
)
@pytest.mark.slow
def test_cluster_nodes_with_links_to_a_stock_broker(formation: str, expected: set[str], tmp_path: Path) -> None:
    """The nodes share a cluster name and a shovel. The stock broker declares neither the vhost nor the exchanges."""
    node = {**RABBIT, "volumes": ["./d.json:/d.json", f"./rabbitmq.conf:{RABBIT_CONF}"]}
    shovel = rabbit.shovel("s", src_uri="amqp://", src_queue="q", dest_uri="amqp://hub/shop", dest_exchange="archive")
    files = {
        "compose.yaml": json.dumps({"services": {**rabbit_clusters.members(node, ("n1", "n2")), "hub": RABBIT}}),
        "rabbitmq.conf": f"load_definitions = /d.json\n{formation}\n",
        "d.json": rabbit.evt("site", rabbit.upstream("u", "amqp://hub", exchange="news"), shovel),
    }
    assert check(tmp_path, files) == {"MOM505", *expected}
