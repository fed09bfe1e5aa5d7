"""Resolves the upstream and shovel URIs of a deployment to virtual hosts, and reports names that do not exist.

`Wiring` holds the result. Throughout this package, a `spot` is the `VhostId` of a virtual host, a `pull` is a resolved
federation link, and a `move` is a resolved shovel. An external broker is one that the input does not configure.

In an export, a host name may be that of the exporting cluster itself. `is_own_host` guesses whether it is.

The URIs of one link may lead to several brokers. The topics and permissions of a link are those at its first URI. They
also hold at another single node that takes a shovel's messages alike, or that gives a federated exchange the same ones.
Every other such URI is a gap.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import NamedTuple

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import listed, phrase
from momlint.base.spelling import is_slip
from momlint.findings import Severity
from momlint.findings.verdict import Condition
from momlint.model.facts.choices import ChoiceCause
from momlint.model.facts.forwarding import FORWARDING
from momlint.model.network.addresses import Address
from momlint.model.network.hop_facts import Prerequisite
from momlint.model.network.locations import At, Token
from momlint.model.network.model import AnyOf, End, Node, NodeId, Route
from momlint.model.network.peers import AttachmentRequest, ManifestQueue, MqttBridge
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.linker import Linker
from momlint.readers.products.rabbitmq.access.grants import rights_of
from momlint.readers.products.rabbitmq.clustering.clusters import merge_nodes
from momlint.readers.products.rabbitmq.model import (
    Federation,
    Rabbit,
    RabbitTerminus,
    ShovelLink,
    at_self,
    rabbit,
    upstream_vhost,
)
from momlint.readers.products.rabbitmq.objects.bindings import check_direct_key
from momlint.readers.products.rabbitmq.objects.declarations import RabbitDefinitions, Vhost
from momlint.readers.products.rabbitmq.objects.settings import report_idle
from momlint.readers.products.rabbitmq.reading.durability import with_failover
from momlint.readers.products.rabbitmq.reading.shovels import declare_at
from momlint.readers.products.refused_links import report_missing
from momlint.source.placeholders import unknown_names

_ADVICE = "if the hosts are nodes of one cluster, list them as its `hosts` in a topology file"


class Wiring:
    """The links that can carry messages. `leaders` maps each node's id to the node that represents its cluster."""

    def __init__(self, linker: Linker) -> None:
        self.linker = linker
        self.leaders = leaders = merge_nodes(linker)
        #: The nodes of each cluster, by the id of the first.
        self.nodes: dict[str, list[BrokerBuilder]] = {}
        for node in sorted(linker.brokers, key=lambda node: leaders[node.id] is not node):
            self.nodes.setdefault(leaders[node.id].id, []).append(node)
            rabbit(node).leader = leaders[node.id].id
        self.brokers = [broker for id_, broker in leaders.items() if broker.id == id_]
        self.pulls: list[ResolvedFederation] = []
        self.shovels: list[ResolvedShovel] = []
        #: The shovels with an end at another product. Their other end becomes one of the `clients`.
        self.crossings: list[ResolvedShovel] = []
        self.clients: dict[AttachmentRequest, TerminusUse] = {}
        #: The external virtual hosts that shovels use, each with the broker whose files locate its declarations.
        self.external: dict[VhostId, tuple[BrokerBuilder, Vhost]] = {}

    def resolve(self) -> None:
        """Resolve every link, and omit those that cannot carry messages."""
        for broker in self.brokers:
            for shovel in rabbit(broker).shovels:
                for end in (shovel.source, shovel.target):
                    if not self._foreign(broker, end):
                        self._declare(broker, end)
        for broker in self.brokers:
            for federation in rabbit(broker).federations:
                self.pull(broker, federation)
            for shovel in rabbit(broker).shovels:
                self.add_shovel(broker, shovel)

    def foreign_at(self, broker: BrokerBuilder, address: Address) -> str:
        """Return the id of the broker of another product at an address, or an empty string."""
        targets = (self.linker.peers.foreign(node, address) for node in self.nodes[broker.id])
        return next((target.id for target in targets if target is not None), "")

    def _foreign(self, broker: BrokerBuilder, end: RabbitTerminus) -> str:
        return self.foreign_at(broker, end.address) if end.address and end.protocol == "amqp10" else ""

    def uses(self) -> Iterator[TerminusUse]:
        """Yield the ends of all shovels and clients."""
        for _, shovel, source, target in self.shovels:
            yield TerminusUse(source, shovel.source, consumes=True)
            yield TerminusUse(target, shovel.target, consumes=False)
        yield from self.clients.values()

    def _declare(self, broker: BrokerBuilder, end: RabbitTerminus) -> None:
        """Add a shovel's declarations to the virtual host at one of its ends."""
        spot = self.spot(broker, end.address, end.vhost)
        owner = spot.broker
        if owner is None:
            owner = self.external.setdefault(spot, (broker, Vhost(spot.vhost, end.name.at)))[0].id
        if end.declares and (vhost := self.known_objects(spot)):
            declare_at(vhost, end.declares, is_local=owner == broker.id)

    def mqtt_vhost(self, bridge: MqttBridge) -> VhostId:
        """Return the virtual host that an MQTT bridge connects to."""
        broker = self.leaders[bridge.target.id]
        vhosts = rabbit(broker).definitions.vhosts
        return VhostId(broker.id, "/" if "/" in vhosts else next(iter(vhosts)))

    def declared_queues(self) -> Iterator[tuple[ManifestQueue, dict[str, VhostId]]]:
        """Yield each queue of a manifest whose clients all use RabbitMQ, with their virtual hosts by name."""
        vhost_ids = {
            self.linker.peers.name(broker.id, key): VhostId(broker.id, vhost)
            for broker in self.brokers
            for vhost, key in rabbit(broker).keys.items()
        }
        for queue in self.linker.manifest.queues:
            names = (*queue.producers, *queue.consumers)
            if vhost_ids.keys() >= set(names):
                yield queue, {name: vhost_ids[name] for name in names}

    def consumed_queues(self) -> set[tuple[VhostId, str]]:
        """Return the queues that shovels and clients consume."""
        return {(spot, end.name.text) for spot, end, consumes in self.uses() if consumes and end.what == "queue"}

    def is_stream(self, spot: VhostId, name: str) -> bool:
        """Return whether a queue is declared as a stream, whose consumers each get every message."""
        vhost = self.vhost(spot)
        return vhost is not None and name in vhost.queues and vhost.queues[name].kind == "streams"

    def definitions(self, spot: VhostId) -> RabbitDefinitions | None:
        """Return the definitions of the cluster that has a virtual host, or None if it is external."""
        return None if spot.broker is None else rabbit(self.leaders[spot.broker]).definitions

    def is_partial(self, spot: VhostId) -> bool:
        """Return whether a virtual host may have objects that its definitions do not declare."""
        definitions = self.definitions(spot)
        return definitions is None or definitions.partial or definitions.open

    def spot(self, broker: BrokerBuilder, address: Address | None, vhost: str) -> VhostId:
        """Return the virtual host at an address. Create it if its broker declares virtual hosts at run time."""
        peer = broker if at_self(address) or address is None else self.broker_at(broker, address)
        if peer is not None:
            server = rabbit(peer)
            if self.is_partial(VhostId(peer.id, vhost)) and vhost not in server.keys:
                first = peer.nodes[0]
                server.keys[vhost] = vhost
                server.definitions.vhosts[vhost] = Vhost(vhost, first.at)
                peer.nodes.append(Node(vhost, first.at, first.hosts, size_limit=first.size_limit))
            return VhostId(peer.id, vhost)
        assert address is not None
        # One broker serves both default ports, with and without TLS.
        return VhostId(None, vhost, (address.host, 5672 if address.port == 5671 else address.port))

    def broker_at(self, broker: BrokerBuilder, address: Address) -> BrokerBuilder | None:
        """Return the broker at an address, or None if it is external."""
        if address.unknown:
            return None
        # A cluster's addresses were resolved for the node that declares them.
        peer = next(filter(None, (self.linker.broker_at(node, address) for node in self.nodes[broker.id])), None)
        if peer is not None:
            return self.leaders[peer.id]
        if is_loopback(address.host) and address.port in (5671, 5672):
            return broker
        return broker if len(self.brokers) == 1 and is_own_host(rabbit(broker), address) else None

    def vhost(self, spot: VhostId) -> Vhost | None:
        """Return the declarations of a virtual host, or None if it is external."""
        definitions = self.definitions(spot)
        return definitions.vhosts.get(spot.vhost) if definitions else None

    def known_objects(self, spot: VhostId) -> Vhost | None:
        """Return the declarations of a virtual host, including those that static shovels make on an external one."""
        return self.external[spot][1] if spot in self.external else self.vhost(spot)

    def end(self, spot: VhostId, addresses: tuple[Address, ...] = ()) -> End:
        """Return the end of a route at a virtual host."""
        if spot.broker is None:
            return End(addresses=addresses, external_id=spot)
        return End(spot.broker, rabbit(self.leaders[spot.broker]).keys[spot.vhost], addresses)

    def other_vhosts(
        self, broker: BrokerBuilder, spot: VhostId, addresses: tuple[Address, ...]
    ) -> dict[Address, VhostId]:
        """Return the known virtual hosts at the other URIs of a link of `broker`, whose first URI leads to `spot`."""
        vhosts = {}
        for first, *others in rabbit(broker).alternatives:
            if addresses != (first,):
                continue
            default_vhost = "/" if first.path else spot.vhost
            for address in others:
                peer, vhost = self.broker_at(broker, address), address.path or default_vhost
                if peer is not None and vhost in rabbit(peer).keys:
                    vhosts[address] = VhostId(peer.id, vhost)
        return vhosts

    def remote_end(self, broker: BrokerBuilder, spot: VhostId, addresses: tuple[Address, ...]) -> End:
        """Return the remote end of a link of `broker`, with the virtual hosts at its other URIs as standby nodes."""
        other_ends = map(self.end, self.other_vhosts(broker, spot, addresses).values())
        standby = [NodeId(other.broker, other.key) for other in other_ends]
        returns = FORWARDING["rabbitmq"].returns
        end = self.end(spot, addresses)._replace(standby=tuple(standby), returns=returns, can_return=False)
        nodes = tuple(dict.fromkeys((NodeId(end.broker, end.key), *standby)))
        if not end.broker or len(nodes) < 2:
            return end
        reason = phrase("shuffled-uris", brokers=listed([self.linker.peers.name(*node) for node in nodes]))
        advice = "list only the nodes of one cluster; if they are one, list them as its `hosts` in a topology file"
        cause = ChoiceCause(reason, advice, (broker.file_of(addresses[0].at), addresses[0].at.span), is_address=True)
        return end._replace(any_of=(AnyOf(nodes, cause),))

    def route_of(self, move: ResolvedShovel) -> Route:
        """Return a shovel's route without filters. Its local end is the source, unless that is external."""
        broker, shovel, source, target = move
        outward = source.broker is not None
        ends = (source, shovel.source.addresses), (target, shovel.target.addresses)
        local, remote = ends if outward else reversed(ends)
        route = shovel.route._replace(outward=outward, local=self.end(*local), remote=self.remote_end(broker, *remote))
        return with_failover(broker, route)

    def pull(self, broker: BrokerBuilder, federation: Federation) -> None:
        """Resolve a federation link and add it to `pulls`, or report why it carries nothing."""
        if self._report_misspelt_vhost(broker, federation):
            return
        source = self.spot(broker, federation.address, upstream_vhost(federation))
        target = VhostId(broker.id, federation.vhost)
        upstream_objects = self.vhost(source)
        if source.broker is not None and upstream_objects is None:
            self.no_vhost(broker, federation.upstream.uris[0].at, source)
            return
        if federation.what == "exchange" and federation.upstream.hops < 1:
            message = phrase("zero-max-hops", upstream=federation.upstream.name)
            help_ = "set `max-hops` to 1, the default, to receive messages that are published at the upstream"
            report_idle(broker, federation.upstream.at, message, help_, "no hops allowed")
            return
        if source == target:
            broker.incomplete(
                federation.upstream.uris[0].at,
                phrase("upstream-to-itself", upstream=federation.upstream.name),
                "within one virtual host, use exchange-to-exchange bindings",
            )
            return
        upstream_name = federation.renamed
        if upstream_name is not None and federation.what == "exchange":
            self.check_exchange(broker, upstream_name, source)
        route = federation.route._replace(remote=self.remote_end(broker, source, federation.route.remote.addresses))
        route = with_failover(broker, route)
        self.pulls.append(ResolvedFederation(broker, federation, source, target, route, pairs=[*federation.pairs]))

    def _report_misspelt_vhost(self, broker: BrokerBuilder, federation: Federation) -> bool:
        """Report and return whether a URI misses a virtual host by a typing error, where others may exist too."""
        written = upstream_vhost(federation)
        if federation.address is None or at_self(federation.address):
            return False
        peer = self.broker_at(broker, federation.address)
        if peer is None or written in rabbit(peer).keys:
            return False
        definitions = rabbit(peer).definitions
        meant = next((name for name in definitions.vhosts if is_slip(written, name)), None)
        if meant is None or definitions.partial or not definitions.open:
            return False
        message = phrase("uri-vhost-misspelt", written=written, meant=meant)
        help_ = f"write `{meant}`, or declare the virtual host"
        name = Token(written, federation.upstream.uris[0].at)
        report_missing(broker, name, message, help_, label="not declared", severity=Severity.WARNING)
        return True

    def no_vhost(self, broker: BrokerBuilder, at: At, spot: VhostId) -> None:
        """Report a URI whose virtual host is not declared."""
        assert spot.broker is not None
        message = phrase("undeclared-virtual-host", vhost=spot.vhost, file=self.leaders[spot.broker].file)
        help_ = "correct the path of the URI, or declare the virtual host"
        report_missing(broker, Token(spot.vhost, at), message, help_, "not declared")

    def check_exchange(self, broker: BrokerBuilder, token: Token, spot: VhostId) -> bool:
        """Return whether an exchange may exist in a virtual host. Report MOM808 if it does not."""
        vhost = self.vhost(spot)
        # An exchange can be missing only if the input declares every object of the virtual host.
        if spot.broker is None or vhost is None or self.is_partial(spot) or token.text in vhost.exchanges:
            return True
        message = phrase("undeclared-remote-exchange", name=token.text, file=self.leaders[spot.broker].file)
        report_missing(broker, token, message, "correct the name, or declare the exchange", "not declared")
        return False

    def add_shovel(self, broker: BrokerBuilder, shovel: ShovelLink) -> None:
        """Resolve a shovel, or report why it carries nothing."""
        source, target = (self._resolve_shovel_end(broker, shovel, end) for end in (shovel.source, shovel.target))
        if source is None or target is None:
            return
        if source.foreign or target.foreign:
            # Otherwise the address at the other product is reported as not modelled.
            are_both_known = all(spot.broker or spot.foreign for spot in (source, target))
            if are_both_known and not (source.foreign and shovel.republishes):
                self.shovels.append(ResolvedShovel(broker, shovel, source, target))
        elif source.broker is not None or target.broker is not None:
            self.shovels.append(ResolvedShovel(broker, shovel, source, target))
        elif not any(address.unknown for address in shovel.route.addresses()):
            help_ = "add the definitions of either broker, and list its `hosts` in a topology file"
            broker.incomplete(shovel.route.at, phrase("external-shovel"), help_)

    def _resolve_shovel_end(self, broker: BrokerBuilder, shovel: ShovelLink, end: RabbitTerminus) -> VhostId | None:
        """Resolve one end of a shovel to its virtual host. Report a missing one or a missing exchange."""
        if foreign := self._foreign(broker, end):
            return VhostId(None, end.written, foreign=foreign)
        spot = self.spot(broker, end.address, end.vhost)
        vhost = self.vhost(spot)
        if spot.broker is not None and vhost is None:
            self.no_vhost(broker, (end.address or shovel.route).at, spot)
            return None
        if end.what == "exchange" and not self.check_exchange(broker, end.name, spot):
            return None
        if vhost is not None and end is shovel.source and end.what == "exchange":
            self.check_key(broker, end, vhost)
        exchange = vhost.exchanges.get(end.name.text) if vhost and end.what == "exchange" else None
        if exchange is not None and exchange.internal and end is shovel.target:
            broker.prerequisites.append(_internal_target(shovel))
        return spot

    def check_key(self, broker: BrokerBuilder, end: RabbitTerminus, there: Vhost) -> None:
        """Report a shovel whose source exchange needs a binding key and has none (MOM805)."""
        exchange = there.exchanges.get(end.name.text)
        kind = "" if exchange is None or exchange.assumed else exchange.kind
        if kind == "direct" and end.key is not None:
            check_direct_key(broker, end.key, end.name.text)
        if kind not in ("topic", "direct") or (end.key is not None and end.key.text):
            return
        catch_all = "#" if kind == "topic" else "<key>"
        message = phrase("shovel-without-key", exchange=end.name.text)
        report_idle(broker, (end.key or end.name).at, message, f'add `"src-exchange-key": "{catch_all}"`', "no key")

    def merge_duplicates(self) -> None:
        """Keep one of several upstreams for the same exchange. They share a queue, so a message crosses only once."""
        seen: dict[tuple[VhostId, VhostId, str], set[tuple[str, str]]] = {}
        for pull in self.pulls:
            earlier = seen.setdefault((pull.source, pull.target, pull.federation.what), set())
            pull.pairs = [pair for pair in dict.fromkeys(pull.pairs) if pair not in earlier]
            earlier.update(pull.pairs)
        self.pulls = [pull for pull in self.pulls if pull.pairs]


