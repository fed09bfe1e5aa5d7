"""Compares momlint with chains of real brokers that forward on demand, while each topic has one subscriber.

A subscriber on the way would draw the messages further, and so hide a subscription that does not travel far enough.
`test_nats_demand.py` does the same for NATS.
"""

from __future__ import annotations

import json
import random
import re
import time
from itertools import pairwise, permutations

import pytest

from momlint import State
from tests.brokers import activemq
from tests.brokers.edits import artemis
from tests.support.repositories import check, write
from tests.support.timing import HANG_SECONDS, stretched

pytestmark = [pytest.mark.slow, pytest.mark.release, pytest.mark.usefixtures("repository")]


def proved(files, routes, suffix="xml"):
    """Return the topics whose requirements hold. `routes` has the publisher and the subscribers of each."""
    write({f"{name}.{suffix}": text for name, text in files.items()})
    brokers = {name: {"config": f"{name}.{suffix}", "hosts": [name]} for name in files}
    topics = {topic: {"publishers": [ends[0]], "subscribers": [*ends[1:]]} for topic, ends in routes.items()}
    write({"topology.yaml": f"momlint: 1\nbrokers: {brokers}\ntopics: {topics}\n"})
    deliveries = (entry.apart_from_duplicates() for entry in check("topology.yaml").verdict.requirements)
    return {entry.topic for entry in deliveries if entry.state is State.HOLDS}


def activemq_chain(seed):
    draw, files = random.Random(f"lone {seed}"), {"d": activemq.broker("d")}
    for name, peer in ("cd", "bc", "ab"):
        keys = draw.sample(["networkTTL", "messageTTL", "consumerTTL"], draw.choice([0, 1, 1, 2, 2]))
        attributes = [f'{key}="{draw.choice([1, 2, 3, -1])}"' for key in keys]
        attributes.append(f'duplex="{draw.choice(["true", "true", "false"])}"')
        lists = {key: [draw.choice(["t.>", "t.ad", "t.ac"])] for key in ("dynamic", "static") if draw.random() < 0.2}
        files[name] = activemq.broker(name, activemq.connector(peer, " ".join(attributes), **lists))
    return files


def test_activemq_topics(tmp_path_factory):
    routes = {f"t.{source}{target}": (source, target) for source, target in permutations("abcd", 2)}
    sent, subscribed = ([(ends[end], topic) for topic, ends in routes.items()] for end in (0, 1))
    disagreements = {}
    with activemq.driver(tmp_path_factory.mktemp("activemq")) as driver:
        for seed in range(20):
            files = activemq_chain(seed)
            delivered = {topic for _, topic, _, _ in driver.observe(files, sent, subscribed)}
            if differing := proved(files, routes) ^ delivered:
                disagreements[seed] = {topic: topic in delivered for topic in differing}
    assert disagreements == {}


def test_an_activemq_subscriber_that_needs_another(tmp_path_factory):
    files = {"c": activemq.broker("c")}
    for name, peer in ("bc", "ab"):
        files[name] = activemq.broker(name, activemq.connector(peer, 'messageTTL="2" consumerTTL="1"'))
    with activemq.driver(tmp_path_factory.mktemp("activemq")) as driver:
        seen = driver.observe(files, [("a", "both"), ("a", "alone")], [("b", "both"), ("c", "both"), ("c", "alone")])
    assert {(topic, broker) for _, topic, broker, _ in seen} == {("both", "b"), ("both", "c")}
    assert proved(files, {"both": "abc", "alone": "ac", "near": "ab"}) == {"near"}


def federated_chain(vhosts, limits):
    """Return definitions in which each virtual host pulls from the one before it, and binds only its own key."""
    definitions = {key: [] for key in ("vhosts", "exchanges", "queues", "bindings", "parameters", "policies")}
    for vhost in vhosts:
        owned = {"vhost": vhost, "durable": True, "auto_delete": False, "arguments": {}}
        definitions["vhosts"].append({"name": vhost})
        definitions["exchanges"].append({**owned, "name": "x", "type": "topic"})
        definitions["queues"].append({**owned, "name": "q"})
        binding = {"source": "x", "destination": "q", "destination_type": "queue", "routing_key": f"*.{vhost}"}
        definitions["bindings"].append({**binding, "vhost": vhost, "arguments": {}})
    for (upstream, vhost), limit in zip(pairwise(vhosts), limits, strict=True):
        value = {"uri": f"amqp:///{upstream}", "max-hops": limit}
        named = {"vhost": vhost, "name": "up"}
        definitions["parameters"].append({**named, "component": "federation-upstream", "value": value})
        policy = {"pattern": "^x$", "apply-to": "exchanges", "definition": {"federation-upstream": "up"}}
        definitions["policies"].append({**named, **policy, "priority": 0})
    return definitions


