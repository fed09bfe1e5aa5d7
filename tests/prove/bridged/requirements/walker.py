"""Decides a deployment's requirements by following every copy of concrete messages.

The walker uses the documented behaviour of the brokers and of the topology file. It imports nothing from momlint.

RabbitMQ forwards only on demand, but a binding travels upstream under the same hop limits as a message travels down.
Every path to a queue therefore has demand, and the walker treats a federation link as a bridge for all topics.

The walker tries topics level by level, with every word of the deployment and one other. It stops extending a topic when
no filter reads the next level, because all longer topics then take the same paths.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from functools import cache, partial
from itertools import combinations, product
from typing import NamedTuple

from tests.prove.bridged.requirements.model import WORDS, Connection, Deployment, Entry, Line, Queue

Topic = tuple[str, ...]

#: The last level of a topic that stands for all its extensions.
REST = "..."
ALPHABET = (*WORDS, "other")
#: Only a cycle that strips a prefix on every pass reads more levels than this.
MAX_LEVELS = 7
#: A copy that gains this many levels grows for ever, because a deployment has few prefixes and short filters.
MAX_GROWTH = 7
#: A copy that loses this many levels is on a cycle that strips a prefix, so a longer topic makes any number of passes.
MAX_LOSS = 5


class LevelNeededError(Exception):
    """A filter reads the level `REST`, so the extensions of the topic may take different paths."""


def levels(text: str) -> Topic:
    return tuple(text.split("/"))


@cache
def matches(pattern: str, topic: Topic) -> bool:
    """Match a topic against an MQTT filter."""
    wanted = levels(pattern)
    for index, level in enumerate(wanted):
        if level == "#":
            return True
        if index == len(topic):
            return False
        if topic[index] == REST:
            raise LevelNeededError
        if level not in ("+", topic[index]):
            return False
    return len(topic) == len(wanted)


class Link(NamedTuple):
    """One direction of a working connection."""

    source: str
    target: str
    connection: Connection
    outward: bool

    def prefixes(self, line: Line) -> tuple[str, str]:
        """Return the prefixes that a line strips and adds in this direction."""
        return (line.local_prefix, line.remote_prefix) if self.outward else (line.remote_prefix, line.local_prefix)

    def lines(self) -> list[Line]:
        return [line for line in self.connection.lines if line.direction in ("both", "out" if self.outward else "in")]


class Copy(NamedTuple):
    broker: str
    topic: Topic
    came_by: str | None
    visited: frozenset[str]


@dataclass
class Walk:
    """What happens to one published message."""

    topic: Topic
    loops: bool = False
    connections: set[str | None] = field(default_factory=set)
    #: The number of copies and the fewest hops for each broker and name, including the published message.
    copies: Counter[tuple[str, Topic]] = field(default_factory=Counter)
    hops: dict[tuple[str, Topic], int] = field(default_factory=dict)


class Violation(NamedTuple):
    """A fault of one message. `source` and `destination` are the brokers that the topology file names."""

    fault: str
    source: str
    topic: Topic
    destination: str | Queue = ""
    key: str = ""


class Scenario:
    """The deployment after some brokers and connections have failed."""

    def __init__(self, deployment: Deployment, failed: tuple[str, ...] = ()) -> None:
        self.deployment = deployment
        self.failed = frozenset(member for name in failed for member in deployment.groups.get(name, (name,)))
        self.links: dict[str, list[Link]] = {broker: [] for broker in deployment.brokers}
        self._forwarded: dict[tuple[str, bool, Topic], Topic | None] = {}
        lines = [line for connection in deployment.connections for line in connection.lines]
        self._fixed_topics = {levels(line.fixed_topic) for line in lines if line.fixed_topic}
        self._walks: dict[tuple[str, Topic, bool], Walk] = {}
        for connection in deployment.connections:
            owner = connection.owner
            remote = next((address for address in connection.addresses if address not in self.failed), None)
            if remote and not {owner, connection.name} & self.failed:
                for link in (Link(owner, remote, connection, outward=True), Link(remote, owner, connection, False)):
                    if link.lines():
                        self.links[link.source].append(link)

    def home(self, broker: str) -> str | None:
        """Return the broker that serves the subscribers of `broker`, or None if they are exempt."""
        candidates = (broker, *self.deployment.takeover.get(broker, ()))
        return next((candidate for candidate in candidates if candidate not in self.failed), None)

    def origin(self, broker: str) -> str | None:
        """Return the broker that serves the publishers of `broker`, or None if they are exempt."""
        candidates = (broker, *(self.deployment.takeover | self.deployment.publisher_takeover).get(broker, ()))
        return next((candidate for candidate in candidates if candidate not in self.failed), None)

    def connects(self, source: str, target: str) -> bool:
        """Return whether a chain of working links leads from `source` to `target`, whatever their filters."""
        reached = {source}
        for _ in self.links:
            reached |= {link.target for broker in reached for link in self.links[broker]}
        return target in reached

    def forwarded(self, link: Link, topic: Topic) -> Topic | None:
        """Return the name under which a link forwards a topic, or None."""
        key = (link.connection.name, link.outward, topic)
        if key not in self._forwarded:
            self._forwarded[key] = self._remapped(link, topic)
        return self._forwarded[key]

    def _remapped(self, link: Link, topic: Topic) -> Topic | None:
        matching = [line for line in link.lines() if matches(link.prefixes(line)[0] + line.pattern, topic)]
        if self.deployment.kind in ("compose", "loose"):
            # Mosquitto remaps with the first matching line that has a prefix.
            matching.sort(key=lambda line: not (line.local_prefix or line.remote_prefix))
        if not matching or matching[0].deny:
            return None
        if matching[0].fixed_topic:
            return levels(matching[0].fixed_topic)
        stripped, added = link.prefixes(matching[0])
        return levels(added + "/".join(topic).removeprefix(stripped)) if stripped or added else topic

    def _next_copies(self, copy: Copy, hop: int, guarded: bool) -> Iterator[Copy]:
        if hop > 1 and copy.broker in self.deployment.no_transit:
            return
        visited = copy.visited | {copy.broker} if guarded and self.deployment.visited else copy.visited
        for link in self.links[copy.broker]:
            connection = link.connection
            if copy.came_by == connection.name and (link.outward or not connection.echoes):
                continue
            if link.target in visited or (guarded and connection.max_hops and hop > connection.max_hops):
                continue
            if (topic := self.forwarded(link, copy.topic)) is not None:
                yield Copy(link.target, topic, connection.name, visited)

    def walk(self, source: str, topic: Topic, *, guarded: bool = True) -> Walk:
        """Follow every copy of a message, one hop at a time. Without `guarded`, ignore hop limits and visited sets."""
        if (source, topic, guarded) in self._walks:
            return self._walks[source, topic, guarded]
        walk = Walk(topic)
        last_limit = max(connection.max_hops or 0 for connection in self.deployment.connections)
        in_flight, earlier, hops = Counter([Copy(source, topic, None, frozenset())]), set(), 0
        while in_flight:
            if hops > last_limit:
                if frozenset(in_flight) in earlier:
                    walk.loops = True
                    break
                earlier.add(frozenset(in_flight))
            following: Counter[Copy] = Counter()
            for copy, count in in_flight.items():
                walk.connections.add(copy.came_by)
                walk.copies[copy.broker, copy.topic] += count
                walk.hops.setdefault((copy.broker, copy.topic), hops)
                walk.loops |= len(copy.topic) <= len(topic) - MAX_LOSS and copy.topic not in self._fixed_topics
                if len(copy.topic) > len(topic) + MAX_GROWTH:
                    walk.loops = True
                    continue
                for successor in self._next_copies(copy, hops + 1, guarded):
                    following[successor] += count
            in_flight, hops = following, hops + 1
        # A fixed topic may equal one extension of another copy's name, so it reads that name like a filter.
        if REST in topic:
            for fixed, (_, name) in product([name for _, name in walk.hops if REST not in name], walk.hops):
                matches("/".join(fixed), name)
        self._walks[source, topic, guarded] = walk
        return walk

    def routes(self, entry: Entry) -> list[tuple[str, str | Queue]]:
        """Return the routes of an entry whose publisher and subscriber both have a broker."""
        pairs = pairs_of(self.deployment, entry)
        return [pair for pair in pairs if self.origin(pair[0]) and self.home(broker_of(pair[1]))]

    def is_disconnected(self, publisher: str, subscriber: str | Queue) -> bool:
        source, target = self.origin(publisher), self.home(broker_of(subscriber))
        return not (source and target and self.connects(source, target))

    def is_exempt(self, publisher: str, subscriber: str | Queue) -> bool:
        """Return whether a colour with these failures excuses a route."""
        ends = publisher, broker_of(subscriber)
        if not (self.origin(ends[0]) and self.home(ends[1])):
            return True
        if not self.is_disconnected(*ends):
            return False
        # The route is required if only the move of its clients disconnects it.
        return not Scenario(self.deployment, tuple(self.failed.difference(ends))).connects(*ends)

    def entry_violations(self, entry: Entry, publisher: str, topic: Topic) -> list[Violation]:
        """Return the requirements of an entry that one message violates."""
        source = self.origin(publisher)
        if not source or not matches(entry.key, topic):
            return []
        walk, faults = self.walk(source, topic), []
        for subscriber in [subscriber for start, subscriber in self.routes(entry) if start == publisher]:
            home = self.home(broker_of(subscriber))
            hops = [
                count
                for (broker, name), count in walk.hops.items()
                if broker == home and self._accepts(entry, subscriber, topic, (broker, name))
            ]
            if not hops:
                faults.append(("undelivered", subscriber))
            elif entry.max_hops and min(hops) > entry.max_hops:
                faults.append(("late", subscriber))
        reached = {broker for broker, _ in walk.hops} - {publisher}
        faults += [("forbidden", broker) for broker in self.deployment.named(entry.never) if broker in reached]
        return [Violation(fault, publisher, topic, destination, entry.key) for fault, destination in faults]

    def _accepts(self, entry: Entry, subscriber: str | Queue, published: Topic, arrival: tuple[str, Topic]) -> bool:
        broker, name = arrival
        if isinstance(subscriber, Queue) and not any(matches(binding, name) for binding in self._bindings(broker)):
            return False
        return matches(entry.arrives_as, name) if entry.arrives_as else name == published

    def _bindings(self, broker: str) -> list[str]:
        return [queue.binding for queue in self.deployment.queues if queue.broker == broker]

    def flow_violations(self, source: str, topic: Topic) -> list[Violation]:
        """Return the loop or the duplicates of one message."""
        if not self._may_publish(source, topic):
            return []
        walk = self.walk(source, topic)
        if walk.loops:
            return [Violation("loop", source, topic)]
        repeated = [arrival for arrival, count in walk.copies.items() if count > 1]
        brokers = [broker for broker, name in repeated if self._wants(broker, name)]
        for entry in self.deployment.entries:
            for subscriber in self.deployment.named(entry.subscribers):
                home = self.home(broker_of(subscriber))
                names = [name for broker, name in walk.copies if broker == home]
                read = [name for name in names if self._reads(entry, subscriber, topic, (home, name))]
                if sum(walk.copies[home, name] for name in read) > 1:
                    brokers.append(home)
        return [Violation("duplicate", source, topic, broker) for broker in dict.fromkeys(brokers)]

    def _reads(self, entry: Entry, subscriber: str | Queue, published: Topic, arrival: tuple[str, Topic]) -> bool:
        """Return whether a subscriber of an entry reads a copy, even under a name that the entry does not require."""
        broker, name = arrival
        if not isinstance(subscriber, Queue):
            return matches(entry.arrives_as or entry.key, name)
        is_bound = any(matches(binding, name) for binding in self._bindings(broker))
        return is_bound and matches(entry.key, published) and matches(entry.arrives_as or "#", name)

    def _wants(self, broker: str, name: Topic) -> bool:
        """Return whether a client may subscribe to a name. A federated exchange without queues may gain any."""
        if self.deployment.kind != "yaml":
            return any(matches(binding, name) for binding in self._bindings(broker) or ["#"])
        if not any(entry.subscribers for entry in self.deployment.entries):
            return True
        return any(
            broker in map(self.home, self.deployment.named(entry.subscribers))
            and matches(entry.arrives_as or entry.key, name)
            for entry in self.deployment.entries
        )

    def _may_publish(self, source: str, topic: Topic) -> bool:
        """With ``deployment``, every broker may publish every topic. Otherwise ``topics`` is complete."""
        if self.deployment.kind != "yaml":
            return source not in self.failed
        return any(
            source in map(self.origin, self.deployment.named(entry.publishers)) and matches(entry.key, topic)
            for entry in self.deployment.entries
        )

    def violations_of(self, entry: Entry) -> set[Violation]:
        publishers = self.deployment.named(entry.publishers)
        return {found for name in publishers for found in self._all(partial(self.entry_violations, entry, name))}

    def violations(self) -> set[Violation]:
        """Return the faults of all messages."""
        found = {found for name in self.links for found in self._all(partial(self.flow_violations, name))}
        return found.union(*map(self.violations_of, self.deployment.entries))

    def _all(self, check: Callable[[Topic], list[Violation]]) -> Iterator[Violation]:
        if self.deployment.kind == "rabbitmq":
            yield from check(())  # A routing key may be empty.
        yield from _for_all_topics(check)


def pairs_of(deployment: Deployment, entry: Entry) -> list[tuple[str, str | Queue]]:
    """Return an entry's publishers and subscribers in pairs."""
    queues = [queue for queue in entry.subscribers if isinstance(queue, Queue)]
    subscribers: list[str | Queue] = [*deployment.named(entry.subscribers), *queues]
    return [*product(deployment.named(entry.publishers), subscribers)]


