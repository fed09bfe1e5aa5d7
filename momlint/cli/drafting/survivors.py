"""Find the failures and restarts that a deployment survives today, for ``momlint init --requirements``.

The draft gets an entry for each store that survives, and the strongest ``tolerate`` that all entries meet. Each
candidate is written as a topology file and checked, so the result passes ``momlint check``.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence

from momlint.cli.drafting.drafts import DraftChecker, Requirements
from momlint.cli.drafting.entries import DraftedTopic
from momlint.model.facts.special_topics import DEFAULT_EXCHANGE
from momlint.model.facts.stores import Cluster, Store
from momlint.model.topology import Topology
from momlint.model.topology.resolved import QueueSubscriber
from momlint.prove.stores.outages import after_restart, survived_failures

#: Larger numbers of failures take long to check, and few teams require them.
_MAX_FAILURES = 2


def with_survivors(flows: Sequence[DraftedTopic], topologies: Sequence[Topology], trial: DraftChecker) -> Requirements:
    """Add entries for the stores that survive a failure or a restart, and the ``tolerate`` that all entries meet."""
    clusters = [cluster for topology in topologies for cluster in topology.clusters]
    replicated = _store_entries(topologies, _survives_failure, flows, trial)
    lasting = _store_entries(topologies, _survives_restart_alone, [*flows, *replicated], trial)
    draft = Requirements([*flows, *trial.holding(Requirements([*replicated, *lasting]))])
    if any(len(cluster.members) > 1 for cluster in clusters):
        draft = _with_failures(draft, flows, replicated, trial)
    if draft.entries and any(_keeps_anything(cluster) for cluster in clusters):
        draft = _with_restarts(draft, trial)
    return draft


def _with_failures(
    draft: Requirements, flows: Sequence[DraftedTopic], replicated: Sequence[DraftedTopic], trial: DraftChecker
) -> Requirements:
    """Tolerate the most failed brokers that every flow and at least one replicated store survive.

    The first failure may remove the entries of weaker stores. A further failure must keep every entry.
    """
    for brokers in range(1, _MAX_FAILURES + 1):
        held = trial.holding(draft._replace(brokers=brokers))
        needed = flows if brokers == 1 else draft.entries
        if not {*needed} <= {*held} or {*replicated}.isdisjoint(held):
            break
        draft = Requirements(held, brokers)
    return draft


def _with_restarts(draft: Requirements, trial: DraftChecker) -> Requirements:
    """Mark the entries that survive every outage and restart as durable."""
    marked = _marked(draft, draft.entries, trial, restarts=1)
    return marked._replace(restarts=int(any(entry.is_durable for entry in marked.entries)))


def with_durability(draft: Requirements, trial: DraftChecker) -> Requirements:
    """Mark the entries as durable that cross a link, and survive its outages and the tolerated restarts."""
    candidates = [
        entry for entry in draft.entries if len(entry.brokers) > 1 and not (entry.is_durable or entry.message)
    ]
    return _marked(draft, candidates, trial, restarts=draft.restarts)


def with_remaining_durability(draft: Requirements, trial: DraftChecker) -> Requirements:
    """Mark the entries as durable that name clients, or that need the ``takeover`` of the finished draft."""
    candidates = {
        entry: entry._replace(is_durable=True)
        for entry in draft.entries
        if not (entry.is_durable or entry.message)
        and (entry.writers or entry.readers or (draft.takeover and len(entry.brokers) > 1))
    }
    held = {*trial.holding(draft._replace(entries=[*candidates.values()]))}
    entries = [candidates[entry] if candidates.get(entry) in held else entry for entry in draft.entries]
    return draft._replace(entries=entries)


def _marked(
    draft: Requirements, candidates: Sequence[DraftedTopic], trial: DraftChecker, *, restarts: int
) -> Requirements:
    """Mark each of the `candidates` in `draft` as durable if it still holds then, with this many `restarts`."""
    durable = [entry._replace(is_durable=True) for entry in candidates]
    held = {
        entry._replace(is_durable=False): entry for entry in trial.holding(Requirements(durable, restarts=restarts))
    }
    return draft._replace(entries=[held.get(entry, entry) for entry in draft.entries])


def _survives_failure(cluster: Cluster, store: Store) -> bool:
    return (survived_failures(cluster, store) or 0) > 0


def _survives_restart_alone(cluster: Cluster, store: Store) -> bool:
    return len(cluster.members) == 1 and after_restart(cluster, store).state == "kept"


def _keeps_anything(cluster: Cluster) -> bool:
    stores = (*cluster.stores, *filter(None, (cluster.subscriber_store, cluster.default_topic)))
    return any(after_restart(cluster, store).state == "kept" for store in stores if not store.holds_nothing)


def _store_entries(
    topologies: Sequence[Topology],
    is_wanted: Callable[[Cluster, Store], bool],
    others: Sequence[DraftedTopic],
    trial: DraftChecker,
) -> list[DraftedTopic]:
    """Return an entry for each filter that leads into a wanted store, unless one of the `others` has its key."""
    by_key: dict[str, list[tuple[str, str]]] = defaultdict(list)
    for queue, keys in store_keys(topologies, is_wanted, trial).items():
        for key in [key for key in keys if not key.startswith(DEFAULT_EXCHANGE)] or keys:
            by_key[key].append(queue)
    taken = {entry.key for entry in others}
    entries = []
    for key, queues in sorted(by_key.items()):
        broker = queues[0][0]
        entries.append(
            DraftedTopic(key, (broker,), queues=tuple(sorted({queue for queue in queues if queue[0] == broker})))
        )
    return [entry for entry in entries if entry.key not in taken and entry.is_writable]


def store_keys(
    topologies: Sequence[Topology], is_wanted: Callable[[Cluster, Store], bool], trial: DraftChecker
) -> dict[tuple[str, str], list[str]]:
    """Return the filters that lead into each wanted store, by its broker and name.

    Loading a requirement resolves the bindings of its queue, so this loads a dummy requirement for each store.
    """
    queues = [*dict.fromkeys(queue for topology in topologies for queue in _queues(topology, is_wanted))]
    probes = [DraftedTopic(f"probe-{number}", (queue[0],), queues=(queue,)) for number, queue in enumerate(queues)]
    probes = [probe for probe in probes if probe.is_writable]
    if not probes:
        return {}
    keys = {}
    for loaded in trial.load(Requirements(probes)):
        topology = loaded.topology
        assert topology is not None
        for queue in (queue for topic in topology.topics for queue in topic.queues):
            keys[topology.brokers[queue.broker].id, queue.name] = _keys(topology, queue)
    return keys


def _keys(topology: Topology, queue: QueueSubscriber) -> list[str]:
    """Return the filters that lead from a queue's broker into the queue. A stream has a link for them."""
    filters = [(text, denies, queue.inlet.syntax) for text, denies in queue.inlet.filters]
    if queue.node != queue.broker:
        links = (link for link in topology.links if (link.tail, link.head) == (queue.broker, queue.node))
        filters = [(entry.filter, entry.deny, entry.syntax) for link in links for entry in link.filters or ()]
    return [text for text, denies, syntax in filters if not denies and syntax in (None, topology.syntax)]


def _queues(topology: Topology, is_wanted: Callable[[Cluster, Store], bool]) -> Iterator[tuple[str, str]]:
    """Yield the broker and the name under which a requirement would name each wanted store."""
    brokers = topology.brokers
    owners = {broker.id: broker.id if broker.part_of is None else brokers[broker.part_of].id for broker in brokers}
    for cluster in topology.clusters:
        for store in cluster.stores:
            node = store.node or cluster.nodes[0]
            if node in owners and not store.holds_nothing and is_wanted(cluster, store):
                yield owners[node], store.name
