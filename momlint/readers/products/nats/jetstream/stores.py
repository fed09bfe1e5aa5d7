"""Describes a stream as a store."""

from __future__ import annotations

from typing import Final, Literal

from momlint.model.facts.stores import Racks, Store, StoreSetting, majority
from momlint.model.network.clusters import location_of
from momlint.model.network.peers import Peers
from momlint.readers.products.nats.jetstream.holders import Holders, Servers, is_complete, may_have_jetstream
from momlint.readers.products.nats.jetstream.limits import acknowledgement_of, limits_of
from momlint.readers.products.nats.jetstream.quantities import count_of
from momlint.readers.products.nats.server import server_of
from momlint.readers.products.nats.streams import MAX_REPLICAS, Stream
from momlint.readers.products.nats.values import block_of, text_of

_REPLICAS_ADVICE: Final = "set the stream's replicas to {count}, which `nats stream edit` can do in place"
_PLACEMENT_ADVICE: Final = "change the stream's placement, or the tags of the servers"
_TAG_ADVICE: Final = "give the servers that fail together one value of the `unique_tag`"
_STORAGE_ADVICE: Final = "use `file` storage"
_STORAGE_MIGRATION: Final = (
    "a stream's storage cannot change, so create a new stream and copy the messages with a source"
)
_PERSIST_ADVICE: Final = "remove the `async` persist mode"
_PERSIST_MIGRATION: Final = "the mode cannot change, so create a new stream and copy the messages with a source"
#: The ``nats`` tool accepts the first letter too.
_MEDIA: Final[dict[str, Literal["disk", "memory"]]] = {"file": "disk", "f": "disk", "memory": "memory", "m": "memory"}


def replicas_of(stream: Stream) -> int | None:
    """Return the number of copies that a stream asks for, or None if it is unknown. Zero stands for one."""
    if stream.replicas is None:
        return 1 if stream.has_defaults else None
    count = count_of(stream.replicas.value)
    return None if count is None else max(count, 1)


def store_of(stream: Stream, holders: Holders | None, peers: Peers) -> Store:
    """Describe a stream, without its node and links. `holders` is None if the stream's cluster is unknown."""
    store = Store(
        stream.name.value,
        "stream",
        stream.name.location,
        copies=None,
        needs=None,
        copies_setting=StoreSetting((stream.replicas or stream.name).location, _REPLICAS_ADVICE),
        is_majority=True,
        medium=_medium(stream),
        medium_setting=StoreSetting((stream.storage or stream.name).location, _STORAGE_ADVICE, _STORAGE_MIGRATION),
        max_copies=MAX_REPLICAS,
        limits=limits_of(stream),
        acknowledged=acknowledgement_of(stream),
    )
    if holders is None:
        return store
    if store.medium != "memory":
        store = store._replace(save_interval=_save_interval(stream, holders.servers))
    copies, servers = replicas_of(stream), holders.servers
    if copies is not None:
        store = store._replace(copies=copies, needs=majority(copies))
    is_restricted = holders.capacity < sum(map(may_have_jetstream, holders.cluster))
    if copies is not None and copies > holders.capacity:
        if not stream.doubts and not any(server_of(broker).launch.is_scripted for broker in holders.cluster):
            store = store._replace(requested_copies=copies, copies=0 if is_complete(holders.cluster) else copies)
        if is_restricted:
            at = next(iter(stream.tags), stream.cluster) or stream.replicas or stream.name
            store = store._replace(copies_setting=StoreSetting(at.location, _PLACEMENT_ADVICE))
            servers = [zone[0] for zone in holders.zones] or servers
    elif any(zone[1:] for zone in holders.zones):
        store = store._replace(zones=tuple(tuple(map(peers.name_of, zone)) for zone in holders.zones))
    elif holders.has_unknown_zones:
        store = store._replace(racks=Racks(StoreSetting(store.location, _TAG_ADVICE), is_known=False))
    return store._replace(holders=tuple(map(peers.name_of, servers))) if is_restricted else store


def _medium(stream: Stream) -> Literal["disk", "memory"] | None:
    if stream.storage is None:
        return "disk" if stream.has_defaults else None
    return _MEDIA.get(stream.storage.value.lower())


def _save_interval(stream: Stream, servers: Servers) -> StoreSetting | None:
    """Return the setting under which a server acknowledges a message that is not yet on its disk."""
    if stream.persist_mode is not None and stream.persist_mode.value.lower() == "async":
        return StoreSetting(stream.persist_mode.location, _PERSIST_ADVICE, _PERSIST_MIGRATION)
    for broker in servers:
        server = server_of(broker)
        entry = block_of(server.settings, "jetstream").get("sync", "sync_interval")
        interval = text_of(entry)
        if interval is None or interval.text.lower() != "always":
            setting = entry or server.settings.get("jetstream")
            advice = "to survive a power loss too, set `sync_interval: always`, which slows down publishers"
            upgrade = "" if server.version.at_least(2, 10) else "this needs nats-server 2.10"
            return StoreSetting(location_of(broker, setting.key_at if setting else broker.nodes[0].at), advice, upgrade)
    return None
