"""Draft the ``failures`` section of ``momlint init``, so that a later check notices a lost standby address or link.

Suppose that a bridge lists the addresses ``hub1, hub2``. The draft gets a scenario ``hub1-down``, and a ``takeover``
that moves the clients of ``hub1`` to ``hub2``. If someone removes the second address, the check of that scenario fails.
The ``takeover`` is necessary: without it, a scenario exempts every route that it disconnects.

If some connections of the failed broker have no standby, the scenario also lists them as failed. They are down anyway,
and listing them exempts their routes. A small topology with redundant links also gets ``tolerate``.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import NamedTuple, TypeVar

from momlint.base.globs import matching_names
from momlint.base.phrasing import listed
from momlint.cli.drafting.drafts import DraftChecker, Requirements
from momlint.cli.drafting.entries import DraftedTopic
from momlint.model.topology import Topology

T = TypeVar("T")

#: A draft tries ``tolerate`` for at most this many brokers, because it searches every failure.
_MAX_TOLERATED = 12
_MAX_NAMED = 5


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


def with_failover(draft: Requirements, topologies: Sequence[Topology], trial: DraftChecker) -> Requirements:
    """Add the failures that all the entries survive today."""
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
        return False  # `momlint.cli.drafting.survivors` decides this by their stores.
    neighbours: dict[str, set[str]] = defaultdict(set)
    for topology in topologies:
        for _, brokers, other in _address_lists(topology):
            # A failed connection does not move to a standby address.
            neighbours[other].update(brokers if key == "brokers" else brokers[:1])
    return 2 < len(neighbours) <= _MAX_TOLERATED and all(len(others) > 1 for others in neighbours.values())
