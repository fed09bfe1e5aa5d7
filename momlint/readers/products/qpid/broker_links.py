"""Links the addresses of router networks to brokers: by auto links, by link routes, and for brokers that connect.

Linking calls `transfers` first, which yields the links that routers open to brokers. `link` then answers each
`AttachmentRequest` that ends at a router with the topic of its address.

A router network is one node of a bridged topology. Brokers exchange messages with a router network through its
addresses, whichever router they connect to. `AddressSpace` therefore merges the routers, and `attach` finds where the
link of a broker leads.

A router can split an address into numbered phases, such as the parts before and after a waypoint. Each phase is a topic
of the node.

An external broker is assumed to offer a message under the name that it was sent to, or as ``NAME::QUEUE``. Identical
inward auto links from it are assumed to share a queue.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Container, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final, NamedTuple

from momlint.base.components import connected
from momlint.base.labels import reserve
from momlint.base.phrasing import phrase
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker, Settings
from momlint.model.network.locations import At
from momlint.model.network.model import Destination, DestinationKind, End, Filter, Node, NodeId, Route
from momlint.model.network.network import Network
from momlint.model.network.peers import (
    EXTERNAL,
    Attachment,
    AttachmentRequest,
    Linked,
    PeerKey,
    Peers,
    Resolution,
    Transfer,
    Unattached,
)
from momlint.model.network.protocols import Family
from momlint.readers.products.linker import Linker
from momlint.readers.products.qpid.addresses import best_matches, normalised
from momlint.readers.products.qpid.model import ROUTER_ROLES, AutoLink, LinkRoute, QpidRouter, router_of
from momlint.source.placeholders import unknown_names

_REVIEW: Final = "make sure that its messages cannot return to it, and then suppress this note"

_FAMILY: Final = Family(
    "router-addresses",
    "amqp",
    {},
    accepts_mqtt=False,
    transfers=f"{__package__}.broker_links:transfers",
    link=f"{__package__}.broker_links:link",
    is_proxy=True,
)


def transfers(routers: Sequence[Broker], peers: Peers) -> Iterator[Transfer]:
    """Yield the auto links, and the part of each routed link that lies between a router and its broker."""
    for links in _links_of(routers, peers):
        yield from links.transfers


def link(routers: Sequence[Broker], peers: Peers) -> Linked:
    """Merge the routers of each network into one node, and attach the links that end there."""
    linker = Linker(routers, peers)
    for links in _links_of(routers, peers):
        name = f"{peers.name_of(links.space.first)}/addresses"
        linker.rename({NodeId(id_): name for id_ in links.space.routers})
        linker.attachments.update(links.attachments(linker.requests))
        for router, at, message, help_ in links.gaps:
            linker.by_id[router.id].incomplete(at, message, help_)
    return linker.build()


def _links_of(routers: Sequence[Broker], peers: Peers) -> Iterator[_Links]:
    ids = {router.id for router in routers}
    targets = (
        peers.target(router, auto_link.container)
        for router in routers
        for auto_link in settings_of(router).auto_links
        if auto_link.container
    )
    containers = {target.id for target in targets if target}
    for space in AddressSpace.all_of(routers):
        requests = [
            request for request in peers.requests if request.broker in space.routers and request.owner not in ids
        ]
        yield _Links(space, peers, requests, containers)


class _Links:
    """The links of one router network. `requests` come from brokers. Auto links lead to `containers`."""

    def __init__(
        self, space: AddressSpace, peers: Peers, requests: Sequence[AttachmentRequest], containers: Container[str]
    ) -> None:
        self.space = space
        self.transfers: list[Transfer] = []
        #: What could not be modelled, as (router, source location, message, advice).
        self.gaps: list[tuple[Broker, At, str, str]] = []
        self._peers = peers
        self._ids: dict[str, set[str]] = {id_: set() for id_ in space.routers}
        #: The phase that each topic of the network's own transfers stands for.
        self._phases: dict[str, Phase] = {}
        self._clients = {request: self._attach(request) for request in requests}
        # Each use of a phase, with whether it consumes. None means that it may produce or consume.
        uses: list[tuple[Phase, bool | None]] = [
            (phase, request.consumes) for request, phase in self._clients.items() if isinstance(phase, Phase)
        ]
        uses += [(_phase_of(auto_link), auto_link.outward) for _, auto_link in space.auto_links]
        if any(id_ in containers for id_ in space.routers):
            uses.append((Phase(None, None), None))
        self._producers = Counter(phase for phase, consumes in uses if consumes is not True)
        self._consumers = Counter(phase for phase, consumes in uses if consumes is not False)
        self._add_auto_links()
        if self._consumers:
            for router in space.routers.values():
                message = phrase("router-exchange")
                self.gaps += [(router, at, message, _REVIEW) for at in settings_of(router).exchanges]

    def attachments(
        self, requests: Sequence[AttachmentRequest]
    ) -> Iterator[tuple[AttachmentRequest, Attachment | Unattached]]:
        """Answer the requests to this network, including those of its own transfers."""
        phases = {request: self._answer(request) for request in requests if request.broker in self.space.routers}
        fed = {phase for request, phase in phases.items() if not request.consumes}
        consumers: Counter[Phase] = Counter()
        for request, phase in phases.items():
            if isinstance(phase, Unattached):
                yield request, phase
                continue
            topic, copies = phase.topic, self.space.copies(phase.address or "")
            consumers[phase] += request.consumes
            if copies == {False} and phase not in fed and consumers[phase] > 1:
                # Each message of an application reaches only one consumer. Separate topics express that exactly.
                topic = f"share-{consumers[phase]}.{topic}"
            kind: DestinationKind = "topic" if copies == {True} else "queue"
            destination = Destination(NodeId(self.space.first.id), topic, kind, request.at)
            yield request, Attachment(destination, "amqp", (Filter(topic, "", "", request.at),), topic)

    def _answer(self, request: AttachmentRequest) -> Phase | Unattached:
        if request.address is None and request.name in self._phases:
            return self._phases[request.name]
        attached = self._clients.get(request) or self.space.attach(request)
        if isinstance(attached, RoutedLink):
            return Unattached(phrase("auto-link-to-link-route"))
        return attached

    def _attach(self, request: AttachmentRequest) -> Phase | Unattached:
        """Attach a broker's link. A routed link bypasses the router's addresses, so it gets a topic of its own."""
        attached = self.space.attach(request)
        if not isinstance(attached, RoutedLink):
            return attached
        router, route, name = attached
        if route.container is None or route.container.unknown:
            return Unattached(phrase("link-route-broker-unknown", address=request.name))
        phase = Phase(f"link-{len(self.transfers) + 1}.{request.name}", 0)
        self._add(router, route.at, phase, route.container, name, outward=not request.consumes)
        return phase

    def _add_auto_links(self) -> None:
        """Add a transfer for each auto link, or a gap if it cannot be modelled and may affect the result."""
        seen: set[tuple[object, ...]] = set()
        for router, auto_link in self.space.auto_links:
            address, phase = auto_link.container, _phase_of(auto_link)
            kind = self._peers.resolution(router, address).kind if address else "private"
            if kind == "claimed":
                message = phrase("auto-link-to-manifest")
                self.gaps.append((router, auto_link.at, message, _REVIEW))
            elif unknown := _unknown(auto_link):
                if self._can_matter(auto_link):
                    self.gaps.append((router, auto_link.at, *unknown))
            elif address and (kind in ("foreign", "found", "external", "private") or self._can_matter(auto_link)):
                is_configured = bool(self._peers.foreign(router, address) or self._peers.target(router, address))
                name = auto_link.name if is_configured else self._external_name(auto_link)
                # Routers often repeat an auto link for resilience. The repeats share the messages of a queue.
                key = phase, auto_link.outward, name, address.host, address.port, kind == "private" and router.id
                if key not in seen or (self._copies(phase) if auto_link.outward else is_configured):
                    seen.add(key)
                    self._add(router, auto_link.at, phase, address, name, outward=bool(auto_link.outward))

    def _external_name(self, auto_link: AutoLink) -> str:
        """Return the name at an external broker. A consumer of ``ADDRESS::QUEUE`` gets what is sent to the address."""
        is_sent_to = any(other.outward and other.name == auto_link.name for _, other in self.space.auto_links)
        if is_sent_to:
            return auto_link.name
        return auto_link.name.partition("::")[0] or auto_link.name

    def _copies(self, phase: Phase) -> bool:
        """Return whether each consumer of a phase may get its own copy of a message."""
        return phase.address is None or True in self.space.copies(phase.address)

    def _can_matter(self, auto_link: AutoLink) -> bool:
        """Return whether an auto link can be part of a loop or a duplicate, whichever broker it leads to.

        It cannot if only applications use its phase from the other side, as with an ordinary waypoint.
        """
        phase = _phase_of(auto_link)
        producers, consumers = (
            sum(count for other, count in uses.items() if phase.may_equal(other))
            for uses in (self._producers, self._consumers)
        )
        if auto_link.is_fallback:  # The router does not return a fallback's messages to a fallback.
            fallbacks = [other for _, other in self.space.auto_links if other.is_fallback and _phase_of(other) == phase]
            others = sum(other.outward is (not auto_link.outward) for other in fallbacks)
            if auto_link.outward:
                producers -= others
            else:
                consumers -= others
        return bool(producers and consumers) or (consumers > 1 and self._copies(phase))

    def _add(self, router: Broker, at: At, phase: Phase, address: Address, name: str, *, outward: bool) -> None:
        self._phases[phase.topic] = phase
        id_ = reserve(f"{phase.address}.{'out' if outward else 'in'}", self._ids[router.id])
        remote = End(addresses=(address,), protocol="amqp10", name=name)
        local = End(router.id, protocol="amqp10", name=phase.topic)
        self.transfers.append(Transfer(router.id, Route(id_, at, outward, filters=(), remote=remote, local=local)))


def _phase_of(auto_link: AutoLink) -> Phase:
    return Phase(auto_link.address, auto_link.phase)


def _unknown(auto_link: AutoLink) -> tuple[str, str] | None:
    """Return a message and advice if an auto link cannot become a transfer."""
    container = auto_link.container
    if names := unknown_names(f"{auto_link.name} {container.text if container else ''}"):
        return (
            phrase("auto-link-placeholder", name=names[0]),
            "set the value with `--var`, or check the rendered file",
        )
    if None in (auto_link.address, auto_link.phase, auto_link.outward):
        return phrase("auto-link-unknown"), "write an `autoLink` with literal values"
    if container is None or container.unknown:
        return phrase("auto-link-broker-unknown"), "set `connection` to a route-container connector"
    if auto_link.is_fallback and auto_link.outward:
        return phrase("auto-link-fallback"), _REVIEW
    return None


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
