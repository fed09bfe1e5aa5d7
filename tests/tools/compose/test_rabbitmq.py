"""Tests the files of RabbitMQ designs, their refusals, and what `check` makes of edits to them."""

import json
import re
import tempfile
from pathlib import Path

import pytest
import yaml
from hypothesis import given, settings
from hypothesis import strategies as st

from momlint.plan.design import link_login
from momlint.tools.compose.rabbitmq import link_uri
from tests.deployments.designs.round_trip import check, round_trip
from tests.support.budget import SCALE
from tests.tools.compose.designs import render
from tests.tools.compose.rabbitmq_files import confirmed, definitions, design, edit, link

HUB = '"hub-{z}": {for_each: {z: [a, b, c]}, cluster: hub, zone: "{z}"}'


def parameters(broker):
    return {item["name"]: item["value"] for item in definitions(broker)["parameters"]}


def topic_matches(pattern, key):
    """Match the words of a binding key as AMQP 0-9-1 defines it."""
    if not pattern:
        return not key
    if pattern[0] == "#":
        return any(topic_matches(pattern[1:], key[skipped:]) for skipped in range(len(key) + 1))
    return bool(key) and pattern[0] in ("*", key[0]) and topic_matches(pattern[1:], key[1:])


def routed(broker, exchange, key):
    """Return the exchanges and queues that a message reaches inside a broker."""
    declared = definitions(broker)
    reached = set()
    for binding in declared["bindings"]:
        if binding["source"] == exchange and topic_matches(binding["routing_key"].split("."), key.split(".")):
            reached.add((binding["destination_type"], binding["destination"]))
    arguments = next((item["arguments"] for item in declared["exchanges"] if item["name"] == exchange), {})
    if not reached and "alternate-exchange" in arguments:
        reached.add(("exchange", arguments["alternate-exchange"]))
    return reached.union(*(routed(broker, name, key) for kind, name in reached if kind == "exchange"))


@pytest.mark.parametrize("kind", ["federation", "shovel"])
@pytest.mark.parametrize(
    ("topics", "passed"),
    [
        ('["sales.till.#"]', {"till.eu", "till.test"}),
        ('[{filter: "sales.card.#", deny: true}, "sales.#"]', {"till.eu", "till.test", "other"}),
        ('[sales.card.eu, {filter: "sales.*.test", deny: true}, "sales.*.*"]', {"till.eu", "card.eu", "card.us"}),
    ],
)
def test_only_the_topics_of_a_link_reach_what_it_reads(kind, topics, passed):
    confirmed(design(link(kind, f"topics: {topics}"), "sales.till.eu: {publishers: [shop], subscribers: [hub]}"))
    if kind == "shovel":
        read = "queue", parameters("shop")["to-hub"]["src-queue"]
    else:
        read = "exchange", parameters("hub")["shop-sales"]["exchange"]
    keys = ["till.eu", "till.test", "card.eu", "card.us", "other"]
    assert {key for key in keys if read in routed("shop", "sales", key)} == passed


@pytest.mark.slow
def test_a_shovel_from_a_cluster_reads_a_predeclared_quorum_queue():
    topics = '"prices.#": {publishers: [hub], subscribers: [shop], replicas: 3}'
    confirmed(design("{from: hub, to: shop, kind: shovel}", topics, HUB, "failures: {tolerate: {zones: 1}}\n"))
    assert parameters("hub")["to-shop"]["src-predeclared"] is True
    (queue,) = definitions("hub")["queues"]
    assert queue["arguments"] == {"x-queue-type": "quorum", "x-quorum-initial-group-size": 3}


