"""The reference for JetStream in a design: where the origins and sources are, and which of them a route needs.

It reads the folded network of `cluster_networks`, whose leaf links form a tree, and tries every choice of origins.
"""

from itertools import combinations, pairwise, product
from typing import NamedTuple

from tests.reference.bridged import ROLES, as_list
from tests.reference.cluster_stores import supercluster_of

API_SUBJECTS = "$JS.>", "$JSC.>", "$NRG.>", "$SYS.>"
#: The rows of the table of origins. The lowest row that fits a supercluster decides.
PLACED, SENDER, PUBLISHER, TARGET, SUBSCRIBER, ON_THE_WAY = range(6)


def contains(wide, narrow):
    wide, narrow = wide.split("."), narrow.split(".")
    for position, token in enumerate(wide):
        if token == ">":
            return len(narrow) > position
        if position == len(narrow) or narrow[position] == ">" or token not in ("*", narrow[position]):
            return False
    return len(wide) == len(narrow)


def overlaps(first, second):
    first, second = first.split("."), second.split(".")
    for one, other in zip(first, second, strict=False):
        if ">" in (one, other):
            return True
        if one != other and "*" not in (one, other):
            return False
    return len(first) == len(second)


def covering(first, second):
    """Return the narrowest subject that contains two overlapping ones."""
    tokens = []
    for one, other in zip(first.split("."), second.split("."), strict=False):
        if ">" in (one, other):
            return ".".join([*tokens, ">"])
        tokens.append(one if one == other else "*")
    return ".".join(tokens)


class Origin(NamedTuple):
    """The brokers of which any one may have the origin of a supercluster, and the entries that share it."""

    brokers: frozenset
    keys: tuple


class Held(NamedTuple):
    """A stream at a broker, which has the `replicas` of the entry with a `key`."""

    broker: str
    key: str


class Needs(NamedTuple):
    """What a route needs under one choice of origins. `written` is the origin that acknowledges its publisher."""

    streams: list
    legs: list
    written: str | None


