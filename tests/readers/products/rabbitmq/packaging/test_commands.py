"""Tests the objects and findings that result from ``rabbitmqctl`` and ``rabbitmqadmin`` commands."""

import json

import pytest

from momlint.readers.formats.containers import Container
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.rabbitmq.model import rabbit
from momlint.readers.products.rabbitmq.packaging import rabbitmqadmin, rabbitmqctl
from momlint.readers.products.reading import read_container
from tests.readers.products.memory_files import MemoryFiles
from tests.readers.products.rabbitmq import clusters as rabbit_clusters
from tests.source.reading import whole
from tests.support.repositories import check, codes, write

pytestmark = pytest.mark.usefixtures("empty_folder")

FILES = {"d.json": '{"queues": [{"name": "q"}]}', "admin.conf": "[eu]\nhostname = eu.example\nport = 15673\n"}
UPSTREAM = """rabbitmqctl set_parameter federation-upstream u '{"uri": "amqp://hub.example", "max-hops": 2}'"""
POLICY = """rabbitmqctl set_policy --priority 3 p '^fed\\.' '{"federation-upstream": "u"}' --apply-to=exchanges"""
BINDING = "rabbitmqadmin declare binding source=orders destination=q routing_key=a.#"


def translate(line):
    module = rabbitmqctl if line.startswith("rabbitmqctl") else rabbitmqadmin
    return module.translate(whole(line).words(), lambda path: whole(FILES[path.value]) if path.value in FILES else None)


def broker(*lines):
    requests = [request for line in lines for request in translate(line).requests]
    container = Container(whole("bus").sourced(), "rabbitmq", (), (), {}, (), (), "rabbitmq", requests)
    broker = read_container(container, ReaderContext("bus", MemoryFiles({}), {}))
    assert broker.problems == ()
    return rabbit(broker)


@pytest.mark.parametrize(
    "upstream",
    [
        UPSTREAM,
        "rabbitmqadmin declare parameter component=federation-upstream name=u value=" + UPSTREAM.partition(" u ")[2],
        "rabbitmqadmin federation declare_upstream_for_exchanges --name u --uri amqp://hub.example --max-hops 2",
    ],
)
def test_a_policy_federates_exchanges_that_are_not_declared(upstream):
    (link,) = broker(POLICY, upstream).federations
    assert (link.address.host, link.upstream.hops, link.pairs) == ("hub.example", 2, (("fed.x", "fed.x"),))


@pytest.mark.parametrize(
    "words",
    [
        "-V v declare queue name=q",
        "declare queue --vhost=v --name q --durable true",
        "-q -Vv queues declare --name=q",
        "-V v import d.json",
        "--vhost v definitions import_into_vhost --file d.json",
    ],
)
def test_rabbitmqadmin_syntax(words):
    assert list(broker(f"rabbitmqadmin {words}").definitions.vhosts["v"].queues) == ["q"]


def test_a_version_2_shovel():
    (shovel,) = broker(
        "rabbitmqadmin shovels declare_amqp091 --name s --source-uri amqp:// --destination-uri amqp://hub/v "
        "--source-exchange x --source-exchange-routing-key k --predeclared-source --destination-queue q"
    ).shovels
    assert (shovel.source.key.text, shovel.target.vhost, shovel.target.name.text) == ("k", "v", "q")


@pytest.mark.parametrize(
    ("line", "left"),
    [
        (BINDING, 1),
        ("rabbitmqctl delete_queue q", 0),
        ("rabbitmqctl -p other delete_queue q", 1),
        ("rabbitmqctl delete_vhost /", 0),
        ("rabbitmqadmin delete binding source=orders destination_type=queue destination=q properties_key=a.%23", 0),
        ("rabbitmqadmin exchanges unbind --source orders --destination-type queue --destination q --routing-key b", 1),
    ],
)
def test_deletions(line, left):
    assert len(broker("rabbitmqadmin declare queue name=q", BINDING, line).definitions.vhosts["/"].bindings) == left


@pytest.mark.parametrize("options", ["-H eu.example -P 15673", "-U http://u:p@eu.example:15673", "-c admin.conf -N eu"])
def test_the_address(options):
    setup = translate(f"rabbitmqadmin {options} declare queue name=q")
    assert (setup.host, setup.port) == ("eu.example", 15673)


@pytest.mark.parametrize("line", ["ctl list_users", "ctl eval 'node().'", "admin list queues", "admin --help"])
def test_commands_without_effect(line):
    assert translate(f"rabbitmq{line}") is None


@pytest.mark.parametrize(
    "line",
    [
        "ctl set_parameter shovel s '{'",
        "ctl eval 'rabbit_binding:add(B).'",
        "ctl ${OPTIONS} set_policy a b {}",
        "admin import missing.json",
        "admin policies patch --name p --definition {}",
    ],
)
def test_commands_that_are_not_evaluated(line):
    assert [problem.code for problem in translate(f"rabbitmq{line}").problems] == ["MOM816"]


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        (BINDING, []),
        ("""rabbitmqadmin declare queue name=q arguments='{"x-dead-letter-exchange": "dlx"}'""", []),
        (f"rabbitmqadmin declare exchange name=order type=topic; {BINDING}", ["MOM808 warning"]),
        (POLICY.replace('"u"', '"v"'), ["MOM808 error"]),
        (POLICY.replace('"u"', '"v"') + "; rabbitmqadmin import missing.json", ["MOM816 note"] * 2),
    ],
)
def test_objects_that_applications_declare(line, expected, tmp_path):
    write({"setup.sh": f"{UPSTREAM}\n{POLICY}\n{line}\n"}, tmp_path)
    assert codes(check(tmp_path)) == expected


def test_a_policy_also_federates_the_exchange_that_a_shovel_names(tmp_path):
    value = {"src-uri": "amqp://hub.example", "src-exchange": "fed.a", "src-exchange-key": "#", "dest-uri": "amqp://"}
    write({"setup.sh": f"{UPSTREAM}\n{POLICY}\nrabbitmqctl set_parameter shovel s '{json.dumps(value)}'\n"}, tmp_path)
    write({"hub.json": '{"vhosts": [], "exchanges": [{"name": "fed.a", "type": "topic"}]}'}, tmp_path)
    assert codes(check(tmp_path)) == ["MOM804 warning"]


def test_calls_to_different_nodes_configure_one_cluster(tmp_path):
    node = {"image": "rabbitmq", "volumes": ["./plugins:/etc/rabbitmq/enabled_plugins"]}
    calls = ["n2 rabbitmqctl join_cluster rabbit@n1", f"n1 {POLICY}", f"n2 {UPSTREAM.replace('.example', '')}"]
    files = {
        "compose.yaml": json.dumps({"services": {**rabbit_clusters.members(node, ("n1", "n2")), "hub": node}}),
        "plugins": "[rabbitmq_federation].",
        "setup.sh": "".join(f"docker compose exec {call}\n" for call in calls),
    }
    write(files, tmp_path)
    report = check(tmp_path)
    # The note says that two nodes lose their majority with either.
    assert (codes(report), report.summary.brokers, report.summary.links) == (["MOM505 note"], 2, 1)
