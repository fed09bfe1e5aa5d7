"""Shows that designs which ``check`` rejects fail on real brokers.

``render`` writes no files for such a design. So each case writes those of the nearest proved design, and makes the
design's edit in them.
"""

from typing import NamedTuple

import pytest
import yaml

import momlint
from tests.brokers.trials import kafka_designs
from tests.brokers.trials.cases import Case, Edit, side_by_side
from tests.brokers.trials.clients import Clients
from tests.brokers.trials.kafka_clients import BackdatingClients
from tests.support.verdicts import own_severity

SHOP = """
momlint: 1
routing: {product: mosquitto}
brokers: [shop, hub, spare, office]
links:
  - {from: shop, to: hub, alternatives: {hub: [spare]}, topics: ["sales/#"]}
  - {from: hub, to: office, topics: ["sales/#"]}
  - {from: spare, to: office, topics: ["sales/+"]}
topics:
  "sales/+": {publishers: [shop], subscribers: [office]}
  "cards/#": {publishers: [shop], never: [hub]}
failures: {tolerate: {brokers: 1, among: [hub]}}
"""
SHIP = """
momlint: 1
routing: {product: mosquitto}
brokers: [ship, shore]
links: [{from: ship, to: shore, topics: ["log/#"], durable: true, backlog: {max_messages: 1500}}]
topics:
  "log/#": {publishers: [ship], subscribers: [shore], durable: true, rate: 300/s, max_outage: 5s}
"""
LEAF = """
momlint: 1
routing: {product: nats}
brokers: [shop, hub, spare]
links:
  - {between: [shop, hub], kind: leaf, alternatives: {hub: [spare]}, topics: ["sales.>"]}
  - {between: [spare, hub], kind: leaf}
topics:
  "sales.>": {publishers: [shop], subscribers: [hub]}
  "cards.>": {publishers: [shop], never: [hub]}
failures: {tolerate: {brokers: 1, among: [hub]}, takeover: {hub: spare}}
"""
STREAM = """
momlint: 1
routing: {product: nats}
brokers: {"hub-{n}": {for_each: {n: 1..3}, cluster: hub}}
topics:
  "orders.>": {publishers: [hub], subscribers: [hub], replicas: 3}
failures: {tolerate: {brokers: 1}}
"""
VAN = """
momlint: 1
routing: {product: nats}
brokers: {van: {}, "hub-{n}": {for_each: {n: 1..3}, cluster: hub}}
links: [{between: [van, hub], kind: leaf, durable: true, backlog: {max_messages: 100}}]
topics:
  "log.>": {publishers: [van], subscribers: [hub], durable: true, replicas: 3, rate: 20/s, max_outage: 5s}
"""
CHAIN = """
momlint: 1
routing: {product: rabbitmq}
brokers: [shop, hub, office]
links:
  - {from: shop, to: hub, kind: federation, max_hops: 2}
  - {from: hub, to: office, kind: federation, max_hops: 2, topics: ["sales.#"]}
topics:
  "sales.#": {publishers: [shop], subscribers: [office]}
"""
TILL = """
momlint: 1
routing: {product: rabbitmq}
brokers: [shop, office]
links: [{from: shop, to: office, kind: shovel, topics: ["sales.till.#"], durable: true, backlog: {max_messages: 100}}]
topics:
  "sales.till.#": {publishers: [shop], subscribers: [office], durable: true, rate: 20/s, max_outage: 5s}
  "sales.card.#": {publishers: [shop], never: [office]}
"""
QUEUES = """
momlint: 1
routing: {product: rabbitmq}
brokers: {"hub-{n}": {for_each: {n: 1..3}, cluster: hub}}
topics:
  "orders.eu.#": {publishers: [hub], subscribers: [hub], replicas: 3}
  "orders.#": {publishers: [hub], subscribers: [hub], replicas: 3, tolerate: none}
failures: {tolerate: {brokers: 1}}
"""
#: Matches the ACL with which a Kafka flow reads, up to the name of its topic.
READ_GRANT = r"allow \S+ Read,DescribeConfigs topic literal "


class Rejected(NamedTuple):
    """Replacing `old` with `new` in a `proved` design gives a finding with `code`. `edits` do the same to its files."""

    proved: str
    old: str
    new: str
    code: str
    edits: list[Edit]
    #: The beginning of the stage, and the kind, of the fault on real brokers.
    fault: tuple[str, str]
    every: bool = False
    client_kind: type[Clients] | None = None


