"""Drafts the requirements for queues in ``momlint init``.

They cover the queues that topics enter, the queues that links forward, and the streams that copy other streams, as a
JetStream source or mirror does.

A *probe* is a candidate entry with one filter, one publisher and one queue. `DraftChecker` checks all probes, and those
that hold are merged into the draft. `Requirements.leaving` records what the draft does not protect.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import chain

from momlint.base.phrasing import listed
from momlint.base.search import reachable
from momlint.checking.broken_links import configured_network
from momlint.cli.drafting.drafts import DraftChecker, DraftedQueue, Requirements
from momlint.cli.drafting.entries import DraftedTopic
from momlint.cli.drafting.failures import store_keys
from momlint.model.facts.syntaxes import DEFAULT_EXCHANGE
from momlint.model.network.model import NodeId
from momlint.model.network.network import Network
from momlint.model.network.queues import QueueNetwork, QueueRoutes
from momlint.model.topology import LoadedTopology, Topology
from momlint.model.topology.resolved import Link
from momlint.readers.products.activemq.model import forwarded_queues

#: The most combinations of a filter, a publisher and a queue that are tried.
_MAX_PROBES = 2000
_MAX_NAMED = 5
#: The products whose links carry a queue as such.
_QUEUE_NETWORKS = ("activemq", "artemis")


def with_bound_queues(draft: Requirements, topologies: Sequence[Topology], trial: DraftChecker) -> Requirements:
    """Add each queue or stream to the entries of the topics that enter it, from its own broker and from others."""
    # A Kafka topic has no bindings, so the flow to its cluster already covers it.
    with_bindings = [topology for topology in topologies if not topology.syntax_facts.has_topic_logs]
    keys = store_keys(with_bindings, lambda _cluster, _store: True, trial)
    copies = [candidates for topology in with_bindings for candidates in copy_probes(topology)]
    probes = [*dict.fromkeys(chain(*copies, _probes(keys, draft.entries)))]
    if probes[_MAX_PROBES:]:
        draft = draft.leaving(f"The bindings of {_named(probes[_MAX_PROBES:])}. There are too many to list.")
    working = trial.holding(Requirements(probes[:_MAX_PROBES]))
    entered = {probe.queues for probe in working}
    local = (probe for probe in probes[:_MAX_PROBES] if probe.publishers[0] == probe.queues[0][0])
    if unproved := [probe for probe in local if probe.queues not in entered]:
        draft = draft.leaving(f"The delivery to {_named(unproved)}. momlint cannot prove it today.")
    proved = set(working)
    if lost_copies := [candidates[0] for candidates in copies if candidates and proved.isdisjoint(candidates)]:
        draft = draft.leaving(f"A source or mirror of {_named(lost_copies)}. momlint cannot prove it today.")
    fed = {probe.queues[0] for probe in (*working, *lost_copies, *unproved, *probes[_MAX_PROBES:])}
    if unfed := sorted({queue for broker, queue in keys.keys() - fed if not keys[broker, queue]}):
        draft = draft.leaving(f"The delivery to {listed(unfed, _MAX_NAMED)}. No known route leads into it.")
    held = trial.holding(draft._replace(entries=working, restarts=0)) if draft.brokers else working
    if fragile := [*proved.difference(held)]:
        draft = draft.leaving(f"The delivery to {_named(fragile)}. It does not survive the failures in `tolerate`.")
    covered = {queue for entry in (*draft.entries, *probes) for queue in entry.queues}
    # `momlint.cli.drafting.clients` explains the queues that clients name.
    hops = (hop for topology in with_bindings for hop in topology.client_hops)
    covered.update((hop.node, name.name) for hop in hops for name in hop.names if name.name)
    others = (queue for broker, queue in keys.keys() - covered if keys[broker, queue] == [DEFAULT_EXCHANGE + queue])
    if unbound := sorted({*others}):
        draft = draft.leaving(f"The delivery to {listed(unbound, _MAX_NAMED)}. No binding and no known client uses it.")
    return draft._replace(entries=[*draft.entries, *_merged(held)])


def with_forwarded_queues(draft: Requirements, parts: Sequence[LoadedTopology], trial: DraftChecker) -> Requirements:
    """Add ``queues`` for the queues whose messages get from one broker to another."""
    patterns: dict[str, None] = {}
    brokers: dict[str, None] = {}
    for loaded in parts:
        network = configured_network(loaded)
        forwarding = (
            [broker for broker in network.brokers.values() if broker.kind in _QUEUE_NETWORKS] if network else []
        )
        if network is None or loaded.topology is None or len(forwarding) < 2:
            continue
        nodes = ((broker.id, node.key) for broker in forwarding for node in broker.nodes if node.part_of is None)
        brokers.update(dict.fromkeys(network.peers.name(*node) for node in nodes))
        patterns.update(dict.fromkeys(name for broker in forwarding for name in forwarded_queues(broker)))
        stores = (store for cluster in loaded.topology.clusters for store in cluster.stores)
        patterns.update(dict.fromkeys(store.name for store in stores if store.noun.endswith("queue")))

    # Probe each queue with all brokers as producers and consumers. An example name stands for a pattern.
    all_brokers = tuple(sorted(brokers))
    names = {
        _example(pattern, 1): pattern for pattern in sorted(patterns) if DraftedTopic(pattern, all_brokers).is_writable
    }
    probe = Requirements((), queues=tuple(DraftedQueue(name, all_brokers, all_brokers) for name in names))
    queues: list[DraftedQueue] = []
    partial = []
    for network in filter(None, map(configured_network, trial.load(probe) if names else ())):
        for queue, hops in network.checked_queues.items():
            groups = _groups(hops, network) if hops else []
            pattern = names[queue.name]
            if pattern == queue.name and groups[1:]:
                partial.append(pattern)
                groups = groups[:1]
            queues += (DraftedQueue(_example(pattern, number), *group) for number, group in enumerate(groups, 1))
    if not queues:
        return draft
    extended = draft._replace(queues=tuple({queue.name: queue for queue in queues}.values()))
    if trial.adds_findings(draft, extended):
        named = listed([queue.name for queue in extended.queues], _MAX_NAMED)
        return draft.leaving(f"The queues {named}. momlint cannot prove their delivery.")
    if partial:
        named = listed(partial, _MAX_NAMED)
        extended = extended.leaving(f"Some routes of {named}. `queues` takes one list of producers for each queue.")
    if wildcard_patterns := [
        pattern for pattern in names.values() if any(_is_example(queue.name, pattern) for queue in queues)
    ]:
        named = listed(wildcard_patterns, _MAX_NAMED)
        extended = extended.leaving(f"The other queues that match {named}. Replace the examples in `queues`.")
    return extended


def _named(entries: Sequence[DraftedTopic]) -> str:
    return listed(sorted({queue for entry in entries for _, queue in entry.queues}), _MAX_NAMED)


def _probes(keys: Mapping[tuple[str, str], Sequence[str]], flows: Sequence[DraftedTopic]) -> Iterator[DraftedTopic]:
    """Yield an entry for each filter and publisher whose messages may enter a queue."""
    arriving: dict[str, list[DraftedTopic]] = defaultdict(list)
    for flow in flows:
        for broker in flow.subscribers:
            arriving[broker].append(flow)
    for (broker, queue), filters in sorted(keys.items()):
        bound = [text for text in filters if not text.startswith(DEFAULT_EXCHANGE)]
        sources = [(text, broker) for text in bound]
        for flow in arriving[broker]:
            # A flow may be narrower than a binding, or reach it under another name.
            texts = [flow.filter] if flow.arrives_as else [*bound, flow.filter]
            sources += ((text, publisher) for text in texts for publisher in flow.publishers if publisher != broker)
        probes = (DraftedTopic(text, (publisher,), queues=((broker, queue),)) for text, publisher in sources)
        yield from (probe for probe in probes if probe.is_writable)


def _merged(probes: Sequence[DraftedTopic]) -> Iterator[DraftedTopic]:
    """Join the queues of one filter that have the same publishers."""
    publishers: dict[tuple[str, tuple[str, str]], list[str]] = defaultdict(list)
    for probe in probes:
        publishers[probe.key, probe.queues[0]] += probe.publishers
    queues: dict[tuple[str, tuple[str, ...]], list[tuple[str, str]]] = defaultdict(list)
    for (key, queue), names in publishers.items():
        queues[key, tuple(sorted(names))].append(queue)
    for (key, sources), shared_queues in sorted(queues.items()):
        yield DraftedTopic(key, sources, queues=tuple(sorted(shared_queues)))


def _example(pattern: str, number: int) -> str:
    """Return a queue that matches a pattern. `>` gets two levels, so that a change from `>` to `*` loses the queue."""
    word = "example" if number == 1 else f"example{number}"
    examples = {"*": word, ">": f"{word}.queue"}
    return ".".join(examples.get(level, level) for level in pattern.split("."))


def _is_example(name: str, pattern: str) -> bool:
    return name == _example(pattern, 1) != pattern


def _groups(hops: QueueNetwork, network: Network) -> list[tuple[tuple[str, ...], tuple[str, ...]]]:
    """Return producers and consumers that together cover every route of a queue, with the largest group first."""
    routes, name = QueueRoutes(hops.routes), network.peers.name
    configured = {NodeId(id_, node.key) for id_ in hops.brokers for node in network.brokers[id_].nodes}
    starts = configured.intersection(routes.leaving)
    reached = {name(*start): {name(*end) for end in configured.intersection(routes.paths(start))} for start in starts}
    groups = set()
    for producer, ends in reached.items():
        if consumers := ends - {producer}:
            producers = {other for other, other_ends in reached.items() if consumers <= other_ends}
            common = set.intersection(*(reached[other] for other in producers))
            if len(producers) == 1:
                common -= producers
            groups.add((tuple(sorted(producers)), tuple(sorted(common))))
    return sorted(groups, key=lambda group: (-len(group[0]) * len(group[1]), group))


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