class JetStream:
    """The streams of one design. `clusters` has the names of its clusters."""

    def __init__(self, network, clusters):
        self.links = network["links"]
        self.entries = network["topics"]
        self.takeover = network.get("failures", {}).get("takeover", {})
        self.clusters = clusters
        self.subjects = self._subjects()
        self.origins = {subject: self._origins(subject) for subject in self.subjects}

    def subject_of(self, key):
        return self.entries[key].get("topic", key)

    def _subjects(self):
        """Return the subject of each origin, with the keys of the entries that publish to it."""
        subjects = {
            self.subject_of(key) for key, entry in self.entries.items() if {"publishers", "replicas"} <= {*entry}
        }
        while pair := next((pair for pair in combinations(sorted(subjects), 2) if overlaps(*pair)), None):
            subjects = subjects.difference(pair) | {covering(*pair)}
        publishing = [key for key, entry in self.entries.items() if "publishers" in entry]
        return {subject: [key for key in publishing if contains(subject, self.subject_of(key))] for subject in subjects}

    def stream_of(self, route):
        """Return the subject of the origins that a route uses, or None if it is core NATS."""
        reader, writer = route.subscriber.key, route.publisher.key
        shares_origin = "publishers" not in self.entries[reader] or "subscribers" not in self.entries[writer]
        for subject, keys in self.subjects.items():
            if contains(subject, self.subject_of(reader)) or (shares_origin and writer in keys):
                return subject
        return None

    def _stating(self, key, name, subject):
        """Return the entry whose key `name` applies to an entry: itself, or else one that contains it."""
        wider = [other for other in self.subjects[subject] if contains(self.subject_of(other), self.subject_of(key))]
        if name == "replicas":
            wider += self.subjects[subject]
        return next((other for other in (key, *wider) if name in self.entries[other]), None)

    # The network

    def supercluster(self, broker):
        return frozenset(supercluster_of(broker, self.links))

    def path(self, start, goal, failed=frozenset(), came_by=None):
        """Return each link between two brokers with the broker that it leads to, or None if there is no path."""
        if start in failed:
            return None
        if start == goal:
            return []
        for link in self.links:
            repeats_gateway = came_by is not None and came_by["kind"] == link["kind"] == "gateway"
            if start in link["between"] and link is not came_by and link["id"] not in failed and not repeats_gateway:
                (neighbour,) = {*link["between"]} - {start}
                rest = self.path(neighbour, goal, failed, link)
                if rest is not None:
                    return [(link, neighbour), *rest]
        return None

    def _leaf_links(self, start, goal):
        return [link for link, _ in self.path(start, goal) if link["kind"] == "leaf"]

    def _targets(self, broker, role):
        targets = self.takeover.get(broker, [])
        return as_list(targets[role] if isinstance(targets, dict) else targets)

    # Origins

    def _readers(self, key):
        """Return the subscribers of an entry, and those of the entries without publishers that overlap it."""
        readers = [*self.entries[key].get("subscribers", ())]
        for other, entry in self.entries.items():
            if "publishers" not in entry and overlaps(self.subject_of(key), self.subject_of(other)):
                readers += entry["subscribers"]
        return readers

    def _is_sender(self, broker, subject):
        """Return whether the subject leaves a broker over a durable leaf link."""
        goals = set()
        for key in self.subjects[subject]:
            for reader in self._readers(key):
                goals.update([reader], self._targets(reader, ROLES[1]))
            goals.add(self.entries[key].get("placement", broker))
        first_links = [self.path(broker, goal)[0][0] for goal in goals - {broker}]
        return any(link["kind"] == "leaf" and link.get("durable") for link in first_links)

    def _rows(self, key, subject):
        """Yield each row of the table that fits an entry, with its broker."""
        publishers, readers = self.entries[key]["publishers"], self._readers(key)
        yield from ((SENDER, broker) for broker in publishers if self._is_sender(broker, subject))
        if placing := self._stating(key, "placement", subject):
            yield PLACED, self.entries[placing]["placement"]
            return
        yield from ((PUBLISHER, broker) for broker in publishers if broker in self.clusters)
        for publisher in publishers:
            for target in self._targets(publisher, ROLES[0]):
                if target in self.clusters or self._is_sender(target, subject):
                    yield TARGET, target
        for publisher, reader in product(publishers, readers):
            crossed = self._leaf_links(publisher, reader)
            if reader in self.clusters and crossed and not crossed[-1].get("durable"):
                yield SUBSCRIBER, reader
            if self.clusters.keys().isdisjoint(publishers + readers) and not self._is_sender(publisher, subject):
                yield from ((ON_THE_WAY, at) for _, at in self.path(publisher, reader) if at in self.clusters)

    def _origins(self, subject):
        rows = [(*row, key) for key in self.subjects[subject] for row in self._rows(key, subject)]
        origins = {}
        for supercluster in {self.supercluster(broker) for _, broker, _ in rows}:
            fitting = [row for row in rows if row[1] in supercluster]
            first = min(row for row, _, _ in fitting)
            keys = dict.fromkeys(self._stating(key, "replicas", subject) for _, _, key in fitting)
            origins[supercluster] = Origin(frozenset(broker for row, broker, _ in fitting if row == first), (*keys,))
        return origins

    def has_conflict(self):
        """Return whether the servers would refuse an origin, or its entries state different things."""
        for subject, origins in self.origins.items():
            if any(overlaps(subject, reserved) for reserved in API_SUBJECTS):
                return True
            for supercluster, origin in origins.items():
                placed = {self.entries[key].get("placement") for key in self.subjects[subject]} & supercluster
                if len(placed) > 1 or len({self.entries[key]["replicas"] for key in origin.keys}) > 1:
                    return True
        return False

    def refuses_excess(self, held, subject):
        """Return whether a cluster must hold all replicas. Any other gets as many as it has servers."""
        entries = [self.entries[key] for key in self.subjects[subject]]
        named = {broker for entry in entries for broker in (*entry["publishers"], entry.get("placement"))}
        return held.broker in named and "publishers" in self.entries[held.key]

    # Routes

    def is_denied(self, link, subject):
        """Return whether a link must deny a subject: it is a durable leaf link between two origins."""
        if link["kind"] != "leaf" or not link.get("durable"):
            return False
        brokers = [min(origin.brokers) for origin in self.origins[subject].values()]
        return any(link in self._leaf_links(*pair) for pair in combinations(brokers, 2))

    def crosses_denied_link(self, start, goal, subject):
        return any(self.is_denied(link, subject) for link in self._leaf_links(start, goal))

    def keeps_consumer(self, route, target):
        """Return whether a subscriber that moves to a target still reads the stream that it has read before."""
        origins = self.origins[self.stream_of(route)]
        return target in self.supercluster(route.subscriber.home) or [*origins] == [self.supercluster(target)]

    def needs(self, route, source, destination):
        """Return the `Needs` of a route between two brokers under each choice. It is empty if no origin stores it."""
        subject = self.stream_of(route)
        origins = self.origins[subject]
        storing = [
            supercluster for supercluster in origins if not self.crosses_denied_link(source, min(supercluster), subject)
        ]
        if not storing:
            return []
        # Each of these origins stores the message, so the subscriber must read only one of them.
        read = min(storing, key=lambda each: (len(self._leaf_links(min(each), destination)), min(each)))
        choices = product(*(sorted(origin.brokers) for origin in origins.values()))
        chosen = (dict(zip(origins, brokers, strict=True)) for brokers in choices)
        return [self._needs(route, source, destination, read, at) for at in chosen]

    def _needs(self, route, source, destination, read, at):
        origins = self.origins[self.stream_of(route)]
        own = self.supercluster(source) if self.supercluster(source) in origins else read
        needed = {own, read, self.supercluster(destination)} & origins.keys()
        streams = [Held(at[supercluster], origins[supercluster].keys[0]) for supercluster in needed]
        reader = self.entries[route.subscriber.key]
        stops = [at[read], destination]
        if "publishers" not in reader and "replicas" in reader:
            stops.insert(1, reader.get("placement", destination))
            streams.append(Held(stops[1], route.subscriber.key))
        for link, receiver in self.path(*stops[:2]):
            if link.get("durable"):
                streams.append(Held(receiver, origins[read].keys[0]))
        legs = [(source, at[own]), (source, at[read]), *pairwise(stops)]
        return Needs(streams, legs, at[own])
