"""Generates small networks with clients, and decides their requirements by sending every short topic.

It shares no code with momlint. The links form no cycle, so loop prevention plays no part.
"""

from __future__ import annotations

import json
import random
from collections.abc import Iterator
from itertools import combinations, product
from typing import NamedTuple

BROKERS = ("b0", "b1", "b2", "b3")
#: No filter names ``z``, and none has more than three levels.
TOPICS = ["/".join(levels) for depth in range(1, 5) for levels in product("abz", repeat=depth)]
_FILTERS = ("#", "#", "a/#", "a/#", "b/#", "a/+", "a/b", "+/a/#", "a/b/#", "b/a/#", "+/b", "b/a/b")
_KEYS = ("a/#", "a/b", "a/+", "a/b/#", "b/a/#", "+/b")
Grants = tuple[tuple[str, bool], ...] | None


class Link(NamedTuple):
    tail: str
    head: str
    filter: str
    add: str


class Hop(NamedTuple):
    client: str
    broker: str
    readable: Grants
    writable: Grants
    connects: bool


class Setup(NamedTuple):
    """One entry of ``topics``. A name that is not among `BROKERS` is a client. `takeover` and `cut` are scenarios."""

    links: list[Link]
    hops: list[Hop]
    key: str
    publishers: list[str]
    subscribers: list[str]
    never: list[str]
    arrives_as: str | None
    takeover: tuple[str, str] | None
    cut: Link | None

    @property
    def text(self) -> str:
        def items(names: list[str]) -> list[object]:
            return [name if name in BROKERS else {"client": name} for name in names]

        entry = {role: items(getattr(self, role)) for role in ("publishers", "subscribers", "never")}
        links = [
            {"from": link.tail, "to": link.head, "topics": [{"filter": link.filter, "add": link.add}]}
            for link in self.links
        ]
        document = {
            "momlint": 1,
            "routing": {"protocol": "relay"},
            "brokers": dict.fromkeys(BROKERS),
            "links": links,
            "topics": {
                self.key: {key: value for key, value in {**entry, "arrives_as": self.arrives_as}.items() if value}
            },
        }
        if self.takeover:
            document["failures"] = {"colours": {"down": self.takeover[:1]}, "takeover": dict([self.takeover])}
        elif self.cut:
            document["failures"] = {"colours": {"cut": [f"{self.cut.tail}->{self.cut.head}"]}}
        return json.dumps(document, indent=1)


def generate(seed: int) -> Setup:
    rng = random.Random(seed)

    def grants(client: str) -> Grants:
        if rng.random() < 0.1:
            return None
        own = tuple((rng.choice(_FILTERS), rng.random() < 0.3) for _ in range(rng.randint(0, 2)))
        return (*own, ("#", False)) if rng.random() < (0.4 if client == "spy" else 0.85) else own

    def hop(client: str, brokers: tuple[str, ...]) -> Hop:
        return Hop(client, rng.choice(brokers), grants(client), grants(client), rng.random() < 0.95)

    pairs = [pair for pair in combinations(BROKERS, 2) if rng.random() < 0.8]
    links = [Link(*pair, rng.choice(("#", "#", "#", "a/#")), rng.choice(("", "", "b/"))) for pair in pairs]
    hops = [hop("writer", BROKERS[:2]), hop("reader", BROKERS[1:]), hop("second", BROKERS[1:]), hop("spy", BROKERS)]
    hops += [hop("spy", BROKERS)] * (rng.random() < 0.3)
    subscribers = rng.choice(([], ["reader"], ["reader"], ["reader", "second"], ["b3", "reader"]))
    return Setup(
        links,
        hops,
        rng.choice(_KEYS),
        rng.choice((["writer"], ["writer"], ["b0"], ["b0", "writer"])),
        subscribers,
        ["spy"] if not subscribers or rng.random() < 0.3 else [],
        rng.choice((None, "#", "#", "b/#")) if subscribers else None,
        # A takeover exempts some required routes, which `tests.prove.bridged.requirements.walker` covers.
        tuple(rng.sample(BROKERS, 2)) if not subscribers and rng.random() < 0.5 else None,
        rng.choice(links) if links and subscribers and rng.random() < 0.5 else None,
    )


def matches(pattern: str, topic: str) -> bool:
    wanted, levels = pattern.split("/"), topic.split("/")
    if wanted[-1] == "#":
        wanted, levels = wanted[:-1], levels[: len(wanted) - 1]
    return len(wanted) == len(levels) and all(word in ("+", level) for word, level in zip(wanted, levels, strict=True))


def allows(grants: Grants, topic: str) -> bool:
    return grants is None or next((not denies for pattern, denies in grants if matches(pattern, topic)), False)


def copies(links: list[Link], broker: str, topic: str) -> Iterator[tuple[str, str]]:
    yield broker, topic
    for link in links:
        if link.tail == broker and matches(link.filter, topic):
            yield from copies(links, link.head, link.add + topic)


def _hops(setup: Setup, names: list[str]) -> list[Hop]:
    brokers = [Hop(name, name, None, None, True) for name in names if name in BROKERS]
    return brokers + [hop for hop in setup.hops if hop.client in names]


def delivers(setup: Setup, *, exempts_disconnected: bool = False) -> bool:
    unfiltered = [link._replace(filter="#") for link in setup.links]
    topics = [topic for topic in TOPICS if matches(setup.key, topic)]
    for writer, reader, topic in product(_hops(setup, setup.publishers), _hops(setup, setup.subscribers), topics):
        if exempts_disconnected and reader.broker not in dict(copies(unfiltered, writer.broker, topic)):
            continue
        names = [name for broker, name in copies(setup.links, writer.broker, topic) if broker == reader.broker]
        names = [name for name in names if (matches(setup.arrives_as, name) if setup.arrives_as else name == topic)]
        may_send = writer.connects and allows(writer.writable, topic)
        if not (may_send and reader.connects and any(allows(reader.readable, name) for name in names)):
            return False
    return True


def is_cut_off(setup: Setup) -> bool:
    """Return whether the scenario leaves no chain of links from some publisher to some subscriber."""
    links = [link._replace(filter="#") for link in setup.links if link != setup.cut]
    routes = product(_hops(setup, setup.publishers), _hops(setup, setup.subscribers))
    return any(reader.broker not in dict(copies(links, writer.broker, "a")) for writer, reader in routes)


def exposed(setup: Setup) -> Iterator[Hop]:
    """Yield the hops in ``never`` that may get a copy, in normal operation and after the takeover."""
    writers, spies = _hops(setup, setup.publishers), _hops(setup, setup.never)
    states = [(setup.links, writers, spies)]
    if setup.takeover:
        failed, standby = setup.takeover

        def moved(hops: list[Hop]) -> list[Hop]:
            return [hop._replace(broker=standby, readable=None) if hop.broker == failed else hop for hop in hops]

        states.append(([link for link in setup.links if failed not in link[:2]], moved(writers), moved(spies)))
    for links, senders, readers in states:
        for writer, topic in product(senders, (topic for topic in TOPICS if matches(setup.key, topic))):
            for broker, name in copies(links, writer.broker, topic):
                yield from (spy for spy in readers if spy.broker == broker and allows(spy.readable, name))


def violated_rules(setup: Setup) -> set[str]:
    is_read = any(spy.readable is not None for spy in exposed(setup))
    after_cut = setup._replace(links=[link for link in setup.links if link != setup.cut])
    is_lost = not (delivers(setup) and delivers(after_cut, exempts_disconnected=True))
    return {code for code, is_violated in (("MOM803", is_lost), ("MOM819", is_read)) if is_violated}
