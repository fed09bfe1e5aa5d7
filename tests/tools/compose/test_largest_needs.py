"""Where two entries share a topic, a queue or a limit, the larger need counts, whichever entry comes last."""

import json
import re

import pytest

from tests.deployments.designs.round_trip import round_trip

pytestmark = pytest.mark.every_case

THREE = '"hub-{n}": {for_each: {n: 1..3}, cluster: hub}'
LOCAL = "publishers: [hub], subscribers: [hub]"
SENT = "publishers: [hub], subscribers: [shop]"
DAY = 24 * 60 * 60


@pytest.fixture(params=[1, -1], ids=["larger-last", "larger-first"])
def files(request, tmp_path):
    """Return a function that writes a design, with its topics and links in the given or in the opposite order."""

    def write(product, brokers, topics, links=()):
        listed = ", ".join(f"{{{link}}}" for link in links[:: request.param])
        entries = "".join(f"  {topic}\n" for topic in topics[:: request.param])
        text = f"momlint: 1\nrouting: {{product: {product}}}\nbrokers: {{{brokers}}}\nlinks: [{listed}]\n"
        trip = round_trip(f"{text}topics:\n{entries}", tmp_path)
        assert (trip.outcome, trip.details) == ("confirmed", ())
        return trip.files

    return write


def timed(outage):
    return f"durable: true, rate: 1/s, max_outage: {outage}"


def test_a_kafka_topic_gets_the_most_replicas_and_the_longest_retention(files):
    topics = [
        f"short: {{topic: orders, {LOCAL}, replicas: 3, {timed('8d')}}}",
        f"long: {{topic: orders, {LOCAL}, replicas: 3, {timed('10d')}}}",
    ]
    (line,) = re.findall("^topic orders .*", files("kafka", THREE, topics)["hub/plan.txt"], re.MULTILINE)
    assert f"retention.ms={10 * DAY * 1000}" in line


def test_kafka_creates_topics_with_the_most_partitions_and_the_longest_retention(files):
    topics = [
        f'"clicks.*": {{{LOCAL}, {timed("8d")}}}',
        f'"orders.*": {{{LOCAL}, partitions: 6, {timed("10d")}}}',
    ]
    settings = files("kafka", "hub: {}", topics)["hub/hub.properties"].splitlines()
    assert {"num.partitions=6", f"log.retention.ms={10 * DAY * 1000}"} <= {*settings}


def test_a_kafka_flow_gives_its_mirrors_the_most_replicas(files):
    sent = "publishers: [shop], subscribers: [hub]"
    brokers = '"hub-{n}": {for_each: {n: 1..4}, cluster: hub}, shop: {}'
    topics = [f"clicks: {{{sent}, replicas: 2}}", f"orders: {{{sent}, replicas: 4}}"]
    written = files("kafka", brokers, topics, ["from: shop, to: hub, kind: identity"])
    assert re.search(r"(?m)^(shop->hub\.)?replication.factor = 4$", written["mirrors/shop-to-hub.properties"])


def test_a_rabbitmq_queue_gets_the_most_replicas(files):
    topics = [
        f"one: {{topic: amq.default.jobs, {LOCAL}, replicas: 1}}",
        f"three: {{topic: amq.default.jobs, {LOCAL}, replicas: 3}}",
    ]
    (queue,) = json.loads(files("rabbitmq", THREE, topics)["hub/definitions.json"])["queues"]
    assert queue["arguments"]["x-quorum-initial-group-size"] == 3


def test_the_queue_of_a_shovel_gets_the_most_replicas_of_its_topics(files):
    topics = [
        f'"sales.eu.#": {{{SENT}, replicas: 1, durable: true}}',
        f'"sales.us.#": {{{SENT}, replicas: 3, durable: true}}',
    ]
    link = 'from: hub, to: shop, kind: shovel, topics: ["sales.#"], durable: true'
    (queue,) = json.loads(files("rabbitmq", f"{THREE}, shop: {{}}", topics, [link])["hub/definitions.json"])["queues"]
    assert queue["arguments"]["x-quorum-initial-group-size"] == 3


def test_a_mosquitto_broker_gets_the_largest_backlog_of_its_links(files):
    links = [
        f'from: hub, to: {name}, topics: ["prices/#"], durable: true, backlog: {{max_messages: {amount}}}'
        for name, amount in (("kiosk", 2000), ("shop", 5000))
    ]
    topics = [f'"prices/#": {{publishers: [hub], subscribers: [kiosk, shop], {timed("1min")}}}']
    written = files("mosquitto", "hub: {}, kiosk: {}, shop: {}", topics, links)
    assert "max_queued_messages 5000" in written["hub/mosquitto.conf"].splitlines()


def test_a_nats_stream_outlasts_the_longest_outage_of_its_subscribers(files):
    stored = f"topic: sales, {LOCAL}, replicas: 1"
    topics = [f"short: {{{stored}, {timed('1h')}}}", f"long: {{{stored}, {timed('2h')}}}"]
    topics.append(f"copied: {{topic: sales, {SENT}, replicas: 1, {timed('1min')}}}")
    link = "between: [shop, hub], kind: leaf, durable: true, backlog: {max_messages: 100000, max_age: 10min}"
    written = files("nats", "hub-1: {cluster: hub}, shop: {}", topics, [link])
    assert json.loads(written["streams/SALES_hub.json"])["max_age"] == 2 * 60 * 60 * 10**9


def test_one_server_with_a_rack_makes_a_nats_supercluster_place_replicas_by_tag(files):
    brokers = '"hub-{n}": {for_each: {n: 1..3}, cluster: hub, rack: "r{n}"}, us-1: {cluster: us}'
    topics = [f"sales: {{{LOCAL}, replicas: 3}}"]
    written = files("nats", brokers, topics, ["between: [hub, us], kind: gateway"])
    assert all("unique_tag" in written[f"servers/{server}.conf"] for server in ("hub-1", "us-1"))
