"""Finds the keys of a NATS design that no file of nats-server can have, and the connections that the files omit."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from typing import Final

from momlint.analysers.bridged.plan.design import Refusal
from momlint.analysers.bridged.plan.foreign_keys import ASSUME_LINK, broker_refusals, foreign_keys, is_left_out
from momlint.analysers.bridged.plan.nats.connections import Connection, links_from
from momlint.analysers.bridged.plan.nats.plan import NatsPlan
from momlint.analysers.bridged.plan.servers import Server, image_refusals
from momlint.findings import Place
from momlint.model.facts.images import NATS
from momlint.model.topology.covering import overlap
from momlint.model.topology.resolved import Link

#: The first release in which a stream can copy another with several filters.
_OLDEST_RELEASE: Final = (2, 10)
_RELEASE: Final = re.compile(r"([0-9]+)\.([0-9]+)(\.[0-9]+)?")


def left_out_connections(plan: NatsPlan) -> list[Connection]:
    """Return the connections that another party makes."""
    links = plan.design.topology.links
    return [
        connection
        for connection in plan.connections
        if is_left_out(plan.design, links[connection.links[0]], [*_of_connection(plan, connection)])
    ]


def nats_refusals(plan: NatsPlan) -> Iterator[Refusal]:
    """Yield each key that cannot be written."""
    yield from broker_refusals(plan.design)
    yield from image_refusals(plan.design, NATS)
    for supercluster in plan.superclusters:
        for cluster in supercluster.clusters:
            if cluster.name != cluster.servers[0].name and len(cluster.brokers) == 1:
                yield from _of_word(cluster.name, "the name of a cluster", cluster.servers[0].place.below("cluster"))
            for server in cluster.servers:
                yield from _of_server(server)
    left_out = set(left_out_connections(plan))
    written = [connection for connection in plan.connections if connection not in left_out]
    for connection in written:
        yield from _of_connection(plan, connection)
    yield from _second_hubs(plan, written)
    yield from _of_topics(plan)


def _of_word(text: str, noun: str, place: Place) -> Iterator[Refusal]:
    if not text.isprintable() or " " in text:
        yield Refusal(place, f"NATS allows no space or control character in {noun}", "use `-` or `_` in its place")


def _of_server(server: Server) -> Iterator[Refusal]:
    if server.is_external:
        return
    yield from _of_word(server.name, "the name of a server", server.place.key)
    if server.entry is not None and server.entry.rack:
        yield from _of_word(server.entry.rack, "a tag", server.place.below("rack"))
    if server.version is not None:
        release = _RELEASE.fullmatch(server.version)
        if release is None or (int(release[1]), int(release[2])) < _OLDEST_RELEASE:
            reason = "the files need a release of nats-server from 2.10 on"
            advice = f"write one such as `{NATS.release}`, or remove `version`"
            yield Refusal(server.place.below("version"), reason, advice)


def _of_connection(plan: NatsPlan, connection: Connection) -> Iterator[Refusal]:
    topology = plan.design.topology
    links = [topology.links[number] for number in connection.links]
    for link in links:
        yield from foreign_keys(plan.design, link)
        yield from _of_filters(link)
        if len(link.alternatives) > 1 or connection.leaf in dict(link.alternatives):
            reason = "only the hub of a leaf connection can have standbys"
            yield Refusal(link.place.below("alternatives").key, reason, "give standbys to one end")
    for sender in (connection.leaf, connection.hubs[0]):
        for second in [*links_from(sender, links)][1:]:
            reason = "a leaf connection has one list of subjects for each direction"
            yield Refusal(second.place, reason, "move these `topics` to the first link between the two brokers")
    if connection.has_allow_list and any(topology.brokers[hub].external for hub in connection.hubs):
        reason = "only the hub can restrict a leaf connection to some subjects, and it is external"
        yield Refusal(links[0].place.below("topics").key, reason, ASSUME_LINK)


def _of_filters(link: Link) -> Iterator[Refusal]:
    filters = link.filters or ()
    for position, entry in enumerate(filters):
        yield from _of_word(entry.filter, "a subject", entry.place)
        for key in ("strip", "add", "to"):
            if getattr(entry, key):
                reason = "a leaf connection cannot rename a subject"
                yield Refusal(entry.place.below(key).key, reason, f"remove `{key}`; {ASSUME_LINK}")
        if not entry.deny:
            continue
        overlapping = [
            number
            for number, other in enumerate(filters)
            if not other.deny and overlap(entry.filter, other.filter, "nats")
        ]
        if overlapping and overlapping[0] < position < overlapping[-1]:
            reason = "in NATS, a denial also overrides the allowed subjects above it"
            yield Refusal(entry.place, reason, "narrow this filter, and move it above those without `deny`")


def _second_hubs(plan: NatsPlan, connections: list[Connection]) -> Iterator[Refusal]:
    """Refuse a link without ``kind`` whose leaf node must dial another hub too. The proof assumes that none does."""
    dialled = Counter(connection.leaf for connection in connections)
    for connection in connections:
        link = plan.design.topology.links[connection.links[0]]
        if link.kind is None and dialled[connection.leaf] > 1:
            reason = f"`{plan.names[connection.leaf]}` would dial two hubs, and pass nothing between them"
            yield Refusal(link.place, reason, "add `kind: leaf`, and put the end that dials first")


def _of_topics(plan: NatsPlan) -> Iterator[Refusal]:
    for topic in plan.design.topology.topics:
        yield from _of_word(topic.filter, "a subject", topic.place.key)
    for ends in plan.design.routes:
        topic = ends.requirement.topic
        if topic.durable and plan.design.finder.stores.subject_of(ends.requirement) is None:
            reason = f"`{ends.requirement.label}` is `durable`, but the design gives it no stream"
            advice = "add `replicas: 1`; it needs a cluster, which may have one server, as in `hub-1: {cluster: hub}`"
            yield Refusal(topic.durable_place, reason, advice)
