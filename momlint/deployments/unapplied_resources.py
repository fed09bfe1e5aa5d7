"""Withholds the proof of a route that needs a resource which Strimzi does not apply (MOM816).

Under ``strimzi.io/pause-reconciliation``, the operators do not create a resource, and leave an existing one as it was.
The route may well work, but the files no longer show what runs. The same holds for a designed topic whose only resource
has ``strimzi.io/managed: "false"``. Without a design, another tool may own such a topic.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from functools import cached_property
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.checking.results import FileResult, TopologyFindings, add_problem
from momlint.deployments.mirror_routes import MirrorRoutes
from momlint.findings import Draft
from momlint.model.network.applications import link_sessions
from momlint.readers.inputs.opened import OpenedDeployment
from momlint.readers.products.kafka.access.users import KafkaPrincipals
from momlint.readers.products.kafka.client_rights import client_rights, logins_of
from momlint.readers.products.kafka.membership import is_server
from momlint.readers.products.kafka.mirrors.flows import acl_overlap, glob_of
from momlint.readers.products.kafka.model.declared import TOPICS, USERS, retired_topics
from momlint.readers.products.kafka.model.servers import KafkaServer
from momlint.source.values import Table

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.model.facts.clients import Direction
    from momlint.model.facts.stores import Location
    from momlint.model.network.broker import Broker
    from momlint.model.opened import Opened
    from momlint.model.topology.load import LoadedTopology
    from momlint.prove.bridged.stores.routes import RouteEnds

_RESUME: Final = "remove `strimzi.io/pause-reconciliation` once the operator may apply the resource again"
_MANAGE: Final = "remove the topic from the design, or remove `strimzi.io/managed` so that the resource sets its values"


class _Unapplied(NamedTuple):
    """A resource, with the location of its annotation. `subject` is a phrase such as "the topic `orders`"."""

    subject: str
    location: Location
    advice: str = _RESUME


def add_unapplied_resources(
    result: FileResult, part: TopologyFindings, loaded: LoadedTopology, opened: Opened, options: Options
) -> None:
    """Add a gap at each annotation that concerns a required route."""
    if not isinstance(opened, OpenedDeployment) or loaded.topology is None:
        return
    for resource, route in _UnappliedResources(loaded, opened).needed().items():
        message = phrase("design-unapplied-resource", subject=resource.subject, topic=route.filter)
        place = loaded.topology.place.at_setting(resource.location)
        problem, located = loaded.problem(Draft("MOM816", place, message, resource.advice)), FileResult()
        add_problem(located, problem, loaded.source.file, options)
        part.findings += located.findings
        result.proof.gaps, result.summary.complete = (problem, *result.proof.gaps), False


class _UnappliedResources:
    """The paused and retired resources of one topology."""

    def __init__(self, loaded: LoadedTopology, opened: OpenedDeployment) -> None:
        assert loaded.topology is not None
        self._topology, self._network = loaded.topology, opened.joined[loaded.index].network
        self._is_design = loaded.design is not None and loaded.design.is_whole
        self._rights = client_rights(self._network)
        self._servers: dict[str, Broker] = {}
        #: The clusters by their names, and the mirrors by their ids.
        self._clusters: dict[str, _Unapplied] = {}
        self._mirrors: dict[str, _Unapplied] = {}
        #: By the name of the cluster, and then by the name of the topic or user.
        self._topics: dict[str, dict[str, _Unapplied]] = defaultdict(dict)
        self._users: dict[str, dict[str, _Unapplied]] = defaultdict(dict)
        for broker in self._network.brokers.values():
            name, service = self._network.peers.name(broker.id), opened.workloads.get(broker.id)
            paused_at = service.paused_at if service else None
            if is_server(broker) and broker.settings_as(KafkaServer).has_user_resources:
                self._servers[name] = broker
                self._add_requests(name, broker.settings_as(KafkaServer))
                if paused_at:
                    self._clusters[name] = _Unapplied(f"the cluster `{name}`", paused_at)
            elif paused_at:
                self._mirrors[broker.id] = _Unapplied(f"the mirror `{name}`", paused_at)

    def _add_requests(self, cluster: str, server: KafkaServer) -> None:
        requests = [request for request in server.requests if len(request.path) == 2]
        applied = {(request.path[0].value, request.path[1].value) for request in requests if request.is_certain}
        retired = retired_topics(requests) if self._is_design else set()
        for request in requests:
            kind, name = (segment.value for segment in request.path)
            if (kind, name) in applied or not isinstance(request.body, Table):
                continue
            paused, retiring = request.body.scalar("paused_by"), request.body.scalar("retired_by")
            if kind == USERS and paused:
                self._users[cluster][name] = _Unapplied(f"the user `{name}`", paused.location)
            elif kind == TOPICS and paused:
                self._topics[cluster][name] = _Unapplied(f"the topic `{name}`", paused.location)
            elif kind == TOPICS and retiring and name in retired:
                self._topics[cluster][name] = _Unapplied(f"the topic `{name}`", retiring.location, _MANAGE)

    def needed(self) -> dict[_Unapplied, RouteEnds]:
        """Return the first route that needs each resource."""
        needed: dict[_Unapplied, RouteEnds] = {}
        has_workloads = bool(self._clusters or self._mirrors or self._users)
        if not (has_workloads or self._topics):
            return needed
        for route in self._routes.required:
            for resource in (*self._topics_of(route), *(self._workloads_of(route) if has_workloads else ())):
                needed.setdefault(resource, route)
        return needed

    @cached_property
    def _routes(self) -> MirrorRoutes:
        return MirrorRoutes(self._topology, self._network)

    def _names(self, brokers: Iterable[int]) -> list[str]:
        return [self._topology.brokers[broker].id for broker in brokers]

    def _topics_of(self, route: RouteEnds) -> Iterator[_Unapplied]:
        """Yield the topics on a route. A wildcard does not need a retired topic that it happens to match."""
        if not self._topics:
            return
        for held in self._routes.finder.all_stores(route):
            for node in self._topology.clusters[held.cluster].nodes:
                topic = self._topics.get(node, {}).get(held.store.name)
                if topic and not (topic.advice == _MANAGE and route.requirement.topic.is_filter):
                    yield topic

    def _workloads_of(self, route: RouteEnds) -> Iterator[_Unapplied]:
        """Yield the clusters, the mirrors and the users on a route."""
        hops = self._routes.hops(route)
        for name in self._names((*route.publishers, *route.subscribers, *(hop.head for hop in hops))):
            if name in self._clusters:
                yield self._clusters[name]
        for hop in hops:
            if not hop.mirror:
                continue
            if hop.mirror in self._mirrors:
                yield self._mirrors[hop.mirror]
            for name in self._users.keys() & self._names((hop.tail, hop.head)):
                sessions = (own.session for own in link_sessions(self._network.brokers[hop.mirror]))
                yield from self._paused(name, logins_of(sessions, self._principals[name]))
        for name in self._users.keys() & self._names(route.publishers):
            yield from self._applications(name, "writes", route.filter)
        for name in self._users.keys() & self._names(route.subscribers):
            yield from self._applications(name, "reads", route.subscribed_filter)

    @cached_property
    def _principals(self) -> dict[str, KafkaPrincipals]:
        return {name: KafkaPrincipals([self._servers[name].settings_as(KafkaServer)]) for name in self._users}

    def _paused(self, cluster: str, logins: Iterable[str]) -> list[_Unapplied]:
        users = filter(None, map(self._principals[cluster].by_principal.get, sorted(logins)))
        return [self._users[cluster][user.name] for user in users if user.name in self._users[cluster]]

    def _applications(self, cluster: str, direction: Direction, filter_: str) -> list[_Unapplied]:
        """Return a paused user that may use a topic, unless an applied user of an application may do so too."""
        rights = self._rights(self._servers[cluster], "")
        if rights is None:
            return []
        logins = set()
        for login in {*rights.logins}.difference(rights.of_links):
            patterns = (grant.pattern or "*" for grant in rights.grants(login, direction) if grant.allows)
            if any(acl_overlap(pattern, glob_of(filter_)) for pattern in patterns):
                logins.add(login)
        paused = self._paused(cluster, logins)
        return paused[:1] if len(paused) == len(logins) else []
