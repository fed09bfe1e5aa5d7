"""States what outlasts a restart of NATS servers, and how each change of it reaches them.

| Kind | Name | Fields |
|---|---|---|
| stream | Its name | ``broker``, ``subject`` or ``sources`` (the copied stream by filter), ``replicas``, limits |
| JetStream domain | Its name | ``brokers``, ``servers``, their first number as ``founders``, ``system_account`` |
| stored route | ``FILTER from A to B`` | ``filter``, ``ends``, and the ``streams`` that a durable message passes |
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping
from functools import partial
from typing import Any, Final

from momlint.base.phrasing import listed
from momlint.deployments.plans.comparison import (
    JOB,
    NEW_FOLDER,
    NOTHING,
    RESTART,
    Difference,
    Effect,
    Item,
    Kind,
    Outcome,
    Rule,
    StoreName,
)
from momlint.findings import Place
from momlint.model.topology.covering import TopicIndex
from momlint.model.written_files import Values, is_retired
from momlint.plan.design import servers_of
from momlint.plan.nats.connections import deliver_prefix
from momlint.plan.nats.plan import NatsPlan, Supercluster, rack_tag
from momlint.plan.nats.streams import DOMAIN, STREAM
from momlint.prove.bridged.stores.streams import Stream

_NANOSECONDS: Final = 10**9
#: The seconds for which a stream drops a repeated ``Nats-Msg-Id``. This is the default of a stream without sources.
_DUPLICATE_WINDOW: Final = 120
_ROUTE: Final = "stored route"
_LIMITS: Final = {"max_msgs": "fewer messages", "max_age": "its messages for a shorter time"}
_RETIRES: Final = Outcome(Effect.JOB, "A removed stream stays on its servers with its messages, and gets no new ones.")


def stream_definitions(plan: NatsPlan) -> dict[Stream, dict[str, object]]:
    """Return the definition of each stream in the format of JetStream's API."""
    return {stream: _definition(plan, stream) for stream in plan.layout.streams}


def _definition(plan: NatsPlan, stream: Stream) -> dict[str, object]:
    definition: dict[str, object] = {"name": stream.name}
    if stream.sources:
        definition["sources"] = [*_sources(plan, stream)]
    else:
        definition["subjects"] = [stream.subject]
    definition |= {"retention": "limits", "storage": "file", "num_replicas": stream.replicas}
    if (cluster := plan.placement_of(stream)) is not None:
        definition["placement"] = {"cluster": cluster}
    window = _DUPLICATE_WINDOW * _NANOSECONDS
    limits = plan.limits.get(stream)
    if limits is not None and limits.are_stated:
        if limits.amounts["max_messages"] != math.inf:
            definition["max_msgs"] = limits.amounts["max_messages"]
        if limits.amounts["max_age"] != math.inf:
            definition["max_age"] = age = math.ceil(limits.amounts["max_age"]) * _NANOSECONDS
            window = min(window, age)
    definition["duplicate_window"] = window
    return definition


def _sources(plan: NatsPlan, stream: Stream) -> Iterator[dict[str, object]]:
    for source in stream.sources:
        item: dict[str, object] = {"name": source.stream.name, "filter_subject": source.filter}
        if plan.is_remote(source.stream, stream.broker):
            api = f"$JS.{plan.domains[source.stream.broker]}.API"
            item["external"] = {"api": api, "deliver": deliver_prefix(stream)}
        yield item


def stream_values(broker: str, definition: Mapping[str, Any]) -> Values:
    """Return the fields of a stream with a `definition` in the format of JetStream's API."""
    values: dict[str, object] = {"broker": broker}
    if "sources" in definition:
        values["sources"] = dict(sorted((source["filter_subject"], source["name"]) for source in definition["sources"]))
    else:
        values["subject"] = definition["subjects"][0]
    values["replicas"] = definition["num_replicas"]
    return values | {key: definition[key] for key in _LIMITS if key in definition}


def server_values(name: str, cluster: str, tag: str) -> Values:
    """Return what the other members of a meta group know of a server. One without a `cluster` runs alone."""
    return {"name": name, "cluster": cluster, "tag": tag} if cluster else {}


