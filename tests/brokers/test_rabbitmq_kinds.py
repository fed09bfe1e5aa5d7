"""Compares random designs of shovels and federation links with a real RabbitMQ: delivery, loops and copies.

Each broker is a virtual host, and each first word of a topic is an exchange. Each topic has one publisher and one
subscriber, so that no other subscription draws its messages along.
"""

from __future__ import annotations

import json
import random
import time
from collections import Counter
from itertools import permutations
from typing import NamedTuple

import pytest

import momlint
from tests.support.budget import seeds
from tests.support.timing import HANG_SECONDS, stretched

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("without_causes")]

BROKERS = "abcd"
#: The queue of a subscriber holds this many messages. A loop fills it, and no design here has as many copies.
CAPACITY = 60


class Link(NamedTuple):
    kind: str
    source: str
    target: str
    words: tuple[str, ...]
    max_hops: int | None


class Design:
    """A random tree with one to three more links. Only a parallel link repeats two ends."""

    def __init__(self, seed):
        draw = random.Random(f"kinds {seed}")
        self.words = f"x{seed}", f"y{seed}"
        pairs = [(draw.choice(BROKERS[:number]), BROKERS[number]) for number in range(1, len(BROKERS))]
        pairs += draw.sample([pair for pair in permutations(BROKERS, 2) if pair not in pairs], draw.randint(1, 3))
        self.links = []
        for source, target in pairs:
            kind = draw.choice(["shovel", "federation"])
            words = draw.choice([self.words, self.words, self.words[:1], self.words[1:]])
            max_hops = draw.choice([None, 2, 3]) if kind == "federation" else None
            self.links.append(Link(kind, source, target, words, max_hops))
        if draw.random() < 0.3:
            self.links.append(draw.choice(self.links))
        self.routes = {".".join((word, *ends)): ends for word in self.words for ends in permutations(BROKERS, 2)}

    def predict(self, topic):
        """Return what momlint says about one topic: ``loop``, or the number of copies at its subscriber."""
        links = []
        for number, link in enumerate(self.links):
            entry = {"id": f"l{number}", "from": link.source, "to": link.target, "kind": link.kind}
            links.append(entry | {"topics": [f"{word}.#" for word in link.words], "max_hops": link.max_hops})
        source, target = self.routes[topic]
        document = {"momlint": 1, "routing": {"product": "rabbitmq"}, "brokers": [*BROKERS], "links": links}
        document["topics"] = {topic: {"publishers": [source], "subscribers": [target]}}
        report = momlint.check_text(json.dumps(document, indent=1), engine="graph", select=["MOM1", "MOM8"])
        by_code = {finding.code: finding for finding in report.findings}
        assert not any(code.startswith("MOM1") for code in by_code)
        if "MOM801" in by_code:
            return "loop"
        if "MOM804" in by_code:
            return by_code["MOM804"].data["copies"]
        return 0 if "MOM803" in by_code else 1

    def definitions(self):
        sections = {key: [] for key in ("vhosts", "exchanges", "queues", "bindings", "parameters", "policies")}

        def add_queue(vhost, name, bindings):
            limit = {"x-max-length": CAPACITY}
            sections["queues"].append({"vhost": vhost, "name": name, "durable": True, "arguments": limit})
            for word, key in bindings:
                binding = {"source": word, "destination": name, "destination_type": "queue", "routing_key": key}
                sections["bindings"].append({"vhost": vhost, "arguments": {}, **binding})

        for vhost in BROKERS:
            sections["vhosts"].append({"name": vhost})
            for word in self.words:
                exchange = {"name": word, "type": "topic", "durable": True, "auto_delete": False, "arguments": {}}
                sections["exchanges"].append({"vhost": vhost, **exchange})
                policy = {"vhost": vhost, "name": word, "pattern": f"^{word}$", "apply-to": "exchanges", "priority": 0}
                sections["policies"].append(policy | {"definition": {"federation-upstream-pattern": f"^{word}-"}})
            add_queue(vhost, self.words[0], [(word, f"#.{vhost}") for word in self.words])
        for number, link in enumerate(self.links):
            name = f"{self.words[0]}-{number}"
            if link.kind == "shovel":
                # Without a destination, a shovel publishes each message to the exchange that it came from.
                add_queue(link.source, name, [(word, "#") for word in link.words])
                value = {"src-uri": f"amqp:///{link.source}", "src-queue": name, "dest-uri": f"amqp:///{link.target}"}
                shovel = {"vhost": link.source, "component": "shovel", "name": name}
                sections["parameters"].append(shovel | {"value": value | {"src-predeclared": True}})
            else:
                value = {"uri": f"amqp:///{link.source}"} | ({"max-hops": link.max_hops} if link.max_hops else {})
                upstream = {"vhost": link.target, "component": "federation-upstream", "value": value}
                sections["parameters"] += (upstream | {"name": f"{word}-{number}"} for word in link.words)
        return sections


def wait_until(is_done):
    deadline = time.monotonic() + HANG_SECONDS
    while not is_done():
        assert time.monotonic() < deadline
        time.sleep(0.2)


def copies_of(rabbit, design, expected):
    """Publish each topic once, and count the copies. Repeat that while the bindings may still travel upstream."""
    for attempt in range(8):
        pause = stretched(0.3)
        time.sleep(pause)
        for topic in expected:
            rabbit.publish(design.routes[topic][0], topic.partition(".")[0], topic, f"{attempt} {topic}")
        payloads = Counter()
        for _ in range(2 + attempt):
            time.sleep(pause)
            for vhost in BROKERS:
                payloads += rabbit.taken(vhost, design.words[0])
        copies = {topic: payloads[f"{attempt} {topic}"] for topic in expected}
        if all(copies[topic] >= count for topic, count in expected.items()):
            break
    return copies


def circles(rabbit, design, topic):
    """Return whether a message keeps returning to some broker."""
    word, probe = topic.partition(".")[0], f"probe-{topic}"
    for vhost in BROKERS:
        rabbit.ask("PUT", f"queues/{vhost}/{probe}", {"durable": True, "arguments": {"x-max-length": CAPACITY}})
        rabbit.ask("POST", f"bindings/{vhost}/e/{word}/q/{probe}", {"routing_key": topic})
    rabbit.publish(design.routes[topic][0], word, topic, topic)
    seen, pause = Counter(), stretched(0.1)
    for _ in range(200):
        time.sleep(pause)
        seen.update({vhost: rabbit.taken(vhost, probe, CAPACITY).total() for vhost in BROKERS})
        if max(seen.values()) >= CAPACITY:
            return True
    return False


@pytest.mark.parametrize("seed", seeds(1, first=3))
def test_rabbitmq_agrees_with_a_design(seed, rabbit, record_property):
    design = Design(seed)
    predicted = {topic: design.predict(topic) for topic in design.routes}
    definitions = design.definitions()
    upstreams = sum(parameter["component"] != "shovel" for parameter in definitions["parameters"])
    rabbit.load(definitions)
    try:
        wait_until(lambda: rabbit.federated(BROKERS) >= upstreams)
        expected = {topic: result for topic, result in predicted.items() if result != "loop"}
        assert copies_of(rabbit, design, expected) == expected
        # A loop keeps the broker busy, so one looping topic comes last.
        looping = [topic for topic in predicted if topic not in expected]
        assert not looping or circles(rabbit, design, looping[0])
    finally:
        for parameter in definitions["parameters"]:
            rabbit.ask("DELETE", f"parameters/{parameter['component']}/{parameter['vhost']}/{parameter['name']}")
    record_property("results", str(sorted(Counter(map(str, predicted.values())).items())))
