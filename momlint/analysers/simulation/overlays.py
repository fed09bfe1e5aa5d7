"""Build the input of a packet-level simulation: brokers, links, traffic, colours and protocol settings."""

from __future__ import annotations

import heapq
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property
from math import lcm
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.routed.overlay.sizes import limit_entries
from momlint.analysers.simulation.faults import FailingElement
from momlint.base.decimals import decimal_of
from momlint.base.errors import UsageError
from momlint.model.topology.sections.simulation_model import (
    CablesEntry,
    OspfEntry,
    PcrtEntry,
    RrlEntry,
    SimulationEntry,
)

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Link
    from momlint.model.topology.resolved import Topology as ResolvedTopology

#: For each destination, the next hop of each broker; -1 where there is none, and at the destination.
Hops = Sequence[Sequence[int]]
NO_HOP = -1


class Cable(NamedTuple):
    """A link between the brokers in `ends`. `costs` and `latencies` are (forward, reverse)."""

    name: str
    ends: tuple[int, int]
    costs: tuple[float, float]
    latencies: tuple[float, float]

    def other(self, broker: int) -> int:
        """Return the broker at the other end of the link."""
        return self.ends[1] if self.ends[0] == broker else self.ends[0]

    def side(self, broker: int) -> int:
        """Return 0 if the broker is the link's first end, otherwise 1."""
        return 0 if self.ends[0] == broker else 1


class PacketFlow(NamedTuple):
    """A periodic stream of packets from one broker to another."""

    topic: str
    source: int
    dest: int
    bits: float
    interval: float
    since: float


class SimulatedColour(NamedTuple):
    """A failure scenario with its next hops. `down` holds its dead links, including those of failed brokers."""

    name: str
    down: frozenset[int]
    hops: Hops


@dataclass(frozen=True)
class SimulatedTopology:
    """A network that is ready to simulate. Times use `simulation.unit`. `passes` marks the transit brokers."""

    names: tuple[str, ...]
    cables: tuple[Cable, ...]
    passes: tuple[bool, ...]
    flows: tuple[PacketFlow, ...]
    colours: tuple[SimulatedColour, ...]
    cabling: CablesEntry
    pcrt: PcrtEntry
    ospf: OspfEntry
    rrl: RrlEntry
    #: The number of time units per second.
    second: float

    @property
    def n(self) -> int:
        """Return the number of brokers."""
        return len(self.names)

    @cached_property
    def whole_costs(self) -> list[tuple[int, int]]:
        """Return the link costs scaled to integers, so that their sums compare exactly."""
        exact = [tuple(map(decimal_of, cable.costs)) for cable in self.cables]
        denominator = lcm(*(cost.denominator for costs in exact for cost in costs))
        return [(int(forward * denominator), int(back * denominator)) for forward, back in exact]

    def links_of(self, broker: int) -> list[int]:
        """Return the links of a broker."""
        return [link for link, cable in enumerate(self.cables) if broker in cable.ends]

    def elements(self) -> dict[str, FailingElement]:
        """Return the links and brokers, keyed by every name that a script may use."""
        by_name = {name: FailingElement(is_link=False, number=index) for index, name in enumerate(self.names)}
        for index, cable in enumerate(self.cables):
            first, second = (self.names[end] for end in cable.ends)
            for name in (f"{second}--{first}", f"{first}--{second}"):
                by_name.setdefault(name, FailingElement(is_link=True, number=index))
        # A declared link name takes precedence over a generated one.
        by_name.update(
            {cable.name: FailingElement(is_link=True, number=index) for index, cable in enumerate(self.cables)}
        )
        return by_name


def topology_of(loaded: LoadedTopology, *, colours: bool) -> SimulatedTopology:
    """Build the simulation input from a topology.

    With `colours`, include the declared colours or plan them from `tolerate`. Raises `UsageError` if the topology
    cannot be simulated.
    """
    topology, file = loaded.topology, loaded.source.file
    assert topology is not None
    if loaded.problems or loaded.source.problems:
        raise UsageError(f"{file}: this topology has errors; `momlint check` shows them")
    if topology.protocol == "relay":
        raise UsageError(f"{file}: this topology is bridged, so it has no next hops to simulate")
    one_way = next((link.id for link in topology.links if link.one_way), None)
    if one_way is not None:
        raise UsageError(f"{file}: link {one_way} is one-way, so its sender cannot detect that it has failed")
    limit_entries(len(topology.brokers), len(topology.brokers))
    entries = [
        checked.model.simulation for checked in loaded.checked if checked.model is not None and checked.model.simulation
    ]
    entry = entries[0] if entries else SimulationEntry()
    second = 1000.0 if entry.unit == "ms" else 1.0
    cables = tuple(_cable(link, second) for link in topology.links)
    return SimulatedTopology(
        names=tuple(broker.id for broker in topology.brokers),
        cables=cables,
        passes=tuple(broker.transit for broker in topology.brokers),
        flows=tuple(_flows(topology, entry, file)),
        colours=_colours(topology, cables) if colours else (),
        cabling=entry.links or CablesEntry(),
        pcrt=entry.pcrt or PcrtEntry(),
        ospf=entry.ospf or OspfEntry(),
        rrl=entry.rrl or RrlEntry(),
        second=second,
    )


