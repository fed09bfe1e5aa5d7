"""States how each change of a Kafka plan reaches the brokers that Strimzi runs.

The items are those of `momlint.deployments.plans.kafka`, with further fields. The operator moves no replica, and has no
guard against a removed pool or other controllers. So several changes that Compose's job applies are refused here.

``kubectl apply`` removes no resource. The record therefore has what a retired topic, login or mirror needs to be
printed again.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Final

from momlint.base.phrasing import counted
from momlint.base.versions import parse_version
from momlint.deployments.plans import kafka
from momlint.deployments.plans.comparison import JOB, NOTHING, Difference, Effect, Item, Kind, Outcome
from momlint.findings import Place
from momlint.model.bridged.requirements import MirroredNames
from momlint.model.facts import settings as facts
from momlint.model.topology.covering import TopicIndex, is_filter
from momlint.model.written_files import RecordedPlan, Values
from momlint.plan.kafka.plan import may_carry
from momlint.plan.kafka.records import History, PlannedCluster, PlannedFlow, by_cluster, item_name
from momlint.plan.kafka.topics import Retention, TopicKey, prefixed

#: The way that is open after every refusal. A second folder with the same names would change the same resources.
NEW_CLUSTER: Final = "write a cluster with another name to a new folder, and move the clients to it"


def _refused(reason: str, advice: str) -> Outcome:
    return Outcome(Effect.REFUSED, reason, f"{advice}, or {NEW_CLUSTER}")


def _removed_cluster(change: Difference) -> Outcome:
    reason = f"the design has lost the cluster `{change.name}`, and no cluster with another name gets its volumes"
    return _refused(reason, f"keep `{change.name}`")


def _other_site(change: Difference) -> Outcome:
    site = change.old["site"]
    return _refused(f"the volumes of `{change.name}` are in the site `{site}`", f"write `site: {site}`")


def _other_version(change: Difference) -> Outcome:
    """Accept an upgrade, and another patch release. The operator raises the metadata version after an upgrade."""
    old, new = (parse_version(values["version"], "").numbers[:2] for values in (change.old, change.new))
    if old <= new:
        return JOB
    reason = f"Kafka {change.new['version']} cannot read the metadata of `{change.name}`"
    return _refused(reason, f"write `version: {change.old['version']}`")


def _removed_server(change: Difference) -> Outcome:
    reason = f"the design has lost the server `{change.name}`, and Strimzi would remove it with all that it holds"
    return _refused(reason, f"keep `{change.name}` under that name")


def _other_cluster(change: Difference) -> Outcome:
    cluster = change.old["cluster"]
    return _refused(f"the volume of `{change.name}` belongs to the cluster `{cluster}`", f"write `cluster: {cluster}`")


def _other_zone(change: Difference) -> Outcome:
    zone = change.old["zone"]
    if zone is None:
        return _refused(f"the volume of `{change.name}` may be in any zone, and cannot move", "remove its `zone`")
    reason = f"the volume of `{change.name}` is in the zone `{zone}`, and cannot move"
    return _refused(reason, f"write `zone: {zone}` and add a further server")


def _other_vote(change: Difference) -> Outcome:
    """Refuse a running server that becomes a controller. The rule for ``voters`` covers one that stops being one."""
    if not change.new["wants_vote"] or change.new["is_controller"]:
        return NOTHING
    reason = f"`{change.name}` has started as a broker only, and Strimzi cannot add a controller"
    return _refused(reason, "give it `roles: [broker]`")


def _other_replicas(change: Difference) -> Outcome:
    replicas = change.old["replicas"]
    reason = f"{kafka.named(change)} has {counted(replicas, 'replica')}, and the Topic Operator cannot change that"
    return Outcome(Effect.REFUSED, reason, f"write `replicas: {replicas}`, or give the topic a new name")


def _other_partitions_of_wildcard(change: Difference) -> Outcome:
    return Outcome(
        Effect.JOB, f"Only the new topics of {kafka.named(change)} get {change.new['partitions']} partitions."
    )


def _retired_topic(change: Difference) -> Outcome:
    if is_filter(change.name.partition("/")[2], "kafka"):
        return NOTHING
    return Outcome(Effect.JOB, "A retired topic keeps its records, and its resource stays as an unmanaged one.")


_RETIRED_FLOW: Final = Outcome(Effect.JOB, "A retired flow keeps its resources, with no workers and no rights.")


def _retired_flow(change: Difference) -> Outcome:
    outcome = kafka.other_relayed_topics(change)
    return _RETIRED_FLOW if outcome == NOTHING else outcome


CLUSTER: Final = kafka.CLUSTER._replace(
    added=JOB,
    removed=_removed_cluster,
    fields={
        **kafka.CLUSTER.fields,
        "voters": partial(kafka.other_voters, way=NEW_CLUSTER),
        "site": _other_site,
        "version": _other_version,
        "settings": JOB,
    },
)
SERVER: Final = kafka.SERVER._replace(
    added=JOB,
    removed=_removed_server,
    fields={
        "cluster": _other_cluster,
        "is_broker": partial(kafka.other_role, way=NEW_CLUSTER),
        "zone": _other_zone,
        "wants_vote": _other_vote,
        "is_controller": NOTHING,
        "needs_own_machine": JOB,
        # A broker's rack is the zone of its node.
        "rack": NOTHING,
    },
)
TOPIC: Final = kafka.TOPIC._replace(removed=_retired_topic, fields={**kafka.TOPIC.fields, "replicas": _other_replicas})
FLOW: Final = kafka.FLOW._replace(
    added=JOB, removed=_retired_flow, fields={**kafka.FLOW.fields, "definition": JOB, "addresses": JOB}
)
#: A ``KafkaUser``, as ``CLUSTER/NAME``, and a ``KafkaMirrorMaker2``, as ``SITE/NAME``. Both follow from the others.
LOGIN: Final = Kind("login", "links", NOTHING, NOTHING)
MIRROR: Final = Kind("mirror", "links", NOTHING, NOTHING, dict.fromkeys(("source", "target"), NOTHING))
#: The topics of a filter that a producer or a flow creates, with every number of ``replicas`` that it has used.
CREATED: Final = Kind("created topic", "topics", NOTHING, NOTHING, {"replicas": NOTHING})
#: The ``zones`` and the ``internal_replicas`` with which a cluster has started. Its first replicas stay where they are.
START: Final = Kind("start", "brokers", NOTHING, NOTHING)
KINDS: Final = (CLUSTER, SERVER, TOPIC, FLOW, LOGIN, MIRROR, CREATED, START)


def with_values(item: Item, kind: Kind, **values: object) -> Item:
    """Return an item of Compose's plan as one of a `kind`, with further values. Their keys have their own places."""
    places: dict[str, Place] = {key: item.place.below(key) for key in ("site", "zone", "version") if key in values}
    return item._replace(kind=kind, values={**item.values, **values}, field_places={**item.field_places, **places})