@pytest.mark.parametrize("limits", ["111", "123", "321", "313", "222", "133"])
def test_rabbitmq_exchange_federation(limits, rabbit):
    vhosts = [name + limits for name in "abcd"]
    definitions = federated_chain(vhosts, map(int, limits))
    rabbit.load(definitions)
    deadline = time.monotonic() + HANG_SECONDS
    while rabbit.federated(vhosts) < len(limits):
        assert time.monotonic() < deadline
        time.sleep(0.3)
    time.sleep(stretched(2))  # The bindings travel upstream.
    routes = {}
    for source, target in permutations(vhosts, 2):
        topic = f"x.{source}.{target}"
        routes[topic] = f"node/{source}", {"broker": f"node/{target}", "queue": "q"}
        rabbit.publish(source, "x", f"{source}.{target}", topic)
    time.sleep(stretched(1))
    delivered = {topic for vhost in vhosts for topic in rabbit.taken(vhost, "q")}
    assert proved({"node": json.dumps(definitions)}, routes, "json") == delivered != set()


ARTEMIS = """<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core">
<name>{name}</name><security-enabled>false</security-enabled>
<acceptors><acceptor name="main">tcp://0.0.0.0:61616?protocols=CORE,AMQP</acceptor></acceptors>
<connectors><connector name="own">tcp://{name}:61616</connector><connector name="peer">tcp://{peer}:61616</connector>
</connectors><addresses><address name="t.near"><multicast/></address><address name="t.far"><multicast/></address>
</addresses>{link}</core></configuration>
"""
PEER = "<connector-ref>peer</connector-ref>"
AMQP = '<broker-connections><amqp-connection name="{name}" uri="tcp://{peer}:61616">%s</amqp-connection></broker-connections>'
INCLUDE = '<include address-match="t.#"/>'
CLUSTER = (
    '<cluster-connections><cluster-connection name="chain"><connector-ref>own</connector-ref>'
    "<message-load-balancing>ON_DEMAND</message-load-balancing><max-hops>{hops}</max-hops>"
    f'<static-connectors allow-direct-connections-only="true">{PEER}</static-connectors>'
    "</cluster-connection></cluster-connections>"
)
#: The link from each broker to the one that starts before it. A cluster connection pushes, and the others pull.
ARTEMIS_LINKS = {
    "federation": (
        f'<federations><federation name="{{name}}"><upstream name="{{peer}}"><static-connectors>{PEER}'
        '</static-connectors><policy ref="all"/></upstream>'
        f'<address-policy name="all" max-hops="{{hops}}">{INCLUDE}</address-policy></federation></federations>'
    ),
    "amqp-federation": AMQP
    % f'<federation><local-address-policy name="all" max-hops="{{hops}}">{INCLUDE}</local-address-policy></federation>',
    "amqp-bridge": AMQP % f'<bridge><bridge-from-address name="all">{INCLUDE}</bridge-from-address></bridge>',
    "cluster": CLUSTER,
}


def artemis_chain(kind, limits):
    first_link = re.sub("<static.*connectors>", "", CLUSTER).format(hops=2) if kind == "cluster" else ""
    files = {"hub": ARTEMIS.format(name="hub", peer="edge", link=first_link)}
    for (peer, name), hops in zip(pairwise(artemis.HOSTS), limits, strict=True):
        link = ARTEMIS_LINKS[kind].format(name=name, peer=peer, hops=hops)
        files[name] = ARTEMIS.format(name=name, peer=peer, link=link)
    return files


def test_artemis_addresses():
    disagreements = {}
    with artemis.running() as driver:
        for kind, link in ARTEMIS_LINKS.items():
            source, near, far = reversed(artemis.HOSTS) if kind == "cluster" else artemis.HOSTS
            routes = {"t.near": (source, near), "t.far": (source, far)}
            for limits in ["22", "12", "21"] if "{hops}" in link else ["22"]:
                files = artemis_chain(kind, limits)
                delivered, expected = driver.delivered(files, routes), proved(files, routes)
                if delivered != expected or not delivered:
                    disagreements[kind, limits] = {"delivered": delivered, "proved": expected}
    assert disagreements == {}
