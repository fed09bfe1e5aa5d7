"""Defines what NATS servers do with a message, from their source and from runs of 2.9.10. It imports no momlint.

It takes a `ClusteredEstate`, and follows one message under each pick of the leaf nodes and the gateways that it meets.
"""

from __future__ import annotations

from itertools import product
from typing import NamedTuple


class Arrival(NamedTuple):
    """One copy at the subscriber."""

    hops: int
    milliseconds: int


class _NeedsPick(Exception):
    """The message has met a connection that may lead to several servers. The arguments are its key and those."""


def _matches(pattern, subject):
    tokens, other = pattern.split("."), subject.split(".")
    if tokens[-1] == ">":
        tokens, other = tokens[:-1], other[: len(tokens) - 1]
    return len(tokens) == len(other) and all(token in ("*", own) for token, own in zip(tokens, other, strict=True))


class Servers:
    """An estate while the server `down` has failed, or while its link `is_cut`. `latency` takes a kind and two ends."""

    def __init__(self, estate, latency, down=None, *, is_cut=False):
        self._estate, self._latency, self._down = estate, latency, down
        self._cut = estate.cut if is_cut else (None, "", "")
        self._remotes = {remote.server: remote for remote in estate.remotes}

    def server_of(self, home):
        """Return the server that the clients of `home` use, or None."""
        return self._estate.takeover.get(home) if home == self._down else home

    def runs(self, subject, publisher, subscriber, subscription):
        """Yield the copies that a subscriber gets, for each combination of picks."""
        waiting = [{}]
        for picks in waiting:
            try:
                yield [*_Run(self, picks, subject, subscriber, subscription).copies(publisher)]
            except _NeedsPick as need:
                key, options = need.args
                waiting += ({**picks, key: option} for option in options)

    def cluster_of(self, server):
        return [other for other in self._estate.clusters[server[0]] if other != self._down]

    def hubs_of(self, leaf):
        """Return the servers at which a leaf node may be now. None means that it is not connected."""
        remote = self._remotes.get(leaf)
        if remote is None or self._cut[:2] == ("leaf", leaf):
            return {None}
        places = self._places(remote)
        return places - {self._down} | (self._next_hubs(remote, self._down) if self._down in places else set())

    def _places(self, remote):
        """Return the servers at which earlier failures and repairs may have left a leaf node."""
        places = [*remote.hubs[:1]] if remote.is_ordered else [*remote.hubs]
        is_cut_off = "scenarios" in self._estate.requirements["failures"] and self._estate.cut[:2] == (
            "leaf",
            remote.server,
        )
        for place in places:
            further = self._next_hubs(remote, place) - {None} if place in self._estate.failing else set()
            if is_cut_off:  # It tries all its addresses in turn, until the link is back.
                further |= {*remote.hubs, *self._estate.clusters[place[0]]}
            places += sorted(further.difference(places))
        return set(places)

    def _next_hubs(self, remote, failed):
        """Return where a leaf node may go once its hub fails. It tries the learnt servers first, in any order."""
        learnt = {server for server in self._estate.clusters[failed[0]] if server not in (failed, *remote.hubs)}
        listed = [server for server in remote.hubs if server != failed]
        return learnt or set(listed[:1] if remote.is_ordered else listed) or {None}

    def permits(self, leaf, hub, subject, subscription):
        """Return whether a subscription crosses a leaf connection, and its message crosses back."""
        remote = self._remotes[leaf]
        denied = [*remote.denied, *["x.a.>"] * (hub in self._estate.strict_servers)]
        allowed = remote.allowed or [">"]
        # The server takes the `*` of a subscription for a literal token. No estate has a wider one that passes.
        names = subject, subscription.replace("*", "star")
        return all(
            any(_matches(rule, name) for rule in allowed) and not any(_matches(rule, name) for rule in denied)
            for name in names
        )

    def leaf_nodes_above(self, server):
        """Return a server and the leaf nodes through which a message may come down to it."""
        if server not in self._remotes:
            return []
        hubs = sorted(self.hubs_of(server) - {None})
        return [*dict.fromkeys([server, *(leaf for hub in hubs for leaf in self.leaf_nodes_above(hub))])]

    def neighbours(self, server):
        """Return the servers that working routes join to a server."""
        kind, *ends = self._cut
        others = (other for other in self.cluster_of(server) if other != server)
        return [other for other in others if kind != "route" or {server, other} != {*ends}]

    def far_clusters(self, server):
        """Return the working servers of each cluster that a gateway joins to a server."""
        estate, (kind, first, second) = self._estate, self._cut
        if not estate.gateways or server[0] not in estate.hubs:
            return []
        names = [name for name in estate.hubs if name != server[0]]
        names = [name for name in names if kind != "gateway" or {name, server[0]} != {first[0], second[0]}]
        return [servers for servers in map(self.cluster_of, names) if servers]

    def after(self, copy, kind, sender, receiver):
        return Arrival(copy.hops + 1, copy.milliseconds + self._latency(kind, sender, receiver))


class _Run:
    """One message under some picks."""

    def __init__(self, servers, picks, subject, subscriber, subscription):
        self._servers, self._picks, self._subscriber = servers, picks, subscriber
        self._message = subject, subscription
        self._above = servers.leaf_nodes_above(subscriber)

    def _pick(self, key, options):
        if len(options) == 1:
            return next(iter(options))
        if key not in self._picks:
            raise _NeedsPick(key, options)
        return self._picks[key]

    def copies(self, server, came="client", origin=None, copy=Arrival(0, 0)):  # noqa: B008 - it is a tuple
        """Yield the copies that follow from one at a server. `origin` is the leaf cluster that it came from."""
        servers = self._servers
        if server == self._subscriber:
            yield copy
        for leaf in self._above:
            may_be_here = leaf[0] != origin and server in servers.hubs_of(leaf)
            is_here = may_be_here and self._pick(leaf, servers.hubs_of(leaf)) == server
            if is_here and servers.permits(leaf, server, *self._message):
                yield from self.copies(leaf, "hub", None, servers.after(copy, "leaf", leaf, server))
        if came in ("route", "hub"):
            return
        for other in servers.neighbours(server):
            yield from self.copies(other, "route", origin, servers.after(copy, "route", server, other))
        if came == "gateway":
            return
        for cluster in servers.far_clusters(server):
            entry = self._pick((server, cluster[0]), cluster)
            yield from self.copies(entry, "gateway", None, servers.after(copy, "gateway", server, entry))
        hub = self._pick(server, servers.hubs_of(server))
        if hub is not None and servers.permits(server, hub, *self._message):
            yield from self.copies(hub, "leaf", server[0], servers.after(copy, "leaf", server, hub))


def faults_of(estate, latency=lambda *_: 0):
    """Return the subjects that fail, and whether a subscriber can get two copies."""
    situations = [Servers(estate, latency, down) for down in (None, *estate.failing)]
    if "scenarios" in estate.requirements["failures"]:
        situations.append(Servers(estate, latency, is_cut=True))
    failing, has_duplicates = set(), False
    for servers, (subject, (*homes, subscription)) in product(situations, estate.subjects.items()):
        topic, ends = estate.requirements["topics"][subject], [*map(servers.server_of, homes)]
        for copies in servers.runs(subject, *ends, subscription) if all(ends) else ():
            has_duplicates |= len(copies) > 1
            is_near = any(copy.hops <= topic.get("max_hops", 99) for copy in copies)
            if not (is_near and any(copy.milliseconds <= topic.get("max_latency_ms", 999) for copy in copies)):
                failing.add(subject)
    return failing, has_duplicates
