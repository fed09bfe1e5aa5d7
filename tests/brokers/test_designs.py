"""Compares random bridged designs, whose `routing` states only `product`, with real brokers.

Each topic has one subscriber, so that no other subscription draws its messages along.
"""

from __future__ import annotations

import asyncio
import json
import random
import time
from collections import Counter
from contextlib import ExitStack
from itertools import combinations, permutations
from typing import NamedTuple

import pytest
from nats import connect

import momlint
from tests.brokers import mosquitto, nats
from tests.brokers.processes import program, running
from tests.support.budget import seeds
from tests.support.timing import HANG_SECONDS, stretched

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("seed", seeds(3))]

BROKERS = "abcd"


class Link(NamedTuple):
    """A connection that `near` opens. It carries the topics that start with one of `words`."""

    near: str
    far: str
    direction: str
    words: list[str]
    max_hops: int | None

    @property
    def ends(self):
        """Return the sender and the receiver of each direction."""
        outward, inward = (self.near, self.far), (self.far, self.near)
        return {"out": [outward], "in": [inward], "both": [outward, inward]}[self.direction]


class Design:
    """A random tree with up to two more links, and a topic for each first word and pair of brokers."""

    def __init__(self, product, seed, separator, wildcard):
        draw = random.Random(f"{product} {seed}")
        self.words = [f"x{seed}", f"y{seed}"]
        pairs = [(draw.choice(BROKERS[:number]), BROKERS[number]) for number in range(1, len(BROKERS))]
        spare = [pair for pair in combinations(BROKERS, 2) if pair not in pairs or product == "mosquitto"]
        self.links = []
        for far, near in pairs + draw.sample(spare, draw.choice([0, 0, 0, 1, 2])):
            direction, words = draw.choice(["both", "both", "in", "out"]), draw.sample(self.words, draw.randint(1, 2))
            max_hops = draw.choice([None, None, 2, 3]) if product == "rabbitmq" else None
            self.links.append(Link(near, far, direction, words, max_hops))
        self.routes = {separator.join((word, *ends)): ends for word in self.words for ends in permutations(BROKERS, 2)}
        self.messages = [(source, topic) for topic, (source, _) in self.routes.items()]
        report = momlint.check_text(self._text(product, separator + wildcard), engine="graph")
        self.codes = {finding.code for finding in report.findings}
        deliveries = (entry.apart_from_duplicates() for entry in report.verdict.requirements)
        self.proved = {entry.topic for entry in deliveries if entry.state is momlint.State.HOLDS}

    def _text(self, product, suffix):
        links = []
        for number, link in enumerate(self.links):
            source, target = link.ends[0]
            entry = {"between": [source, target]} if link.direction == "both" else {"from": source, "to": target}
            filters = [{"filter": word + suffix} for word in link.words]
            links.append(entry | {"id": f"l{number}", "topics": filters, "max_hops": link.max_hops})
        topics = {topic: {"publishers": [ends[0]], "subscribers": [ends[1]]} for topic, ends in self.routes.items()}
        document = {"momlint": 1, "brokers": [*BROKERS], "links": links, "routing": {"product": product}}
        return json.dumps(document | {"topics": topics}, indent=1)


def test_mosquitto(seed, tmp_path):
    design = Design("mosquitto", seed, "/", "#")
    files = dict.fromkeys(BROKERS, "listener 1883\nallow_anonymous true\n")
    for number, link in enumerate(design.links):
        files[link.near] += f"connection l{number}\naddress {link.far}.example\nnotifications false\n"
        files[link.near] += "".join(f"topic {word}/# {link.direction}\n" for word in link.words)
    local = mosquitto.on_loopback(files)
    seen = mosquitto.observe(*local, design.messages, [], tmp_path, bridges=len(design.links), filters=["+/+/{broker}"])
    loops = any(seen.loops(*message) for message in design.messages)
    assert loops == ("MOM801" in design.codes)
    assert loops or design.proved == {topic for _, topic, _, _ in seen.copies}


