"""Decides which routes a failure exempts, for the routed and the bridged analyser.

A failed broker usually exempts the routes of its own clients. `ClientLosses` finds the exceptions, and `BrokerLosses`
finds a declared failure that stops some brokers.

The rule of ``failures.unprotected`` judges a route that a tolerated failure leaves without a path. The *core* is the
protected brokers that relay.

- An end is *unprotected* if the key lists both its home broker and the broker that serves it.
- A publisher is *cut off* if no path leads from its server to a working broker of the core. A subscriber is cut off if
  no path leads from such a broker to its server.
- The route is exempt if an unprotected end is cut off. Otherwise it gets MOM510 if it has an unprotected end, and
  MOM502 if it has none.

`judge_cut` applies it to one route. The analysers apply it to all routes at once, as arrays or as bit sets.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence, Set
from typing import Literal, NamedTuple

from momlint.base.phrasing import joined, phrase, reworded
from momlint.findings import Place
from momlint.model.topology.membership import ClusterMembership, declared_members
from momlint.model.topology.resolved import Colour, Topology
from momlint.model.topology.takeover import ROLES, Role, targets_of
from momlint.model.topology.tolerated import Tolerate, ToleratedCase


class RouteEnd(NamedTuple):
    """The publisher or the subscriber of a route, after a failure."""

    home: int
    #: The failover target if `home` has failed, and otherwise `home`.
    server: int
    #: Whether a path joins `server` to the core, in the direction of the route.
    reaches_core: bool


def core_of(topology: Topology) -> frozenset[int]:
    """Return the protected brokers that relay."""
    return frozenset(number for number, broker in enumerate(topology.brokers) if broker.transit) - topology.unprotected


def is_unprotected(topology: Topology, home: int, server: int) -> bool:
    """Return whether an end of a route is unprotected while `server` serves the clients of `home`."""
    return home in topology.unprotected and server in topology.unprotected


def judge_cut(topology: Topology, publisher: RouteEnd, subscriber: RouteEnd) -> Literal["exempt", "MOM510", "MOM502"]:
    """Judge a route that a tolerated failure leaves without a path."""
    unprotected = [end for end in (publisher, subscriber) if is_unprotected(topology, end.home, end.server)]
    if not unprotected:
        return "MOM502"
    return "MOM510" if all(end.reaches_core for end in unprotected) else "exempt"


def separate_entries(topology: Topology) -> dict[Place, Sequence[int]]:
    """Return the brokers of each item of ``unprotected`` that no link joins to another item.

    Only these can be judged alone, because a hub may be listed just for the routes of its sites. An item that accepts
    the loss of a cluster or of a zone is omitted too.
    """
    assert topology.tolerate is not None
    losses = ClientLosses(topology)
    joining = [link for link in topology.links if {link.tail, link.head} <= topology.unprotected]
    separate = {}
    for place, brokers in topology.tolerate.unprotected_entries.items():
        if any(losses.loss([broker]) is not None for broker in brokers):
            continue
        selected = set(brokers)
        names = {topology.brokers[broker].id for broker in brokers}
        if any(names.issubset(group.members) for group in topology.groups if group.brokers):
            continue  # They are the servers of a deployed cluster, and fail together.
        if all((link.tail in selected) == (link.head in selected) for link in joining):
            separate[place] = brokers
    return separate


class RouteEnds(NamedTuple):
    """The brokers of the clients of the entry with a `key`. None stands for ``subscriptions``."""

    key: str | None
    publishers: Sequence[int]
    subscribers: Sequence[int]


class LostClients(NamedTuple):
    """The clients with one `role` that a `loss` leaves without a broker."""

    #: Their broker, and then its failover targets.
    down: tuple[int, ...]
    role: Role
    loss: Colour | Loss
    #: The keys of their entries of ``topics``.
    keys: tuple[str, ...]


class ClientLosses:
    """Finds the losses without an exemption, in the scenarios and the ``tolerate`` of one topology.

    Any other failure of a broker exempts the routes of its own clients. These losses do not, because a design declares
    its members and zones to ask whether the clients survive. ``unprotected`` accepts them.

    A *loss* is a colour or a tolerated failure. Where `down` is a sequence, it has the broker of the clients first, and
    then the brokers that could take them over.
    """

    def __init__(self, topology: Topology) -> None:
        self._topology = topology
        self._losses = BrokerLosses(topology)
        # The brokers that are clusters: the file declares their members, or for a deployment the sites of its members.
        with_sites = (number for number, broker in enumerate(topology.brokers) if broker.member_sites)
        self._members = {*declared_members(topology), *with_sites}
        self._peers = ClusterMembership(topology.brokers, topology.clusters).peers
        self._accepted = set(topology.unprotected_clusters)
        #: The group of the zone of each plain broker, or of the deployed cluster that runs a broker.
        self._zones: dict[int, int] = {}
        for number, group in enumerate(topology.groups):
            if group.noun in ("zone", "cluster"):
                self._zones.update((broker, number) for broker in group.brokers if broker not in self._members)

    def loss(self, down: Sequence[int]) -> Colour | Loss | None:
        """Return a failure that takes the cluster or the zone of the first broker, and stops the others too."""
        tolerate = self._topology.tolerate or Tolerate()
        if down[0] in self._members:
            return self._losses.colour(down) or self._losses.tolerated(tolerate, down)
        if down[0] in self._zones:
            return self._losses.with_group(tolerate, self._zones[down[0]], down)
        return None

    def other_tolerated(self, down: Sequence[int]) -> Loss | None:
        """Return a tolerated failure that stops some brokers, although the zone of the first one works."""
        for case in (self._topology.tolerate or Tolerate()).cases:
            sites = case.sites
            if sites.among is not None and down[0] in self._zones:
                sites = sites._replace(among=sites.among - {self._zones[down[0]]})
            loss = self._losses.in_case(case._replace(sites=sites), down)
            if loss is not None:
                return loss
        return None

    def is_accepted(self, down: Sequence[int]) -> bool:
        """Return whether the first broker is unprotected, and only the loss of its zone stops all of them."""
        if down[0] not in self._zones or down[0] not in self._topology.unprotected:
            return False
        return self._losses.colour(down) is None and self.other_tolerated(down) is None

    def without_exemption(self, down: Set[int], members: Collection[str]) -> set[int]:
        """Return those of the failed brokers whose clients need a failover target. `members` have failed too."""
        brokers = set()
        for broker in down:
            zone = self._topology.groups[self._zones[broker]] if broker in self._zones else None
            has_lost_zone = zone is not None and set(zone.brokers) <= down and set(zone.members).issubset(members)
            if (has_lost_zone or broker in self._members) and not self._is_unprotected(broker):
                brokers.add(broker)
        return brokers

    def _is_unprotected(self, broker: int) -> bool:
        return broker in self._topology.unprotected or self._topology.brokers[broker].id in self._accepted

    def is_cluster(self, broker: int) -> bool:
        """Return whether the file declares the members of a broker, or their sites."""
        return broker in self._members

    def lost_clients(self, routes: Iterable[RouteEnds]) -> Iterator[LostClients]:
        """Yield a record for each list of failover targets that a loss exhausts, and for each missing list."""
        topology = self._topology
        if not (self._members or self._zones) or not topology.incomplete <= {"topics", "specs", "links"}:
            return
        keys: dict[tuple[int, Role], list[str | None]] = defaultdict(list)
        for route in routes:
            if not (route.publishers and route.subscribers):
                continue
            for role in ROLES:
                for broker in getattr(route, role):
                    is_split = broker in topology.takeover and topology.takeover[broker].is_split
                    keys[broker, role if is_split else ROLES[0]].append(route.key)
        for (broker, role), of_clients in sorted(keys.items()):
            if self._is_unprotected(broker):
                continue
            down = (broker, *targets_of(topology.takeover, broker, role))
            # Clients that can use any server of a cluster need a failover target only if all of them fail.
            loss = self.loss((*down, *self._peers.get(broker, ())))
            if loss is not None:
                topics = tuple(dict.fromkeys(key for key in of_clients if key is not None))
                yield LostClients(down, role, loss, topics)

    def standby(self, broker: int) -> int | None:
        """Return a neighbour that never fails with a broker. Prefer one that gets its messages."""
        links = self._topology.links
        neighbours = [link.head for link in links if link.tail == broker]
        neighbours += (link.tail for link in links if link.head == broker)
        return next((other for other in neighbours if self.loss((broker, other)) is None), None)


class Server(NamedTuple):
    """One process: a plain `broker`, or a `member` of the cluster that runs it."""

    broker: int
    member: str | None = None


class Loss(NamedTuple):
    """A tolerated failure of some `groups`, which may be sites or zones, and of some further `servers`."""

    groups: tuple[int, ...] = ()
    servers: tuple[Server, ...] = ()


class BrokerLosses:
    """Searches the failures of one topology for one that stops all brokers in `down`, and spares the broker `up`.

    A cluster stops only when all its members have failed.
    """

    def __init__(self, topology: Topology) -> None:
        self._topology = topology
        self._membership = ClusterMembership(topology.brokers, topology.clusters)
        self._members = self._membership.runners
        #: The groups of each broker by its index, and of each member by its name.
        self._groups: dict[int | str, list[int]] = defaultdict(list)
        for number, group in enumerate(topology.groups):
            for broker in group.brokers:
                self._groups[broker].append(number)
            for member in group.members:
                self._groups[member].append(number)
        self._colours: dict[int, list[Colour]] = defaultdict(list)
        for colour in topology.colours:
            for broker in colour.failed_brokers:
                self._colours[broker].append(colour)

    def colour(self, down: Sequence[int], up: int | None = None) -> Colour | None:
        """Return the first such scenario, or None."""
        for colour in self._colours[down[0]]:
            if set(down).issubset(colour.failed_brokers) and up not in colour.failed_brokers:
                return colour
        return None

    def tolerated(self, tolerate: Tolerate | None, down: Sequence[int], up: int | None = None) -> Loss | None:
        """Return such a failure that `tolerate` covers, or None."""
        for case in (tolerate or Tolerate()).cases:
            loss = self.in_case(case, down, up)
            if loss is not None:
                return loss
        return None

    def in_case(self, case: ToleratedCase, down: Sequence[int], up: int | None = None) -> Loss | None:
        """Return such a failure that one case of ``tolerate`` covers, or None."""
        spared = [] if up is None else self._servers([up])
        return self._extend(case, Loss(), self._servers(down), spared)

    def with_group(self, tolerate: Tolerate, group: int, down: Sequence[int]) -> Loss | None:
        """Like `tolerated`, for the failures that include one group."""
        for case in tolerate.cases:
            loss = self._extend(case, Loss(groups=(group,)), self._servers(down), ())
            if loss is not None:
                return loss
        return None

    def may_lose(self, *brokers: int) -> bool:
        """Return whether any scenario or tolerated failure stops some brokers together."""
        return self.colour(brokers) is not None or self.tolerated(self._topology.tolerate, brokers) is not None

    def when(self, loss: Loss) -> str:
        """Describe a failure as a clause of a finding."""
        failed = reworded(self._named(loss, "broker"), self._named(loss, "member"))
        return phrase(
            "when-failed", failed=failed, verb="fails" if len(loss.groups) + len(loss.servers) == 1 else "fail"
        )

    def names(self, loss: Loss) -> tuple[str, ...]:
        """Return the names under which ``--fail`` simulates a failure."""
        names = [self._topology.groups[number].name for number in loss.groups]
        for broker, member in loss.servers:
            names.append(self._topology.brokers[broker].id if member is None else self._membership.spelling(member))
        return tuple(names)

    def _named(self, loss: Loss, member_noun: str) -> str:
        names = []
        for number in loss.groups:
            group = self._topology.groups[number]
            names.append(f"{group.noun} `{group.name}`")
        for broker, member in loss.servers:
            noun = "broker" if member is None else member_noun
            names.append(f"{noun} `{member or self._topology.brokers[broker].id}`")
        return joined(names)

    def _servers(self, brokers: Sequence[int]) -> list[Server]:
        servers = []
        for broker in brokers:
            if broker in self._members:
                servers += [Server(broker, member) for member in self._members[broker]]
            else:
                servers.append(Server(broker))
        return servers

    def _groups_of(self, server: Server) -> list[int]:
        return self._groups[server.broker if server.member is None else server.member]

    def _working(self, servers: Sequence[Server], loss: Loss) -> list[Server]:
        failed_groups = set(loss.groups)
        outside_groups = (server for server in servers if failed_groups.isdisjoint(self._groups_of(server)))
        return [server for server in outside_groups if server not in loss.servers]

    def _extend(
        self, case: ToleratedCase, loss: Loss, to_stop: Sequence[Server], spared: Sequence[Server]
    ) -> Loss | None:
        """Add to a `loss` until it stops some servers. One of the `spared` servers, if any, must keep working."""
        if not (case.brokers.covers([server.broker for server in loss.servers]) and case.covers_groups(loss.groups)):
            return None
        if spared and not self._working(spared, loss):
            return None
        working = self._working(to_stop, loss)
        if not working:
            return loss
        # The first working server must fail too: with one of its groups, or alone unless it is external.
        larger_losses = [loss._replace(groups=(*loss.groups, group)) for group in self._groups_of(working[0])]
        if not self._topology.brokers[working[0].broker].external:
            larger_losses.append(loss._replace(servers=(*loss.servers, working[0])))
        for larger in larger_losses:
            complete = self._extend(case, larger, working, spared)
            if complete is not None:
                return complete
        return None


class CutRoutes(NamedTuple):
    """The routes of a topic from some publishers to one subscriber. `topic` is None if there are no topics."""

    topic: str | None
    publishers: tuple[str, ...]
    subscriber: str
    #: The keys of the entries of ``topics`` that require the routes, unless `topic` is that key.
    entries: tuple[str, ...] | None = None
