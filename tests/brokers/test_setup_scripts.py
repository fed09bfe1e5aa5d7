"""Runs set-up scripts against a real RabbitMQ, and compares its export with what momlint reads from the scripts."""

from __future__ import annotations

import json
import shutil
import subprocess
from pathlib import Path

import pytest

from momlint.base.access import Access
from momlint.readers.formats.containers import Container
from momlint.readers.formats.filesystem import ContainerFiles
from momlint.readers.formats.scripts.projects import read
from momlint.readers.formats.setups import plain_value
from momlint.readers.inputs.packagings import known_products
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.rabbitmq.model import rabbit
from momlint.readers.products.reading import read_container
from tests.brokers.rabbitmq import server
from tests.support.timing import HANG_SECONDS

pytestmark = pytest.mark.slow

SCRIPTS = Path(__file__).with_name("setup_scripts")


@pytest.fixture(scope="module")
def broker(tmp_path_factory):
    with server(tmp_path_factory.mktemp("rabbitmq")) as started:
        yield started


def as_text(value):
    """Return JSON with every scalar as a string."""
    return json.loads(json.dumps(value), parse_int=str)


def exported(export, prefix):
    """Yield the routing objects of the virtual hosts whose names start with `prefix`."""

    def section(name):
        return [
            as_text(definition)
            for definition in export[name]
            if definition["vhost"].startswith(prefix) and not is_link_state(definition)
        ]

    def is_link_state(definition):
        return any(definition.get(key, "").startswith(("federation: ", "amq.gen")) for key in ("name", "destination"))

    yield from ((vhost["name"], "vhost") for vhost in export["vhosts"] if vhost["name"].startswith(prefix))
    for exchange in section("exchanges"):
        yield (
            exchange["vhost"],
            "exchange",
            exchange["name"],
            exchange["type"],
            exchange["arguments"].get("alternate-exchange"),
        )
    for exchange in section("queues"):
        yield exchange["vhost"], "queue", exchange["name"], exchange["arguments"].get("x-dead-letter-exchange")
    for exchange in section("bindings"):
        to_exchange = exchange["destination_type"] == "exchange"
        yield (
            exchange["vhost"],
            "binding",
            exchange["source"],
            exchange["destination"],
            to_exchange,
            exchange["routing_key"],
        )
    for exchange in section("policies"):
        exchanges = exchange["apply-to"] in ("all", "exchanges")
        yield (
            exchange["vhost"],
            "policy",
            exchange["name"],
            exchange["pattern"],
            int(exchange["priority"]),
            exchanges,
            exchange["definition"],
        )
    for exchange in section("parameters"):
        value = exchange["value"]
        details = [value] if exchange["component"] == "shovel" else [value["uri"], int(value.get("max-hops", 1))]
        yield exchange["vhost"], exchange["component"], exchange["name"], *details


def predicted(vhost):
    """Yield what momlint read about a virtual host, in the form of `exported`."""
    yield ("vhost",)
    for exchange in vhost.exchanges.values():
        if exchange.declared:
            yield "exchange", exchange.name, exchange.kind, exchange.alternate and exchange.alternate.text
    for exchange in vhost.queues.values():
        yield "queue", exchange.name, exchange.dead and exchange.dead.text
    for exchange in vhost.bindings:
        yield "binding", exchange.source.text, exchange.destination.text, exchange.to_exchange, exchange.key.text
    for exchange in vhost.policies:
        yield (
            "policy",
            exchange.name,
            exchange.pattern.pattern,
            exchange.priority,
            "exchanges" in exchange.kinds,
            exchange.settings,
        )
    for exchange in vhost.upstreams.values():
        yield "federation-upstream", exchange.name, exchange.uris[0].text, exchange.hops
    for exchange in vhost.shovels:
        yield "shovel", exchange.name, plain_value(exchange.value.table)


@pytest.mark.parametrize("tool", ["curl", "rabbitmqctl", "rabbitmqadmin"])
def test_the_export_equals_what_momlint_reads(tool, broker, monkeypatch):
    if shutil.which(tool, path=broker.environment["PATH"]) is None:
        pytest.skip(f"{tool} is not installed")
    monkeypatch.chdir(SCRIPTS)
    variables, access = {"PORT": str(broker.port)}, Access(".")
    (project,) = read([f"{tool}.sh"], access, variables, known_products())
    assert project.problems + [problem for setup in project.setups for problem in setup.problems] == []
    requests = [request for setup in project.setups for request in setup.requests]
    container = Container(requests[0].at.sourced(), "rabbitmq", (), (), {}, (), (), "rabbitmq", requests)
    vhosts = rabbit(
        read_container(container, ReaderContext("a", ContainerFiles((), "/", access), {}))
    ).definitions.vhosts
    found = [(name, *declaration) for name, vhost in vhosts.items() if name != "/" for declaration in predicted(vhost)]

    subprocess.run(["bash", f"{tool}.sh"], env={**broker.environment, **variables}, check=True, timeout=HANG_SECONDS)
    expected = [*exported(broker.ask("GET", "definitions"), tool)]
    assert len(expected) > 5
    assert sorted(found, key=str) == sorted(expected, key=str)
