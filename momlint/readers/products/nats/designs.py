"""Gives the servers of a design the settings that their configuration files would have.

- A ``route`` puts its ends into one cluster.
- A ``gateway`` joins the clusters of its ends. Every server of both lists the other cluster.
- The ``leaf`` links from one server to one cluster are the ``urls`` of one remote. With standbys, the remote has
  ``no_randomize``. Its topics are the permissions of its user at each server of the hubs' clusters.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from functools import cached_property

from momlint.base.components import DisjointSets
from momlint.base.phrasing import phrase
from momlint.model.network.designed_links import DesignedLink
from momlint.model.network.locations import Token
from momlint.model.network.model import Node
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.nats.permissions import Permissions, SubjectRule
from momlint.readers.products.nats.reader import PORTS
from momlint.readers.products.nats.server import LEAF, Gateway, LeafRemote, NatsServer, NatsUser, server_of
from momlint.source.decoding import Text


def servers_of(links: Sequence[DesignedLink]) -> Sequence[BrokerBuilder]:
    """Return a server for each broker that the links name."""
    design = _Design(links)
    design.add_routes([link for link in links if link.kind == "route"])
    design.add_gateways([link for link in links if link.kind == "gateway"])
    design.add_remotes([link for link in links if link.kind == "leaf"])
    # The order decides which remote closes a cycle, and a folder of configuration files is read in this one.
    return [design.servers[name] for name in sorted(design.servers)]


class _Design:
    def __init__(self, links: Sequence[DesignedLink]) -> None:
        self.servers: dict[str, BrokerBuilder] = {}
        self._clusters: DisjointSets[str] = DisjointSets()
        #: The first route of each server.
        self._first_routes: dict[str, DesignedLink] = {}
        text = Text("")
        for link in links:
            for name in (link.tail, link.head, *link.standbys):
                if name not in self.servers:
                    settings = NatsServer(ports={LEAF: PORTS[LEAF]})
                    nodes = [Node("", link.implied_at)]
                    self.servers[name] = BrokerBuilder("nats", [(name, text)], settings=settings, nodes=nodes)

    def add_routes(self, routes: Sequence[DesignedLink]) -> None:
        """Let both ends of each route list the other."""
        for link in routes:
            self._clusters.join(link.tail, link.head)
            for name, other in ((link.tail, link.head), (link.head, link.tail)):
                server, address = server_of(self.servers[name]), link.address(other)
                server.cluster_at = self._first_routes.setdefault(name, link).implied_at
                server.routes.append(address)
                self.servers[name].peers.append(address)

    @cached_property
    def _members(self) -> dict[str, list[str]]:
        """Return the servers of each cluster, by its root. Call `add_routes` first."""
        members: dict[str, list[str]] = defaultdict(list)
        for name in self.servers:
            members[self._clusters.root(name)].append(name)
        return members

    def add_gateways(self, gateways: Sequence[DesignedLink]) -> None:
        """Let each server list all servers of the clusters that its own has a gateway to. Call `add_routes` first."""
        members = self._members
        by_servers = {frozenset((link.tail, link.head)): link for link in gateways}
        joined: set[frozenset[str]] = set()
        for link in gateways:
            first, second = self._clusters.root(link.tail), self._clusters.root(link.head)
            if first == second:
                self._report_within_cluster(link)
            elif frozenset((first, second)) not in joined:
                joined.add(frozenset((first, second)))
                self._add_gateway(link, members[first], members[second], by_servers)
                self._add_gateway(link, members[second], members[first], by_servers)

    def _add_gateway(
        self,
        link: DesignedLink,
        cluster: Sequence[str],
        others: Sequence[str],
        by_servers: dict[frozenset[str], DesignedLink],
    ) -> None:
        """List `others` at each server of a cluster. The `link` stands for each pair that has none of its own."""
        for name in cluster:
            server = server_of(self.servers[name])
            addresses = [by_servers.get(frozenset((name, other)), link).address(other) for other in others]
            server.gateway_at = server.gateway_at or link.implied_at
            server.gateways.append(Gateway(None, addresses))
            self.servers[name].peers += addresses

    def add_remotes(self, leaves: Sequence[DesignedLink]) -> None:
        """Give each server a remote for each cluster that it dials. Call `add_routes` first."""
        remotes: dict[tuple[str, str], list[DesignedLink]] = defaultdict(list)
        for link in leaves:
            hub_cluster = self._clusters.root(link.head)
            if hub_cluster == self._clusters.root(link.tail):
                self._report_within_cluster(link)
            else:
                remotes[link.tail, hub_cluster].append(link)
        for links in remotes.values():
            self._add_remote(links)

    def _add_remote(self, links: Sequence[DesignedLink]) -> None:
        first = links[0]
        broker = self.servers[first.tail]
        addresses = {link.head: link.address(link.head) for link in links}
        for link in links:
            for standby in link.standbys:
                addresses.setdefault(standby, link.address(standby))
        different = next((link for link in links if _topics(link) != _topics(first)), None)
        if different is not None:
            message = phrase("designed-remote-differs", leaf=first.tail, hub=first.head, other=different.head)
            related = (broker.related(first.at, "the other link"),)
            broker.report("MOM206", different.at, message, "give both links the same `topics`", related=related)
        user = "" if first.allowed is None else self._add_user(first, [*addresses])
        is_shuffled = not any(link.standbys for link in links)
        remote = LeafRemote([*addresses.values()], "", user, [], [], first.at, is_shuffled=is_shuffled)
        server_of(broker).leaves.append(remote)
        broker.peers += remote.addresses

    def _add_user(self, link: DesignedLink, hubs: Sequence[str]) -> str:
        """Give the clusters of some hubs a user who may exchange only the topics of a link, and return its name."""
        allowed = tuple(Token(subject, link.at) for subject in link.allowed or ())
        denied = tuple(Token(subject, link.at) for subject in link.denied)
        # A user with only a `deny` list may use all other subjects.
        rule = SubjectRule(None if denied and not allowed else allowed, denied)
        name = f"leaf-{link.number}"
        for server in (server for hub in hubs for server in self._members[self._clusters.root(hub)]):
            users = server_of(self.servers[server]).users
            users[""] = NatsUser("")  # The other leaf nodes of the hub need no login.
            users[name] = NatsUser("", Permissions(rule, rule))
        return name

    def _report_within_cluster(self, link: DesignedLink) -> None:
        broker = self.servers[link.tail]
        message = phrase("designed-link-within-cluster", kind=link.kind, end=link.tail, other_end=link.head)
        help_ = "remove this link, or remove the routes between the two clusters"
        routes = dict.fromkeys(self._first_routes[end].at for end in (link.tail, link.head))
        related = tuple(broker.related(at, "this route belongs to the cluster") for at in routes)
        broker.report("MOM206", link.at, message, help_, label="both ends are in one cluster", related=related)


def _topics(link: DesignedLink) -> tuple[object, ...]:
    return link.allowed, link.denied
