"""The first help offers no key that the product lacks, and no edit that loses another proof."""

import pytest

import momlint
from tests.checking.causes import follow, only_cause
from tests.support.repositories import write

SYNTAX = {"mosquitto": "/", "nats": ".", "rabbitmq": "."}
STANDBY = """\
momlint: 1
routing: ROUTING
brokers: [shop, a, b, hq]
links:
  - {from: shop, to: a, alternatives: {a: [b]}, topics: [sales, stock]}
  - {from: shop, to: b, topics: [stock]}
  - {from: a, to: hq, topics: [sales]}
  - {from: b, to: hq, topics: [sales, stock]}
topics:
  sales: {publishers: [shop], subscribers: [hq]}
  stock: {publishers: [shop], subscribers: [hq]}
failures:
  tolerate: {brokers: 1, among: [a]}
"""
#: `hq` needs both relays, and gets a copy from each.
DIAMOND = """\
momlint: 1
routing: ROUTING
brokers: [shop, a, b, hq]
links:
  - {from: shop, to: a}
  - {from: shop, to: b}
  - {from: "{relay}", to: hq, for_each: {relay: [a, b]}}
topics:
  sales: {publishers: [shop], subscribers: [hq]}
failures:
  tolerate: {brokers: 1, among: [a, b]}
"""
RENAMED = """\
momlint: 1
routing: {product: PRODUCT}
brokers: [shop, hq]
links: [{from: shop, to: hq, topics: [sales]}]
topics:
  sales: {publishers: [shop], subscribers: [hq], arrives_as: "york SEPARATOR sales"}
"""


def checked(text, routing="{product: mosquitto}"):
    write({"topology.yaml": text.replace("ROUTING", routing)})
    return momlint.check("topology.yaml", engine="graph")


def helps(report):
    """Return the help that the text shows for each error."""
    errors = [finding for finding in report.findings if finding.severity == "error"]
    assert errors
    return " ".join(finding.root_cause.help if finding.root_cause else finding.help for finding in errors)


def test_a_duplicate_after_a_failover_gets_a_narrower_filter_and_keeps_the_standby():
    cause = only_cause(checked(STANDBY))
    assert cause.help.startswith("remove the filter `stock` on line 5")
    assert follow(cause).verdict.status == "proved"


@pytest.mark.parametrize("product", SYNTAX)
def test_no_help_offers_deduplication_for_a_product(product):
    advice = helps(checked(DIAMOND, f"{{product: {product}}}"))
    assert not any(key in advice for key in ("deduplicated", "transit", "guard"))


def test_a_network_without_a_product_may_deduplicate():
    assert "add `deduplicated: true`" in helps(checked(DIAMOND, "{protocol: relay}"))


@pytest.mark.parametrize(("product", "is_offered"), [("mosquitto", True), ("nats", False), ("rabbitmq", False)])
def test_only_a_product_that_renames_topics_gets_a_prefix(product, is_offered):
    report = checked(RENAMED.replace("PRODUCT", product).replace(" SEPARATOR ", SYNTAX[product]))
    assert ("add: " in helps(report)) == is_offered


@pytest.mark.parametrize(("kind", "is_offered"), [("kind: shovel, ", True), ("", False)])
def test_a_rabbitmq_link_gets_standbys_only_at_the_end_that_it_dials(kind, is_offered):
    text = f"""\
momlint: 1
routing: {{product: rabbitmq}}
brokers: [shop, hub-a, hub-b, hq]
links:
  - {{from: shop, to: hub-a, {kind}topics: ["sales.#"]}}
  - {{from: "hub-*", to: hq, kind: shovel, topics: ["sales.#"]}}
topics:
  "sales.#": {{publishers: [shop], subscribers: [hq]}}
failures: {{tolerate: {{brokers: 1, among: ["hub-*"]}}}}
"""
    assert ("`alternatives: " in helps(checked(text))) == is_offered


@pytest.mark.parametrize("durable_link", [0, 1])
def test_the_repair_of_a_duplicate_keeps_the_durable_link(durable_link):
    links = [f"{{id: link-{n}, from: shop, to: hq, durable: {str(n == durable_link).lower()}}}" for n in range(2)]
    text = f"""\
momlint: 1
routing: ROUTING
brokers: [shop, hq]
links: [{", ".join(links)}]
topics:
  sales: {{publishers: [shop], subscribers: [hq], durable: true}}
"""
    (duplicate,) = (finding for finding in checked(text).findings if finding.code == "MOM804")
    assert duplicate.help.startswith(f"remove the link `link-{1 - durable_link}`")


@pytest.mark.parametrize(("failures", "is_first"), [("", True), ("failures: {tolerate: {links: 1}}\n", False)])
def test_broker_files_keep_a_bridge_that_a_tolerated_failure_needs(failures, is_first):
    bridges = "".join(
        f"connection {name}\naddress hq:1883\ntopic sales/# out {qos}\n" for qos, name in enumerate(("dsl", "lte"))
    )
    topology = """\
momlint: 1
brokers:
  shop: {config: shop.conf}
  hq: {config: hq.conf, hosts: [hq]}
topics:
  "sales/#": {publishers: [shop], subscribers: [hq]}
"""
    listener = "listener 1883\nallow_anonymous true\n"
    write({"shop.conf": listener + bridges, "hq.conf": listener})
    (duplicate,) = (finding for finding in checked(topology + failures).findings if finding.code == "MOM804")
    assert duplicate.help.startswith("remove the connection `shop.dsl`") == is_first
    assert ("`hq` may then miss" in duplicate.help) != is_first
