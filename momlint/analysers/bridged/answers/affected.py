"""Finds the publishers and topics whose deliveries can differ between two versions of a bridged topology.

A message behaves the same in both versions unless it can reach a changed filter, broker or subscription. Two publishers
are *twins* if they have the same neighbours and the same settings for the affected topics. Exchanging their names then
changes nothing, so one comparison serves both.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence

from momlint.analysers.bridged.answers.network import NamedArc, NamedNetwork, Port, behaviour, closure
from momlint.analysers.bridged.matching.patterns import Tokens
from momlint.analysers.bridged.model.form import ArcFilter
from momlint.analysers.bridged.model.prefixes import overlap, prefix_of
from momlint.analysers.bridged.model.traits import need_traits

#: The steps of a prefix search, per filter and broker, before it stops distinguishing topics.
_STEPS = 10


def affected_topics(old: NamedNetwork, new: NamedNetwork) -> dict[str, dict[Tokens, str]]:
    """Map each publisher to the disjoint topic prefixes that may behave differently, each with its first twin.

    The search goes backwards from each change to the publishers whose messages can reach it.
    """
    budget = _STEPS * (len(old.filters) + len(new.filters) + len(new.names))
    changed = dict.fromkeys([*_changed_brokers(old, new), *_changed_links(old, new)])
    prefixes = closure(changed, (old.predecessors, new.predecessors), budget)
    affected = {broker: dict.fromkeys(broker_prefixes, broker) for broker, broker_prefixes in prefixes.items()}
    publishers: dict[Tokens, list[str]] = defaultdict(list)
    for broker, broker_prefixes in prefixes.items():
        for prefix in broker_prefixes:
            publishers[prefix].append(broker)
    for prefix, brokers in publishers.items():
        if len(brokers) > 2:
            reached = closure(((publisher, prefix) for publisher in brokers), (old.successors, new.successors), budget)
            before, after = _Roles(old, reached), _Roles(new, reached)
            first_twins: dict[Hashable, str] = {}
            for broker in brokers:
                affected[broker][prefix] = first_twins.setdefault((before.of(broker), after.of(broker)), broker)
    return affected


def _changed_brokers(old: NamedNetwork, new: NamedNetwork) -> Iterator[Port]:
    for broker in dict.fromkeys([*old.names, *new.names]):
        if (old.settings(broker), old.identity(broker)) != (new.settings(broker), new.identity(broker)):
            yield broker, ()
        for versions in zip(old.clients(broker), new.clients(broker), strict=True):
            before, after = ([(need.pattern, need_traits(need)) for need in needs] for needs in versions)
            if before != after:
                counts = Counter(before)
                counts.subtract(after)
                yield from ((broker, prefix_of(pattern)) for (pattern, _), count in counts.items() if count)


def _changed_links(old: NamedNetwork, new: NamedNetwork) -> Iterator[Port]:
    # The order of parallel arcs matters, because a broker may use only the first.
    parallel: dict[tuple[str, str], tuple[list[NamedArc], list[NamedArc]]] = defaultdict(lambda: ([], []))
    for side, network in enumerate((old, new)):
        for arc in network.arcs:
            parallel[arc.tail, arc.head][side].append(arc)
    for (tail, _), (before, after) in parallel.items():
        yield from ((tail, prefix_of(entry.pattern)) for entry in _changed_filters(before, after))


def _changed_filters(old: Sequence[NamedArc], new: Sequence[NamedArc]) -> list[ArcFilter]:
    """Return the filters that are in only one version, or all filters if the shared ones changed their order."""
    before, after = (
        {(arc.link, arc.connection, arc.settings, behaviour(entry)): entry for arc in arcs for entry in arc.entries}
        for arcs in (old, new)
    )
    in_order = [key for key in before if key in after] == [key for key in after if key in before]
    return [entry for key, entry in (before | after).items() if not (in_order and key in before and key in after)]


class _Roles:
    """Describes how each broker treats the `reached` topics, without the names that only it uses."""

    def __init__(self, network: NamedNetwork, reached: Mapping[str, Sequence[Tokens]]) -> None:
        self._network = network
        self._reached = reached
        self._identities = Counter(map(network.identity, reached))
        used = {
            number
            for broker, broker_prefixes in reached.items()
            for prefix in broker_prefixes
            for number in network.leaving(broker, prefix)
        }
        filters: dict[int, list[Hashable]] = defaultdict(list)
        for number, entry in map(network.filters.__getitem__, sorted(used)):
            filters[number].append(behaviour(entry))
        self._arcs: dict[str, list[tuple[NamedArc, Hashable]]] = defaultdict(list)
        #: The brokers that are an end of every arc of a connection.
        self._owners: dict[Hashable, set[str]] = {}
        for number, own_filters in filters.items():
            arc = network.arcs[number]
            ends = {arc.tail, arc.head}
            self._owners[arc.connection] = self._owners.get(arc.connection, ends) & ends
            for end in ends:
                self._arcs[end].append((arc, tuple(own_filters)))

    def of(self, broker: str) -> Hashable:
        """Return a value that is equal for twins."""
        identity = self._network.identity(broker)
        is_unique = identity is not None and self._identities[identity] == 1
        clients = (
            tuple(need_traits(need) for need in needs if self._may_see(broker, prefix_of(need.pattern)))
            for needs in self._network.clients(broker)
        )
        return self._network.settings(broker), is_unique or identity, *clients, *self._links(broker)

    def _may_see(self, broker: str, prefix: Tokens) -> bool:
        return any(overlap(prefix, reached_prefix) for reached_prefix in self._reached[broker])

    def _links(self, broker: str) -> Iterator[Hashable]:
        """Describe each arc of a broker, with numbers in place of the names of its own links and connections."""
        links: dict[Hashable, int] = {}
        connections: dict[Hashable, int] = {}
        for arc, filters in self._arcs[broker]:
            connection = arc.connection
            if broker in self._owners[connection]:
                connection = connections.setdefault(connection, len(connections))
            ends = (None, arc.head) if arc.tail == broker else (arc.tail, None)
            yield ends, links.setdefault(arc.link, len(links)), connection, arc.settings, filters