def other_targets(wiring: Wiring, move: ResolvedShovel) -> dict[Address, VhostId]:
    """Return the further virtual hosts that take the messages of a shovel as its first destination does."""
    end = move.shovel.target
    if move.source.broker is None or move.source == move.target:
        return {}
    others = wiring.other_vhosts(move.broker, move.target, end.addresses)
    return {address: other for address, other in others.items() if _takes_alike(wiring, move, other)}


def other_upstreams(wiring: Wiring, pull: ResolvedFederation) -> dict[Address, VhostId]:
    """Return the further upstreams of a federated exchange that admit its link as the first one does."""
    if pull.federation.what != "exchange":
        return {}
    others = wiring.other_vhosts(pull.broker, pull.source, pull.federation.route.remote.addresses)
    admitted = {}
    for address, other in others.items():
        if other != pull.target and _admit_alike(wiring, pull.source, other, pull.federation.user):
            admitted[address] = other
    return admitted


def report_other_uris(wiring: Wiring, upstreams: Collection[tuple[str, Address]]) -> None:
    """Report a gap for each URI that leads to another broker than the first, except those of `other_targets`.

    `upstreams` has the broker id and the address of each further upstream that gives the same messages as the first.
    """
    followed = {(move.broker.id, address) for move in wiring.shovels for address in other_targets(wiring, move)}
    followed.update(upstreams)
    for broker in wiring.brokers:
        for first, *others in rabbit(broker).alternatives:
            for other in others:
                peer = wiring.broker_at(broker, other)
                differs = peer and (peer is not wiring.broker_at(broker, first) or other.path != first.path)
                # If the first URI leads to another product, a URI that does not is no node of the same cluster.
                is_mixed = wiring.foreign_at(broker, first) and not wiring.foreign_at(broker, other)
                if (differs or is_mixed) and (broker.id, other) not in followed:
                    broker.incomplete(other.at, phrase("first-uri-only"), _ADVICE)


