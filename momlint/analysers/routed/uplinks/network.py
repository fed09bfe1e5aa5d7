"""Follow a message over chosen uplinks.

An *edge* is a broker without transit, and the other brokers form the *core*. Suppose that the edge ``mill`` has uplinks
to the hubs ``east`` and ``west``. A message from ``office`` then has two paths: the shortest one to ``east`` followed
by that uplink, and the same for ``west``. The part in the core is a *crossing*, which all edges of a hub share.

A link between two edges is no uplink. It is always open, and carries their messages while it works.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import chain, product
from typing import NamedTuple

from momlint.analysers.routed.budgets.longest import Choices, Towards
from momlint.analysers.routed.budgets.model import NOTHING_FAILED, Arc, BudgetModel, Failed, Measure
from momlint.base.phrasing import joined, phrase
from momlint.model.topology.takeover import Role


class Attachment(NamedTuple):
    """One way in which a broker joins the core. A broker of the core is its own `hub`, and has no `arcs`."""

    broker: int
    hub: int
    arcs: tuple[Arc, ...] = ()
    #: Whether the broker has other uplinks.
    is_choice: bool = False

    def works(self, failed: Failed) -> bool:
        """Return whether the broker, the uplink and the hub are up."""
        return self.broker not in failed.brokers and not any(map(failed.stops, self.arcs))


class UplinkPath(NamedTuple):
    """The path of a message between two attachments. `crossing` is None if no path joins their hubs."""

    first: Attachment
    last: Attachment
    crossing: tuple[Arc, ...] | None

    @property
    def arrives(self) -> bool:
        """Return whether the message is delivered."""
        return self.crossing is not None

    @property
    def arcs(self) -> tuple[Arc, ...]:
        """Return the arcs that the message takes."""
        return self.first.arcs if self.crossing is None else (*self.first.arcs, *self.crossing, *self.last.arcs)

    @property
    def brokers(self) -> tuple[int, ...]:
        """Return the brokers that the message visits."""
        return (self.first.broker, *(arc.head for arc in self.arcs))

    @property
    def choices(self) -> list[Attachment]:
        """Return the ends that could use another uplink."""
        return [end for end in (self.first, self.last) if end.is_choice]


class UplinkNetwork:
    """The attachments of a topology's brokers, and the shortest paths between their hubs."""

    def __init__(self, model: BudgetModel) -> None:
        self.model = model
        self.is_core = [broker.transit for broker in model.topology.brokers]
        self.core_arcs = [arc for arc in model.arcs if self.is_core[arc.tail] and self.is_core[arc.head]]
        self._core_links = frozenset(arc.link for arc in self.core_arcs)
        #: The arcs between two edges, by their tail and head.
        self.direct: dict[tuple[int, int], list[Arc]] = {}
        for arc in model.arcs:
            if not self.is_core[arc.tail] and not self.is_core[arc.head]:
                self.direct.setdefault((arc.tail, arc.head), []).append(arc)
        self._attachments: dict[tuple[int, Role], list[Attachment]] = {}
        self._towards: dict[int, Towards] = {}
        self._crossings: dict[tuple[int, int, Failed], Choices] = {}

    def attachments(self, broker: int, role: Role) -> list[Attachment]:
        """Return the ways in which a broker sends its publishers' messages, or receives those of its subscribers."""
        if self.is_core[broker]:
            return [Attachment(broker, broker)]
        if (broker, role) not in self._attachments:
            if role == "publishers":
                links = [(arc.head, arc) for arc in chain.from_iterable(self.model.hops[broker].values())]
            else:
                links = [(arc.tail, arc) for arc in self.model.arcs_into[broker]]
            uplinks = [(hub, arc) for hub, arc in links if self.is_core[hub]]
            self._attachments[broker, role] = [
                Attachment(broker, hub, (arc,), is_choice=len(uplinks) > 1) for hub, arc in uplinks
            ]
        return self._attachments[broker, role]

    def has_choice(self, source: int, dest: int) -> bool:
        """Return whether several pairs of attachments could carry a message."""
        pairs = len(self.attachments(source, "publishers")) * len(self.attachments(dest, "subscribers"))
        return source != dest and pairs > 1

    def obstacle(self, source: int, dest: int) -> str | None:
        """Return the reason why the uplinks of a route with a choice cannot be followed, or None."""
        if self.model.leaves_shortest_paths(dest):
            return phrase("uplinks-and-tables")
        for arc in self.direct.get((source, dest), ()):
            ends = product(self.attachments(source, "publishers"), self.attachments(dest, "subscribers"))
            if any(first.arcs[0].cost + last.arcs[0].cost <= arc.cost for first, last in ends):
                return phrase("uplinks-and-dear-link")
        return None

    def in_core(self, failed: Failed) -> Failed:
        """Return the part of a failure that can change a crossing."""
        brokers = frozenset(broker for broker in failed.brokers if self.is_core[broker])
        return Failed(failed.links & self._core_links, brokers)

    def crossings(self, source: int, dest: int, failed: Failed) -> Choices:
        """Return the shortest paths between two working hubs."""
        if any(failed):
            normal = self.crossings(source, dest, NOTHING_FAILED)
            if failed.links.isdisjoint(normal.links) and failed.brokers.isdisjoint(normal.brokers):
                return normal
            failed = self.in_core(failed)
        if (source, dest, failed) not in self._crossings:
            if dest not in self._towards:
                self._towards[dest] = Towards(self.model, dest)
            self._crossings[source, dest, failed] = self._towards[dest].shortest_choices(source, failed)
        return self._crossings[source, dest, failed]

    def working(self, broker: int, role: Role, failed: Failed) -> list[Attachment]:
        """Return the `attachments` that a failure spares."""
        return [attachment for attachment in self.attachments(broker, role) if attachment.works(failed)]

    def paths(self, source: int, dest: int, failed: Failed) -> list[UplinkPath]:
        """Return the path over each pair of working attachments. There is none while a direct link works."""
        if not all(map(failed.stops, self.direct.get((source, dest), ()))):
            return []
        paths = []
        for first, last in product(
            self.working(source, "publishers", failed), self.working(dest, "subscribers", failed)
        ):
            paths.append(UplinkPath(first, last, first_path(self.crossings(first.hub, last.hub, failed))))
        return paths

    def length(self, path: UplinkPath, measure: Measure) -> int:
        """Return the hops of a path, or its latency in the model's unit."""
        return self.model.start(measure, path.first.broker) + length_of(path.arcs, measure)

    def describe(self, path: UplinkPath) -> str:
        """Describe the choices of a path, as in "`mill` uses its uplink `mill--east`"."""
        topology = self.model.topology
        clauses = []
        for end in path.choices:
            link = topology.links[end.arcs[0].link]
            clauses.append(phrase("uses-uplink", broker=topology.brokers[end.broker].id, link=link.id))
        return joined(clauses)


def length_of(arcs: Iterable[Arc], measure: Measure) -> int:
    """Return what some arcs add to a path."""
    return sum(arc.length(measure) for arc in arcs)


def first_path(choices: Choices) -> tuple[Arc, ...] | None:
    """Return the shortest path on which each tie goes to the first broker, as in the overlay. None means no path."""
    if choices.path is not None:
        return choices.path
    arcs, broker = [], choices.source
    while broker != choices.dest:
        if not choices.steps[broker]:
            return None
        arcs.append(min(choices.steps[broker]))
        broker = arcs[-1].head
    return tuple(arcs)
