"""A brute-force oracle for bridged topologies. It follows every copy of one message and does not use momlint."""

from __future__ import annotations

import random
import re
from collections import Counter
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any

import yaml

SEPARATORS = {"mqtt": "/", "amqp": ".", "nats": ".", "jms": ".", "kafka": "."}
#: A topic that grows by more characters than this is assumed to grow without limit.
LONGEST = 32


@lru_cache(maxsize=100_000)
def matches(syntax: str, pattern: str, topic: str) -> bool:
    """Return whether a filter matches a topic, using a regular expression."""
    if syntax == "kafka":
        signs = {"*": ".*", "?": "."}
        return re.fullmatch("".join(signs.get(sign, re.escape(sign)) for sign in pattern), topic, re.DOTALL) is not None
    separator = re.escape(SEPARATORS[syntax])
    words = pattern.split(SEPARATORS[syntax])
    if syntax == "mqtt" and topic.startswith("$") and words[0] in ("+", "#"):
        return False
    word = f"[^{separator}]*"
    text = ""
    for number, level in enumerate(words):
        last = number == len(words) - 1
        join = separator if number else ""
        if syntax == "mqtt" and level == "#" and last:
            # The level itself and all below it.
            text += f"({join}.*)?" if number else ".*"
        elif syntax == "mqtt":
            text += join + (word if level == "+" else re.escape(level))
        elif syntax == "amqp" and level == "#":
            return _amqp(words, topic.split("."))
        elif syntax == "amqp":
            text += join + (word if level == "*" else re.escape(level))
        elif syntax == "jms" and level == ">" and last:
            # In ActiveMQ, this matches the name itself and everything below it.
            text += f"({join}.*)?" if number else ".*"
        elif level == ">" and last:
            text += join + ".+" if number else ".+"
        else:
            text += join + (word if level == "*" else re.escape(level))
    return re.fullmatch(text, topic, re.DOTALL) is not None


def _amqp(pattern: list[str], topic: list[str]) -> bool:
    if not pattern:
        return not topic
    if pattern[0] == "#":
        return any(_amqp(pattern[1:], topic[skip:]) for skip in range(len(topic) + 1))
    return bool(topic) and pattern[0] in ("*", topic[0]) and _amqp(pattern[1:], topic[1:])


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