def test_nats(seed, tmp_path):
    design = Design("nats", seed, ".", ">")
    remotes = {name: [] for name in BROKERS}
    for link in design.links:
        remote = {"url": f"nats://{link.far}.example:7422"}
        for key, opposite in (("deny_exports", "in"), ("deny_imports", "out")):
            remote[key] = [f"{word}.>" for word in design.words if word not in link.words or link.direction == opposite]
        remotes[link.near].append({key: value for key, value in remote.items() if value})
    files = {}
    for name in BROKERS:
        leaves = f'leafnodes {{\n  listen: "0.0.0.0:7422"\n  remotes: {json.dumps(remotes[name])}\n}}\n'
        files[name] = f'server_name: {name}\nlisten: "0.0.0.0:4222"\n{leaves}'
    files, ports = nats.on_loopback(files)
    with ExitStack() as stack:
        for name in BROKERS:  # Each hub starts before its leaf nodes.
            stack.enter_context(
                running([program("nats-server"), "-c"], {name: files[name]}, {name: ports[name]}, tmp_path)
            )
        delivered = asyncio.run(delivered_by_nats(design, ports, tmp_path))
    assert design.codes & {"MOM206", "MOM801"} == ({"MOM206"} if delivered is None else set())
    assert design.proved == (delivered or set())


async def delivered_by_nats(design, ports, folder):
    """Return the subjects that arrive, or None if a server detects a cycle. Wait for what momlint predicts."""
    clients = {name: await connect(f"nats://127.0.0.1:{port}") for name, port in ports.items()}
    subscriptions = {topic: await clients[target].subscribe(topic) for topic, (_, target) in design.routes.items()}
    for attempt in range(100):
        for source, topic in design.messages:
            await clients[source].publish(topic)
        await asyncio.sleep(0.2)
        delivered = {topic for topic, subscription in subscriptions.items() if subscription.delivered}
        is_refused = any("Loop detected" in log.read_text() for log in folder.glob("*.log"))
        if is_refused or (attempt > 3 and design.proved and design.proved <= delivered):
            break
    for client in clients.values():
        await client.close()
    return None if is_refused else delivered


def federation(design, queue):
    """Return definitions with a virtual host for each broker, and an exchange for each first word."""
    definitions = {key: [] for key in ("vhosts", "exchanges", "queues", "bindings", "parameters", "policies")}
    for vhost in BROKERS:
        owned = {"vhost": vhost, "durable": True, "auto_delete": False, "arguments": {}}
        definitions["vhosts"].append({"name": vhost})
        definitions["queues"].append({**owned, "name": queue})
        for word in design.words:
            definitions["exchanges"].append({**owned, "name": word, "type": "topic"})
            binding = {"source": word, "destination": queue, "destination_type": "queue", "routing_key": f"#.{vhost}"}
            definitions["bindings"].append({**binding, "vhost": vhost, "arguments": {}})
            policy = {"vhost": vhost, "name": "pull-" + word[0], "pattern": f"^{word}$", "apply-to": "exchanges"}
            definition = {"federation-upstream-pattern": f"^{word}-"}
            definitions["policies"].append({**policy, "definition": definition, "priority": 0})
    for number, link in enumerate(design.links):
        for source, target in link.ends:
            value = {"uri": f"amqp:///{source}"} | ({"max-hops": link.max_hops} if link.max_hops else {})
            upstream = {"vhost": target, "component": "federation-upstream", "value": value}
            definitions["parameters"] += ({**upstream, "name": f"{word}-{number}"} for word in link.words)
    return definitions


def test_rabbitmq(seed, rabbit):
    design, queue = Design("rabbitmq", seed, ".", "#"), f"q{seed}"
    definitions = federation(design, queue)
    rabbit.load(definitions)
    deadline = time.monotonic() + HANG_SECONDS
    while rabbit.federated(BROKERS) < len(definitions["parameters"]):
        assert time.monotonic() < deadline
        time.sleep(0.2)
    copies = Counter()
    for _ in range(10):  # The bindings take some time to travel upstream.
        time.sleep(stretched(0.2))
        for source, topic in design.messages:
            rabbit.publish(source, topic.partition(".")[0], topic, topic)
        time.sleep(stretched(0.2))
        for vhost in BROKERS:
            copies += rabbit.taken(vhost, queue)
        if design.proved <= copies.keys():
            break
    for upstream in definitions["parameters"]:
        rabbit.ask("DELETE", f"parameters/federation-upstream/{upstream['vhost']}/{upstream['name']}")
    assert "MOM801" not in design.codes
    assert max(copies.values()) < mosquitto.BEYOND
    assert design.proved == copies.keys()