def _takes_alike(wiring: Wiring, move: ResolvedShovel, other: VhostId) -> bool:
    end = move.shovel.target
    source, first, second = map(wiring.vhost, (move.source, move.target, other))
    if other == move.source or not _admit_alike(wiring, move.target, other, end.user):
        return False
    assert first is not None
    assert second is not None
    if not move.shovel.republishes:
        if end.what == "queue":
            return end.name.text in first.queues and end.name.text in second.queues
        return _exchange_type(first, end.name.text) == _exchange_type(second, end.name.text) is not None
    names = () if source is None else source.exchanges
    return source is not None and all(_exchange_type(first, name) == _exchange_type(second, name) for name in names)


def _exchange_type(vhost: Vhost, name: str) -> str | None:
    """Return the type of an exchange, or None if a link cannot publish to it."""
    exchange = vhost.exchanges.get(name)
    return None if exchange is None or exchange.internal else exchange.kind


def _admit_alike(wiring: Wiring, first: VhostId, other: VhostId, user: Token | None) -> bool:
    """Return whether two virtual hosts are on single nodes, and are known to give a user the same rights."""
    if user is None or unknown_names(user.text):
        return False
    traits = set()
    for vhost_id in (first, other):
        if wiring.vhost(vhost_id) is None or vhost_id.broker is None or _is_cluster(wiring, vhost_id.broker):
            return False
        rights = rights_of(wiring.leaders[vhost_id.broker], vhost_id.vhost, user.text)
        if not rights.is_exact:
            return False
        traits.add((frozenset(rights.grants), rights.is_complete))
    return len(traits) == 1


