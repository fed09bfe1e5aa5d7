"""Reads the cluster connections of Artemis, as elements or URIs, and links the members of each cluster.

A cluster member learns of remote queues up to `max-hops` away. It sends each message to a specific queue, and brokers
on the path only forward it. Each member therefore gets a direct link to every member that it knows, and the links of a
cluster form one split-horizon group. Static connectors are seeds: members discover each other through them, unless
``allow-direct-connections-only`` is set.

`read_prefixes` reads the address prefixes of a cluster connection. Mirrors have the same syntax.
"""

from __future__ import annotations

import re
from typing import Final, TypeAlias
from urllib.parse import unquote

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import phrase
from momlint.model.network.addresses import Address
from momlint.model.network.hop_facts import Connection, Mismatch, RefusalWording
from momlint.model.network.locations import Token
from momlint.model.network.model import End, Node, Route
from momlint.readers.products.artemis.brokers import ArtemisBrokers
from momlint.readers.products.artemis.config import ArtemisConfig
from momlint.readers.products.artemis.model import BY_CLUSTER, DISCOVERY, STOCK_QUEUES, ArtemisServer, ClusterConnection
from momlint.readers.products.artemis.prefixes import EVERYTHING, NOTHING, AddressSet
from momlint.readers.products.artemis.properties import Properties
from momlint.readers.products.artemis.transports import add_core_connections
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.discovery import Discovery
from momlint.readers.products.refused_links import report_refused
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.gaps import Effect
from momlint.source.placeholders import unknown_names

#: The addresses that travel from one broker to another, by sender and receiver.
Carried: TypeAlias = dict[tuple[str, str], AddressSet]
#: A cluster connection, as (broker id, index). The index is -1 for a seed that has no cluster connection.
_Node: TypeAlias = tuple[str, int]

#: The largest number of cluster connections that are read from one broker, and the longest list of prefixes.
_MAX_CLUSTERS, _MAX_LENGTH = 50, 10_000
_MODES: Final = ("OFF", "STRICT", "ON_DEMAND", "OFF_WITH_REDISTRIBUTION")
#: Matches ``static://(tcp://a:61616,tcp://b:61616)?maxHops=1`` or ``multicast://group``. The groups are the member
#: URIs, the discovery group and the parameters.
_URI: Final = re.compile(r"(?s)(?:static|multicast):(?://)?(?:\((.*)\)|([^?()]+))(?:\?(.*))?")


def read_cluster(config: ArtemisConfig, element: XmlElement) -> None:
    """Record a cluster connection."""
    config.check(element, "cluster-connection", "a cluster connection")
    name, limit = element.attribute("name", "cluster"), element.value("max-hops")
    cluster = ClusterConnection(name.text, (limit or name).at, hops=config.whole("max-hops", limit, 1))
    cluster.announced = config.advertise(element.child("connector-ref"))
    static = element.child("static-connectors")
    only = None if static is None else static.attributes.get("allow-direct-connections-only")
    cluster.direct = config.truth("allow-direct-connections-only", only, default=False, unknown=True)
    cluster.seeds = [addresses for addresses in config.peers(element) if addresses]
    config.broker.peers += [addresses[0] for addresses in cluster.seeds]
    add_core_connections(config, element)
    if address := element.value("address"):
        # The broker puts each prefix in a `LIKE 'prefix%'` selector, so a final `%` changes nothing.
        plain = address if unknown_names(address.text) else Token(re.sub(r"%(?=,|$)", "", address.text), address.at)
        cluster.carries, cluster.carries_at = read_prefixes(config, plain, "cluster address"), address.at
    if mode := element.value("message-load-balancing"):
        cluster.balancing = mode.text.upper()
        if cluster.balancing not in _MODES and not unknown_names(mode.text):
            config.invalid("message-load-balancing", mode, "OFF, STRICT, ON_DEMAND or OFF_WITH_REDISTRIBUTION")
    if len(config.server.clusters) < _MAX_CLUSTERS:
        config.server.clusters.append(cluster)
    else:
        config.incomplete(cluster.at, phrase("cluster-limit", limit=_MAX_CLUSTERS))


