"""Finds the servers that may hold the copies of a stream. The rules follow ``selectPeerGroup`` in the server."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple, TypeAlias

from momlint.model.network.broker import Broker
from momlint.readers.products.nats.server import server_of
from momlint.readers.products.nats.streams import Stream
from momlint.readers.products.nats.values import block_of, known_text, tokens_of
from momlint.source.placeholders import unknown_names

#: The servers of one cluster.
Servers: TypeAlias = Sequence[Broker]
#: A server with this tag gets no streams.
_EXCLUDED: Final = "!jetstream"


class Holders(NamedTuple):
    """The `servers` of `cluster` that may hold a copy. If ``unique_tag`` applies, `zones` groups them by its value."""

    cluster: Servers
    servers: Servers
    zones: Sequence[Servers] = ()
    #: Whether ``unique_tag`` may apply, but a tag is unknown.
    has_unknown_zones: bool = False

    @property
    def capacity(self) -> int:
        """Return the most copies that fit."""
        return len(self.zones or self.servers)


def holders_of(stream: Stream, copies: int, own: Servers, system: Sequence[Servers]) -> Holders | None:
    """Place a stream that is created in the cluster `own`. Return None if its cluster is unknown.

    `system` lists all clusters of the JetStream system.
    """
    server = server_of(own[0])
    if len(system) == len(own) == 1 and not (server.cluster_at or server.gateway_at):
        return Holders(own, own)  # A server without a cluster ignores the placement.
    is_open = any(map(_may_have_other_clusters, own))
    if stream.cluster is not None:
        named = [servers for servers in system if cluster_name(servers) == stream.cluster.value]
        if named:
            return _within(named[0], stream)
        if is_open or len(system) > 1:
            return None
        is_wrong = cluster_name(own) and not unknown_names(stream.cluster.value)
        return Holders(own, ()) if is_wrong else _within(own, stream)
    own_holders = _within(own, stream)
    if (
        own_holders.capacity >= copies
        or not is_complete(own)
        or not any(server_of(broker).gateway_at for broker in own)
    ):
        return own_holders
    # The server then tries the other clusters of its supercluster, in the order of their round-trip times.
    fitting = [holders for servers in system if (holders := _within(servers, stream)).capacity >= copies]
    return fitting[0] if len(fitting) == 1 else None


def cluster_name(servers: Servers) -> str:
    """Return the name that the servers give their cluster, or an empty string."""
    names = (server.cluster or server.gateway for server in map(server_of, servers))
    return next((name.text for name in names if name), "")


def is_complete(servers: Servers) -> bool:
    """Return whether a cluster certainly has no other servers."""
    first = server_of(servers[0])
    if len(servers) == 1 and first.has_jetstream and first.cluster_at and first.routes and not first.gateways:
        return False  # JetStream does not start on a lone server with routes, so the others connect from elsewhere.
    return all(
        broker.replicas == 1 and is_read(broker) and not server_of(broker).membership.has_external_route
        for broker in servers
    )


def is_read(broker: Broker) -> bool:
    """Return whether a setting that a server's files lack is certainly absent."""
    return broker.ports_known and not server_of(broker).settings.partial


def may_have_jetstream(broker: Broker) -> bool:
    """Return false only for a server that certainly runs no JetStream."""
    return server_of(broker).has_jetstream or not is_read(broker)


def has_unique_tag(broker: Broker) -> bool:
    """Return whether a server has ``unique_tag``, and a tag with that prefix."""
    prefix = _unique_prefix(broker)
    return bool(prefix) and any(tag.startswith(prefix) for tag in _tags(broker) or ())


def _may_have_other_clusters(broker: Broker) -> bool:
    server = server_of(broker)
    return bool(server.gateway_at or server.system_hubs or "leafnodes" in server.ports) or not is_read(broker)


def _within(cluster: Servers, stream: Stream) -> Holders:
    """Select the servers of a cluster by their tags. An unknown tag excludes no server."""
    required_tags = [tag.value.strip().lower() for tag in stream.tags if not unknown_names(tag.value)]
    tags = {broker.id: _tags(broker) for broker in cluster}
    servers = [
        broker for broker in cluster if may_have_jetstream(broker) and _matches(broker, tags[broker.id], required_tags)
    ]
    # The leader of the meta group applies its own `unique_tag`, and any server may be the leader.
    prefixes = {_unique_prefix(broker) for broker in cluster if may_have_jetstream(broker)}
    prefix = prefixes.pop() if len(prefixes) == 1 else ""
    is_known = len(required_tags) == len(stream.tags) and all(tags[broker.id] is not None for broker in servers)
    if not prefix or any(tag.startswith(prefix) for tag in required_tags):
        return Holders(cluster, servers)
    if not is_known:
        return Holders(cluster, servers, has_unknown_zones=True)
    zones: dict[str, list[Broker]] = {}
    for broker in servers:
        if zone := next((tag for tag in tags[broker.id] or () if tag.startswith(prefix)), None):
            zones.setdefault(zone, []).append(broker)
    return Holders(cluster, [broker for zone in zones.values() for broker in zone], [*zones.values()])


def _tags(broker: Broker) -> list[str] | None:
    """Return the tags of a server, or None if one of them is unknown."""
    tags = [tag.text for tag in tokens_of(server_of(broker).settings.get("server_tags"))]
    return [tag.strip().lower() for tag in tags] if is_read(broker) and not any(map(unknown_names, tags)) else None


def _matches(broker: Broker, tags: Sequence[str] | None, required_tags: Sequence[str]) -> bool:
    if tags is None:
        return True
    has_negation = server_of(broker).version.at_least(2, 12)
    return _EXCLUDED not in tags and all(
        tag[1:] not in tags if has_negation and tag.startswith("!") else tag in tags for tag in required_tags
    )


def _unique_prefix(broker: Broker) -> str:
    prefix = known_text(block_of(server_of(broker).settings, "jetstream").get("unique_tag"))
    return prefix.text.strip().lower() if prefix else ""