def _is_cluster(wiring: Wiring, leader: str) -> bool:
    """Return whether a broker has several nodes. A URI may then depend on one of them."""
    node = rabbit(wiring.leaders[leader]).node
    if len(wiring.nodes[leader]) > 1:
        return True
    if node is None:
        return False
    return bool(node.members) or (node.facts is not None and len(node.facts.replicas) > 1)


class VhostId(NamedTuple):
    """Identifies a virtual host. `broker` is the broker's id, or None for the external broker at `address`.

    `foreign` is the id of the broker of another product that stands in place of a virtual host.
    """

    broker: str | None
    vhost: str
    address: tuple[str, int | None] = ("", None)
    foreign: str = ""


@dataclass(slots=True, eq=False)
class ResolvedFederation:
    """A federation link of `broker` whose two ends are resolved. `pairs` includes the names of undeclared objects."""

    broker: BrokerBuilder
    federation: Federation
    source: VhostId
    target: VhostId
    route: Route
    pairs: list[tuple[str, str]]


class ResolvedShovel(NamedTuple):
    """A shovel of `broker` whose two ends are resolved."""

    broker: BrokerBuilder
    shovel: ShovelLink
    source: VhostId
    target: VhostId


class TerminusUse(NamedTuple):
    """A queue or exchange that a shovel or client consumes from or publishes to."""

    spot: VhostId
    end: RabbitTerminus
    consumes: bool