def broker_of(subscriber: str | Queue) -> str:
    return subscriber.broker if isinstance(subscriber, Queue) else subscriber


def _for_all_topics(check: Callable[[Topic], list[Violation]], start: Topic = ()) -> Iterator[Violation]:
    """Check every topic that is longer than `start` and begins with it."""
    try:
        yield from check((*start, REST))
    except LevelNeededError:
        for word in ALPHABET:
            yield from check((*start, word))
            if len(start) + 1 < MAX_LEVELS:
                yield from _for_all_topics(check, (*start, word))


def tolerated_failures(deployment: Deployment) -> Iterator[tuple[str, ...]]:
    """Yield every non-empty set of elements that ``tolerate`` covers."""
    elements = {
        "links": [connection.name for connection in deployment.connections],
        "brokers": list(deployment.brokers),
        "groups": list(deployment.groups),
    }
    choices = [
        [chosen for size in range(count + 1) for chosen in combinations(elements[kind], size)]
        for kind, count in deployment.tolerate.items()
    ]
    for parts in product(*choices):
        if failed := tuple(name for part in parts for name in part):
            yield failed


def on_standby(deployment: Deployment, name: str, standby: str) -> Scenario:
    """Return the scenario in which nothing has failed, but one connection uses a standby address."""
    connections = tuple(
        replace(connection, addresses=(standby,)) if connection.name == name else connection
        for connection in deployment.connections
    )
    return Scenario(replace(deployment, connections=connections))
