"""A linked message network: the brokers of one topology, and the named ends of each route."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from momlint.findings import Problem
from momlint.model.facts.choices import AddressChoice
from momlint.model.facts.clients import ClientHop
from momlint.model.facts.inlets import Inlet
from momlint.model.facts.stores import Cluster
from momlint.model.network.addresses import Address
from momlint.model.network.applications import AttachedApplications
from momlint.model.network.broker import Broker
from momlint.model.network.locations import At
from momlint.model.network.model import Route
from momlint.model.network.outcomes import Outcomes
from momlint.model.network.peers import ManifestQueue, Peers
from momlint.model.network.queues import QueueNetwork

_NO_APPLICATIONS = AttachedApplications()


class Link(NamedTuple):
    """A route of the broker `owner`, with the names of its ends and of the standby nodes for its remote end."""

    owner: Broker
    route: Route
    tail: str
    head: str
    alternatives: tuple[str, ...]
    #: The other replicas that the local end may reach, if it has an address too.
    local_alternatives: tuple[str, ...] = ()
    address_choices: tuple[AddressChoice, ...] = ()


class ImpliedNode(NamedTuple):
    """A node that a route names and no file declares. `host` names the known broker that runs it, if any."""

    name: str
    at: At
    external: bool
    host: str | None = None


@dataclass(frozen=True, slots=True)
class Network:
    """The result of `momlint.model.network.linking.link`. `links` and `implied` have an entry for each broker id."""

    peers: Peers
    links: Mapping[str, tuple[Link, ...]]
    implied: Mapping[str, tuple[ImpliedNode, ...]]
    #: The loop prevention of each family.
    guards: Mapping[str, Mapping[str, object]]
    #: The name of the external broker that each spelling of an address reaches.
    spellings: Mapping[str, str]
    #: The addresses that each broker's transfers account for.
    transfer_addresses: frozenset[tuple[str, Address]]
    #: See `momlint.model.network.peers.Linked`.
    checked_queues: Mapping[ManifestQueue, QueueNetwork | None]
    #: The faults and gaps of all brokers, and of the network as a whole.
    problems: tuple[Problem, ...]
    #: Whether there are unknown topics, and none of their values causes a loop.
    is_loop_free: bool = False
    #: Whether `problems` omits gaps that may only block routes.
    hides_conditions: bool = False
    #: The topics that enter each required queue, by broker name and queue name.
    inlets: Mapping[tuple[str, str], Inlet] = field(default_factory=dict)
    #: The outcome of each condition of its hops. `momlint.readers.checks.checked` fills them in.
    outcomes: Outcomes = field(default_factory=dict)
    #: The clusters of all families, which `momlint.readers.checks.checked` fills in too.
    clusters: tuple[Cluster, ...] = ()
    attached: AttachedApplications = _NO_APPLICATIONS
    #: The checked hops of the applications.
    client_hops: tuple[ClientHop, ...] = ()

    @property
    def brokers(self) -> Mapping[str, Broker]:
        """Return the brokers by id."""
        return self.peers.brokers

    @property
    def routed(self) -> bool:
        """Return whether the brokers are routers."""
        return next(iter(self.brokers.values())).family.routed

    @property
    def external(self) -> set[str]:
        """Return the names of the external brokers."""
        implied = {node.name for nodes in self.implied.values() for node in nodes if node.external}
        return implied | self.peers.manifest.external

    def all_links(self) -> Iterator[Link]:
        """Yield the links of all brokers."""
        return (link for links in self.links.values() for link in links)
