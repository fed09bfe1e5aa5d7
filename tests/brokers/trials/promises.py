"""Reads what a design promises: its routes, its bans and the failures that it tolerates.

It uses the resolved topology, which has no selectors, and the JSON verdict. It imports nothing of the plan.
"""

from __future__ import annotations

import json
import math
import random
import re
from collections.abc import Collection, Iterator
from itertools import permutations
from pathlib import Path
from typing import Any, NamedTuple

import networkx as nx

import momlint
from momlint.model.facts.amounts import per_second, seconds_of
from momlint.model.topology.load import load_source
from momlint.model.topology.resolved import Topic, Topology
from momlint.model.topology.tolerated import FailureLimit, ToleratedCase
from momlint.readers import interface
from momlint.report import render
from momlint.source import read_source
from tests.reference.bridged_topics import MANY_LEVELS, ONE_LEVEL, SEPARATORS, matches

#: The most topics that stand for one filter.
_EXAMPLES = 4


class NotProvedError(Exception):
    """``check`` does not prove the design, ``render`` refuses it, or it needs a third party."""


class Flow(NamedTuple):
    """One topic of an entry, from the publishers whose usual broker is `publisher`."""

    entry: Topic
    topic: str
    publisher: str


class Failure(NamedTuple):
    """Some servers, and the links between some pairs of brokers, that fail together.

    `case` is the item of ``tolerate`` that covers it. It is None for a `scenario`, which applies to every entry.
    """

    servers: frozenset[str] = frozenset()
    links: frozenset[tuple[str, str]] = frozenset()
    case: ToleratedCase | None = None
    scenario: str | None = None

    def __str__(self) -> str:
        return ", ".join([*sorted(self.servers), *("--".join(ends) for ends in sorted(self.links))])


def kind_of(*names: str) -> frozenset[str]:
    """Return what alike brokers have in common: their names without numbers."""
    return frozenset(re.sub(r"\d+", "", name) for name in names)


