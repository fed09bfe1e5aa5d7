"""Resolves the upstream and shovel URIs of a deployment to virtual hosts, and reports names that do not exist."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from momlint.base.hosts import is_loopback
from momlint.network.addresses import Address
from momlint.network.locations import At, Token
from momlint.network.model import Node, Route
from momlint.network.peers import MqttBridge, Queue
from momlint.products.builder import BrokerBuilder
from momlint.products.linker import Linker
from momlint.products.rabbitmq.bindings import check_direct_key
from momlint.products.rabbitmq.clusters import merge_nodes
from momlint.products.rabbitmq.declarations import Vhost
from momlint.products.rabbitmq.model import End, Federation, ShovelLink, at_self, rabbit, upstream_vhost
from momlint.products.rabbitmq.own_host import is_own_host
from momlint.products.rabbitmq.static_shovels import declare_at


class VhostId(NamedTuple):
    """Identifies a virtual host. `file` is the broker's id, or None for the external broker at `address`."""

    file: str | None
    vhost: str
    address: tuple[str, int | None] = ("", None)


class Pull(NamedTuple):
    """A federation link whose two ends are resolved."""

    native: BrokerBuilder
    one: Federation
    source: VhostId
    target: VhostId


class Peers:
    """The resolved links. `by_file` maps each node's id to the node that represents its cluster."""

    def __init__(self, nodes: Sequence[BrokerBuilder], network: Linker) -> None:
        by_file = merge_nodes(nodes, network)
        self._nodes: dict[str, list[BrokerBuilder]] = {}
        for node in sorted(nodes, key=lambda one: by_file[one.id] is not one):
            self._nodes.setdefault(by_file[node.id].id, []).append(node)
        self.by_file = by_file
        self.files = [native for key, native in by_file.items() if native.id == key]
        self.network = network
        self.pulls: list[Pull] = []
        #: Each shovel with the broker that runs it, its source and its destination.
        self.shovels: list[tuple[BrokerBuilder, ShovelLink, VhostId, VhostId]] = []
        #: The external virtual hosts that shovels use, each with the broker whose files locate its declarations.
        self.external: dict[VhostId, tuple[BrokerBuilder, Vhost]] = {}

    def resolve(self) -> None:
        """Resolve every link, and remove those that cannot carry messages."""
        for native in self.files:
            for end in (end for one in rabbit(native).shovels for end in (one.source, one.target)):
                self._declare(native, end)
        for native in self.files:
            for federation in rabbit(native).federations:
                self.pull(native, federation)
            for shovel in rabbit(native).shovels:
                self.add_shovel(native, shovel)
            for first, *others in rabbit(native).alternatives:
                for other in others:
                    there = self.file_at(native, other)
                    if there is not None and (there is not self.file_at(native, first) or other.path != first.path):
                        message = "this URI leads to a different broker than the first; momlint checks only the first"
                        native.incomplete(
                            other.at,
                            message,
                            "if the hosts are nodes of one cluster, list them as its `hosts` in a manifest",
                        )

    def _declare(self, native: BrokerBuilder, end: End) -> None:
        """Add a shovel's declarations to the virtual host at one of its ends."""
        spot = self.spot(native, end.address, end.vhost)
        owner = spot.file
        if owner is None:
            owner = self.external.setdefault(spot, (native, Vhost(spot.vhost, end.name.at)))[0].id
        if end.declares and (vhost := self.known_objects(spot)):
            declare_at(vhost, end.declares, is_local=owner == native.id)

    def mqtt_vhost(self, bridge: MqttBridge) -> VhostId:
        """Return the virtual host that an MQTT bridge connects to."""
        native = self.by_file[bridge.target.id]
        vhosts = rabbit(native).definitions.vhosts
        return VhostId(native.id, "/" if "/" in vhosts else next(iter(vhosts)))

    def declared_queues(self) -> Iterator[tuple[Queue, dict[str, VhostId]]]:
        """Yield each queue of a manifest whose clients all use RabbitMQ, with their virtual hosts by name."""
        spots = {
            self.network.name(native.id, key): VhostId(native.id, vhost)
            for native in self.files
            for vhost, key in rabbit(native).keys.items()
        }
        for queue in self.network.queues:
            names = (*queue.producers, *queue.consumers)
            if spots.keys() >= set(names):
                yield queue, {name: spots[name] for name in names}

    def shovelled_queues(self) -> set[tuple[VhostId, str]]:
        """Return the queues that shovels consume."""
        return {(source, one.source.name.text) for _, one, source, _ in self.shovels if one.source.what == "queue"}

    def is_partial(self, spot: VhostId) -> bool:
        """Return whether a virtual host may have objects that its definitions do not declare."""
        definitions = None if spot.file is None else rabbit(self.by_file[spot.file]).definitions
        return definitions is None or definitions.partial or definitions.open

    def spot(self, native: BrokerBuilder, address: Address | None, vhost: str) -> VhostId:
        """Return the virtual host at an address. Create it if its broker declares virtual hosts at run time."""
        there = native if at_self(address) or address is None else self.file_at(native, address)
        if there is not None:
            server = rabbit(there)
            if self.is_partial(VhostId(there.id, vhost)) and vhost not in server.keys:
                first = there.brokers[0]
                server.keys[vhost] = vhost
                server.definitions.vhosts[vhost] = Vhost(vhost, first.at)
                there.brokers.append(Node(vhost, first.at, first.hosts, first.ports))
            return VhostId(there.id, vhost)
        assert address is not None
        # One broker serves both default ports, with and without TLS.
        return VhostId(None, vhost, (address.host, 5672 if address.port == 5671 else address.port))

    def file_at(self, native: BrokerBuilder, address: Address) -> BrokerBuilder | None:
        """Return the broker at an address, or None if it is external."""
        if address.unknown:
            return None
        # A cluster's addresses were resolved for the node that declares them.
        found = next(filter(None, (self.network.file_at(node, address) for node in self._nodes[native.id])), None)
        if found is not None:
            return self.by_file[found.id]
        if is_loopback(address.host) and address.port in (5671, 5672):
            return native
        return native if len(self.files) == 1 and is_own_host(rabbit(native), address) else None

    def vhost(self, spot: VhostId) -> Vhost | None:
        """Return the declarations of a virtual host, or None if it is external."""
        if spot.file is None:
            return None
        return rabbit(self.by_file[spot.file]).definitions.vhosts.get(spot.vhost)

    def known_objects(self, spot: VhostId) -> Vhost | None:
        """Return the declarations of a virtual host, including those that static shovels make on an external one."""
        return self.external[spot][1] if spot in self.external else self.vhost(spot)

    def lead(self, link: Route, spot: VhostId) -> None:
        """Set a link's remote end to a virtual host."""
        if spot.file is None:
            link.external_id = spot
        else:
            link.other = (spot.file, rabbit(self.by_file[spot.file]).keys[spot.vhost])

    def pull(self, native: BrokerBuilder, one: Federation) -> None:
        """Resolve a federation link, or remove it and report why."""
        source = self.spot(native, one.address, upstream_vhost(one))
        target = VhostId(native.id, one.vhost)
        there = self.vhost(source)
        if source.file is not None and there is None:
            self.no_vhost(native, one.upstream.uris[0].at, source)
            _remove_link(native, one.link)
            return
        if one.what == "exchange" and one.upstream.hops < 1:
            native.report(
                "MOM805",
                one.upstream.at,
                f"nothing comes from the upstream `{one.upstream.name}`: `max-hops` is 0",
                "set `max-hops` to 1, the default, to receive messages that are published at the upstream",
                label="no hops allowed",
                about={"filter": ""},
            )
            _remove_link(native, one.link)
            return
        if source == target:
            native.incomplete(
                one.upstream.uris[0].at,
                f"the upstream `{one.upstream.name}` points to its own virtual host, so it is not checked",
                "within one virtual host, use exchange-to-exchange bindings",
            )
            _remove_link(native, one.link)
            return
        given = one.renamed
        if given is not None and one.what == "exchange":
            self.check_exchange(native, given, source)
        self.lead(one.link, source)
        self.pulls.append(Pull(native, one, source, target))

    def no_vhost(self, native: BrokerBuilder, at: At, spot: VhostId) -> None:
        """Report a URI whose virtual host is not declared."""
        assert spot.file is not None
        native.report(
            "MOM808",
            at,
            f"the virtual host `{spot.vhost}` is not declared in `{self.by_file[spot.file].file}`, so no link starts",
            "correct the path of the URI, or declare the virtual host",
            label="not declared",
            about={"broker": spot.vhost},
        )

    def check_exchange(self, native: BrokerBuilder, token: Token, spot: VhostId) -> bool:
        """Return whether an exchange may exist in a virtual host. Report MOM808 if it does not."""
        there = self.vhost(spot)
        if spot.file is None or there is None or self.is_partial(spot) or token.text in there.exchanges:
            return True
        native.report(
            "MOM808",
            token.at,
            f"the exchange `{token.text}` is not declared in `{self.by_file[spot.file].file}`, so nothing is forwarded",
            "correct the name, or declare the exchange",
            label="not declared",
            about={"broker": token.text},
        )
        return False

    def add_shovel(self, native: BrokerBuilder, shovel: ShovelLink) -> None:
        """Resolve a shovel, or remove its link and report why."""
        ends: list[VhostId | None] = []
        for end in (shovel.source, shovel.target):
            spot = self.spot(native, end.address, end.vhost)
            there = self.vhost(spot)
            if spot.file is not None and there is None:
                self.no_vhost(native, shovel.link.at if end.address is None else end.address.at, spot)
                ends.append(None)
                continue
            if end.what == "exchange" and not self.check_exchange(native, end.name, spot):
                ends.append(None)
                continue
            if there is not None and end is shovel.source and end.what == "exchange":
                self.check_key(native, end, there)
            ends.append(spot)
        source, target = ends
        link = shovel.link
        if source is None or target is None:
            _remove_link(native, link)
            return
        if source.file is None and target.file is None:
            help_ = "add the definitions of either broker, and list its `hosts` in a manifest"
            if not any(one.unknown for one in link.addresses):
                native.incomplete(link.at, "momlint does not check a shovel between two external brokers", help_)
            _remove_link(native, link)
            return
        near, far, address = source, target, shovel.target.address
        if source.file is None:
            near, far, address = target, source, shovel.source.address
            link.outward = False
        assert near.file is not None
        link.near = (near.file, rabbit(self.by_file[near.file]).keys[near.vhost])
        link.addresses = [] if address is None else [address]
        self.lead(link, far)
        self.shovels.append((native, shovel, source, target))

    def check_key(self, native: BrokerBuilder, end: End, there: Vhost) -> None:
        """Report a shovel whose source exchange needs a binding key and has none (MOM805)."""
        exchange = there.exchanges.get(end.name.text)
        kind = "" if exchange is None or exchange.assumed else exchange.kind
        if kind == "direct" and end.key is not None:
            check_direct_key(native, end.key, end.name.text)
        if kind not in ("topic", "direct") or (end.key is not None and end.key.text):
            return
        every = "#" if kind == "topic" else "<key>"
        native.report(
            "MOM805",
            end.name.at if end.key is None else end.key.at,
            f"the shovel receives nothing from `{end.name.text}`, because it has no binding key",
            f'add `"src-exchange-key": "{every}"`',
            label="no key",
            about={"filter": ""},
        )

    def merge_duplicates(self) -> None:
        """Keep one of several upstreams for the same exchange. They share a queue, so a message crosses only once."""
        seen: dict[tuple[VhostId, VhostId, str], set[tuple[str, str]]] = {}
        for pull in list(self.pulls):
            earlier = seen.setdefault((pull.source, pull.target, pull.one.what), set())
            pull.one.pairs = kept = [pair for pair in dict.fromkeys(pull.one.pairs) if pair not in earlier]
            earlier.update(kept)
            if not kept:
                _remove_link(pull.native, pull.one.link)
                self.pulls.remove(pull)


def _remove_link(native: BrokerBuilder, link: Route) -> None:
    native.links[:] = [one for one in native.links if one is not link]