def _internal_target(shovel: ShovelLink) -> Prerequisite:
    """Return the unmet need of a shovel whose destination is an internal exchange."""
    at, subject = shovel.route.at, "clients may publish to the destination exchange"
    fault = phrase("shovel-to-internal-exchange", exchange=shovel.target.name.text)
    advice = "shovel to an exchange that is not internal, and bind this one to it"
    return Prerequisite(at, subject, is_met=False, fault=fault, advice=advice, links=(at,), condition=Condition.ACCEPT)


def is_own_host(server: Rabbit, address: Address) -> bool:
    """Guess whether an unresolved host is the public name of the cluster that a lone definitions file describes.

    The answer is yes in three cases:

    - The file has nothing but static shovels, and the host is their hub.
    - A shovel has this host at both ends, and the file declares both ends.
    - Every URI in the file has this host, and each link joins two of the file's virtual hosts.
    """
    if server.node is not None:
        return False
    if _hub(server) == (address.host, address.port):
        return True
    if any(_stays_inside(shovel, address, server.definitions.vhosts) for shovel in server.shovels):
        return True
    names = server.keys.keys()
    for federation in server.federations:
        upstream = federation.address
        if upstream is None or upstream.host != address.host or upstream.path not in names - {federation.vhost}:
            return False
    for shovel in server.shovels:
        for end, other_end in ((shovel.source, shovel.target), (shovel.target, shovel.source)):
            is_at_host = end.address is None or end.address.host == address.host
            if not is_at_host or end.vhost not in names - {other_end.vhost}:
                return False
    return True


def _hub(server: Rabbit) -> tuple[str, int | None] | None:
    """Return the first host and port that all shovels use, if the broker has no objects and no local shovel end.

    Such a broker routes nothing itself, so the paths of messages are the same whether or not it is that host.
    """
    if server.definitions.has_routing or not server.shovels:
        return None
    ends = [end.address for shovel in server.shovels for end in (shovel.source, shovel.target)]
    hosts = [
        (address.host, address.port)
        for address in ends
        if address and not address.unknown and not is_loopback(address.host)
    ]
    if len(hosts) < len(ends):
        return None
    pairs = [*zip(hosts[::2], hosts[1::2], strict=True)]
    return next((host for host in pairs[0] if all(host in pair for pair in pairs)), None)


def _stays_inside(shovel: ShovelLink, address: Address, vhosts: Mapping[str, Vhost]) -> bool:
    """Return whether both ends of a shovel are at `address`, and name objects that `vhosts` declare."""
    return all(
        end.address is not None
        and (end.address.host, end.address.port) == (address.host, address.port)
        and (vhost := vhosts.get(end.vhost)) is not None
        and end.name.text in (vhost.queues if end.what == "queue" else vhost.exchanges)
        for end in (shovel.source, shovel.target)
    )