def test_a_policy_limits_the_queue_that_federation_declares():
    topics = '"sales.eu.#": {publishers: [shop], subscribers: [hub], durable: true, max_outage: 1h, rate: 1/s}'
    confirmed(design(link("federation", 'topics: ["sales.eu.#"], backlog: {max_messages: 4000, max_age: 2h}'), topics))
    (policy,) = definitions("shop")["policies"]
    assert re.search(policy["pattern"], "federation: sales-to-hub -> hub:sales")
    assert policy["definition"] == {"max-length": 4000, "message-ttl": 7_200_000}


@pytest.mark.parametrize(
    ("keys", "topic", "arrives_as", "expected"),
    [
        ('{filter: "sales.#", strip: sales., add: intake.}', "sales.#", "intake.#", {"dest-exchange": "intake"}),
        ('{filter: "sales.#", to: all.eu}', "sales.#", "all.eu", {"dest-exchange": "all", "dest-exchange-key": "eu"}),
        ('{filter: "sales.#", to: amq.default.in}', "sales.#", "amq.default.in", {"dest-queue": "in"}),
        ("amq.default.jobs", "amq.default.jobs", "amq.default.jobs", {"src-queue": "jobs", "dest-queue": "jobs"}),
    ],
)
def test_the_destination_of_a_shovel(keys, topic, arrives_as, expected):
    entry = f'"{topic}": {{publishers: [shop], subscribers: [hub], arrives_as: "{arrives_as}"}}'
    confirmed(design(link("shovel", f"topics: [{keys}]"), entry))
    (shovel,) = parameters("shop").values()
    assert expected.items() <= shovel.items()


def test_a_link_dials_the_hosts_of_an_external_broker(run):
    text = design(link("shovel"), brokers='hub: {external: true, hosts: ["mq.example.net:5673"]}')
    assert render(run, text).code == 0
    assert parameters("shop")["to-hub"]["dest-uri"] == "amqp://link:change-me@mq.example.net:5673"
    assert not Path("deploy/hub").exists()


RENAMED = '"sales.eu.#": {publishers: [shop], subscribers: [hub], arrives_as: "sales.one.eu.#"}'
SALES_LINK = link("shovel", 'topics: ["sales.#"]')
IDLE_LINK = '{from: hub, to: shop, kind: shovel, topics: ["amq.default.#"]}'
RENAMING = 'topics: [{filter: "sales.#", strip: sales., add: sales.one.}]'


@pytest.mark.parametrize(
    ("text", "key", "reason"),
    [
        (design(link("federation", RENAMING), RENAMED), "add", "cannot change a routing key"),
        (design(link("shovel", RENAMING), RENAMED), "add", "cannot add or remove a part"),
        (design(link("federation", "durable: false")), "durable", "always keeps its backlog"),
        (design(link("shovel", "deduplicated: true")), "deduplicated", "can implement `deduplicated`"),
        (design(link("shovel"), '"#": {publishers: [shop], subscribers: [hub]}'), '"#"', "names no exchange"),
        (design(link("shovel"), "amq.fanout.a: {publishers: [shop], subscribers: [hub]}"), "amq", "not a topic"),
        (design(link("shovel"), "to-hub.a: {publishers: [shop], subscribers: [hub]}"), "to-hub", "cannot tell a queue"),
        (design(link("shovel"), brokers='hub: {version: "3.12"}'), "version", "from 3.13"),
        (design(f"{SALES_LINK}\n  - {IDLE_LINK}"), "{from: hub", "names no exchange or queue that this link"),
    ],
)
def test_a_key_that_no_file_holds_is_refused(run, text, key, reason):
    result = render(run, text)
    assert result.code != 0
    assert reason in " ".join((result.out + result.err).split())
    line, column = map(int, re.search(r"topology\.yaml:(\d+):(\d+)", result.out + result.err).groups())
    assert text.splitlines()[line - 1][column - 1 :].startswith(key)
    assert not Path("deploy").exists()


def test_a_proof_of_a_renamed_routing_key_assumes_another_program():
    Path("topology.yaml").write_text(design(link("federation", RENAMING), RENAMED))
    assert "connector-changes-keys" in {assumption.condition for assumption in check(Path.cwd()).verdict.assumptions}


