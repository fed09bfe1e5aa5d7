"""Names the brokers at the two ends of each route, and so turns routes into links.

An address that leads to no known broker gets an *implied* broker, which is named after the address. A *standby* is a
broker that a route fails over to.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from momlint.base.hosts import is_loopback
from momlint.base.labels import reserve
from momlint.model.facts.choices import AddressChoice
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker
from momlint.model.network.model import End, Route
from momlint.model.network.network import ImpliedNode, Link
from momlint.model.network.peers import Peers

#: The usual ports of one MQTT broker: plain, TLS, and TLS for clients behind a firewall.
_MQTT_PORTS = (1883, 8883, 443)
#: An AWS IoT broker has a host name with this marker and a legacy one without it.
_AWS_ATS = re.compile(r"-ats(?=\.iot\.[\w-]+\.amazonaws\.com$)")


class EndNames:
    """The names of one network. Unless `are_external`, brokers without files count as ordinary ones."""

    def __init__(self, peers: Peers, *, are_external: bool) -> None:
        self.implied: dict[str, list[ImpliedNode]] = {id_: [] for id_ in peers.brokers}
        self.spellings: dict[str, str] = {}
        self._peers = peers
        self._are_external = are_external
        self._has_replicas = any(resolution.replicas for resolution in peers.resolutions.values())
        self._external: dict[tuple[object, ...], str] = {}
        self._taken = {peers.name(broker.id, node.key) for broker in peers.brokers.values() for node in broker.nodes}
        self._taken.update(peers.manifest.others)
        #: Each route with the names of its local and remote end, by broker id.
        self._ends: dict[str, list[tuple[Route, str | None, str | None]]] = {}
        # An external broker gets the loop prevention of the first broker that names it, and a client has none.
        for broker in sorted(peers.brokers.values(), key=lambda broker: broker.family.is_client):
            self._ends[broker.id] = [
                (route, self._local(broker, route.local), self._name(broker, route.remote)) for route in broker.routes
            ]

    def links(self, broker: Broker) -> Iterator[Link]:
        """Yield a link for each route of a broker that leads somewhere."""
        for route, local, remote in self._ends[broker.id]:
            if local is not None and remote is not None:
                standby: tuple[str, ...] = ()
                if route.remote.standby or len(route.remote.addresses) > 1:
                    names = dict.fromkeys(self._standby(broker, route))
                    standby = tuple(name for name in names if name not in (local, remote))
                tail, head = (local, remote) if route.outward else (remote, local)
                link = Link(broker, route, tail, head, standby)
                if route.local.standby:
                    names = dict.fromkeys(self._peers.name(*node) for node in route.local.standby)
                    others = tuple(name for name in names if name not in (local, remote))
                    link = link._replace(local_alternatives=others)
                may_choose = self._has_replicas or route.remote.any_of or route.local.any_of
                yield self._with_choices(link, local, remote) if may_choose and not broker.family.routed else link

    def _with_choices(self, link: Link, local: str, remote: str) -> Link:
        """Add the address choices of both ends. Their other nodes also become standbys."""
        route = link.route
        remotes, locals_ = [remote, *link.alternatives], [local, *link.local_alternatives]
        choices = (
            *self._choices(link, route.remote, remotes, local, at_head=route.outward),
            *self._choices(link, route.local, locals_, remote, at_head=not route.outward),
        )
        if not choices:
            return link
        return Link(
            link.owner,
            route,
            link.tail,
            link.head,
            alternatives=tuple(remotes[1:]),
            local_alternatives=tuple(locals_[1:]),
            address_choices=choices,
        )

    def _choices(self, link: Link, end: End, order: list[str], other: str, *, at_head: bool) -> Iterator[AddressChoice]:
        """Yield the choices of an end, and insert their nodes into the `order` in which the end tries nodes."""
        from momlint.model.network.choices import choices_of

        route = link.route
        for nodes, cause in choices_of(link.owner, end, self._peers):
            names = dict.fromkeys(self._peers.name(*node) for node in nodes)
            usable = [name for name in names if name in self._taken and (name != other or name == order[0])]
            first = next((name for name in order if name in usable), None)
            if first is not None and len(usable) > 1:
                brokers = (first, *(name for name in usable if name != first))
                # Put the replicas directly after the first of them.
                rest = [name for name in order[order.index(first) :] if name not in brokers]
                order[order.index(first) :] = [*brokers, *rest]
                # A template can give several connections one location.
                connection = "" if route.global_connection else route.connection or ""
                start = cause.location[1].start if cause.location else None
                name = f"{self._peers.name_of(link.owner)} {connection} {start} {cause.reason}"
                yield AddressChoice(name, at_head, brokers, cause)

    def _local(self, broker: Broker, end: End) -> str | None:
        return self._name(broker, end) if end.broker or end.addresses else self._peers.name(broker.id, end.key)

    def _name(self, broker: Broker, end: End) -> str | None:
        """Return the name of the broker at an end, or None if it leads nowhere. Add an implied broker if needed."""
        if end.broker:
            return self._peers.name(end.broker, end.key)
        if not end.addresses:
            return None
        address = end.addresses[0]
        name = self._peers.name_at(broker, address, end.key)
        if name is not None:
            if name not in self._taken:
                host = self._peers.name_at(broker, address) if end.key else None
                is_external = self._are_external and name in self._peers.manifest.external
                self.implied[broker.id].append(ImpliedNode(reserve(name, self._taken), address.at, is_external, host))
            return name
        if self._peers.manifest.closed and not address.unknown:
            return None
        # The same placeholder or ambiguous name may stand for a different broker in each file.
        owner = broker.id if self._peers.resolution(broker, address).kind in ("private", "ambiguous") else None
        key = owner, *(end.external_id or _external_id(broker, end, address))
        spelling = f"{address.text}/{end.key}" if end.key else address.text
        if key not in self._external:
            self._external[key] = reserve(spelling, self._taken)
            self.implied[broker.id].append(ImpliedNode(self._external[key], address.at, self._are_external))
        self.spellings.setdefault(spelling, self._external[key])
        return self._external[key]

    def _standby(self, broker: Broker, route: Route) -> Iterator[str]:
        """Yield the nodes that a route fails over to, in order."""
        yield from (self._peers.name(*node) for node in route.remote.standby)
        if route.remote.broker:
            return
        for address in route.remote.addresses[1:]:
            name = self._peers.name_at(broker, address, route.remote.key)
            if name in self._taken and name and not changes_protocol(broker, route, address, self._peers):
                yield name
            elif name is None and self._peers.manifest.declares_failures:
                # An external standby never fails, so the route does not reach the addresses after it.
                standby = route.remote._replace(addresses=(address,), external_id=())
                if external := self._name(broker, standby):
                    yield external


def changes_protocol(broker: Broker, route: Route, standby: Address, peers: Peers) -> bool:
    """Return whether only one of a route's first address and `standby` leads to the broker's own family."""
    target = peers.target(broker, standby)
    return target is not None and not route.republishes and (target.family is not broker.family) != route.forgets


def _external_id(broker: Broker, end: End, address: Address) -> tuple[object, ...]:
    """Identify the external broker at an address. Local ports stay separate, because they are often tunnels."""
    is_mqtt = (end.protocol or broker.family.protocol) == "mqtt"
    if is_mqtt and address.port in _MQTT_PORTS and not is_loopback(address.host):
        return "mqtt", _AWS_ATS.sub("", address.host)
    return address.host, address.port, address.path, end.key
