"""Lets a few edges of a fleet stand in for all in a specification (see `momlint.model.bridged.leaves`).

An *edge* is a broker that forwards nothing for others, such as a shop. *Twins* are edges with the same links and
clients.

A formula sees only the *label* of a broker, which says whether each of its conditions on `src` and `loc` names that
broker. Twins with one label therefore give it the same value as sources. As receivers, edges end every path that
reaches them, so it does not matter how many edges with one label get a copy.

`StandIns` applies this to normal operation and the colours, and `twins_in_failures` to ``tolerate``.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterator, Sequence

from momlint.model.bridged.filters import Tokens
from momlint.model.bridged.leaves import Leaves, arc_traits
from momlint.model.bridged.link_filters import ArcFilter
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.scenarios import colours_of, elements
from momlint.model.formulas.syntax import BrokerUp, Formula, VariableIn, atoms
from momlint.prove.bridged.graph.forwarding import FilterIndex


class StandIns(FilterIndex):
    """The filters that a formula needs in one scenario, for the messages of the broker `source`.

    Of the filters that lead alike from one broker to edges with one label, it keeps those of two edges, because one of
    them may be the source. It also keeps all filters that lead to the source.

    Set `source` before each search.
    """

    def __init__(self, net: BridgedNetwork, formula: Formula) -> None:
        super().__init__(net)
        self.source = -1
        self._leaves = Leaves(net)
        conditions = (atom for atom in atoms(formula) if isinstance(atom, VariableIn))
        self._named = [atom.values for atom in conditions if atom.variable in ("src", "loc")]
        self._roles: set[Hashable] = set()
        #: The arcs that have lost a filter, by their head and then their tail.
        self._thinned: dict[int, dict[int, list[int]]] = {}
        # The subscriptions of an edge create demand on other links.
        if not net.asks:
            self._thin_out()

    @property
    def is_thinned(self) -> bool:
        """Return whether any filter has been left out."""
        return bool(self._thinned)

    def _label(self, broker: int) -> tuple[bool, ...]:
        return tuple([broker in brokers for brokers in self._named])

    def is_new(self, source: int, topics: Hashable) -> bool:
        """Return False if this method has been asked about a twin of a source with the same label and topics."""
        key = self._leaves.role_with_clients(source, is_anonymous=True), self._label(source), topics
        if key in self._roles:
            return False
        self._roles.add(key)
        return True

    def _thin_out(self) -> None:
        net, leaves = self._net, self._leaves
        receivers = {edge for edge in leaves.edges if leaves.has_own_names(edge)}
        receivers -= {arc.head for arc in net.arcs if arc.choice is not None}
        holders: dict[Hashable, set[int]] = defaultdict(set)
        self._outs = {}
        for broker, numbers in enumerate(net.outs):
            self._outs[broker] = []
            for number in numbers:
                arc = net.arcs[number]
                kept = self._needed_filters(number, holders) if arc.head in receivers else range(len(arc.entries))
                if len(kept) < len(arc.entries):
                    self._thinned.setdefault(arc.head, {}).setdefault(broker, []).append(number)
                    self._filters[number] = [*kept]
                if any(not arc.entries[index].deny for index in kept):
                    self._outs[broker].append(number)

    def _needed_filters(self, number: int, holders: dict[Hashable, set[int]]) -> list[int]:
        """Return the exclusions of an arc to an edge, and the filters that no two earlier edges have.

        `holders` has the edges that keep a filter, by all that decides what it forwards: the sender, the traits of the
        arc, the label of the edge, the exclusions before the filter, and its pattern.
        """
        arc, needed = self._net.arcs[number], []
        situation: tuple[Hashable, ...] = arc.tail, arc_traits(self._net, arc), self._label(arc.head)
        for index, entry in enumerate(arc.entries):
            if entry.deny:
                situation += (entry.pattern,)
                needed.append(index)
                continue
            edges = holders[situation, entry.pattern]
            if len(edges) < 2:
                edges.add(arc.head)
            if arc.head in edges:
                needed.append(index)
        return needed

    def entries(self) -> Iterator[ArcFilter]:
        """Yield all filters of the topology, so that a search keeps its limits."""
        return (entry for arc in self._net.arcs for entry in arc.entries)

    def arcs(self, broker: int, prefix: Tokens) -> Sequence[int]:
        """Return, in order, the outgoing arcs of a broker that may forward a topic with this prefix."""
        arcs = super().arcs(broker, prefix)
        to_source = self._thinned.get(self.source, {}).get(broker)
        return arcs if to_source is None else sorted({*arcs, *to_source})

    def filters(self, arc: int, prefix: Tokens) -> Sequence[int]:
        """Return, in order, the filters of an arc that may match a topic with this prefix."""
        if self._net.arcs[arc].head == self.source:
            return range(len(self._net.arcs[arc].entries))
        return super().filters(arc, prefix)


def twins_in_failures(net: BridgedNetwork, leaves: Leaves, formula: Formula) -> list[list[int]]:
    """Group the edges that neither a formula nor any failure tells apart.

    Exchanging two twins with one label maps each tolerated failure and each path to an equivalent one. The first twin
    therefore stands for all as a source. As receivers, a few stand for all: one may be the source, each failed element
    may stop another, and one more then still gets its copy.
    """
    sets_with = _named_sets(net, formula)
    groups: dict[Hashable, list[int]] = defaultdict(list)
    for edge in sorted(leaves.passive):
        if _fails_alone(net, leaves, edge):
            links = [tuple(sets_with[arc.wire]) for arc in leaves.arcs_of(edge)]
            groups[leaves.role_with_clients(edge, is_anonymous=True), tuple(sets_with[edge]), *links].append(edge)
    return [*groups.values()]


def _fails_alone(net: BridgedNetwork, leaves: Leaves, edge: int) -> bool:
    """Return whether an edge is one plain process with its own connections, whose failure moves nothing."""
    if net.has_hosted or edge in net.membership.runners or edge in net.topology.takeover:
        return False
    for arc in leaves.arcs_of(edge):
        if arc.needs or arc.own_wire or arc.link in net.variants or leaves.passive.issuperset((arc.tail, arc.head)):
            return False
    return leaves.has_own_names(edge)


def _named_sets(net: BridgedNetwork, formula: Formula) -> dict[int | str, list[int]]:
    """Number the sets that a formula or a failure names. Return those that hold each broker and each connection."""
    tolerate = net.topology.tolerate
    assert tolerate is not None
    sets: list[set[int | str]] = [{*tolerate.unprotected}]
    sets += ({*case.brokers.among} for case in tolerate.cases if case.brokers.among is not None)
    sets += ({*colour.units} for colour in colours_of(net))
    if tolerate.groups:
        sets += ({*unit.brokers, *unit.connections} for unit in elements(net) if unit.kind == "group")
    for atom in atoms(formula):
        if isinstance(atom, BrokerUp):
            sets.append({atom.broker})
        elif isinstance(atom, VariableIn):
            sets.append({*atom.values})
    sets_with = defaultdict(list)
    for number, members in enumerate(sets):
        for member in members:
            sets_with[member].append(number)
    return sets_with
