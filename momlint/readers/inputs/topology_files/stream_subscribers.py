"""Finds the subscribers of a NATS design that read JetStream streams. The NATS reader then finds their streams.

    "orders.>": {publishers: [hub], subscribers: [shop], replicas: 3}

gives the subscribers of ``orders.>`` at ``shop``, which need the messages of ``hub``. An entry with neither
``replicas`` nor ``durable`` uses core NATS, unless it lies inside one that has them.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import permutations, product
from typing import TYPE_CHECKING

from momlint.base.globs import matching_names
from momlint.model.facts.streams import StreamSubscriber, token_of
from momlint.model.topology.covering import TopicIndex, common_filters, covers
from momlint.model.topology.takeover import Role, target_names

if TYPE_CHECKING:
    from momlint.model.topology.model import TopicEntry, TopologyFile


def stream_subscribers(
    models: Sequence[TopologyFile], names: Collection[str], clusters: Mapping[str, Sequence[str]]
) -> tuple[StreamSubscriber, ...]:
    """Return the subscribers at the deployed brokers with some `names`. `clusters` has the servers of each cluster."""
    entries = [(entry.topic or key, entry) for model in models for key, entry in (model.topics or {}).items() if entry]
    stored = TopicIndex({text for text, entry in entries if entry.publishers and entry.replicas}, "nats")

    def is_stored(text: str, entry: TopicEntry) -> bool:
        return bool(entry.durable) or any(covers(subject, text, "nats") for subject in stored.overlapping(text))

    publishing: dict[str, list[TopicEntry]] = defaultdict(list)
    for text, entry in entries:
        if entry.publishers and is_stored(text, entry):
            publishing[text].append(entry)
    index, ends = TopicIndex(publishing, "nats"), _Ends(models, names, clusters)
    publishers: dict[tuple[tuple[str, ...], str], dict[tuple[str, str], None]] = defaultdict(dict)
    placements = {}
    for text, entry in entries:
        if not entry.subscribers or entry.arrives_as:
            continue
        reads_all = not entry.publishers or is_stored(text, entry)
        needed: list[tuple[str, str]] = []
        for published in index.overlapping(text):
            for source in publishing[published]:
                if reads_all or not source.subscribers:
                    for servers in ends.of(source.publishers, "publishers"):
                        needed += ((servers[0], subject) for subject in common_filters(text, published, "nats"))
        if not needed:
            continue
        for servers in ends.of(entry.subscribers, "subscribers"):
            publishers[servers, text].update(dict.fromkeys(needed))
            if entry.replicas and not entry.publishers:
                placements[servers, text] = tuple(clusters.get(entry.placement or "", servers))
    return tuple(
        StreamSubscriber(servers, text, tuple(needed), placements.get((servers, text), ()))
        for (servers, text), needed in publishers.items()
    )


def assumed_pairs(
    models: Sequence[TopologyFile], names: Collection[str], clusters: Mapping[str, Sequence[str]]
) -> dict[frozenset[str], bool]:
    """Return the pairs of servers that an ``assumed`` link joins. Each maps to whether one of them is a standby."""
    ends = _Ends(models, names, clusters)
    pairs: dict[frozenset[str], bool] = {}
    for link in (link for model in models for link in model.links or () if link.assumed and link.between):
        for own, other in permutations(link.between):
            standbys = (link.alternatives or {}).get(str(other), ())
            for pair in product(ends.servers([own]), ends.servers(standbys)):
                pairs.setdefault(frozenset(pair), True)
            for pair in product(ends.servers([own]), ends.servers([other])):
                pairs[frozenset(pair)] = False
    return pairs


def external_domains(models: Sequence[TopologyFile]) -> frozenset[str]:
    """Return the JetStream domain that the plan gives to each ``external`` broker."""
    entries = (item for model in models for item in (model.brokers or {}).items())
    return frozenset(token_of(entry.cluster or name) for name, entry in entries if entry and entry.external)


class _Ends:
    """Expands the brokers of an entry to their servers."""

    def __init__(
        self, models: Sequence[TopologyFile], names: Collection[str], clusters: Mapping[str, Sequence[str]]
    ) -> None:
        self._servers: dict[str, tuple[str, ...]] = {name: (name,) for name in names}
        for name, servers in clusters.items():
            self._servers.update(dict.fromkeys((name, *servers), tuple(servers)))
        self._targets: dict[tuple[str, Role], list[str]] = defaultdict(list)
        for model in models:
            for pattern, targets in ((model.failures and model.failures.takeover) or {}).items():
                for name in matching_names(pattern, self._servers):
                    self._targets[name, "publishers"] += target_names(targets, "publishers")
                    self._targets[name, "subscribers"] += target_names(targets, "subscribers")

    def of(self, items: Iterable[object] | None, role: Role) -> list[tuple[str, ...]]:
        """Return the servers of each broker among some items, and of its failover targets."""
        names = [*self._matching(item for item in items or () if isinstance(item, str))]
        names += [*self._matching(target for name in names for target in self._targets.get((name, role), ()))]
        return [*dict.fromkeys(self._servers[name] for name in names)]

    def servers(self, items: Iterable[object]) -> list[str]:
        """Return the servers of the brokers among some items."""
        names = self._matching(item for item in items if isinstance(item, str))
        return [server for name in names for server in self._servers[name]]

    def _matching(self, patterns: Iterable[str]) -> Iterator[str]:
        for pattern in patterns:
            yield from matching_names(pattern, self._servers)
