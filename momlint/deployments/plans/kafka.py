"""States what of a Kafka plan outlasts a restart, and how each change of it reaches the running brokers."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import product
from typing import Final

from momlint.base.phrasing import listed
from momlint.deployments.plans.comparison import (
    JOB,
    NEW_FOLDER,
    NOTHING,
    Difference,
    Effect,
    Item,
    Kind,
    Outcome,
    Rule,
    StoreName,
    outcome_of,
)
from momlint.findings import Place
from momlint.model.facts.kafka_topics import CLEANUP, KEEPING_DEFAULTS, RETENTION, RETENTION_SIZE
from momlint.model.topology.covering import TopicIndex, covers, is_filter
from momlint.model.topology.topic_configs import texts_of
from momlint.model.written_files import Values
from momlint.plan.kafka import records
from momlint.plan.kafka.records import PlannedCluster, PlannedFlow, PlannedTopic
from momlint.plan.kafka.topics import Retention, TopicKey, default_retention, duration, removed_keys


def named(change: Difference) -> str:
    """Return the words for a topic, or for all those of a cluster."""
    cluster, _, name = change.name.partition("/")
    return f"`{name}` at `{cluster}`" if name else f"the topics of `{cluster}`"


def _store(change: Difference) -> StoreName:
    cluster, _, name = change.name.partition("/")
    return StoreName("topic", name) if name else StoreName("broker", cluster)


def _other_retention(change: Difference) -> Outcome:
    if duration(change.new["retention"]) >= duration(change.old["retention"]):
        return JOB
    reason = f"the retention of {named(change)} gets shorter, so Kafka deletes the older records"
    # The item of the cluster stands for the topics that have its retention.
    is_inherited = change.old.get("retention_from") == change.new.get("retention_from") == "brokers"
    return Outcome(Effect.LOSS, reason, store=None if is_inherited else _store(change))


def _other_size(change: Difference) -> Outcome:
    old, new = (duration(values.get("size", -1)) for values in (change.old, change.new))
    if new >= old:
        return JOB
    reason = f"{named(change)} gets a lower `{RETENTION_SIZE}`, so Kafka deletes the older records"
    return Outcome(Effect.LOSS, reason, store=_store(change))


def _other_cleanup(change: Difference) -> Outcome:
    old, new = (values.get("cleanup", KEEPING_DEFAULTS[CLEANUP]) for values in (change.old, change.new))
    if old == new:
        return JOB
    reason = f"the `{CLEANUP}` of {named(change)} changes from `{old}` to `{new}`, so Kafka may delete records"
    return Outcome(Effect.LOSS, reason, store=_store(change))


def _other_partitions(change: Difference) -> Outcome:
    most = change.old["partitions"]
    if change.new["partitions"] >= most:
        return JOB
    reason = f"{named(change)} has {most} partitions, and Kafka cannot remove one"
    return Outcome(Effect.REFUSED, reason, f"write `partitions: {most}`, or give the topic a new name", _store(change))


def other_role(change: Difference, way: str = NEW_FOLDER) -> Outcome:
    """Refuse a server that gains or loses the role ``broker``. `way` is the advice that always holds."""
    role = "would lose the replicas that it holds" if change.old["is_broker"] else "has started as a controller only"
    advice = f"restore its `roles` and add a further server, or {way}"
    return Outcome(Effect.REFUSED, f"`{change.name}` {role}", advice)


def _other_cluster(change: Difference) -> Outcome:
    reason = f"the volume of `{change.name}` has the cluster id of `{change.old['cluster']}`"
    return Outcome(Effect.REFUSED, reason, f"restore that name, give the server another host name, or {NEW_FOLDER}")


def other_voters(change: Difference, way: str = NEW_FOLDER) -> Outcome:
    """Refuse other controllers. `way` is the advice that always holds."""
    gone = [host for host in change.old["voters"] if host not in change.new["voters"]]
    reason = f"the controllers of `{change.name}` cannot change, because new ones could replace its metadata"
    advice = f"keep {listed(gone)} with the role `controller`" if gone else "give each further server the role `broker`"
    return Outcome(Effect.REFUSED, reason, f"{advice}, or {way}")


def _other_policy(change: Difference) -> Outcome:
    reason = f"the mirrors of `{change.name}` get new names, and the records that it has copied stay under the old ones"
    if change.old["is_durable"]:
        return Outcome(Effect.LOSS, reason)
    return Outcome(Effect.NOTHING, f"{reason[0].upper()}{reason[1:]}.")


def other_relayed_topics(change: Difference) -> Outcome:
    """Return a loss if a flow leaves records behind on their way. A new route copies only what its start has."""
    kept = set(change.new.get("relays", ()))
    dropped = (old for old in change.old["relays"] if old not in kept)
    if left := [old for old in dropped if not any(covers(new, old, "kafka") for new in kept)]:
        reason = f"no durable route takes {listed(left)} through `{change.name}` any more, so waiting records may stay"
        return Outcome(Effect.LOSS, reason)
    return NOTHING


_FIELDS_OF_NAMED_TOPICS: Final = ("partitions", "retention", "size", "cleanup")
_TOPIC_FIELDS: Final[Mapping[str, Rule]] = {
    "partitions": _other_partitions,
    "replicas": JOB,
    "minimum": JOB,
    "retention": _other_retention,
    "retention_from": NOTHING,
    "config": JOB,
    "size": _other_size,
    "cleanup": _other_cleanup,
    "removed": NOTHING,
}
_SERVER_FIELDS: Final[Mapping[str, Rule]] = {"cluster": _other_cluster, "is_broker": other_role, "rack": JOB}
_FLOW_FIELDS: Final[Mapping[str, Rule]] = {
    "keeps_names": _other_policy,
    "is_durable": NOTHING,
    "relays": other_relayed_topics,
}
# The items of services and volumes cover a server or a flow that comes or goes. A topic stays with its records.
CLUSTER: Final = Kind(
    records.CLUSTER, "brokers", NOTHING, NOTHING, {"voters": other_voters, "retention": _other_retention}
)
SERVER: Final = Kind(records.SERVER, "brokers", NOTHING, NOTHING, _SERVER_FIELDS)
TOPIC: Final = Kind(records.TOPIC, "topics", JOB, NOTHING, _TOPIC_FIELDS)
FLOW: Final = Kind(records.FLOW, "links", NOTHING, other_relayed_topics, _FLOW_FIELDS)
#: An ACL follows from a topic or a flow. The job revokes a retired one.
ACL: Final = Kind(records.ACL, "links", NOTHING, NOTHING)
KINDS: Final = (CLUSTER, SERVER, TOPIC, FLOW, ACL)


def cluster_values(voters: Iterable[str], retention: int) -> Values:
    """Return the values of a cluster, from the hosts of its controllers and the milliseconds of its brokers."""
    return {"voters": sorted(voters), "retention": retention}


def server_values(cluster: str, rack: str | None, *, is_broker: bool) -> Values:
    """Return the values of a server."""
    return {"cluster": cluster, "is_broker": is_broker, "rack": rack if is_broker else None}


def topic_values(partitions: int, replicas: int, minimum: int, retention: Retention) -> Values:
    """Return the values of a topic or a wildcard."""
    numbers = {"partitions": partitions, "replicas": replicas, "minimum": minimum}
    return {**numbers, "retention": retention.milliseconds, "retention_from": retention.origin}


def _config_values(topic: PlannedTopic, removed: Sequence[str]) -> Values:
    """Return the further values of a topic that has or had a ``config``. Two settings have rules of their own."""
    config = dict(sorted(texts_of(topic.config).items()))
    size = config.get(RETENTION_SIZE)
    values = {"config": config, "size": size and int(size), "cleanup": config.get(CLEANUP), "removed": [*removed]}
    return {field: value for field, value in values.items() if value or value == 0}


def _field_places(topic: PlannedTopic) -> dict[str, Place]:
    """Return the places of the stated values whose change may be refused."""
    keys = {"cleanup": CLEANUP, "size": RETENTION_SIZE, "retention": RETENTION}
    places = {field: topic.config[key].place for field, key in keys.items() if key in topic.config}
    if topic.partitioned_by is not None:
        places["partitions"] = topic.partitioned_by.place.below("partitions")
    return places


def flow_values(relays: Iterable[str], *, keeps_names: bool, is_durable: bool) -> Values:
    """Return the values of a flow. It `relays` the mirrors at its source that lie on a durable route."""
    return {"keeps_names": keeps_names, "is_durable": is_durable, "relays": sorted(relays)}


def server_items(cluster: PlannedCluster) -> Iterator[Item]:
    """Yield the items of a cluster and of its servers."""
    voters = (server.host for server in cluster.servers if server.is_controller)
    place = cluster.servers[0].written.place.key
    yield Item(CLUSTER, cluster.name, cluster_values(voters, default_retention(cluster)), place)
    for server in cluster.servers:
        values = server_values(cluster.name, server.rack, is_broker=server.is_broker)
        yield Item(SERVER, server.host, values, server.written.place.key)


def topic_items(
    cluster: PlannedCluster, retentions: Mapping[TopicKey, Retention], earlier: Mapping[str, Values]
) -> Iterator[Item]:
    """Yield the items of a cluster's topics. `earlier` has the recorded ones by the names of their topics."""
    wildcards = TopicIndex([name for name in earlier if is_filter(name, "kafka")], "kafka")
    for name, topic in cluster.topics.items():
        key = records.item_name(cluster.name, name)
        retention = retentions[cluster.name, name]
        values = {
            **topic_values(topic.partitions, *topic.replication, retention),
            **_config_values(topic, removed_keys(topic, retention, earlier.get(name))),
        }
        kind, place, places = TOPIC, topic.entry.place.key, _field_places(topic)
        if name not in earlier:
            # A client may have created the topic under an earlier wildcard.
            changes = [Difference(key, earlier[wildcard], values) for wildcard in wildcards.overlapping(name)]
            fields = ("retention",) if topic.is_wildcard else _FIELDS_OF_NAMED_TOPICS
            for field, change in product(fields, changes):
                if (outcome := outcome_of(_TOPIC_FIELDS[field], change)) != JOB:
                    kind, place = TOPIC._replace(added=outcome), places.get(field, place)
                    break
        yield Item(kind, key, values, place, places)


def flow_item(flow: PlannedFlow) -> Item:
    """Return the item of a flow."""
    relays = (name for name, is_relayed in flow.durable_topics.items() if is_relayed)
    values = flow_values(relays, keeps_names=flow.keeps_names, is_durable=bool(flow.durable_topics))
    return Item(FLOW, flow.name, values, flow.links[0].place)