TIMED = "durable: true, max_outage: 1h, rate: 1/s, replicas: 3"
ESTATE = design(
    '{from: shop, to: hub, kind: shovel, topics: ["sales.till.#"], durable: true, backlog: {max_messages: 4000}}\n'
    '  - {from: hub, to: shop, kind: federation, topics: ["prices.eu.#"], backlog: {max_age: 2h}}',
    f'"sales.till.#": {{publishers: [shop], subscribers: [hub], {TIMED}}}\n'
    f'  "prices.eu.#": {{publishers: [hub], subscribers: [hub, shop], {TIMED}}}\n'
    '  "prices.us.#": {publishers: [hub], never: [shop]}',
    HUB,
    "failures: {tolerate: {zones: 1}}\n",
)
OTHER_HUBS = "".join(f', "{link_uri(host, link_login("shop-to-hub"))}"' for host in ("hub-b", "hub-c"))
QUORUM = '"arguments": {"x-queue-type": "quorum", "x-quorum-initial-group-size": 3'
PRICES = f'"name": "prices.eu", "durable": true, "auto_delete": false, {QUORUM}'


@pytest.mark.slow
@pytest.mark.parametrize(
    ("broker", "old", "new"),
    [
        ("shop", '"max-length": 4000', '"max-length": 400'),
        ("shop", '"max-length": 4000', '"max-length": 4000, "expires": 60000'),
        ("hub", '"message-ttl": 7200000', '"message-ttl": 60000'),
        ("hub", '"message-ttl": 7200000', '"message-ttl": 7200000, "max-length": 10'),
        ("hub", PRICES, f'{PRICES}, "x-max-length": 10'),
        ("hub", PRICES, PRICES.replace("3", "1")),
        ("shop", f'{OTHER_HUBS}],\n      "dest-exchange', '],\n      "dest-exchange'),
        ("shop", '"queue-type": "quorum"', '"queue-type": "classic"'),
        ("hub", '"prices-to-shop", "routing_key": "eu.#"', '"prices-to-shop", "routing_key": "#"'),
        ("shop", '"to-hub", "routing_key": "till.#"', '"to-hub", "routing_key": "till.eu.#"'),
    ],
    ids=["length", "expires", "ttl", "own-length", "subscriber", "replicas", "one-uri", "classic", "wide", "narrow"],
)
@pytest.mark.sample(4)
def test_a_weakened_line_fails_there(broker, old, new):
    confirmed(ESTATE)
    line = edit(f"{broker}/definitions.json", old, new)
    report = check(Path.cwd())
    assert report.verdict.status == "failed"
    errors = [finding for finding in report.findings if finding.severity == "error"]
    assert (broker, line) in {(Path(finding.file).parent.name, finding.span.start.line) for finding in errors}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "old", "name"),
    [
        ("shop/definitions.json", '"resource-cleanup-mode": "never",', "resource-cleanup-mode"),
        ("hub/definitions.json", '"target-group-size": 3, ', "target-group-size"),
        (
            "hub/rabbitmq.conf",
            "quorum_queue.continuous_membership_reconciliation.enabled = true",
            "quorum_queue.continuous_membership_reconciliation.enabled",
        ),
    ],
)
def test_a_removed_setting_is_listed_again(file, old, name):
    confirmed(ESTATE)
    edit(file, old, "")
    assert name in {setting.name for setting in check(Path.cwd()).verdict.settings}


@pytest.mark.slow
def test_the_queue_of_a_federation_link_soon_gets_a_replica_on_a_late_node():
    """With the default interval, 4 of 16 such queues lacked a replica on five real nodes."""
    confirmed(ESTATE)
    interval = "quorum_queue.continuous_membership_reconciliation.interval = 30000"
    assert interval in Path("deploy/hub/rabbitmq.conf").read_text().splitlines()