class Promises:
    """A proved topology file. A *broker* is a cluster or a server that stands alone."""

    def __init__(self, file: Path) -> None:
        # Under its own name, `check` would also compare the design with its written folder, which may be edited.
        report = momlint.check_text(file.read_bytes(), file.with_name(f"only-{file.name}"))
        if report.verdict.status != "proved":
            raise NotProvedError(render("concise", report).text)
        self.verdict = json.loads(render("json", report).text)["verdict"]
        (loaded,) = load_source(read_source(file.read_bytes(), str(file)), link_design=interface.link_design)
        self.topology: Topology = loaded.topology
        if any(broker.external for broker in self.topology.brokers):
            raise NotProvedError("no written file starts an external broker")
        self.product = self.topology.product
        self.brokers = [broker.id for broker in self.topology.brokers]
        self.entries = list(self.topology.topics)
        #: The servers of each broker.
        self.servers = {name: [name] for name in self.brokers}
        for cluster in self.topology.clusters:
            self.servers[cluster.name] = [member.name for member in cluster.members]
        self.links = sorted({self._ends(number) for number in range(len(self.topology.links))})
        #: The routes that the verdict exempts in a scenario.
        self._exempt = set()
        for route in self.verdict.get("exemptions", ()):
            if route["colour"]:
                self._exempt.add((route["colour"], route["topic"], route["publisher"], route["subscriber"]))
        self.flows = [
            Flow(entry, topic, publisher)
            for entry in self.entries
            for topic in self._examples(entry)
            for publisher in self.names(entry.publishers)
        ]

    def list_settings_of(self, file: Path) -> None:
        """Take the settings from the verdict about a design's `file` with its written folder, which keeps old names."""
        report = momlint.check(file, root=file.parent, engine="graph", jobs=1)
        assert report.verdict.status == "proved", render("concise", report).text
        self.verdict["settings"] = json.loads(render("json", report).text)["verdict"].get("settings", ())

    def names(self, brokers: Collection[int]) -> list[str]:
        """Return the names of some brokers of the topology."""
        return [self.brokers[number] for number in brokers]

    def matches(self, pattern: str, topic: str) -> bool:
        """Return whether a filter matches a topic."""
        return matches(self.topology.syntax, pattern, topic)

    def client_settings(self, role: str, name: str, broker: str) -> dict[str, str]:
        """Return what the verdict lists for a ``producer`` or a ``consumer`` of a filter at a broker."""
        values = {}
        for setting in self.settings_at(role, broker):
            names = setting["where"]["names"]
            if name in names or not names:
                values[setting["name"]] = setting["value"]
        return values

    def settings_at(self, role: str, broker: str) -> Iterator[dict[str, Any]]:
        """Yield the verdict's settings for all clients of a role at a broker."""
        for setting in self.verdict.get("settings", ()):
            where = setting["where"]
            if where["kind"] == role and (broker in where["at"] or not where["at"]):
                yield setting

    def location(self, broker: str, role: str, failure: Failure) -> str | None:
        """Return where the ``publishers`` or ``subscribers`` of a broker are in a failure. None means nowhere."""
        targets = self.topology.takeover.get(self.brokers.index(broker))
        for candidate in [broker, *self.names(targets.of(role) if targets else ())]:
            if self.is_up(candidate, failure):
                return candidate
        return None

    def is_up(self, broker: str, failure: Failure) -> bool:
        """Return whether a failure leaves a server of a broker."""
        return not failure.servers.issuperset(self.servers[broker])

    def requires(self, flow: Flow, subscriber: str, failure: Failure) -> bool:
        """Return whether a flow must reach a subscriber in a failure."""
        ends = self.location(flow.publisher, "publishers", failure), self.location(subscriber, "subscribers", failure)
        if None in ends:
            return False
        if failure.case is None:
            return (failure.scenario, flow.entry.name, flow.publisher, subscriber) not in self._exempt
        if {flow.publisher, subscriber} & set(self.names(self.topology.unprotected)):
            return False
        tolerate = flow.entry.tolerate or self.topology.file_tolerate
        if tolerate is None and not any(entry.tolerate for entry in self.entries):
            tolerate = self.topology.tolerate
        return tolerate is not None and any(case.includes(failure.case) for case in tolerate.cases)

    def has_copy_at_standby(self, subscriber: str, failure: Failure) -> bool:
        """Return whether a failure moves subscribers whose earlier durable messages must be at their new broker."""
        is_cluster = any(cluster.name == subscriber for cluster in self.topology.clusters)
        return (is_cluster or self.product == "kafka") and not self.is_up(subscriber, failure)

    def forbidden(self, flow: Flow) -> set[str]:
        """Return the brokers that no copy of a flow may reach. ``never`` spares a route that an entry requires."""
        brokers, spared = set(), {flow.publisher}
        for entry in self.entries:
            if self.matches(entry.filter, flow.topic) and flow.publisher in self.names(entry.publishers):
                brokers.update(self.names(entry.never))
                spared.update(self.names(entry.subscribers))
        return brokers - spared

    def entries_of(self, flow: Flow, subscriber: str) -> list[Topic]:
        """Return the entries that require a route. Its flow may be of another design."""
        return [
            entry
            for entry in self.entries
            if self.matches(entry.filter, flow.topic)
            and flow.publisher in self.names(entry.publishers)
            and subscriber in self.names(entry.subscribers)
        ]

    def is_stored(self, entry: Topic, subscriber: str) -> bool:
        """Return whether a subscriber that stays away still gets the messages of an entry."""
        is_cluster = any(cluster.name == subscriber for cluster in self.topology.clusters)
        return entry.durable or (bool(entry.replicas) and is_cluster)

    def have_same_arrival(self, first: Topic, second: Topic) -> bool:
        """Return whether the common topics of two entries arrive under the same names."""
        if not first.arrives_as and not second.arrives_as:
            return True
        pairs = permutations([subscribed(first), subscribed(second)])
        return any(self.matches(wide, self.example(narrow)) for wide, narrow in pairs)

    def has_one_path(self, flow: Flow) -> bool:
        """Return whether no second copy of a flow may arrive, and none may wait at a standby."""
        if any(entry.allows_duplicates and self.matches(entry.filter, flow.topic) for entry in self.entries):
            return False
        movable = (self._ends(number) for number, link in enumerate(self.topology.links) if link.alternatives)
        return not any(self.crosses(flow, link) for link in movable)

    def hops(self, broker: str, link: tuple[str, str]) -> int:
        """Count the links between a broker and the nearer end of a link."""
        return min(nx.shortest_path_length(nx.Graph(self.links), broker, end) for end in link)

    def waits_in_failures(self, entry: Topic) -> bool:
        """Return whether the verdict promises the messages of an entry that are sent before a failover has ended."""
        limits = [limit for limit in self.verdict.get("limits", ()) if limit["name"] == "pulled-from-standby"]
        return entry.durable and not any(entry.name in limit["subjects"] for limit in limits)

    def is_overlap(self, entry: Topic) -> bool:
        """Return whether an entry only stands for the messages that one written entry gets from another."""
        sharing = self.topology.sharing.get(entry.name)
        return sharing is not None and sharing.source is not None

    def moved_back(self) -> Iterator[tuple[str, str, str]]:
        """Yield the fixed end, the usual end and a standby of each link that the verdict assumes someone moves back."""
        if self.product == "mosquitto":
            return
        for link in self.topology.links:
            for end, standbys in link.alternatives:
                if link.returns:
                    fixed, usual = self.names([link.tail + link.head - end, end])
                    yield from ((fixed, usual, standby) for standby in self.names(standbys))

    def crosses(self, flow: Flow, link: tuple[str, str]) -> bool:
        """Return whether a link is on a shortest path from the publisher of a flow to one of its subscribers."""
        graph = nx.Graph(self.links)
        for subscriber in self.names(flow.entry.subscribers):
            if flow.publisher in graph and subscriber in graph and nx.has_path(graph, flow.publisher, subscriber):
                for path in nx.all_shortest_paths(graph, flow.publisher, subscriber):
                    if nx.path_graph(path).has_edge(*link):
                        return True
        return False

    def failures(self, draw: random.Random, *, every: bool) -> list[Failure]:
        """Return each scenario, and one of the largest tolerated failures for each kind of element that may fail.

        With `every`, each element is a kind of its own. The failures at a publisher's broker come first, the smaller
        ones before the larger.
        """
        failures = []
        for colour in self.topology.colours:
            if colour.has_failures:
                failure = self._failure(colour.failed_brokers, colour.failed_members, colour.failed_links)
                failures.append(failure._replace(scenario=colour.name))
        cases = self.topology.tolerate.cases if self.topology.tolerate else ()
        for case in cases:
            pools = [(limit.most, [*self._elements(limit, case)]) for limit in case if limit.most]
            candidates = [element for _, pool in pools for element in pool]
            draw.shuffle(candidates)
            kinds = {element if every else self._kind(element): element for element in candidates}
            for first in kinds.values():
                parts = [first]
                for most, pool in pools:
                    others = [element for element in pool if element != first]
                    parts += draw.sample(others, min(len(others), most - (first in pool)))
                servers = frozenset().union(*(part.servers for part in parts))
                failures.append(Failure(servers, frozenset().union(*(part.links for part in parts)), case))
        publishing = {server for flow in self.flows for server in self.servers[flow.publisher]}
        return sorted(failures, key=lambda failure: (publishing.isdisjoint(failure.servers), len(failure.servers)))

    def _elements(self, limit: FailureLimit, case: ToleratedCase) -> Iterator[Failure]:
        """Yield each link, server or group that a limit lets fail."""
        if limit.kind == "link":
            for number in limit.pool(len(self.topology.links)):
                yield self._failure((), (), [number])
        elif limit.kind == "group":
            for number in limit.pool(len(self.topology.groups)):
                group = self.topology.groups[number]
                if group.noun == limit.noun or limit.among is not None:
                    yield self._failure(group.brokers, group.members, group.links)
        else:
            for number, broker in enumerate(self.brokers):
                may_fail = case.members if len(self.servers[broker]) > 1 else limit.allows(number)
                if may_fail:
                    yield from (Failure(frozenset([server])) for server in self.servers[broker])

    def _failure(self, brokers: Collection[int], members: Collection[str], links: Collection[int]) -> Failure:
        servers = {server for broker in self.names(brokers) for server in self.servers[broker]}
        return Failure(frozenset({*servers, *members}), frozenset(map(self._ends, links)))

    def _kind(self, failure: Failure) -> tuple[frozenset[str], frozenset[frozenset[str]]]:
        hit = [broker for broker, servers in self.servers.items() if failure.servers.intersection(servers)]
        return kind_of(*hit), frozenset(kind_of(*ends) for ends in failure.links)

    def _ends(self, number: int) -> tuple[str, str]:
        link = self.topology.links[number]
        first, second = sorted(self.names([link.tail, link.head]))
        return first, second

    def _examples(self, entry: Topic) -> list[str]:
        """Return some topics of an entry. They include those that a link or another entry treats in its own way."""
        patterns = [entry.filter, *(other.filter for other in self.entries)]
        patterns += [own.filter for link in self.topology.links for own in link.filters or ()]
        topics = dict.fromkeys(map(self.example, patterns))
        return [topic for topic in topics if self.matches(entry.filter, topic)][:_EXAMPLES]

    def example(self, pattern: str) -> str:
        """Return a topic that a filter matches."""
        syntax = self.topology.syntax
        if syntax == "kafka":
            return re.sub(r"[*?]", "x", pattern)
        wildcards = {ONE_LEVEL[syntax]: "x", MANY_LEVELS[syntax]: "y"}
        return SEPARATORS[syntax].join(wildcards.get(level, level) for level in pattern.split(SEPARATORS[syntax]))


def subscribed(entry: Topic) -> str:
    """Return the filter that the subscribers of an entry read."""
    return entry.arrives_as or entry.filter


def outage_seconds(entry: Topic) -> float:
    """Return the longest outage that an entry must survive, or 0 if it states none."""
    return seconds_of(entry.max_outage) if entry.max_outage else 0


def backlog(entry: Topic, seconds: float) -> int:
    """Count the messages that one publishing broker of an entry sends during an outage."""
    return math.floor(per_second(entry.rate) * seconds) if entry.rate else 0