def topic_items(
    cluster: PlannedCluster, retentions: Mapping[TopicKey, Retention], history: History, earlier: RecordedPlan
) -> Iterator[Item]:
    """Yield the items of a cluster's topics. A new one may exist already, with the replicas of its creator."""
    known = history.topics[cluster.name]
    created = by_cluster(earlier.get(CREATED.noun, {}))[cluster.name]
    index = TopicIndex([*created], "kafka")
    for topic, item in zip(cluster.topics.values(), kafka.topic_items(cluster, retentions, known), strict=True):
        kind = TOPIC._replace(added=item.kind.added)
        replicas_place = topic.entry.place.below("replicas")
        if topic.name not in known and (topic.is_stated or not topic.is_wildcard):
            numbers = {number for name in index.overlapping(topic.name) for number in created[name]["replicas"]}
            if others := numbers - {topic.replication.replicas}:
                kind = kind._replace(added=_created_otherwise(cluster.name, topic.name, min(others)))
        elif topic.is_wildcard and topic.partitions > known.get(topic.name, item.values)["partitions"]:
            kind = kind._replace(fields={**kind.fields, "partitions": _other_partitions_of_wildcard})
        yield item._replace(kind=kind, field_places={**item.field_places, "replicas": replicas_place})


def _created_otherwise(cluster: str, topic: str, replicas: int) -> Outcome:
    reason = (
        f"a producer or a flow may have created `{topic}` at `{cluster}` with {counted(replicas, 'replica')}, "
        "and the Topic Operator cannot change that"
    )
    return Outcome(Effect.REFUSED, reason, f"write `replicas: {replicas}`, or give the topic a name that is new there")


def created_items(
    cluster: PlannedCluster, incoming: Sequence[PlannedFlow], mirrors: MirroredNames, earlier: RecordedPlan
) -> Iterator[Item]:
    """Yield the topics of a cluster that get no resource, although a producer or a flow creates them."""
    replicas: dict[str, set[int]] = defaultdict(set)
    for topic in cluster.created_wildcards:
        replicas[topic.name].add(cluster.defaults.replicas)
    for flow in incoming:
        for name, topic in flow.source.topics.items():
            mirror = prefixed(flow.prefix, name)
            if (topic.is_wildcard or mirror not in cluster.topics) and may_carry(flow, name, mirrors):
                replicas[mirror].add(flow.mirror_replicas)
    for name, numbers in replicas.items():
        key = item_name(cluster.name, name)
        recorded = earlier.get(CREATED.noun, {}).get(key, {}).get("replicas", ())
        yield Item(CREATED, key, {"replicas": sorted({*numbers, *recorded})}, cluster.place)


def start_item(cluster: PlannedCluster, zones: int, earlier: RecordedPlan) -> Item:
    """Return how a cluster has started. Its brokers are now in some number of `zones`."""
    present: Values = {"zones": zones, "internal_replicas": internal_replicas(cluster)}
    return Item(START, cluster.name, earlier.get(START.noun, {}).get(cluster.name, present), cluster.place)


def internal_replicas(cluster: PlannedCluster) -> int:
    """Return the replicas that the plan gives the offsets of a cluster's consumers."""
    return next(int(value) for setting, value in cluster.values if setting is facts.KAFKA_OFFSETS.replicas)
