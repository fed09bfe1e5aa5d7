"""A proof names the release that it needs, if older servers can break it. `tests/brokers` shows both faults."""

import pytest

import momlint
from tests.readers.products.rabbitmq.clusters import QUORUM, definitions, deploy, parameter, queue, require
from tests.support.repositories import check, write

pytestmark = pytest.mark.usefixtures("repository")
RELEASE_CONDITIONS = {"hub-release", "leaf-cluster-subscriptions", "links-move"}


def assumed_releases(report):
    assert report.verdict.status == "proved", [finding.message for finding in report.findings]
    return RELEASE_CONDITIONS.intersection(dict(report.verdict.assumptions))


def design(product, sizes, link, entry, failures=""):
    """Check a design whose clusters have some `sizes`. A size of 1 gives a plain broker."""
    brokers = []
    for name, size in sizes.items():
        members = (f"{name}-{number}: {{cluster: {name}}}" for number in range(size))
        brokers += members if size > 1 else [f"{name}: {{}}"]
    text = f"momlint: 1\nrouting: {{product: {product}}}\nbrokers: {{{', '.join(brokers)}}}\n"
    return momlint.check_text(f"{text}links: [{link}]\ntopics: {{{entry}}}\n{failures}", "topology.yaml")


@pytest.mark.parametrize(
    ("shop_servers", "hub_servers", "kind", "expected"),
    [(3, 3, "leaf", {"hub-release"}), (1, 3, "leaf", set()), (3, 1, "leaf", set()), (3, 3, "gateway", set())],
)
def test_only_a_leaf_link_between_clusters_needs_a_recent_hub(shop_servers, hub_servers, kind, expected):
    link = f"{{between: [shop, hub], kind: {kind}}}"
    entry = "sales: {publishers: [shop], subscribers: [shop, hub]}"
    assert assumed_releases(design("nats", {"shop": shop_servers, "hub": hub_servers}, link, entry)) == expected


def test_routes_make_clusters_too():
    links = ["{between: [a1, a2], kind: route}", "{between: [h1, h2], kind: route}"]
    links += ["{between: [a1, h1], kind: leaf}", "{between: [a2, h2], kind: leaf}"]
    servers = dict.fromkeys(("a1", "a2", "h1", "h2"), 1)
    report = design("nats", servers, ", ".join(links), "sales: {publishers: [a1], subscribers: [h2]}")
    assert assumed_releases(report) == {"hub-release"}


@pytest.mark.parametrize(
    ("hub_version", "expected"),
    [("", {"hub-release"}), ("2.10.22", {"leaf-cluster-subscriptions"}), ("2.10.23", set()), ("2.11", set())],
)
def test_a_deployed_hub_is_judged_by_its_release(hub_version, expected):
    assert assumed_releases(deployed_hub(hub_version, "hub2")) == expected


@pytest.mark.parametrize(("hub_version", "status"), [("2.9.10", "incomplete"), ("2.10.23", "proved")])
def test_a_subscriber_in_the_leaf_cluster_withholds_the_proof_of_an_old_hub(hub_version, status):
    assert deployed_hub(hub_version, "shop2, hub2").verdict.status == status
    text = f"""\
momlint: 1
routing: {{product: nats}}
brokers:
  "shop-{{n}}": {{for_each: {{n: 1..2}}, cluster: shop}}
  "hub-{{n}}": {{for_each: {{n: 1..2}}, cluster: hub, version: "{hub_version}"}}
links: [{{between: [shop, hub], kind: leaf}}]
topics:
  sales: {{publishers: [shop], subscribers: [SUBSCRIBERS]}}
  prices: {{publishers: [hub], subscribers: [hub, shop]}}
"""
    report = momlint.check_text(text.replace("SUBSCRIBERS", "shop, hub"))
    assert report.verdict.status == status
    assert [finding.span.start.line for finding in report.findings if finding.code == "MOM816"] == [8] * (
        status != "proved"
    )
    assert momlint.check_text(text.replace("SUBSCRIBERS", "hub")).verdict.status == "proved"


@pytest.mark.parametrize(("version", "status"), [("3.6.2", "incomplete"), ("3.7.0", "proved")])
def test_an_old_kafka_refuses_a_minimum_above_the_replicas(version, status):
    text = f"""\
momlint: 1
routing: {{product: kafka}}
brokers:
  "main-{{n}}": {{for_each: {{n: 1..3}}, cluster: main}}
  lab-1: {{cluster: lab, version: "{version}"}}
links: [{{from: main, to: lab, kind: identity}}]
topics:
  orders: {{publishers: [main], subscribers: [lab], replicas: 3, min_insync_replicas: 2}}
"""
    assert momlint.check_text(text).verdict.status == status