def _cable(link: Link, second: float) -> Cable:
    """Convert a link, with its latencies in a time unit of which `second` make one second."""
    cost_back = link.cost if link.cost_back is None else link.cost_back
    latency_ms_back = link.latency_ms if link.latency_ms_back is None else link.latency_ms_back
    latencies = link.latency_ms * second / 1000.0, latency_ms_back * second / 1000.0
    return Cable(link.id, (link.tail, link.head), (link.cost, cost_back), latencies)


def _flows(topology: ResolvedTopology, entry: SimulationEntry, file: str) -> Iterable[PacketFlow]:
    topics = {topic.name: topic for topic in topology.topics}
    if entry.traffic is None:
        raise UsageError(f"{file}: there is no traffic; add `simulation: {{traffic: [{{topic: …}}]}}`")
    for traffic in entry.traffic:
        topic = topics.get(traffic.topic)
        if topic is None:
            # MOM102 catches this in a routed topology, but a tree of sites declares no topics.
            raise UsageError(f"{file}: `simulation.traffic` names the topic `{traffic.topic}`, which is not declared")
        for source in topic.publishers:
            for dest in topic.subscribers + topic.wildcard_subscribers:
                if source != dest:
                    yield PacketFlow(
                        topic=topic.name,
                        source=source,
                        dest=dest,
                        bits=traffic.packet_bits,
                        interval=traffic.interval,
                        since=traffic.since,
                    )


def _colours(topology: ResolvedTopology, cables: Sequence[Cable]) -> tuple[SimulatedColour, ...]:
    """Return the colours from the topology's recovery tables, or from `momlint plan` if it has none."""
    from momlint.analysers.routed.overlay.build import build_overlay
    from momlint.analysers.routed.overlay.tables import usable_hops
    from momlint.analysers.routed.recovery.planning import plan

    if topology.recovery_rows is not None:
        overlay = build_overlay(topology)
        names = [colour.name for colour in topology.colours]
    else:
        planned = plan(topology)
        overlay = planned.overlay
        names = [colour.name for colour in planned.colours]
    colours = []
    for colour, name in enumerate(names):
        down = {link for link in range(len(cables)) if overlay.failed_link[colour, link]}
        failed = overlay.failed_broker[colour]
        down |= {link for link, cable in enumerate(cables) if failed[cable.ends[0]] or failed[cable.ends[1]]}
        colours.append(SimulatedColour(name, frozenset(down), usable_hops(overlay, colour).tolist()))
    return tuple(colours)


def shortest_hops(topology: SimulatedTopology, down: frozenset[int], passes: Sequence[bool] | None = None) -> Hops:
    """Return the next hops of the cheapest paths that avoid the links in `down`.

    Ties go to the broker declared first. `passes` overrides which brokers allow transit.
    """
    n = topology.n
    allowed = topology.passes if passes is None else passes
    arcs: list[list[tuple[int, int]]] = [[] for _ in range(n)]
    for link, cable in enumerate(topology.cables):
        if link not in down:
            for side in (0, 1):
                # Store arcs reversed, because the search starts at the destination.
                arcs[cable.ends[1 - side]].append((cable.ends[side], topology.whole_costs[link][side]))
    all_hops = []
    for dest in range(n):
        distances: list[int | float] = [float("inf")] * n
        distances[dest] = 0
        waiting: list[tuple[int | float, int]] = [(0, dest)]
        while waiting:
            distance, broker = heapq.heappop(waiting)
            if distance > distances[broker] or (broker != dest and not allowed[broker]):
                continue
            for before, cost in arcs[broker]:
                if distance + cost < distances[before]:
                    distances[before] = distance + cost
                    heapq.heappush(waiting, (distances[before], before))
        hop = [NO_HOP] * n
        for broker in range(n):
            if distances[broker] == float("inf") or (broker != dest and not allowed[broker]):
                continue
            for before, cost in arcs[broker]:
                # Brokers are visited in declaration order, so the first one wins a tie.
                if before != dest and hop[before] == NO_HOP and distances[broker] + cost == distances[before]:
                    hop[before] = broker
        all_hops.append(hop)
    return all_hops
