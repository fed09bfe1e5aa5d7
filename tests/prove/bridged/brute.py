"""Random links with rich filters for the tests of the engines, and the copies that the reference sends over them."""

from __future__ import annotations

import random
import re
from collections import Counter
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any

import yaml

from tests.reference.bridged_flow import Header, Network
from tests.reference.bridged_topics import SEPARATORS, Filter

#: A topic that grows by more characters than this is assumed to grow without limit.
LONGEST = 32


@dataclass
class Found:
    """The result of publishing one message. `arrivals` counts the copies per (broker, topic).

    The counts are incomplete if the message `loops`, its topic `grows` too long, or it has too `many` copies.
    """

    arrivals: Counter[tuple[str, str]] = field(default_factory=Counter)
    loops: bool = False
    grows: bool = False
    many: bool = False


@lru_cache(maxsize=4)
def parsed(text: str) -> dict[str, Any]:
    """Parse a topology into plain values."""
    return dict(yaml.load(text, yaml.CSafeLoader))


@lru_cache(maxsize=4)
def _network_of(text: str) -> Network:
    """Return the reference's network. Only the list ``subscriptions`` creates demand."""
    topology = parsed(text)
    brokers = {name: about or {} for name, about in topology["brokers"].items()}
    links = []
    for number, link in enumerate(topology.get("links") or []):
        links.append({"id": number} | {key: value for key, value in link.items() if value is not None})
    syntax, subscriptions = topology["routing"].get("syntax", "mqtt"), None
    if "subscriptions" in topology:
        subscriptions = [
            (item["at"], Filter(brokers[item["at"]].get("prefix", "") + item["filter"], syntax, syntax))
            for item in topology["subscriptions"]
        ]
    return Network(topology | {"brokers": brokers, "links": links}, subscriptions=subscriptions)


def published(text: str, broker: str, topic: str, most: int = 300) -> Found:
    """Publish one message at `broker` and follow up to `most` copies. Ignore choices and deduplication."""
    network, found = _network_of(text), Found()
    paths = [(Header(broker, topic),)]
    while paths:
        path = paths.pop()
        header = path[-1]
        if len(path) > 1:
            found.arrivals[header.broker, header.topic] += 1
            if found.arrivals.total() > most:
                found.many = True
                return found
            if not network.relays(header.broker):
                continue
        for _, step in network.forwarded(header, network.leaving[header.broker]):
            if len(step.header.topic) > len(topic) + LONGEST:
                found.grows = True
            elif step.header in path[1:]:
                found.loops = True
            else:
                paths.append((*path, step.header))
    return found


WORDS = ["a", "b", "ab"]


def random_overlay(rng: random.Random, *, dollars: bool = False) -> str:
    """Generate a bridged topology of two to six brokers. See `random_filter` for `dollars`."""
    syntax = rng.choice(["mqtt", "mqtt", "amqp", "nats", "jms"])
    separator = SEPARATORS[syntax]
    names = [f"n{index}" for index in range(rng.randint(2, 6))]
    lines = ["momlint: 1", "brokers:"]
    for name in names:
        about = [f"site: s{rng.randrange(2)}"] if rng.random() < 0.3 else []
        about += ["transit: false"] if rng.random() < 0.1 else []
        about += [f"guard: {{{_guard(rng)}}}"] if rng.random() < 0.15 else []
        lines.append(f"  {name}: {{{', '.join(about)}}}")
    lines += ["routing:", "  protocol: relay", f"  syntax: {syntax}", f"  guard: {{{_guard(rng)}}}", "links:"]
    glue = rng.random() < 0.15
    rewrites = rng.random() < 0.5
    for index in range(rng.randint(1, len(names) + 2)):
        tail, head = rng.sample(names, 2)
        fields = [f"id: l{index}"]
        fields += [f"between: [{tail}, {head}]"] if rng.random() < 0.5 else [f"from: {tail}", f"to: {head}"]
        fields += [f"connection: c{rng.randrange(3)}"] if rng.random() < 0.3 else []
        fields += [f"max_hops: {rng.randint(1, 4)}"] if rng.random() < 0.2 else []
        fields += ["unguarded: true"] if rng.random() < 0.12 else []
        if rng.random() < 0.7:
            entries = []
            for _ in range(rng.randint(1, 3)):
                entry = [f'filter: "{random_filter(rng, syntax, dollars=dollars)}"']
                for key in ("strip", "add"):
                    if rewrites and rng.random() < 0.35:
                        end = "" if glue and rng.random() < 0.5 else separator
                        entry.append(f'{key}: "{rng.choice(WORDS)}{end}"')
                entry += ["deny: true"] if rng.random() < 0.07 else []
                entries.append(f"{{{', '.join(entry)}}}")
            fields.append(f"topics: [{', '.join(entries)}]")
        lines.append(f"  - {{{', '.join(fields)}}}")
    return _sometimes_counted(_sometimes_once("\n".join(lines) + "\n"))