@pytest.mark.slow
@pytest.mark.parametrize(("queue", "errors"), [("sales", ["MOM504"]), ("sales.us", [])])
def test_a_classic_queue_stops_the_topics_of_its_binding(queue, errors):
    ends = "publishers: [shop], subscribers: [hub]"
    entries = f'"sales.eu.#": {{{ends}, replicas: 3}}\n  "{queue}.#": {{{ends}, replicas: 3, tolerate: none}}'
    confirmed(design(link("shovel"), entries, HUB, "failures: {tolerate: {zones: 1}}\n"))
    topology = Path("topology.yaml")
    topology.write_text(topology.read_text().replace("replicas: 3, tolerate", "replicas: 1, tolerate"))
    declared = definitions("hub")
    next(own for own in declared["queues"] if own["name"] == queue)["arguments"] = {"x-queue-type": "classic"}
    Path("deploy/hub/definitions.json").write_text(json.dumps(declared))
    assert [finding.code for finding in check(Path.cwd()).findings if finding.severity == "error"] == errors


@pytest.mark.slow
def test_other_names_and_arguments_in_place_of_policies_are_proved():
    confirmed(ESTATE)
    for path in Path("deploy").glob("*/definitions.json"):
        text = path.read_text().replace("prices-to-shop", "export").replace('"internal": true', '"internal": false')
        declared = json.loads(text.replace("to-hub", "outbox"))
        declared["policies"] = [policy for policy in declared["policies"] if "outbox" not in policy["name"]]
        for queue in declared["queues"]:
            queue["arguments"] |= {"x-max-length": 5000} if queue["name"] == "outbox" else {}
        path.write_text(json.dumps(declared, indent=1))
    report = check(Path.cwd())
    assert (report.verdict.status, list(report.findings)) == ("proved", [])


@pytest.mark.slow
def test_each_federated_exchange_has_its_own_limit():
    entry = "{publishers: [shop], subscribers: [hub], durable: true, max_outage: 1h, rate: 1/min}"
    confirmed(design(link("federation", "backlog: {max_age: 1h}"), f'"sales.#": {entry}\n  "stock.#": {entry}'))
    for _ in range(2):
        edit("shop/definitions.json", '{"message-ttl"', '{"max-length": 60, "message-ttl"')
    assert check(Path.cwd()).verdict.status == "proved"
    edit("shop/definitions.json", '"max-length": 60', '"max-length": 59')
    assert "MOM820" in {finding.code for finding in check(Path.cwd()).findings}


NAMES = st.text(alphabet="ab1 '\"$.\\^|()[]{}+?%:/-_é<>=,@", min_size=1, max_size=6)


@settings(max_examples=25 * SCALE, deadline=None)
@given(broker=NAMES, exchange=NAMES, key=NAMES, kind=st.sampled_from(["federation", "shovel"]), has_host=st.booleans())
def test_a_name_is_refused_or_reads_back_unchanged(broker, exchange, key, kind, has_host):
    topic = f"{exchange}.{key}"
    keys = {"from": broker, "to": "hub", "kind": kind, "topics": [topic], "durable": True, "backlog": {"max_age": "1h"}}
    entry = {"publishers": [broker], "subscribers": ["hub"], "durable": True, "max_outage": "1h"}
    brokers = {broker: {"hosts": ["shop"]} if has_host else {}, "hub": {}}
    document = {"momlint": 1, "routing": {"product": "rabbitmq"}, "brokers": brokers, "links": [keys]}
    with tempfile.TemporaryDirectory() as folder:
        trip = round_trip(yaml.safe_dump(document | {"topics": {topic: entry}}), folder)
    assert trip.outcome != "disagrees", trip.details
    if trip.outcome == "confirmed":
        (binding,) = json.loads(trip.files["hub/definitions.json"])["bindings"]
        assert f"{binding['source']}.{binding['routing_key']}" == topic
