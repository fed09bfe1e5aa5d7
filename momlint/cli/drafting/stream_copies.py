"""Finds the streams that copy other streams, as a JetStream source or mirror does, for ``momlint init``."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from momlint.base.search import reachable
from momlint.cli.drafting.entries import DraftedTopic
from momlint.model.topology import Topology
from momlint.model.topology.resolved import Link


def copy_probes(topology: Topology) -> Iterator[list[DraftedTopic]]:
    """Yield the candidate entries of each link between two streams. They start where its messages are first stored."""
    streams = _streams(topology)
    entering: dict[int, list[Link]] = defaultdict(list)
    for link in topology.links:
        if link.head in streams:
            entering[link.head].append(link)
    for link in topology.links:
        if link.tail in streams and link.head in streams:
            probes = []
            for text, publisher in dict.fromkeys(_publications(link, entering)):
                probe = DraftedTopic(text, (topology.brokers[publisher].id,), queues=(streams[link.head],))
                if publisher not in streams and probe.is_writable:
                    probes.append(probe)
            yield probes


def _streams(topology: Topology) -> dict[int, tuple[str, str]]:
    """Return the broker and the name of each store that has a node of its own, by that node."""
    names = {store.node: store.name for cluster in topology.clusters for store in cluster.stores}
    streams = {}
    for node, broker in enumerate(topology.brokers):
        if broker.part_of is not None and broker.id in names:
            streams[node] = topology.brokers[broker.part_of].id, names[broker.id]
    return streams


def _publications(copy: Link, entering: Mapping[int, Sequence[Link]]) -> Iterator[tuple[str, int]]:
    """Yield the filters whose messages may cross a link, each with the node from which they enter a stream."""
    for stream in reachable([copy.tail], lambda node: [link.tail for link in entering.get(node, ())]):
        for link in entering.get(stream, ()):
            # The copy may select only a part of the stored subjects, or get them under other names.
            for entry in (*(link.filters or ()), *(copy.filters or ())):
                if not entry.deny:
                    yield entry.filter, link.tail
