"""Defines what a topology file states about brokers whose configuration momlint also reads.

A link is *written* if the topology file has it, and *deployed* if the configuration has it. The two kinds are paired by
their ends. A cluster counts as one end, and an internal step counts as its broker. Such an end is a *unit*.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from momlint.findings import Place
from momlint.model.facts.syntaxes import SYNTAXES, Syntax
from momlint.model.topology.resolved import Guard, Link, LinkFilter

if TYPE_CHECKING:
    from momlint.model.facts.backlogs import Durability, LinkDurability
    from momlint.model.facts.stores import Cluster
    from momlint.model.topology.model import BrokerEntry

#: The units that a message leaves and enters. The index of one of its brokers identifies a unit.
Ends: TypeAlias = tuple[int, int]


class WrittenBroker(NamedTuple):
    """An entry of ``brokers``. Its `name` may be that of a cluster."""

    name: str
    place: Place
    entry: BrokerEntry | None


@dataclass(slots=True)
class Design:
    """The written brokers and links of one topology. Each link here has one direction."""

    #: Whether the file has ``design: true``.
    is_whole: bool
    #: Whether no written broker or link was dropped because of a mistake.
    is_valid: bool = True
    brokers: dict[int, WrittenBroker] = field(default_factory=dict)
    #: The brokers whose configuration was read.
    read: frozenset[int] = frozenset()
    #: The unit of each broker.
    units: Sequence[int] = ()
    deployed: dict[Ends, list[Link]] = field(default_factory=dict)
    #: The written links to compare with the deployed ones. The topology omits them.
    designed: dict[Ends, list[Link]] = field(default_factory=dict)
    #: The written links that add a path: those that no file can show, and those that a file should have.
    assumed: list[Link] = field(default_factory=list)
    unconfirmed: list[Link] = field(default_factory=list)
    #: The written links that state a ``cost``.
    with_cost: set[Place] = field(default_factory=set)
    #: The broker that dials each written link with ``kind: leaf``.
    leaf_nodes: dict[Place, int] = field(default_factory=dict)
    #: The written ``routing.guard``.
    guard: tuple[Guard, Place] | None = None

    def ends_of(self, link: Link) -> Ends:
        """Return the units at the tail and the head of a link."""
        return self.units[link.tail], self.units[link.head]

    def standbys_of(self, link: Link, end: int) -> tuple[int, ...]:
        """Return the other units that one end of a link fails over to, in order."""
        standbys = dict.fromkeys(self.units[standby] for standby in dict(link.alternatives).get(end, ()))
        return tuple(unit for unit in standbys if unit != self.units[end])

    def is_external(self, broker: int) -> bool:
        """Return whether the file declares that a broker runs elsewhere."""
        written = self.brokers.get(broker)
        return bool(written and written.entry and written.entry.external) and broker not in self.read

    def with_external_backlogs(self, of_files: dict[str, LinkDurability]) -> dict[str, LinkDurability]:
        """Assume that an external sender keeps the backlog of a link that is designed as ``durable``.

        No file shows the settings of such a broker. A doubt about a line of the link itself stays.
        """
        assumed = {}
        for ends, designed in self.designed.items():
            if not (self.is_external(ends[0]) and all(link.durable for link in designed)):
                continue
            for link in self.deployed.get(ends, ()):
                if (known := of_files.get(link.id)) is not None:
                    assumed[link.id] = known._replace(filters=tuple(map(_kept_elsewhere, known.filters)))
        return of_files | assumed if assumed else of_files


def _kept_elsewhere(durability: Durability) -> Durability:
    if durability.state != "unknown" or durability.location is not None:
        return durability
    return durability._replace(state="kept", reason="", advice="", assumes="external-backlogs")


def directions(link: Link) -> Iterator[Link]:
    """Yield a one-way link for each direction of a link."""
    if link.one_way:
        yield link
        return
    forward = replace(link, one_way=True, cost_back=None, latency_ms_back=None)
    yield forward
    cost = link.cost if link.cost_back is None else link.cost_back
    latency = link.latency_ms if link.latency_ms_back is None else link.latency_ms_back
    yield replace(forward, tail=link.head, head=link.tail, cost=cost, latency_ms=latency)


def filters_of(link: Link, syntax: Syntax) -> tuple[LinkFilter, ...]:
    """Return the filters of a link. One without any gets the widest filter of the topology's `syntax`."""
    return (LinkFilter(link.place, SYNTAXES[syntax].rest),) if link.filters is None else link.filters


def servers_by_cluster(clusters: Iterable[Cluster]) -> Mapping[str, Sequence[str]]:
    """Return the brokers that the name of a cluster stands for in a design, if its members are separate brokers.

    For example, ``hub`` stands for ``n1`` and ``n2``, and the account ``hub/A`` for ``n1/A`` and ``n2/A``.
    """
    servers: dict[str, list[str]] = {}
    taken: set[str] = set()
    for cluster in clusters:
        taken.update(cluster.nodes)
        for member in (member for member in cluster.members if member.broker):
            for node in cluster.nodes:
                if node == member.broker or node.startswith(f"{member.broker}/"):
                    servers.setdefault(cluster.name + node.removeprefix(member.broker), []).append(node)
    return {name: nodes for name, nodes in servers.items() if name not in taken}
