"""Build the input of a delivery simulation: sites, clients and the six routing and ordering policies."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final

from momlint.analysers.sites.form import Numbering, Order, Site, SiteClient
from momlint.analysers.sites.paths import SiteTree, tree_of
from momlint.analysers.sites.read import read
from momlint.base.errors import UsageError

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.sections.delivery_model import DeliveryEntry

#: The policy names, in the form routing/order.
POLICIES: Final = tuple(
    f"{routing}/{order}" for routing in ("flooding", "filtering") for order in ("none", "fifo", "total")
)


@dataclass(frozen=True, slots=True)
class Costs:
    """The assumed timings, in milliseconds, that a topology file cannot set.

    They are not measured values.

    - `link`: a hop between sites without `latency_ms`.
    - `client`: a hop between a client and its site.
    - `handle`: processing one message.
    - `send`: sending one copy.
    - `replicate`: replicating a change to the standbys.
    - `pause`: the gap between processing and acknowledging.
    - `jitter`: the mean of an exponential extra delay between sites, as a fraction of the latency.
    """

    link: float = 1.0
    client: float = 0.5
    handle: float = 1.0
    send: float = 0.1
    replicate: float = 0.5
    pause: float = 0.1
    jitter: float = 1.0


@dataclass(frozen=True, slots=True)
class DeliveryPolicy:
    """The routing, ordering and failover settings. `numbering` is None without ordering. Times are in milliseconds."""

    filtering: bool
    order: Order
    numbering: Numbering | None
    sequencer: int
    ordered_channels: bool
    replicate: frozenset[str]
    acknowledge_first: bool
    retransmit: bool
    suspect_after: float
    dead_after: float

    @property
    def name(self) -> str:
        """Return the policy's name, such as ``filtering/fifo``."""
        return f"{'filtering' if self.filtering else 'flooding'}/{self.order}"


@dataclass(frozen=True, slots=True)
class SimulatedDesign:
    """A design that is ready to simulate: a valid tree of sites with all its clients."""

    sites: tuple[Site, ...]
    clients: tuple[SiteClient, ...]
    root: int
    #: Next hop from a site (row) towards a site (column); itself on the diagonal.
    towards: tuple[tuple[int, ...], ...]
    neighbours: tuple[tuple[int, ...], ...]
    policy: DeliveryPolicy
    costs: Costs = Costs()

    def under(self, name: str) -> DeliveryPolicy:
        """Return the topology's policy with the routing and order given by `name` (see `POLICIES`).

        Any policy other than the topology's own uses a numbering that cannot starve subscribers: `publisher` or
        `sequencer` with flooding, `link` or `subscriber` with filtering. Raises `UsageError` for an unknown name.
        """
        if name not in POLICIES:
            raise UsageError(f"--policy: there is no policy `{name}`; choose one of {', '.join(POLICIES)}")
        declared = self.policy
        if name == declared.name:
            return declared
        routing, order = name.split("/")
        filtering = routing == "filtering"
        numberings: dict[str, tuple[Order, Numbering | None]] = {
            "none": ("none", None),
            "fifo": ("fifo", "link" if filtering else "publisher"),
            "total": ("total", "subscriber" if filtering else "sequencer"),
        }
        kind, numbering = numberings[order]
        return replace(declared, filtering=filtering, order=kind, numbering=numbering)

    def latency(self, one: int, other: int) -> float:
        """Return the latency between two neighbouring sites, which is the same in both directions."""
        child = one if self.sites[one].parent == other else other  # a site declares the latency to its parent
        declared_ms = self.sites[child].latency_ms
        return self.costs.link if declared_ms is None else declared_ms

    @property
    def brokers(self) -> list[str]:
        """Return all broker names, grouped by site."""
        return [broker for site in self.sites for broker in site.brokers]


def setting_of(loaded: LoadedTopology, costs: Costs = Costs()) -> SimulatedDesign:
    """Build the simulation input from a topology. Raises `UsageError` if the topology is invalid or incomplete."""
    file = loaded.source.file
    reading = read(loaded)
    design = reading.design
    advice = "run `momlint check` for details"
    if reading.drafts or loaded.problems or design.sites is None or design.clients is None:
        raise UsageError(f"{file}: cannot simulate this topology; {advice}")
    if design.settings is None:
        raise UsageError(f"{file}: this topology has no `delivery` section, which the simulation needs")
    tree = tree_of(design.sites)
    if tree is None:
        raise UsageError(f"{file}: the sites are not a tree; {advice}")
    entry = next(
        checked.model.delivery for checked in loaded.checked if checked.model is not None and checked.model.delivery
    )
    return make_setting(design.sites, design.clients, tree, _policy(design.settings.sequencer, entry, tree), costs)


def make_setting(
    sites: tuple[Site, ...],
    clients: tuple[SiteClient, ...],
    tree: SiteTree,
    policy: DeliveryPolicy,
    costs: Costs = Costs(),
) -> SimulatedDesign:
    """Build a `SimulatedDesign`, computing each site's neighbours and next hops."""

    def next_hop(source: int, target: int) -> int:
        return target if source == target else tree.path(source, target)[1]

    def are_neighbours(source: int, target: int) -> bool:
        return sites[source].parent == target or sites[target].parent == source

    indices = range(len(sites))
    towards = tuple(tuple(next_hop(source, target) for target in indices) for source in indices)
    neighbours = tuple(tuple(target for target in indices if are_neighbours(source, target)) for source in indices)
    return SimulatedDesign(sites, clients, tree.root, towards, neighbours, policy, costs)


def _policy(sequencer: int | None, entry: DeliveryEntry, tree: SiteTree) -> DeliveryPolicy:
    default: dict[str, Numbering | None] = {"none": None, "fifo": "publisher", "total": "sequencer"}
    return DeliveryPolicy(
        filtering=entry.routing == "filtering",
        order=entry.order,
        numbering=None if entry.order == "none" else entry.numbering or default[entry.order],
        sequencer=tree.root if sequencer is None else sequencer,
        ordered_channels=entry.channels == "ordered",
        replicate=frozenset(entry.replicate),
        acknowledge_first=entry.acknowledge == "before-forwarding",
        retransmit=entry.retransmit,
        suspect_after=entry.suspect_after_ms,
        dead_after=entry.dead_after_ms,
    )