def link_clusters(brokers: ArtemisBrokers, discovery: Discovery) -> Carried:
    """Add the cluster links, and return what they carry."""
    clusters = _Clusters(brokers)
    for node in clusters.clusters:
        clusters.find_seeds(node, discovery)
    for node, known in clusters.known().items():
        clusters.add(node, known)
        clusters.add_connections(node)
        clusters.check_announced(node)
    for node in reversed(clusters.clusters):  # Replication uses a broker's first cluster connection.
        brokers.cluster_ids[node[0]] = " ".join(map(str, clusters.group[node]))
    brokers.with_outside_seeds.update(clusters.unresolved)
    return clusters.carried


def report_unknown(broker: BrokerBuilder, group: Address) -> None:
    """Report a discovery group on which no known broker announces itself."""
    broker.incomplete(
        group.at,
        phrase("discovery-group"),
        "list the brokers in `static-connectors`, or declare their `links` in a topology file",
    )


class _Clusters:
    """Works out which cluster connections form a cluster, and adds their routes. A `node` is one cluster connection."""

    def __init__(self, brokers: ArtemisBrokers) -> None:
        self.brokers = brokers
        self.clusters: dict[_Node, ClusterConnection] = {
            (broker.id, number): cluster for broker, server in brokers for number, cluster in enumerate(server.clusters)
        }
        #: The seeds of each cluster connection that belong to the deployment.
        self.named: dict[_Node, list[_Node]] = {node: [] for node in self.clusters}
        #: The addresses of each seed that is outside the deployment.
        self.outside: dict[_Node, list[list[Address]]] = {node: [] for node in self.clusters}
        #: The representative of each cluster connection's cluster.
        self.group: dict[_Node, _Node] = {node: node for node in self.clusters}
        self.carried: Carried = {}
        #: The ids of the brokers with a seed that leads to no known broker.
        self.unresolved: set[str] = set()
        #: The first cluster connection that lists each external seed, by cluster name, host and port.
        self.first_user: dict[tuple[str, str, int | None], _Node] = {}

    def find_seeds(self, node: _Node, discovery: Discovery) -> None:
        """Resolve the static connectors or discovery group of a cluster connection, and join it to those brokers."""
        cluster, broker = self.clusters[node], self.brokers.by_id[node[0]]
        for addresses in cluster.seeds:
            first = addresses[0]
            if first.path == DISCOVERY:
                seeds = discovery.announcers(broker, first)
                if not seeds and not self.add_replica(node, first):
                    report_unknown(broker, first)
            elif (remote := self.brokers.linker.broker_at(broker, first)) is not None:
                seeds = [] if remote is broker else [remote]
            else:
                seeds = []
                self.outside[node].append(addresses)
                self.join_through(node, first)
            # The cluster may have unseen members if a seed is external. The same holds for a discovery group that finds
            # no broker, or whose broker belongs to no project.
            if self.outside[node] or (first.path == DISCOVERY and not (seeds and broker.project)):
                self.unresolved.add(broker.id)
            for seed in seeds:
                self.named[node].append(self.counterpart(cluster, seed))
                self.join(node, self.named[node][-1])

    def check_announced(self, node: _Node) -> None:
        """Report a member that announces a loopback address to members outside its container or machine."""
        address, broker = self.clusters[node].announced, self.brokers.by_id[node[0]]
        # The fault is certain only if the broker has its own network and no unread input can change the address.
        if address is None or not is_loopback(address.host) or not broker.has_own_network or not broker.is_fully_read:
            return
        members = (self.brokers.by_id[member[0]] for member in self.clusters if self.group[member] == self.group[node])
        if any(other is not broker and other.has_own_network for other in members):
            message = phrase("unreachable-announcement", address=address.text)
            report_refused(broker, address.at, message, "use a host name that the other members can resolve")

    def join_through(self, node: _Node, seed: Address) -> None:
        """Join the members that list the same external seed, because they belong to its cluster."""
        if self.brokers.peers.resolution(self.brokers.by_id[node[0]], seed).kind not in ("private", "ambiguous"):
            self.join(node, self.first_user.setdefault((self.clusters[node].name, seed.host, seed.port), node))

    def add_replica(self, node: _Node, group: Address) -> bool:
        """Link a template to a second instance of itself, if the cluster is the deployment's only connection."""
        broker, server = self.brokers.by_id[node[0]], self.brokers.server(node[0])
        has_others = broker.routes or server.mirrors or server.queue_policies or len(self.brokers.by_id) > 1
        if has_others or not server.is_template or group.host not in server.broadcasts:
            return False
        cluster = self.clusters[node]
        broker.nodes.append(Node("replica", group.at))
        if cluster.hops > 0:
            for direction in ("out", "in"):
                self.append(node, "replica", End(broker.id, "replica"), cluster.carries, direction)
        return True

    def counterpart(self, cluster: ClusterConnection, remote: BrokerBuilder) -> _Node:
        """Return the matching cluster connection of another broker: the one with the same name, else the first."""
        others = self.brokers.server(remote.id).clusters
        for number, other in enumerate(others):
            if other.name == cluster.name:
                return remote.id, number
        return remote.id, 0 if others else -1

    def join(self, member: _Node, other: _Node) -> None:
        """Merge the clusters of two cluster connections."""
        first, second = sorted((self.group[member], self.group.setdefault(other, other)))
        if first == second:
            return
        for node, group in self.group.items():
            if group == second:
                self.group[node] = first

    def neighbours(self, node: _Node) -> list[_Node]:
        """Return the members that a broker connects to: its seeds and the members that it discovers."""
        neighbours = dict.fromkeys(self.named[node])
        if not self.clusters[node].direct:
            members = [
                member for member in self.clusters if self.group[member] == self.group[node] and member[0] != node[0]
            ]
            neighbours.update(dict.fromkeys(members))
        return [*neighbours]

    def add_connections(self, node: _Node) -> None:
        """Record the login of a member at each of its neighbours."""
        cluster, broker = self.clusters[node], self.brokers.by_id[node[0]]
        login = self.brokers.server(node[0]).cluster_login
        for peer in dict.fromkeys(other[0] for other in self.neighbours(node) if cluster.hops > 0):
            name = self.brokers.name(peer)
            fault = phrase("link-lacks-right", broker=name, what=phrase("right-cluster-login"))
            advice = "give all members the same `cluster-user` and `cluster-password`"
            wording = {Mismatch.WRONG_PASSWORD: RefusalWording(fault, advice, is_message=True, about=name)}
            broker.connections.append(Connection(cluster.at, None, "core", logins=(login,), wording=wording, peer=peer))

    def may_join(self, node: _Node, other: _Node) -> bool:
        """Return False if two members have different cluster passwords, so that one learns no queues from the other."""
        login, other_login = (self.brokers.server(member[0]).cluster_login for member in (node, other))
        users = self.brokers.by_id[other[0]].users
        # The passwords matter only if the other member checks logins and both members have the same cluster user.
        if users is None or users.admits_any_user or login.user is None or login.user != other_login.user:
            return True
        return None in (login.password, other_login.password) or login.password == other_login.password

    def known(self) -> dict[_Node, dict[_Node, AddressSet]]:
        """Return the members whose queues each broker knows, with the addresses of those queues."""
        adjacent = {node: self.neighbours(node) if cluster.hops > 0 else [] for node, cluster in self.clusters.items()}
        adjacent = {node: [other for other in adjacent[node] if self.may_join(node, other)] for node in adjacent}
        visible = {node: dict.fromkeys(adjacent[node], cluster.carries) for node, cluster in self.clusters.items()}
        # Each round lets a member learn what its neighbours know, up to its `max-hops`.
        for distance in range(2, len(self.clusters) + 1):
            before = {node: dict(known) for node, known in visible.items()}
            for node, cluster in self.clusters.items():
                if cluster.hops < distance:
                    continue
                reached = visible[node]
                for neighbour in adjacent[node]:
                    for distant, carries in before.get(neighbour, {}).items():
                        if distant[0] != node[0] and reached.get(distant) != cluster.carries:
                            reached[distant] = reached.get(distant, NOTHING) | (carries & cluster.carries)
            if visible == before:
                break
        return visible

    def add(self, node: _Node, known: dict[_Node, AddressSet]) -> None:
        """Add the links of a cluster connection."""
        cluster = self.clusters[node]
        balanced = _balanced(cluster, self.brokers.server(node[0]))
        for distant in sorted(known):
            taken = self.carried.get((node[0], distant[0]), NOTHING)
            self.append(node, self.brokers.name(distant[0]), End(distant[0]), (known[distant] & balanced) - taken)
            self.carried[node[0], distant[0]] = taken | (known[distant] & balanced)
        for number, addresses in enumerate(self.outside[node], 1):
            name, remote = f"outside {number}", End(addresses=tuple(addresses))
            if cluster.hops > 0:
                self.append(node, name, remote, cluster.carries & balanced, "out")
            if not cluster.direct:
                self.append(node, name, remote, cluster.carries, "in")

    def append(self, node: _Node, name: str, remote: End, carries: AddressSet, direction: str = "") -> None:
        """Add a route, unless it carries nothing. Without a `direction`, it is the only route of its name."""
        cluster, first = self.clusters[node], self.group[node]
        bridge = f"{cluster.name}.{node[1] + 1}.{name}"
        route = Route(
            f"{bridge}.{direction}" if direction else bridge,
            cluster.at,
            direction != "in",
            (),
            remote,
            connection=f"cluster {self.clusters.get(first, cluster).name} of {self.brokers.name(first[0])}",
            global_connection=True,
            counter=BY_CLUSTER,
            bridge=bridge,
        )
        if carries:
            self.brokers.by_id[node[0]].routes.append(carries.restrict(route, cluster.carries_at or cluster.at))


