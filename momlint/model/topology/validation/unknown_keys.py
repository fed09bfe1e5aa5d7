"""Finds the key that an unknown key stands for: a similar spelling, or the word of another product."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final, NamedTuple

from momlint.base.phrasing import joined
from momlint.base.spelling import nearest
from momlint.model.facts.designed_stores import CLUSTERING
from momlint.model.topology.validation.slots import home_of

#: A key that is valid in another section counts as a misspelling only at this similarity or above.
_VERY_ALIKE = 0.8


class MeantKey(NamedTuple):
    """A valid key. It has `advice` if the user must do more than rename the unknown key.

    `if_routed` replaces that advice in a routed topology, if the key applies only to bridged ones.
    `if_designed` replaces it in a topology without broker files, if the key needs those.
    """

    key: str
    advice: str = ""
    if_routed: str = ""
    if_designed: str = ""


class UnknownKey(NamedTuple):
    """The keys that may stand in place of an unknown key, and the one that it probably stands for."""

    known: list[str]
    meant: MeantKey | None


_LINKS = MeantKey("links", "list them under `links`, as `[a, b]` for both directions or `{from: a, to: b}` for one")
_BRIDGES = MeantKey(
    "links",
    'list them under `links`, as in `{from: a, to: b, topics: ["sales/#"]}`, and name the product, as in '
    "`routing: {product: mosquitto}`",
)
_FILTERS = MeantKey("topics", 'list the filters that the link forwards, as in `topics: ["sales/#"]`')
_REMAPPING = MeantKey("topics", 'rename topics in a filter, as in `topics: [{filter: "sales/#", add: eu/}]`')
_DIRECTION = MeantKey("from", "write `from: a` and `to: b` for one direction, or `between: [a, b]` for both")
_EXCEPTION = MeantKey(
    "between",
    'leave out brokers in an end, as in `{name: "edge-*", except: [edge-1]}`, or block topics, as in '
    '`topics: [{filter: "debug/#", deny: true}, "#"]`',
)
_STANDBY = MeantKey(
    "alternatives",
    "map an end to its standbys, as in `alternatives: {hub-a: [hub-b]}`",
    if_routed="remove the field; routers take the shortest working path, so a high `cost` keeps a link in reserve",
)
_DURABLE = MeantKey(
    "durable",
    "write `durable: true` if the messages of an outage must arrive later",
    if_routed="remove the field; a routed topology requires delivery after a failure with `failures.tolerate`",
)
_DUPLICATES = MeantKey(
    "duplicates",
    "write `duplicates: allow` if the subscribers accept several copies",
    if_routed="remove the field; routers send each subscriber one copy, over one path",
)
_UNPROTECTED = MeantKey(
    "among",
    "list the brokers that a failure may cut off under `failures.unprotected`, or those that may fail under `among`",
)
_DURABLE_WORDS = "guaranteed reliable persistent"
_ROWS = MeantKey("for_each", "repeat the entry with `for_each: sites.csv`, and use a column as `{site}`")
_PRODUCTS = f"unless the product is {joined([f'`{name}`' for name in CLUSTERING], 'or')}, write a cluster as one broker"
_MEMBERS = '`"eu-{z}": {for_each: {z: [a, b, c]}, cluster: eu, zone: "{z}"}`'
_CLUSTERS = MeantKey(
    "brokers",
    f"give each member of a cluster the key `cluster` under `brokers`, as in {_MEMBERS}, and "
    f"name the cluster in links and topics; {_PRODUCTS}",
)
_NODES = MeantKey(
    "cluster",
    f"declare each member of the cluster with the key `cluster`, as in {_MEMBERS}; {_PRODUCTS}",
    if_routed="remove the field, or name the product of the cluster, as in `routing: {product: kafka}`",
)
_ZONES = MeantKey("zone", f"give each broker or member of a cluster one `zone`, as in {_MEMBERS}")
_LOCATIONS = MeantKey(
    "brokers",
    "give each broker a `zone`, and its region as `site`; then write `tolerate: [{zones: 1}, {sites: 1}]`",
)
_ROLE = MeantKey("tags", "write `roles: [controller]` for a member of a Kafka cluster, or keep a label in `tags`")
_BY_ZONE = MeantKey("tag", "select a cluster by its name, and the brokers of a zone by their names or a `tag`")
_COPIES = MeantKey("cluster", f"write `replicas` on each topic, and declare the members, as in {_MEMBERS}")
_QUORUM_QUEUE = MeantKey(
    "replicas",
    "under `topics`, write `replicas: 3` for a quorum queue or a stream; under `brokers`, give each node its `cluster`",
    if_routed="set `routing.product`, and write `replicas: 3` for a quorum queue",
)
_QUEUE_WORDS = "quorum queue_type x_queue_type type kind replica"
_MACHINES = MeantKey("machines", if_designed="write `brokers`, which counts plain brokers and the members of clusters")
_WHOLE_CLUSTERS = MeantKey("sites", "give the members of each cluster one `site`, and write `sites: 1`")
_FAILOVER = MeantKey("site", "say where the clients of a broker move, as in `failures: {takeover: {east: [west]}}`")
_CLIENT = MeantKey(
    "site", "name a client's broker or cluster under `publishers` or `subscribers`, in place of the client"
)
_LABEL = MeantKey("tags", "keep it in a comment, or as a label in `tags`")
_LABEL_WORDS = "owner team label description comment note"
_ROW_WORDS = "row csv inventory loop with_item"

#: Section → valid key → other words for it, without a final s. The empty section is the top level.
_OTHER_WORDS: Final[dict[str, dict[MeantKey, str]]] = {
    "": {
        _LINKS: "connection edge channel peer",
        _BRIDGES: "bridge federation shovel leafnode",
        _CLUSTERS: "cluster",
        _LOCATIONS: "region zone availability_zone az datacenter datacentre",
        MeantKey("brokers"): "node server router",
        MeantKey("topics"): "subject flow requirement",
        MeantKey("include"): "import",
    },
    "links": {
        _FILTERS: "filter pattern subject forward allow",
        _REMAPPING: "prefix remap rewrite add strip local_prefix remote_prefix",
        _DIRECTION: "direction directed bidirectional duplex one_way oneway two_way both host remote",
        _EXCEPTION: "except exclude deny",
        _STANDBY: "standby backup failover fallback",
        _DURABLE: _DURABLE_WORDS,
        _ROWS: _ROW_WORDS,
        MeantKey("id"): "name",
        MeantKey("kind"): "type via",
        MeantKey("from"): "source src",
        MeantKey("to"): "target destination dest dst",
        MeantKey("cost"): "weight",
        MeantKey("latency_ms"): "delay delay_m",
        MeantKey("max_hops"): "hop hop_limit",
    },
    "brokers": {
        _LABEL: _LABEL_WORDS,
        _ROWS: _ROW_WORDS,
        _ROLE: "role",
        _FAILOVER: "failover standby",
        _CLIENT: "connect connects_to",
        _NODES: "node member server instance size cluster_size",
        _COPIES: "replica replication_factor default_replication_factor",
        _ZONES: "zone",
        _BY_ZONE: "zone az cluster rack",
        MeantKey("zone"): "az availability_zone availabilityzone",
        MeantKey("cluster"): "cluster_name member_of",
        MeantKey("rack"): "broker_rack rack_id unique_tag",
        MeantKey("roles"): "process_role",
        MeantKey("site"): "region location datacenter datacentre dc city country area",
        MeantKey("neighbours"): "peer",
        MeantKey("except"): "exclude",
    },
    "topics": {
        _LABEL: _LABEL_WORDS,
        _ROWS: _ROW_WORDS,
        _DURABLE: _DURABLE_WORDS,
        _DUPLICATES: "allow_duplicate duplicates_allowed dedup deduplicate deduplicated idempotent copie",
        _QUORUM_QUEUE: f"{_QUEUE_WORDS} quorum_queue queue stream jetstream replicated ha",
        MeantKey("queue", _QUORUM_QUEUE.advice): _QUEUE_WORDS,
        MeantKey("replicas"): "replication_factor replicationfactor replication rf num_replica initial_group_size "
        "x_quorum_initial_group_size",
        MeantKey("min_insync_replicas"): "min_insync_replica min_in_sync_replica min_isr minisr isr",
        MeantKey("publishers"): "producer sender from",
        MeantKey("subscribers"): "consumer receiver to",
        MeantKey("topic"): "filter subject",
        MeantKey("except"): "exclude",
    },
    "queues": {MeantKey("consumers", _QUORUM_QUEUE.advice): _QUEUE_WORDS},
    "routing": {MeantKey("product"): "kind vendor"},
    "failures": {
        _UNPROTECTED: "except exclude excluding exempt ignore skip without unprotected",
        _MACHINES: "node host server worker vm",
        _WHOLE_CLUSTERS: "cluster",
        MeantKey("sites"): "region datacenter datacentre dc location",
        MeantKey("zones"): "az availability_zone availabilityzone rack",
        MeantKey("drains"): "eviction disruption upgrade maintenance",
        MeantKey("brokers"): "pod member replica",
        MeantKey("takeover"): "failover standby",
    },
}


def meant_key(path: tuple[str | int, ...], known: Collection[str]) -> MeantKey | None:
    """Return the one of the `known` keys that the unknown key at `path` stands for, or None."""
    key = str(path[-1])
    word = key.lower().replace("-", "_").replace(".", "_").removesuffix("s")
    section = str(path[0]) if len(path) > 1 else ""
    if section == "topics" and path[2:3] == ("tolerate",):
        section = "failures"
    # A selector in any section has the attributes of a broker.
    for meant, words in _OTHER_WORDS.get("brokers" if "site" in known else section, {}).items():
        if meant.key in known and word in words.split():
            return meant
    # Take `broker` for a misspelt `brokers`, but do not take a misplaced `recovery` for `delivery`.
    near = nearest(key, known, _VERY_ALIKE) if home_of(key) else nearest(key, known)
    return None if near is None else MeantKey(near)