class NatsItems:
    """The `items` of a plan whose streams have some `definitions`, and their `kinds`."""

    def __init__(self, plan: NatsPlan, definitions: Mapping[Stream, Mapping[str, Any]]) -> None:
        self._plan = plan
        self._routes = {name: (values, place) for name, values, place in self._durable_routes()}
        self._lost_routes = _LostRoutes(plan.design.earlier.get(_ROUTE, {}), self._routes)
        self._domain_of = {host: name for name, values in plan.earlier.domains.items() for host in values["servers"]}
        of_stream: dict[str, Rule] = {"subject": self._new_subject, "sources": JOB, "replicas": JOB}
        of_stream |= {key: partial(_other_limit, key) for key in _LIMITS}
        stream = Kind(STREAM, "topics", self._new_subject, _RETIRES, of_stream)
        of_domain: dict[str, Rule] = {"brokers": NOTHING, "servers": self._other_servers}
        domain = Kind(DOMAIN, "brokers", self._new_domain, NOTHING, of_domain)
        route = Kind(_ROUTE, "topics", self._new_route, NOTHING, {"streams": _other_streams})
        self.kinds = [stream, domain, route]
        self.items = [
            *(self._stream_item(stream, *item) for item in definitions.items()),
            *(self._domain_item(domain, each) for each in plan.superclusters if each.has_jetstream),
            *(Item(route, name, *rest) for name, rest in self._routes.items()),
        ]

    # Streams

    def _stream_item(self, kind: Kind, stream: Stream, definition: Mapping[str, Any]) -> Item:
        design = self._plan.design
        if all(server.is_external for server in servers_of(design, stream.broker)):
            # No job changes it. The output has its definition for the other party.
            kind = kind._replace(added=NOTHING, fields=dict.fromkeys(kind.fields, NOTHING))
        place = design.topology.place.at_setting(stream.entry.replicas_location)
        return Item(kind, stream.name, stream_values(self._plan.names[stream.broker], definition), place)

    def _new_subject(self, change: Difference) -> Outcome:
        """Refuse an origin that takes subjects from another at its broker. Their consumers would miss messages."""
        subject = change.new.get("subject")
        earlier = self._plan.earlier.origins(change.new["broker"], subject) if subject else ()
        other = next((name for name in earlier if name != change.name), None)
        if other is None:
            return JOB
        held = self._plan.earlier.streams[other]["subject"]
        if change.name in earlier:
            reason = f"`{subject}` would merge the streams `{change.name}` and `{other}`"
            advice = f"keep their subjects apart, or first remove `{held}`, and deploy that once its stream is read"
        else:
            reason = f"`{subject}` would split the stream `{other}`, which has its waiting messages"
            advice = f"keep an entry for `{held}` with `replicas`, so that one stream stores all its parts"
        return Outcome(Effect.REFUSED, reason, advice)

    # Domains

    def _domain_item(self, kind: Kind, supercluster: Supercluster) -> Item:
        members = [(server, cluster) for cluster in supercluster.clusters for server in cluster.servers]
        servers = {
            server.host: server_values(
                server.name, cluster.name if members[1:] else "", rack_tag(server) if supercluster.has_racks else ""
            )
            for server, cluster in members
            if not server.is_external
        }
        old = self._plan.earlier.domains.get(supercluster.domain, {})
        values = {
            "brokers": sorted(self._plan.names[broker] for each in supercluster.clusters for broker in each.brokers),
            "servers": dict(sorted(servers.items())),
            "founders": old.get("founders", len(servers)),
            "system_account": self._plan.system_account_of(supercluster),
        }
        known = old.get("servers", {})
        changed = (server for server, _ in members if known.get(server.host) != servers.get(server.host))
        added = (server for server, _ in members if server.host not in known)
        return Item(kind, supercluster.domain, values, (next(added, None) or next(changed, members[0][0])).place.key)

    def _new_domain(self, change: Difference) -> Outcome:
        """Refuse a server whose volume has the streams of another domain. It would delete them as unknown."""
        for host in change.new["servers"]:
            if (domain := self._domain_of.get(host, change.name)) != change.name:
                reason = f"`{host}` has the streams of the JetStream domain `{domain}`, and cannot join `{change.name}`"
                return Outcome(Effect.REFUSED, reason, f"keep its cluster and its gateways, or {NEW_FOLDER}")
        return RESTART

    def _other_servers(self, change: Difference) -> Outcome:
        if (outcome := self._new_domain(change)).effect is Effect.REFUSED:
            return outcome
        refusal = next(_server_refusals(change.old["servers"], change.new["servers"], change.old["founders"]), None)
        return RESTART if refusal is None else Outcome(Effect.REFUSED, refusal[0], f"{refusal[1]}, or {NEW_FOLDER}")

    # Routes

    def _durable_routes(self) -> Iterator[tuple[str, Values, Place]]:
        names = self._plan.names
        for route in self._plan.layout.durable_routes():
            ends = [names[route.publisher], names[route.subscriber]]
            streams = [stream.name for stream in route.streams]
            values = {"filter": route.filter, "ends": ends, "streams": streams}
            yield f"{route.filter} from {ends[0]} to {ends[1]}", values, route.requirement.topic.place.key

    def _new_route(self, change: Difference) -> Outcome:
        """Compare a route with those that it replaces, such as the same one with a narrower filter."""
        replaced = self._lost_routes.overlapping(change.new)
        moved = next((old for old in replaced if old["streams"] != change.new["streams"]), None)
        return NOTHING if moved is None else _other_streams(change._replace(old=moved))


