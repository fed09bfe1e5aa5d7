"""Drafts the failures and restarts that a deployment survives today, for ``momlint init --requirements``.

The draft gets an entry for each store that survives, and the strongest ``tolerate`` that all entries meet. Each
candidate is written as a topology file and checked, so the result passes ``momlint check``.

- `with_failover` adds scenarios, so that a later check notices a lost standby address or link.
- `with_domains` tries the loss of a machine, the loss of a zone and a drain.
- `with_outage_remarks` explains why some entries are not marked as durable.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple, TypeVar

from momlint.base.globs import matching_names
from momlint.base.phrasing import counted, fields_of, listed
from momlint.cli.drafting.drafts import DraftChecker, Requirements
from momlint.cli.drafting.entries import DraftedTopic, labelled
from momlint.findings import Finding
from momlint.findings.verdict import Property
from momlint.model.facts.stores import Cluster, Store
from momlint.model.facts.syntaxes import DEFAULT_EXCHANGE
from momlint.model.topology import Topology
from momlint.model.topology.resolved import QueueSubscriber
from momlint.prove.stores.outages import after_restart, survived_failures

#: Larger numbers of failures take long to check, and few teams require them.
_MAX_FAILURES = 2

T = TypeVar("T")

#: A draft tries ``tolerate`` for at most this many brokers, because it searches every failure.
_MAX_TOLERATED = 12
_MAX_NAMED = 5

#: Most regions have this many zones. No file shows that, so a draft only suggests it.
_USUAL_ZONES: Final = 3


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


def with_failover(draft: Requirements, topologies: Sequence[Topology], trial: DraftChecker) -> Requirements:
    """Add the failures that all the entries survive today.

    Suppose that a bridge lists the addresses ``hub1, hub2``. The draft gets a scenario ``hub1-down``, and a
    ``takeover`` that moves the clients of ``hub1`` to ``hub2``. If someone removes the second address, the check of
    that scenario fails. The ``takeover`` is necessary: without it, a scenario exempts every route that it disconnects.

    If some connections of the failed broker have no standby, the scenario also lists them as failed. They are down
    anyway, and listing them exempts their routes. A small topology with redundant links also gets ``tolerate``.
    """
    bridged = [topology for topology in topologies if topology.protocol == "relay"]
    if not draft.entries:
        return draft
    outages = _outages(bridged, draft.entries)
    may_tolerate = [key for key in ("brokers", "links") if not getattr(draft, key) and _has_redundancy(bridged, key)]
    if not outages and not may_tolerate:
        return draft
    # Only the entries that are proved without a failure must survive one. Incomplete input may prevent the others.
    proved = {*trial.holding(draft)}
    before = draft

    def holds(candidate: Requirements) -> bool:
        return proved <= {*trial.holding(candidate)} and not trial.adds_findings(before, candidate)

    # Add the outages that the entries survive. Retry the others with their stranded connections listed as failed.
    draft, failing_outages = _extended(draft, outages, _with_outage, holds)
    narrowed = [
        outage._replace(failed=(*outage.failed, *outage.stranded)) for outage in failing_outages if outage.stranded
    ]
    draft, impossible = _extended(draft, narrowed, _with_outage, holds)
    for outage in (*impossible, *(outage for outage in failing_outages if not outage.stranded)):
        brokers = listed([*outage.takeover], _MAX_NAMED)
        draft = draft.leaving(f"The standby addresses that replace {brokers}. The check of that failure fails today.")
    for key in may_tolerate:
        candidate = draft._replace(links=1) if key == "links" else draft._replace(brokers=1)
        if proved and holds(candidate):
            draft = candidate
    return draft


def with_domains(draft: Requirements, topologies: Sequence[Topology], trial: DraftChecker) -> Requirements:
    """Add those of ``machines``, ``zones`` and ``drains`` under which every proved entry stays proved."""
    clusters = (cluster for topology in topologies for cluster in topology.clusters)
    if not any(cluster.placement is not None and len(cluster.members) > 1 for cluster in clusters):
        return draft
    # Each key is checked on its own, so the trials need no other failures.
    plain = Requirements(draft.entries, colours=draft.colours, takeover=draft.takeover)
    proved = {*trial.holding(plain)}
    if not proved:
        return draft

    def holds(key: str, fewest_zones: int = 0) -> bool:
        candidate = plain._replace(domains=(key,), fewest_zones=fewest_zones)
        return proved <= {*trial.holding(candidate)} and not trial.adds_findings(plain, candidate)

    draft = draft._replace(domains=tuple(filter(holds, ("machines", "zones", "drains"))))
    if "zones" in draft.domains or not holds("zones", _USUAL_ZONES):
        return draft
    return draft.leaving(
        f"The loss of a zone. If the nodes lie in at least {_USUAL_ZONES} zones, add `zones: 1` to `tolerate` and "
        f"`domains: {{zones: {_USUAL_ZONES}}}` to `failures`."
    )


def with_outage_remarks(draft: Requirements, trial: DraftChecker) -> Requirements:
    """Add a remark about the entries that cross a link and are not durable, with the causes that `check` would give."""
    exposed = [entry for entry in labelled(draft.entries) if not entry.is_durable and _may_cross_link(entry)]
    if not exposed:
        return draft
    durable = [entry._replace(is_durable=True) for entry in exposed]
    report = trial.report(Requirements(durable, restarts=draft.restarts, takeover=draft.takeover))
    by_cause: dict[object, list[Finding]] = defaultdict(list)
    for finding in report.findings:
        if Property.DURABILITY in finding.meaning.refutes:
            by_cause[finding.code, fields_of(finding.phrase).get("why")].append(finding)
    if not by_cause:
        exposed = [entry for entry in exposed if len(entry.brokers) > 1]
    if not exposed:
        return draft
    keys = listed([entry.key for entry in exposed], _MAX_NAMED)
    sentences = [f"The messages of {keys} during an outage."]
    for first, *others in [*by_cause.values()][:_MAX_NAMED]:
        if first.message.isprintable() and DraftedTopic(first.message, ()).is_writable:
            more = f" (and {counted(len(others), 'similar case')})" if others else ""
            sentences.append(f"{first.message[0].upper()}{first.message[1:]}{more}.")
    if not by_cause:
        sentences.append("momlint cannot prove that they are kept.")
    return draft.leaving(" ".join(sentences))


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


class _Outage(NamedTuple):
    """A failure of some brokers, with their failover targets. `stranded` holds the connections that do not move."""

    name: str
    failed: tuple[str, ...]
    takeover: dict[str, tuple[str, ...]]
    stranded: tuple[str, ...]


class _Addresses(NamedTuple):
    """The brokers that one end of a connection tries in order, and the broker at its other end."""

    connection: str
    brokers: tuple[str, ...]
    other: str


def _extended(
    draft: Requirements,
    items: Sequence[T],
    add: Callable[[Requirements, T], Requirements],
    holds: Callable[[Requirements], bool],
) -> tuple[Requirements, list[T]]:
    """Add the items with which the requirements still hold, and return the others.

    It tries all items at once, and splits them in half after a failure.
    """
    candidate = draft
    for item in items:
        candidate = add(candidate, item)
    if not items or holds(candidate):
        return candidate, []
    if len(items) == 1:
        return draft, [*items]
    draft, first = _extended(draft, items[: len(items) // 2], add, holds)
    draft, second = _extended(draft, items[len(items) // 2 :], add, holds)
    return draft, first + second


def _with_outage(draft: Requirements, outage: _Outage) -> Requirements:
    takeover = dict(draft.takeover) | {broker: targets for broker, targets in outage.takeover.items() if targets}
    return draft._replace(colours=(*draft.colours, (outage.name, outage.failed)), takeover=tuple(takeover.items()))


def _outages(topologies: Sequence[Topology], entries: Sequence[DraftedTopic]) -> list[_Outage]:
    """Return the failures that make a link and the clients of its first broker move to each of its other addresses."""
    lists = [*dict.fromkeys(addresses for topology in topologies for addresses in _address_lists(topology))]
    standbys = [addresses.brokers for addresses in lists if len(addresses.brokers) > 1]
    # The failover targets of each broker, in order. The most common address list decides the order.
    successors: dict[str, dict[str, None]] = defaultdict(dict)
    for brokers, _ in Counter(standbys).most_common():
        for broker in brokers:
            successors[broker].update(dict.fromkeys(other for other in brokers if other != broker))
    patterns = {name for entry in entries for name in (*entry.publishers, *entry.subscribers)}
    failures = set[tuple[str, ...]]()
    for first, *others in {*standbys}:
        order = [*successors[first]]
        # To test one standby, fail every broker that the link or the clients would try before it.
        for position, standby in enumerate(others):
            failures.add(tuple(sorted({first, *others[:position], *order[: order.index(standby)]})))
        # If the standby brokers get the messages anyway, only their failure shows that the first address is lost.
        if any(matching_names(pattern, others) for pattern in patterns):
            failures.add(tuple(sorted(others)))
    short_names = _short_names({broker for failed in failures for broker in failed})
    outages = []
    for failed in sorted(failures, key=lambda failed: (len(failed), failed)):
        takeover = {broker: tuple(successors[broker]) for broker in failed}
        name = "-and-".join(short_names[broker] for broker in failed) + "-down"
        outages.append(_Outage(name, failed, takeover, tuple(sorted({*_stranded(lists, takeover)}))))
    return outages


def _address_lists(topology: Topology) -> Iterator[_Addresses]:
    """Yield both ends of each link between two broker processes."""
    hosts = [broker.host or broker.id for broker in topology.brokers]
    for link in topology.links:
        alternatives = dict(link.alternatives)
        for end, other in ((link.tail, link.head), (link.head, link.tail)):
            brokers = dict.fromkeys(
                hosts[broker] for broker in (end, *alternatives.get(end, ())) if hosts[broker] != hosts[other]
            )
            if brokers:
                yield _Addresses(link.connection or link.id, tuple(brokers), hosts[other])


def _stranded(lists: Sequence[_Addresses], takeover: Mapping[str, Sequence[str]]) -> Iterator[str]:
    """Yield the connections that do not fail over to the same broker as the clients of their failed broker."""

    def first_alive(candidates: Sequence[str]) -> str | None:
        return next((broker for broker in candidates if broker not in takeover), None)

    for connection, brokers, _ in lists:
        if brokers[0] in takeover and first_alive(brokers) != first_alive(takeover[brokers[0]]):
            yield connection


def _short_names(brokers: set[str]) -> dict[str, str]:
    """Return the first label of each host name, if those differ."""
    labels = {broker: broker.partition(".")[0] for broker in brokers}
    if len({*labels.values()}) < len(labels) or not all(label[:1].isalpha() for label in labels.values()):
        return {broker: broker for broker in brokers}
    return labels


def _has_redundancy(topologies: Sequence[Topology], key: str) -> bool:
    """Return whether small topologies may survive any one failure of their ``links`` or ``brokers``."""
    if any(len(cluster.members) > 1 for topology in topologies for cluster in topology.clusters):
        return False  # `with_survivors` decides this by their stores.
    neighbours: dict[str, set[str]] = defaultdict(set)
    for topology in topologies:
        for _, brokers, other in _address_lists(topology):
            # A failed connection does not move to a standby address.
            neighbours[other].update(brokers if key == "brokers" else brokers[:1])
    return 2 < len(neighbours) <= _MAX_TOLERATED and all(len(others) > 1 for others in neighbours.values())


def _may_cross_link(entry: DraftedTopic) -> bool:
    """Return whether an entry names several brokers or a client. One pattern may stand for several brokers."""
    has_pattern = entry.min_matches > 1 and not entry.for_each
    return len(entry.brokers) > 1 or has_pattern or bool(entry.writers or entry.readers)
