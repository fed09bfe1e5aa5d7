"""The written files of a RabbitMQ design keep its promises, and an edit that stops a node or a link is reported."""

import pytest

from tests.deployments.designs.edits import blocks
from tests.deployments.designs.round_trip import check, round_trip

pytestmark = pytest.mark.slow

HEADER = "momlint: 1\nrouting: {product: rabbitmq}\n"
CLUSTER = 'brokers: {shop: {}, "hub-{n}": {for_each: {n: 1..5}, cluster: hub}}\n'
DESIGNS = {
    "an entry without publishers behind a filtered upstream": """\
brokers: [shop, hub]
links: [{from: hub, to: shop, kind: federation, topics: [news.eu.#, prices.#]}]
topics:
  news.eu.#: {publishers: [hub]}
  readers: {topic: news.eu.#, subscribers: [shop]}
""",
    "a durable topic for an external downstream": """\
brokers: {hub: {}, shop: {}, archive: {external: true, hosts: [archive.example.net]}}
links: [{from: shop, to: hub, kind: shovel, durable: true}, {from: hub, to: archive, kind: federation, max_hops: 2}]
topics: {sales.#: {publishers: [shop], subscribers: [archive], durable: true}}
""",
    "a mesh with an external broker": """\
brokers: {eu: {}, us: {}, asia: {external: true, hosts: [asia.example.net]}}
links: [{between: [eu, us]}, {between: [eu, asia]}, {between: [us, asia]}]
topics: {orders.#: {publishers: [eu, us, asia], subscribers: [eu, us, asia]}}
""",
    "a queue that a wider entry needs with more replicas": CLUSTER
    + """\
links: [{from: shop, to: hub, kind: federation}]
topics:
  sales.till: {publishers: [shop, hub], subscribers: [hub], replicas: 3}
  sales.*: {publishers: [shop], subscribers: [hub], replicas: 5}
""",
}
SALES = """\
links: [{from: shop, to: hub, kind: shovel}]
topics: {sales.#: {publishers: [shop], subscribers: [hub], replicas: 3}}
"""
AUTO_DELETE = '"auto_delete": false, "arguments": {"x-queue', '"auto_delete": true, "arguments": {"x-queue'


@pytest.mark.parametrize("name", DESIGNS)
def test_the_written_files_are_confirmed(name, tmp_path):
    assert round_trip(HEADER + DESIGNS[name], tmp_path)[:2] == ("confirmed", ())


@pytest.mark.parametrize(
    ("broker", "replacement", "words"),
    [
        ("shop", AUTO_DELETE, "`to-hub` loses its bindings when its shovel reconnects"),
        ("hub", AUTO_DELETE, "a quorum queue does not support `auto_delete`"),
        ("hub", ('"name": "app-hub"', '"name": "till"'), "gives a permission to an undeclared user"),
    ],
)
def test_an_edit_of_the_definitions_is_one_block(broker, replacement, words, tmp_path):
    round_trip(HEADER + CLUSTER + SALES, tmp_path)
    definitions = tmp_path / "deploy" / broker / "definitions.json"
    definitions.write_text(definitions.read_text().replace(*replacement))
    (block,) = blocks(check(tmp_path))
    assert words in block.message


def test_the_verdict_names_no_publisher_for_an_entry_that_only_subscribes(run, tmp_path):
    design = tmp_path / "topology.yaml"
    local = "sales.till.#: {publishers: [shop], subscribers: [hub]}, sales.#: {subscribers: [shop]}"
    design.write_text(f"{HEADER}brokers: [shop, hub]\nlinks: [{{from: shop, to: hub}}]\ntopics: {{{local}}}\n")
    assert "sales.#       has subscribers at `shop`." in run("check", str(design)).out