class _LostRoutes:
    """The routes of the last run that the design no longer has under their names."""

    def __init__(self, recorded: Mapping[str, Values], planned: Collection[str]) -> None:
        self._by_ends: dict[tuple[str, ...], dict[str, Values]] = defaultdict(dict)
        for name, values in recorded.items():
            if name not in planned and not is_retired(values):
                self._by_ends[tuple(values["ends"])][values["filter"]] = values
        self._indices = {ends: TopicIndex(routes, "nats") for ends, routes in self._by_ends.items()}

    def overlapping(self, route: Values) -> list[Values]:
        """Return those with the ends of a route, and some of its subjects."""
        ends = tuple(route["ends"])
        filters = self._indices[ends].overlapping(route["filter"]) if ends in self._indices else ()
        return [self._by_ends[ends][text] for text in filters]


def _other_streams(change: Difference) -> Outcome:
    """Refuse to move a durable route. If an earlier run has removed it, the owner has allowed that loss."""
    if is_retired(change.old):
        return NOTHING
    old, new = change.old["streams"], change.new["streams"]
    publisher, subscriber = change.new["ends"]
    route = f"`{change.new['filter']}` from `{publisher}` to `{subscriber}`"
    reason = f"{route} would pass {listed(new)}, but its messages wait in {listed(old)}"
    advice = "stop its publishers until those are read, render once without its `durable`, and then make this change"
    return Outcome(Effect.REFUSED, reason, advice)


def _other_limit(key: str, change: Difference) -> Outcome:
    if change.new.get(key, math.inf) > change.old.get(key, math.inf):
        return JOB
    reason = f"the stream `{change.name}` would keep {_LIMITS[key]}, and discard the oldest"
    return Outcome(Effect.LOSS, reason, store=StoreName("stream", change.name))


def _server_refusals(old: Mapping[str, Values], new: Mapping[str, Values], founders: int) -> Iterator[tuple[str, str]]:
    """Yield the reason and the way for each change of a domain's servers that can lose a stream."""
    sizes = Counter((server["cluster"], server["tag"]) for server in new.values() if server)
    for host, before in old.items():
        after = new.get(host)
        if after is None:
            yield f"`{host}` may hold replicas, and its meta group would still count it", "keep it in its cluster"
        elif bool(before) != bool(after):
            reason = f"`{host}` would lose its streams, because a cluster stores them differently from a single server"
            yield reason, "add the other servers as a broker with a `leaf` link"
        elif before.get("name") != after.get("name") or before.get("cluster") != after.get("cluster"):
            reason = f"the replicas at `{host}` belong to the server `{before['name']}` of `{before['cluster']}`"
            yield reason, "keep these names"
        elif before != after and after["tag"] and sizes[after["cluster"], after["tag"]] > 1:
            yield f"no existing replica moves if `{host}` gets another `rack`", "keep the racks of its cluster"
    # Any earlier rendering may run, so only the first servers are known to have the streams.
    if founders and len(new) >= 2 * founders:
        reason = f"JetStream began with {founders} servers, and {len(new) - founders} empty ones could elect a leader"
        yield reason, f"use at most {2 * founders - 1} servers, and connect the others with a `leaf` link"