DESIGNS = {
    "mosquitto-standby-without-link": Rejected(
        SHOP,
        '  - {from: spare, to: office, topics: ["sales/+"]}\n',
        "",
        "MOM502",
        [Edit("spare/*.conf", r"(?s)\nconnection .*", "\n"), Edit("bridges.txt", " spare-to-office", "")],
        ("without hub", "undelivered"),
    ),
    "mosquitto-unwanted-prefix": Rejected(
        SHOP,
        'to: office, topics: ["sales/#"]',
        'to: office, topics: [{filter: "sales/#", add: "eu/"}]',
        "MOM803",
        [Edit("hub/*.conf", "out 0", 'out 0 "" eu/'), Edit("office/acl", "write sales/#", "write eu/sales/#")],
        ("", "undelivered"),
    ),
    "mosquitto-no-filter": Rejected(
        SHOP,
        ', topics: ["sales/#"]}\n  - {from: hub',
        "}\n  - {from: hub",
        "MOM819",
        [Edit("shop/*.conf", "topic sales/#", "topic #"), Edit("hub/acl", "write sales/#", "write #")],
        ("", "leaked"),
    ),
    "mosquitto-not-durable": Rejected(
        SHIP,
        "durable: true, backlog: {max_messages: 1500}",
        "durable: false",
        "MOM820",
        [Edit("ship/*.conf", "out 1", "out 0\ncleansession true")],
        ("outage", "not durable"),
    ),
    "mosquitto-default-queue": Rejected(
        SHIP,
        "max_messages: 1500",
        "max_messages: 1000",
        "MOM820",
        [Edit("ship/*.conf", "max_queued_messages 1500", "")],
        ("outage", "not durable"),
    ),
    "nats-no-standby-address": Rejected(
        LEAF,
        "alternatives: {hub: [spare]}, ",
        "",
        "MOM502",
        [Edit("servers/shop.conf", ', "nats-leaf://spare:7422"', "")],
        ("without hub", "undelivered"),
    ),
    "nats-narrow-filter": Rejected(
        LEAF,
        'topics: ["sales.>"]',
        'topics: ["sales.eu.>"]',
        "MOM803",
        [Edit("servers/*.conf", r'"sales\.>"', '"sales.eu.>"')],
        ("start", "undelivered"),
    ),
    "nats-no-filter": Rejected(
        LEAF,
        ', topics: ["sales.>"]',
        "",
        "MOM819",
        [Edit("servers/*.conf", r'"sales\.>"', '">"')],
        ("", "leaked"),
    ),
    "nats-two-replicas": Rejected(
        STREAM,
        "replicas: 3",
        "replicas: 2",
        "MOM504",
        [Edit("streams/*.json", '"num_replicas": 3', '"num_replicas": 2')],
        ("without hub-", "undelivered"),
        every=True,
    ),
    "nats-short-backlog": Rejected(
        VAN,
        "max_messages: 100",
        "max_messages: 50",
        "MOM820",
        [Edit("streams/*.json", '"max_msgs": 100', '"max_msgs": 50')],
        ("outage", "not durable"),
    ),
    "rabbitmq-one-hop": Rejected(
        CHAIN,
        ", max_hops: 2",
        "",
        "MOM803",
        [Edit("*/definitions.json", '"max-hops": 2', '"max-hops": 1')],
        ("start", "undelivered"),
    ),
    "rabbitmq-wide-filter": Rejected(
        TILL,
        'topics: ["sales.till.#"]',
        'topics: ["sales.#"]',
        "MOM819",
        [Edit("shop/definitions.json", r"till\.#", "#")],
        ("", "leaked"),
    ),
    "rabbitmq-not-durable": Rejected(
        TILL,
        "durable: true, backlog: {max_messages: 100}",
        "durable: false",
        "MOM820",
        [
            Edit(
                "shop/definitions.json",
                '"src-queue": "to-office"',
                '"src-exchange": "sales", "src-exchange-key": "till.#"',
            )
        ],
        ("outage", "not durable"),
    ),
    "rabbitmq-short-backlog": Rejected(
        TILL,
        "max_messages: 100",
        "max_messages: 50",
        "MOM820",
        [Edit("shop/definitions.json", '"max-length": 100', '"max-length": 50')],
        ("outage", "not durable"),
    ),
    "rabbitmq-classic-queue-beside": Rejected(
        QUEUES,
        "replicas: 3, tolerate: none",
        "replicas: 1, tolerate: none",
        "MOM504",
        [
            Edit(
                "hub/definitions.json",
                r'("name": "orders", .*)"quorum", "x-quorum-initial-group-size": 3',
                r'\1"classic"',
            )
        ],
        ("without hub-", "undelivered"),
        every=True,
    ),
    "kafka-no-spare-replica": Rejected(
        kafka_designs.THREE_ZONES,
        "min_insync_replicas: 2",
        "min_insync_replicas: 3",
        "MOM504",
        [Edit("main/plan.txt", "insync.replicas=2", "insync.replicas=3")],
        ("without k-", "undelivered"),
    ),
    "kafka-no-witness": Rejected(
        kafka_designs.TWO_REPLICAS,
        "  witness: {cluster: main, zone: c, roles: [controller]}\n",
        "",
        "MOM504",
        [
            Edit("main/*", r",\d+@witness:9093", ""),
            Edit("compose.yaml", r"(?m)^  witness:\n(    .*\n)+|^ +witness: .*\n", ""),
        ],
        ("without k-", "undelivered"),
    ),
    "kafka-unmirrored-standby": Rejected(
        kafka_designs.STANDBY,
        "topics: [orders]",
        "topics: [refunds]",
        "MOM820",
        [
            Edit("mirrors/*", "topics = orders", "topics = refunds"),
            Edit("east/plan.txt", f"({READ_GRANT})orders", r"\1refunds"),
        ],
        ("standby for east-1", "undelivered"),
    ),
    "kafka-no-deny-filter": Rejected(
        kafka_designs.FILTERED,
        '{filter: "*-pii", deny: true}, ',
        "",
        "MOM819",
        [
            Edit("mirrors/*", "shop->lake.topics.exclude.*", ""),
            Edit("shop/plan.txt", "deny link-.* cards-pii", ""),
        ],
        ("", "leaked"),
    ),
    "kafka-second-path": Rejected(
        kafka_designs.TRIANGLE,
        "topics: [stock]",
        "topics: [stock, orders]",
        "MOM804",
        [
            Edit("mirrors/*", "topics = stock", "topics = stock, orders"),
            Edit("shop/plan.txt", f"({READ_GRANT})stock", r"\g<0>\n\1orders"),
        ],
        ("", "duplicated"),
    ),
    "kafka-short-retention": Rejected(
        kafka_designs.CHAIN,
        "max_age: 144h",
        "max_age: 72h",
        "MOM820",
        [Edit("region/plan.txt", f"retention.ms={144 * 3_600_000}", f"retention.ms={72 * 3_600_000}")],
        # The old records also expire at the start, if the second mirror is slower than the first.
        ("", "not durable"),
        client_kind=BackdatingClients,
    ),
}


@pytest.fixture(scope="module")
def trials(request):
    cases = {
        name: Case(yaml.safe_load(own.proved), own.edits, every=own.every, client_kind=own.client_kind)
        for name, own in DESIGNS.items()
    }
    with side_by_side(request, cases, "rabbitmq-server", "javac") as started:
        yield started


@pytest.mark.slow
@pytest.mark.parametrize("name", DESIGNS)
def test_check_proves_the_design_and_rejects_its_edit(name):
    design = DESIGNS[name]
    assert momlint.check_text(design.proved).verdict.status == "proved"
    report = momlint.check_text(design.proved.replace(design.old, design.new))
    assert report.verdict.status != "proved"
    assert design.code in {finding.code for finding in report.findings}
    assert {finding.code for finding in report.findings if own_severity(finding) == "error"} <= {design.code}


@pytest.mark.slow
@pytest.mark.release
@pytest.mark.parametrize("name", DESIGNS)
def test_the_edit_breaks_a_promise(name, trials):
    stage, kind = DESIGNS[name].fault
    fault = trials[name].result()
    assert fault is not None
    assert fault.stage.startswith(stage), fault
    assert fault.kind == kind, fault
