"""Models the addresses of a router network as one node of a bridged topology.

Brokers exchange messages with a router network through its addresses, whichever router they connect to. `AddressSpace`
therefore merges the routers, and `attach` finds where the link of a broker leads.

A router can split an address into numbered phases, such as the parts before and after a waypoint. Each phase is a topic
of the node.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final, NamedTuple

from momlint.base.components import connected
from momlint.base.phrasing import phrase
from momlint.model.network.broker import Broker, Settings
from momlint.model.network.model import Node
from momlint.model.network.network import Network
from momlint.model.network.peers import EXTERNAL, AttachmentRequest, PeerKey, Resolution, Unattached
from momlint.model.network.protocols import Family
from momlint.readers.products.qpid.address_rules import best_matches, normalised
from momlint.readers.products.qpid.model import ROUTER_ROLES, LinkRoute, QpidRouter, router_of
from momlint.source.template_variables import unknown_names

_FAMILY: Final = Family(
    "router-addresses",
    "amqp",
    {},
    accepts_mqtt=False,
    transfers=f"{__package__}.broker_links:transfers",
    link=f"{__package__}.broker_links:link",
    is_proxy=True,
)


@dataclass(frozen=True, slots=True)
class _Member(Settings):
    """A router in a bridged topology. `network` is the id of the first router that it is linked to."""

    router: QpidRouter
    network: str


class Phase(NamedTuple):
    """One phase of an address. A field is None if it is unknown."""

    address: str | None
    number: int | None

    @property
    def topic(self) -> str:
        """Return the topic that stands for the phase."""
        return f"phase-{self.number}.{self.address}" if self.number else f"{self.address}"

    def may_equal(self, other: Phase) -> bool:
        """Return whether two phases are the same for some values of their unknown fields."""
        return all(None in pair or pair[0] == pair[1] for pair in zip(self, other, strict=True))


class RoutedLink(NamedTuple):
    """The link route of the router `owner` that takes a client's link to the node `name` of a broker."""

    owner: Broker
    route: LinkRoute
    name: str


def bridged_routers(networks: Sequence[Network], resolutions: Mapping[PeerKey, Resolution]) -> Iterator[Broker]:
    """Yield the linked routers that may exchange messages with brokers, as brokers of a bridged topology."""
    routers = [router for network in networks for router in network.brokers.values()]
    ids = {router.id for router in routers}
    addressed = {
        id_ for (source, _, _), resolution in resolutions.items() if source not in ids for id_ in resolution.targets
    }
    for router in routers:
        for auto_link in router_of(router).auto_links:
            addressed.add(router.id)
            if address := auto_link.container:
                addressed.update(resolutions.get((router.id, address.host, address.port), EXTERNAL).targets)
    for network in networks:
        by_name = {network.peers.name_of(router): router for router in network.brokers.values()}
        pairs = [(link.tail, link.head) for link in network.all_links()]
        for names in connected({*by_name, *(name for pair in pairs for name in pair)}, pairs):
            members = [by_name[name] for name in sorted(names) if name in by_name]
            if not addressed.isdisjoint(router.id for router in members):
                yield from (_bridged(router, members[0].id) for router in members)


def _bridged(router: Broker, network: str) -> Broker:
    """Return a router without the links and problems that its routed topology already has."""
    settings, nodes = _Member(router_of(router), network), (Node("", router.nodes[0].at),)
    return replace(router, family=_FAMILY, settings=settings, nodes=nodes, routes=(), peers=(), problems=())


def settings_of(router: Broker) -> QpidRouter:
    """Return the settings of a router in a bridged topology."""
    return router.settings_as(_Member).router


class AddressSpace:
    """The linked routers of one network, which share their addresses. `first` gives the node its name."""

    def __init__(self, routers: Sequence[Broker]) -> None:
        self.routers = {router.id: router for router in routers}
        self.first = self.routers[routers[0].settings_as(_Member).network]
        self.auto_links = [(router, link) for router in routers for link in settings_of(router).auto_links]

    @classmethod
    def all_of(cls, routers: Sequence[Broker]) -> list[AddressSpace]:
        """Group routers by network."""
        networks: dict[str, list[Broker]] = {}
        for router in routers:
            networks.setdefault(router.settings_as(_Member).network, []).append(router)
        return [*map(cls, networks.values())]

    def copies(self, address: str) -> set[bool]:
        """Return whether each consumer of an address gets a copy. The set has both values if that is uncertain."""
        rules = [
            rule
            for router in self.routers.values()
            for rule in best_matches(settings_of(router).address_rules, address)
        ]
        distributions = {rule.distribution for rule in rules}
        if all(rule.pattern is None for rule in rules):
            # An auto link ignores `defaultDistribution`, but a client's link that comes first does not.
            distributions |= {
                "balanced",
                *(settings_of(router).default_distribution for router in self.routers.values()),
            }
        if any(map(unknown_names, distributions)):
            return {True, False}
        return {distribution == "multicast" for distribution in distributions}

    def attach(self, request: AttachmentRequest) -> Phase | RoutedLink | Unattached:
        """Return where a client's link leads. A link route wins over the settings of the address."""
        router, address = settings_of(self.routers[request.broker]), normalised(request.name)
        listeners = [listener for listener in router.listeners if request.port in (listener.port, None)]
        if listeners and all(listener.role in ROUTER_ROLES for listener in listeners):
            return Unattached(phrase("port-for-routers", port=listeners[0].port))
        if router.has_vhost_policy or any(listener.is_multi_tenant for listener in listeners):
            return Unattached(phrase("router-tenants"))
        if address is None or request.is_prefix:
            return Unattached(phrase("router-address-unknown", address=request.name))
        if routed := self._link_route(address, request):
            return routed
        rules = best_matches(router.address_rules, address)
        phases = {rule.egress if request.consumes else rule.ingress for rule in rules}
        distributions = {rule.distribution for rule in rules}
        if all(rule.pattern is None for rule in rules):
            phases.add(0)
            distributions.add(router.default_distribution)
        if len(phases) > 1 or None in phases:
            return Unattached(phrase("phase-unknown", address=address))
        if "unavailable" in distributions:
            return Unattached(phrase("address-unavailable", address=address))
        return Phase(address, phases.pop())

    def _link_route(self, address: str, request: AttachmentRequest) -> RoutedLink | Unattached | None:
        """Return the link route that takes a client's link to `address`, or None if no link route matches.

        Return `Unattached` if the broker or the node name at the end of the route is unknown.
        """
        owners = {
            route: router
            for router in self.routers.values()
            for route in settings_of(router).link_routes
            if route.consumes in (request.consumes, None)
        }
        routes = best_matches(owners, address)
        if not routes:
            return None
        route = routes[0]
        ends = {(other.container and other.container.text, other.strip, other.add) for other in routes}
        is_known = all(other.pattern is not None and other.consumes is not None for other in routes)
        # All candidate routes must be known, and must agree on the container and on the change of prefix.
        if len(ends) > 1 or not is_known or route.container is None or unknown_names(route.strip + route.add):
            return Unattached(phrase("link-route-broker-unknown", address=address))
        return RoutedLink(owners[route], route, route.add + (request.name.removeprefix(route.strip) or request.name))