def random_routes(rng: random.Random, *, dollars: bool = False) -> str:
    """Generate a bridged topology with fixed topics. Some links have their own syntax or forward on demand."""
    topology = yaml.safe_load(random_overlay(rng, dollars=dollars))
    syntax = topology["routing"]["syntax"]
    others = [*SEPARATORS] if rng.random() < 0.5 else [syntax]

    def spelt(text: str, own: str) -> str:
        """Keep dots out of Kafka names in an MQTT topology, because `respelt` would make levels of them."""
        return text.replace(".", SEPARATORS[syntax]) if own == "kafka" else text

    on_demand = rng.random() < 0.3
    for link in topology["links"]:
        if on_demand and rng.random() < 0.7:
            link["demand_hops"] = rng.randint(1, 3)
        own = rng.choice(others) if rng.random() < 0.4 else syntax
        if own != syntax or rng.random() < 0.2:
            link.update(syntax=own, forgets=rng.random() < 0.7, echo=rng.random() < 0.5)
            link["topics"] = [{"filter": spelt(random_filter(rng, own), own)} for _ in range(rng.randint(1, 2))]
        for entry in link.get("topics", ()):
            if rng.random() < 0.45:
                for key in ("strip", "add", "deny"):
                    entry.pop(key, None)
                if rng.random() < 0.4:
                    entry["to_syntax"] = rng.choice(others)
                levels = rng.choices(WORDS[:2], k=rng.randint(1, 2))
                target = entry.get("to_syntax", own)
                entry["to"] = spelt(SEPARATORS[target].join(levels), target)
    return yaml.safe_dump(topology, sort_keys=False, default_flow_style=None)


#: The generators of random topologies.
GENERATORS = (random_overlay, random_routes)


def _guard(rng: random.Random) -> str:
    fields = []
    if rng.random() < 0.6:
        fields.append(f"split_horizon: {rng.choice(['none', 'connection', 'connection', 'link'])}")
    if rng.random() < 0.3:
        fields.append(f"hops: {rng.randint(1, 4)}")
    if rng.random() < 0.35:
        fields.append(f"visited: {rng.choice(['none', 'broker', 'broker', 'site'])}")
    return ", ".join(fields)


def _sometimes_once(text: str) -> str:
    """Randomly add `once` to the guards of a topology."""
    rng = random.Random(text)
    if rng.random() < 0.75:
        return text
    return re.sub(r"guard: \{", lambda _: f"guard: {{once: {rng.choice(['true', 'true', 'false'])}, ", text)


def _sometimes_counted(text: str) -> str:
    """Randomly give links separate hop counters."""
    rng = random.Random(f"counted {text}")
    if rng.random() < 0.75:
        return text

    def replacement(_: re.Match[str]) -> str:
        name = rng.choice(["", "red", "red", "blue"])
        return f"{{counter: {name}, id: " if name else "{id: "

    return re.sub(r"\{id: ", replacement, text)


def random_filter(rng: random.Random, syntax: str, *, dollars: bool = False) -> str:
    """Generate a filter of one to three levels. With `dollars`, some MQTT filters start with ``$``."""
    single, many = ("+", "#") if syntax == "mqtt" else ("*", "#" if syntax == "amqp" else ">")
    if syntax == "kafka":
        single, many = "?", "*"
    words = [rng.choice([*WORDS, single]) for _ in range(rng.randint(1, 3))]
    if rng.random() < 0.45:
        words[-1] = many
    if syntax == "amqp" and rng.random() < 0.15:
        words[0] = "#"
    if dollars and syntax == "mqtt" and rng.random() < 0.1:
        words[0] = "$s"
    return SEPARATORS[syntax].join(words)


def random_topic(rng: random.Random, syntax: str, *, dollars: bool = False) -> str:
    """Generate a topic of one to four levels. With `dollars`, some MQTT topics start with ``$``."""
    words = [rng.choice([*WORDS, "x", "ba"]) for _ in range(rng.randint(1, 4))]
    if dollars and syntax == "mqtt" and rng.random() < 0.1:
        words[0] = "$s"
    return SEPARATORS[syntax].join(words)