def _balanced(cluster: ClusterConnection, server: ArtemisServer) -> AddressSet:
    """Return the addresses that load balancing or redistribution can move.

    Multicast messages reach remote queues in every mode (`BindingsImpl.matchBinding`).
    """
    if not cluster.balancing.startswith("OFF"):
        return EVERYTHING
    queues = server.anycast - STOCK_QUEUES
    return EVERYTHING - AddressSet.named(
        address for address in queues if cluster.balancing == "OFF" or not _redistributes(server, address)
    )


def _redistributes(server: ArtemisServer, address: str) -> bool:
    return not (server.setting("redistribution-delay", address) or "-1").startswith("-")


def expand_uris(config: ArtemisConfig, core: XmlElement) -> None:
    """Rewrite each ``cluster-connection-uri`` as a ``cluster-connection``. Its parameters are broker properties."""
    for element in list(core.all("cluster-connection-uri")):
        uri = element.attributes.pop("address", Token("", element.at))
        match = _URI.fullmatch(uri.text.strip())
        if match is None:
            config.invalid("address", uri, "a `static:` or `multicast:` URI")
            continue
        element.name = "cluster-connection"
        name = element.attributes.setdefault("name", Token("cluster", element.at)).text
        member_uris = enumerate((match[1] or "").split(","))
        members = {f"{name} member {number}": Token(text, uri.at) for number, text in member_uris if text}
        config.connectors.update(members)
        peers = f"discoveryGroupName={match[2]}" if match[2] else f"staticConnectors={','.join(members)}"
        properties = Properties(config, core)
        for parameter in (peers, *re.split("[;&]", match[3] or "")):
            key, _, value = parameter.partition("=")
            properties.set(Token(f'clusterConfigurations."{name}".{key}', uri.at), Token(unquote(value), uri.at))