def deployed_hub(hub_version, subscribers):
    brokers = []
    for name, peer in (("hub1", "hub2"), ("hub2", "hub1"), ("shop1", "shop2"), ("shop2", "shop1")):
        cluster = name[:-1]
        leafnodes = "port: 7422" if cluster == "hub" else 'remotes: [{url: "nats-leaf://hub1:7422"}]'
        routes = f'cluster {{name: {cluster}, port: 6222, routes: ["nats://{peer}:6222"]}}'
        write({f"{name}.conf": f"{routes}\nleafnodes {{{leafnodes}}}\n"})
        version = f", version: '{hub_version}'" if hub_version and cluster == "hub" else ""
        brokers.append(f"{name}: {{config: {name}.conf{version}}}")
    entry = f"sales: {{publishers: [shop1], subscribers: [{subscribers}]}}"
    write({"topology.yaml": f"momlint: 1\nbrokers: {{{', '.join(brokers)}}}\ntopics: {{{entry}}}\n"})
    return check("topology.yaml")


@pytest.mark.parametrize(
    ("kind", "sender", "receiver", "tolerate", "expected"),
    [
        ("shovel", "main", "office", "{brokers: 1}", {"links-move"}),
        ("shovel", "office", "main", "{brokers: 1}", {"links-move"}),
        ("federation", "office", "main", "{brokers: 1}", {"links-move"}),
        # A federation link runs at its receiver.
        ("federation", "main", "office", "{brokers: 1}", set()),
        ("shovel", "main", "office", "", set()),
    ],
)
def test_a_cluster_that_runs_a_link_must_move_it(kind, sender, receiver, tolerate, expected):
    link = f"{{from: {sender}, to: {receiver}, kind: {kind}, topics: ['orders.#']}}"
    entry = f"orders.#: {{publishers: [{sender}], subscribers: [{receiver}], replicas: 3}}"
    failures = f"failures: {{tolerate: {tolerate}}}" if tolerate else ""
    assert assumed_releases(design("rabbitmq", {"main": 3, "office": 1}, link, entry, failures)) == expected


@pytest.mark.parametrize(
    ("kind", "keys", "failures", "is_assumed"),
    [
        ("federation", "durable: true", "", True),
        ("federation", "", "failures: {tolerate: {brokers: 1}}", True),
        ("federation", "", "", False),
        ("shovel", "", "failures: {tolerate: {brokers: 1}}", False),
    ],
)
def test_a_federation_link_that_must_reconnect_needs_steady_bindings(kind, keys, failures, is_assumed):
    """`tests/brokers/test_rabbitmq_stopped_links.py` shows why."""
    link = f"{{from: office, to: main, kind: {kind}}}"
    entry = f"orders.#: {{publishers: [office], subscribers: [main], replicas: 3, {keys}}}"
    verdict = design("rabbitmq", {"main": 3, "office": 1}, link, entry, failures).verdict
    assert verdict.status == "proved"
    assert ("steady-bindings" in {assumption.condition for assumption in verdict.assumptions}) == is_assumed


@pytest.mark.parametrize(
    ("image", "has_shovel", "expected"),
    [
        ("rabbitmq:4.3.2", True, {"links-move"}),
        ("rabbitmq", True, {"links-move"}),
        ("rabbitmq:4.3.3", True, set()),
        ("rabbitmq:4.3.2", False, set()),
    ],
)
def test_a_deployed_cluster_is_judged_by_its_release(image, has_shovel, expected):
    shovel = {"src-uri": "amqp://", "src-queue": "q", "dest-uri": "amqp://edge", "dest-exchange": "amq.topic"}
    parameters = [parameter("shovel", "out", shovel)] if has_shovel else []
    stored = definitions(queue("q", QUORUM), queue("local", QUORUM), parameters=parameters)
    deploy(stored, edge=definitions(queue("q")), image=image)
    topics = {"amq.topic.local": {"publishers": ["r1"], "subscribers": ["r1"]}}
    require(topics, {"tolerate": {"brokers": 1}})
    assert assumed_releases(check("topology.yaml")) == expected