def published(text: str, broker: str, topic: str, most: int = 300) -> Found:
    """Publish one message at `broker` and follow up to `most` copies."""
    topology = parsed(text)
    syntax = topology["routing"].get("syntax", "mqtt")
    brokers = {str(name): (about or {}) for name, about in topology["brokers"].items()}
    whole = topology["routing"].get("guard", {})

    def guard(name: str, key: str) -> Any:
        return brokers[name].get("guard", {}).get(key, whole.get(key))

    arcs = []
    for index, link in enumerate(topology.get("links") or []):
        ends = link.get("between") or [link["from"], link["to"]]
        ways = [tuple(ends), tuple(reversed(ends))] if "between" in link else [tuple(ends)]
        connection = ("named", link["connection"]) if "connection" in link else ("own", index)
        for tail, head in ways:
            counter = str(link.get("counter", ""))
            default_limit = None if counter else guard(str(tail), "hops")
            limit = link.get("max_hops", default_limit)
            free = bool(link.get("unguarded") or link.get("forgets"))
            limit = None if free else limit
            arcs.append((index, str(tail), str(head), link.get("topics"), connection, limit, free, counter))

    def identity(name: str, attribute: str | None) -> str | None:
        """Return a broker's name in the visited set, or None if it has no loop detection."""
        if attribute in (None, "none"):
            return None
        value = brokers[name].get(attribute) if attribute in ("site", "address") else None
        return str(value) if value is not None else name

    def has_demand(link: dict[str, Any], at: str, called: str, sender: str, left: int) -> bool:
        """Return whether a subscription is in range of a link that delivers to `at`, without passing `sender`."""
        left = min(left, link["demand_hops"])
        if at == sender or not left:
            return False
        for need in topology["subscriptions"]:
            if need["at"] == at and matches(syntax, brokers[at].get("prefix", "") + need["filter"], called):
                return True
        for index, tail, head, entries, *_ in arcs:
            onward = topology["links"][index]
            name = passed(syntax, entries, called, onward.get("syntax")) if tail == at else None
            if name is not None and ("demand_hops" not in onward or has_demand(onward, head, name, sender, left - 1)):
                return True
        return False

    found = Found()
    start: Any = (broker, topic, {}, (), None, None)
    most_hops = limit_of(arcs)
    stack: list[tuple[Any, frozenset[Any]]] = [(start, frozenset({_key(start, most_hops)}))]
    copies = 0
    while stack:
        (at, called, hops, been, by, over), path = stack.pop()
        if over is not None:
            found.arrivals[at, called] += 1
            copies += 1
            if copies > most:
                found.many = True
                return found
            if brokers[at].get("transit") is False:
                continue
        carried = set()
        for index, tail, head, entries, connection, limit, free, counter in arcs:
            if tail != at or (limit is not None and hops.get(counter, 0) + 1 > limit):
                continue
            link = topology["links"][index]
            after = passed(syntax, entries, called, link.get("syntax"))
            asks = after is not None and "demand_hops" in link and "subscriptions" in topology
            if asks and not has_demand(link, head, after, at, link["demand_hops"]):
                continue
            if guard(at, "once") and not link.get("forgets"):
                if (head, after) in carried:
                    continue
                carried.add((head, after))
            split = guard(at, "split_horizon")
            if (split == "connection" and connection == by) or (split == "link" and index == over):
                continue
            own = identity(head, guard(head, "visited"))
            left = (*been, at)
            if not free and own is not None and own in {identity(broker, guard(broker, "visited")) for broker in left}:
                continue
            if after is None:
                continue
            if len(after) > len(topic) + LONGEST:
                found.grows = True
                continue
            # A shovel does not count as a hop or add to the visited set.
            further = {**hops, counter: hops.get(counter, 0) + 1}
            state = (head, after, hops, been, "by", -1) if free else (head, after, further, left, connection, index)
            if link.get("forgets"):
                state = (head, after, {}, (), connection, index)
            if link.get("echo"):
                state = (*state[:4], "by", -1)
            key = _key(state, most_hops)
            if key in path:
                found.loops = True
                continue
            stack.append((state, path | {key}))
    return found


def limit_of(arcs: list[Any]) -> int:
    """Return the highest hop limit of any arc."""
    return max((limit for *_, limit, _, _ in arcs if limit is not None), default=0)


def _key(state: Any, most: int) -> Any:
    at, called, hops, been, by, over = state
    counted = frozenset((name, min(count, most + 1)) for name, count in hops.items())
    return at, called, counted, frozenset(been), by, over


def respelt(topic: str, source: str, target: str, syntax: str) -> str:
    """Translate a topic between two syntaxes. Kafka spells a topic as the topology's `syntax` does."""
    old, new = (SEPARATORS[syntax if name == "kafka" else name] for name in (source, target))
    return topic.replace(old, new)


def passed(syntax: str, entries: list[dict[str, Any]] | None, topic: str, own: str | None = None) -> str | None:
    """Return the topic after a link's first matching entry, or None if the link blocks it.

    The topics are in the topology's `syntax`, and the entries are in the link's `own` syntax.
    """
    if entries is None:
        return topic
    own = own or syntax
    topic = respelt(topic, syntax, own, syntax)
    for entry in entries:
        if matches(own, entry["filter"], topic):
            if entry.get("deny"):
                return None
            if "to" in entry:
                return respelt(entry["to"], entry.get("to_syntax", own), syntax, syntax)
            strip = entry.get("strip", "")
            add = str(entry.get("add", ""))
            if strip and topic.startswith(strip) and (add or topic != strip):
                topic = topic[len(strip) :]
            return respelt(add + topic, own, syntax, syntax)
    return None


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