def read_prefixes(config: ArtemisConfig, given: Token, what: str) -> AddressSet:
    """Convert a comma-separated list of literal prefixes, in which ``!`` excludes. Report one that cannot match."""
    assumed = EVERYTHING if config.context.widen else NOTHING
    if config.broker.is_unknown(given.text, given.at, what, effect=Effect.FILTER):
        return assumed
    if len(given.text) > _MAX_LENGTH or re.search(r"[%?\\]", given.text):
        help_ = f"use plain prefixes, in at most {_MAX_LENGTH:,} characters"
        config.incomplete(given.at, phrase("unsupported", what=what), help_, is_filter=True)
        return assumed
    parts = [part for part in given.text.split(",") if part not in ("", "!")]
    usable = [config.dotted(part) for part in parts if _can_match(config, Token(part, given.at))]
    includes = AddressSet.starting(prefix for prefix in usable if not prefix.startswith("!"))
    excludes = AddressSet.starting(prefix[1:] for prefix in usable if prefix.startswith("!"))
    has_only_exclusions = all(part.startswith("!") for part in parts)
    return (EVERYTHING if has_only_exclusions else includes) - excludes


def _can_match(config: ArtemisConfig, prefix: Token) -> bool:
    text = prefix.text
    if text != text.strip():
        why, help_ = phrase("space-in-prefix"), "remove the white space around the commas"
    elif any(sign in text for sign in ("#", "*", *config.wildcards[1:])):
        why, help_ = phrase("literal-prefix"), "remove the wildcard and the text after it"
    else:
        return True
    message = phrase("prefix-matches-nothing", prefix=text.strip()[:80], why=why)
    config.broker.report("MOM805", prefix.at, message, help_, label="never used")
    return False
