"""Defines what the readers of broker configuration supply while a topology loads."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple, Protocol

if TYPE_CHECKING:
    from momlint.findings import Problem, Span
    from momlint.model.facts.backlogs import LinkDurability
    from momlint.model.facts.choices import AddressChoice, Choice
    from momlint.model.facts.clients import ClientHop
    from momlint.model.facts.distribution import LocatedDistribution
    from momlint.model.facts.inlets import Inlet
    from momlint.model.facts.links import LinkSelector, LinkTraits, Wiring
    from momlint.model.facts.stores import Cluster
    from momlint.model.network.content import ContentNetwork
    from momlint.model.network.designed_links import DesignedLink
    from momlint.model.network.lowering import Lowered
    from momlint.model.network.network import Network
    from momlint.model.topology.validation.validate import ValidatedDocument
    from momlint.source import Source
    from momlint.source.node_names import NodeNames


class LoweredConfiguration(Protocol):
    """Broker configuration that was converted to the topology language."""

    @property
    def network(self) -> Network:
        """Return the network that was converted."""

    @property
    def sources(self) -> Sequence[Source]:
        """Return the converted files, each with one document."""

    @property
    def problems(self) -> Sequence[Problem]:
        """Return the problems in the original files."""

    @property
    def kinds(self) -> dict[str, str]:
        """Return the product of each file."""

    @property
    def routed(self) -> bool:
        """Return whether the brokers are routers."""

    @property
    def content(self) -> ContentNetwork | None:
        """Return the network's paths if its routes select messages by their content."""

    @property
    def names(self) -> NodeNames:
        """Return the nouns and deployed names of the nodes."""

    @property
    def has_unknown_links(self) -> bool:
        """Return whether input that was not understood may add links or change their costs."""

    @property
    def inlets(self) -> Mapping[tuple[str, str], Inlet]:
        """Return the topics that enter each required queue, by broker name and queue name."""

    @property
    def choices(self) -> Mapping[str, Choice]:
        """Return the choices of the links with their causes, by link id."""

    @property
    def address_choices(self) -> Mapping[str, tuple[AddressChoice, ...]]:
        """Return the ends that the system picks when it connects, by link id."""

    @property
    def selectors(self) -> Mapping[str, LinkSelector]:
        """Return the settings that select the topics of links from elsewhere, by link id."""

    @property
    def wirings(self) -> Mapping[str, Wiring]:
        """Return the facts about the links of clusters, by link id."""

    @property
    def client_hops(self) -> Sequence[ClientHop]:
        """Return the connections of the applications."""

    @property
    def clusters(self) -> Sequence[Cluster]:
        """Return the clusters with their members and stores."""

    @property
    def parts(self) -> Mapping[str, str]:
        """Map each broker that only models an internal step to the broker that it belongs to."""

    @property
    def hosts(self) -> Mapping[str, str]:
        """Map each virtual host, account and internal step to the broker process that runs it."""

    def distributions(self) -> dict[str, LocatedDistribution]:
        """Return how each router distributes messages among subscribers, by broker name."""

    def link_durability(self) -> dict[str, LinkDurability]:
        """Return the durability of each link, by link id."""

    def link_traits(self) -> dict[str, LinkTraits]:
        """Return the traits of each link, by link id."""

    def links_affected_by(self, problems: Sequence[Problem]) -> set[str]:
        """Return the ids of the links that these problems stop, or force to another address than their first."""


class LinkDesign(Protocol):
    """Links the designed links of a product like its configuration files."""

    def __call__(self, product: str, links: Sequence[DesignedLink], documents: Sequence[ValidatedDocument]) -> Lowered:
        """Return the network of the `links`, under the requirements of the `documents`."""


class DesignedNetwork(NamedTuple):
    """The network that a product has made of the links of a topology without configuration files."""

    network: Network
    #: The problems of the `network` that each finding stands for, by the finding's file and span.
    faults: Mapping[tuple[str, Span], Sequence[Problem]]

    @property
    def assumed(self) -> dict[str, int]:
        """Return the conditions that the product assumes, each with the number of links that need it."""
        return dict(Counter(condition for link in self.network.all_links() for condition in link.route.assumes))
