"""Builds the plan of a Kafka design: the servers and settings of each cluster, MirrorMaker 2's flows, and the ACLs.

Most shared settings of a cluster are the replicas of Kafka's internal topics, such as
``offsets.topic.replication.factor``. These topics must survive the same failures as the required ones.

The servers and the operator are super users, and need no ACL. For a flow from ``east`` to ``west`` with
``topics: ["orders.*"]``:

- ``link-east-to-west`` reads the prefix ``orders.`` at ``east``, and writes the prefix ``east.`` at ``west``. It is the
  only login that may use the flow's internal topics and its group.
- ``app-east`` may do everything at ``east``, except changing a planned topic or using an internal one.

An ACL has a name or a prefix, and a denial wins. A filter such as ``*.eu`` therefore gets every topic, with a denial of
each planned topic that the flow does not carry.

An operator keeps all the ACLs of a login in one object of limited size. With `has_operator`, the applications therefore
may change no topic at all, which needs no denial for each planned one.
"""

from __future__ import annotations

import math
import re
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from functools import cache, partial
from typing import Final, Literal, NamedTuple

from momlint.base.regex import expression_in
from momlint.base.regex.globs import enclosing_glob, expanded
from momlint.base.regex.syntax import parse
from momlint.findings.settings import Setting, SettingScope
from momlint.model.bridged.requirements import MirroredNames
from momlint.model.facts import settings as facts
from momlint.model.facts.backlogs import OFFSETS_RETENTION
from momlint.model.facts.designed_stores import EntryStore, store_at
from momlint.model.facts.kafka_topics import RETENTION
from momlint.model.facts.stores import Cluster
from momlint.model.facts.syntaxes import HEARTBEATS
from momlint.model.topology.covering import TopicIndex, as_expression, overlap
from momlint.model.topology.resolved import Link
from momlint.model.topology.tolerated import Tolerate
from momlint.plan.design import (
    Design,
    Login,
    application_login,
    entry_of,
    is_left_out,
    link_login,
    servers_of,
    without_number,
)
from momlint.plan.kafka.configs import is_overwritten, size_values, withholds_configs
from momlint.plan.kafka.records import (
    UNREPLICATED,
    History,
    InternalTopics,
    KafkaPlan,
    PlannedCluster,
    PlannedFlow,
    PlannedServer,
    PlannedTopic,
    Replication,
    TopicExpression,
    Value,
)
from momlint.plan.kafka.topics import ClusterUse, Inflow, TopicUses, prefixed

_ALL: Final = ("All",)
_READ: Final = ("Read", "DescribeConfigs")
#: MirrorMaker creates a mirror, and gives it the partitions and the settings of its source.
_WRITE: Final = ("Write", "Create", "Alter", "AlterConfigs")
_SHARE: Final = ("Read", "Write", "Create", "DescribeConfigs")
_USE: Final = ("Read", "Write", "Create", "Describe", "DescribeConfigs")
_CHANGE: Final = ("Delete", "Alter", "AlterConfigs")
_INTERNAL_TOPICS: Final = ("__consumer_offsets", "__transaction_state", "__share_group_state")
_NAME: Final = re.compile(r"[A-Za-z0-9._-]+")

#: The replicas that Kafka and MirrorMaker give their own topics by default.
_USUAL_REPLICAS: Final = 3

_REFRESH_SECONDS: Final = 30
#: It must not look like the key of a row, or the report would unfold a whole table to find that key.
_EXPRESSIONS_OF_ROWS: Final = "<each flow's filters, with a dot as [.] and each star as .*>"


def kafka_plan(design: Design) -> KafkaPlan:
    """Return the clusters and the flows of a design. Raises `TooLarge`."""
    uses, history = TopicUses(design), History(design.earlier)
    declared = {cluster.name: cluster for cluster in design.topology.clusters}
    clusters = []
    for number, broker in enumerate(design.topology.brokers):
        clusters.append(planned_cluster(design, number, declared.get(broker.id), uses.clusters[number], history))
    flows = [*planned_flows(design, uses, clusters)]
    if design.topology.topic_configs is not None:
        for flow, value in size_values(flows, uses.mirrors):
            flow.values.append(value)
    return KafkaPlan(clusters, flows)


class Resource(NamedTuple):
    """The topics, groups or transactional ids with a name or a prefix. The name ``*`` stands for all of them."""

    kind: Literal["topic", "group", "transactional-id"]
    name: str
    is_prefix: bool = False

    def includes(self, other: Resource) -> bool:
        """Return whether it has all the names of another."""
        if self.is_prefix or self.name == "*":
            return self.kind == other.kind and other.name.startswith(self.name.removesuffix("*"))
        return self == other


class Acl(NamedTuple):
    """Allows or denies a login some operations. `reason` is a sentence for a comment."""

    login: Login
    allows: bool
    operations: tuple[str, ...]
    resource: Resource
    reason: str

    @property
    def line(self) -> str:
        """Return its line in the plan of a job."""
        kind, name, is_prefix = self.resource
        effect, pattern = "allow" if self.allows else "deny", "prefixed" if is_prefix else "literal"
        return f"{effect} {self.login.name} {','.join(self.operations)} {kind} {pattern} {name}"


def flow_login(flow: PlannedFlow) -> Login:
    """Return the login of a flow's workers, at both of its ends."""
    return link_login(f"{flow.source.name}-to-{flow.target.name}")


def planned_acls(
    clusters: Iterable[PlannedCluster],
    flows: Iterable[PlannedFlow],
    mirrors: MirroredNames,
    *,
    has_operator: bool = False,
) -> dict[str, list[Acl]]:
    """Return the ACLs of each cluster, by its name."""
    outgoing: dict[str, list[PlannedFlow]] = defaultdict(list)
    incoming: dict[str, list[PlannedFlow]] = defaultdict(list)
    for flow in flows:
        outgoing[flow.source.name].append(flow)
        incoming[flow.target.name].append(flow)
    return {
        own.name: [*_acls_of(own, outgoing[own.name], incoming[own.name], mirrors, has_operator=has_operator)]
        for own in clusters
    }


def _acls_of(
    cluster: PlannedCluster,
    outgoing: Sequence[PlannedFlow],
    incoming: Sequence[PlannedFlow],
    mirrors: MirroredNames,
    *,
    has_operator: bool,
) -> Iterator[Acl]:
    application = application_login(cluster.name)
    of_flows = [acl for flow in outgoing for acl in _at_source(flow, mirrors)]
    of_flows += (acl for flow in incoming for acl in _at_target(flow, mirrors))
    #: The one login that may use each internal topic or group. Those of Kafka itself have none.
    owners: dict[Resource, Login | None] = {Resource("topic", name): None for name in _INTERNAL_TOPICS}
    if not has_operator:
        owners |= {_offset_syncs(flow): flow_login(flow) for flow in outgoing}
    owners |= {
        resource: flow_login(flow) for flow in incoming for resource in _worker_state(flow, has_operator=has_operator)
    }
    wide = [acl for acl in of_flows if acl.allows and acl.resource.kind == "topic" and not _is_name(acl.resource)]
    for resource, owner in owners.items():
        reason = "Only Kafka uses its internal topics." if owner is None else "Only a flow uses its own state."
        others = {application, *(acl.login for acl in wide if acl.resource.includes(resource) and acl.login != owner)}
        for login in sorted(others):
            yield from _acls(login, _ALL, [resource], reason, allows=False)
        if owner is not None:
            yield from _acls(owner, _ALL, [resource], reason)
    everything = [Resource("group", "*"), Resource("transactional-id", "*")]
    if has_operator:
        yield from _acls(application, _USE, [Resource("topic", "*")], "Applications cannot delete or change a topic.")
    else:
        planned = [resource for name in cluster.topics for resource in _enclosing(name)]
        planned += (resource for flow in incoming for resource in _reports(flow))
        reason = "Applications cannot delete or change a planned topic."
        yield from _acls(application, _CHANGE, _without_included(planned), reason, allows=False)
        everything.insert(0, Resource("topic", "*"))
    yield from of_flows
    yield from _acls(application, _ALL, everything, "Applications may do everything that is not denied.")


def _at_source(flow: PlannedFlow, mirrors: MirroredNames) -> Iterator[Acl]:
    login, readable = flow_login(flow), _carried(flow, mirrors)
    withheld = [each.written for each in flow.denied]
    withheld += (name for name in flow.source.topics if not may_carry(flow, name, mirrors))
    denied = [
        resource
        for text in withheld
        for resource in _enclosed(text)
        if any(own.includes(resource) for own in readable) and not resource.includes(_offset_syncs(flow))
    ]
    yield from _acls(login, _ALL, _without_included(denied), "A flow cannot read what it does not carry.", allows=False)
    yield from _acls(login, _READ, readable, "A flow reads the topics that it carries.")
    yield from _acls(login, ("Describe",), [Resource("group", "*")], "A flow translates the offsets of consumers.")


def _at_target(flow: PlannedFlow, mirrors: MirroredNames) -> Iterator[Acl]:
    # Even the identity policy gives mirrored heartbeats the prefix.
    written = [Resource("topic", f"{flow.source.name}.", is_prefix=True)]
    if flow.keeps_names:
        written += _carried(flow, mirrors)
    yield from _acls(flow_login(flow), _WRITE, _without_included(written), "A flow creates and fills its mirrors.")
    yield from _acls(flow_login(flow), _SHARE, _reports(flow), "A flow reports its heartbeats and checkpoints.")


def _acls(
    login: Login, operations: tuple[str, ...], resources: Iterable[Resource], reason: str, *, allows: bool = True
) -> Iterator[Acl]:
    return (Acl(login, allows, operations, resource, reason) for resource in resources)


def _carried(flow: PlannedFlow, mirrors: MirroredNames) -> list[Resource]:
    """Return resources with all the topics that a flow carries. MirrorMaker copies heartbeats past its filters."""
    texts = [each.written for each in flow.allowed] or ["*"]
    heartbeats = (name for name in flow.source.topics if name.endswith(HEARTBEATS))
    texts += (name for name in heartbeats if may_carry(flow, name, mirrors))
    return _without_included(resource for text in texts for resource in _enclosing(text))


def may_carry(flow: PlannedFlow, name: str, mirrors: MirroredNames) -> bool:
    """Return whether a flow may carry a topic of its source."""
    return any(mirrors.may_carry(link, name) for link in flow.link_numbers)


def _offset_syncs(flow: PlannedFlow) -> Resource:
    return Resource("topic", flow.offset_syncs_topic)


def _worker_state(flow: PlannedFlow, *, has_operator: bool) -> list[Resource]:
    topics = [Resource("topic", name) for name in flow.worker_topics]
    topics.append(Resource("topic", flow.config_topics_prefix, is_prefix=True))
    if not has_operator:
        return [*topics, Resource("group", flow.group)]
    # An operator replaces the workers one by one, so each version of a flow needs its own group.
    group = Resource("group", f"{flow.group}.", is_prefix=True)
    return [*topics, Resource("topic", flow.offset_syncs_topic_at_target), group]


def _reports(flow: PlannedFlow) -> list[Resource]:
    return [Resource("topic", HEARTBEATS), Resource("topic", flow.checkpoints_topic)]


def _globs(text: str) -> list[str] | None:
    """Return globs with exactly the topics of a filter, or None if there are none."""
    expression = expression_in(text)
    return [text] if expression is None else expanded(parse(expression))


def _enclosing(text: str) -> Iterator[Resource]:
    """Yield resources that have all the topics of a filter, and perhaps others."""
    for glob in _globs(text) or [enclosing_glob(expression_in(text) or "")]:
        prefix = re.split(r"[*?]", glob)[0]
        if not prefix:
            yield Resource("topic", "*")
        elif _NAME.fullmatch(prefix):
            yield Resource("topic", prefix, is_prefix=prefix != glob)


def _enclosed(text: str) -> Iterator[Resource]:
    """Yield resources that have only topics of a filter."""
    for glob in _globs(text) or ():
        if _NAME.fullmatch(name := glob.removesuffix("*")):
            yield Resource("topic", name, is_prefix=name != glob)


def _is_name(resource: Resource) -> bool:
    return not resource.is_prefix and resource.name != "*"


def _without_included(resources: Iterable[Resource]) -> list[Resource]:
    distinct = [*dict.fromkeys(resources)]
    wide = [resource for resource in distinct if not _is_name(resource)]
    return [own for own in distinct if not any(other != own and other.includes(own) for other in wide)]


def planned_cluster(
    design: Design, broker: int, declared: Cluster | None, use: ClusterUse, history: History
) -> PlannedCluster:
    """Return the plan of a broker. `declared` is its cluster, if the design lists the members."""
    resolved = design.topology.brokers[broker]
    if declared is None:
        servers = _chosen_servers(design, broker, use, history.servers[resolved.id])
    else:
        servers = _members(design, broker, declared)
    cluster = PlannedCluster(
        resolved.id,
        resolved.place,
        servers=servers,
        topics=use.topics,
        has_members=declared is not None,
        is_external=resolved.external,
        required=use.required,
        has_producers=use.has_producers,
        has_consumers=use.has_consumers,
        consumer_outage=use.consumer_outage,
    )
    if resolved.id in history.voters:
        _keep_voters(cluster, history.voters[resolved.id])
    if declared is not None:
        for inflow in use.inflows.values():
            _replicate_unstated_mirrors(design, declared, inflow)
    choose = _replication_chooser(design, cluster, declared, use)
    # Many operators set `min.insync.replicas` for the whole broker. It then binds the topics without their own.
    highest_minimum = max((replication.minimum for replication, _ in use.required), default=1)
    offsets = choose(Replication(_USUAL_REPLICAS, highest_minimum))
    cluster.mirror_maker_replicas = offsets.replicas
    cluster.values.append(Value(facts.KAFKA_OFFSETS.replicas, offsets.replicas))
    for topic in (facts.KAFKA_TRANSACTIONS, facts.KAFKA_SHARE_GROUPS):
        assert topic.minimum is not None
        replication = choose(Replication(_USUAL_REPLICAS, int(topic.minimum.default or 1)))
        cluster.values += Value(topic.replicas, replication.replicas), Value(topic.minimum, replication.minimum)
    if use.consumer_outage > facts.KAFKA_DEFAULT_RETENTION:
        cluster.values.append(Value(facts.KAFKA_OFFSETS_RETENTION, OFFSETS_RETENTION.text(use.consumer_outage)))
    _choose_defaults(cluster, highest_minimum=offsets.minimum if use.required else math.inf)
    cluster.values += _wildcard_values(cluster)
    return cluster


def _members(design: Design, broker: int, declared: Cluster) -> list[PlannedServer]:
    servers = []
    for server, member in zip(servers_of(design, broker), declared.members, strict=True):
        is_broker = not member.holds_nothing
        servers.append(PlannedServer(server.name, server.host, server, is_broker, member.votes, member.rack))
    return servers


def _chosen_servers(design: Design, broker: int, use: ClusterUse, earlier: Collection[str]) -> list[PlannedServer]:
    """Return one server for a cluster without members, or enough for the replicas of its topics.

    Two servers would stop with either of them, so it then gets at least three. It keeps its `earlier` hosts.
    """
    (server,) = servers_of(design, broker)
    replicas = max((topic.replication.replicas for topic in use.topics.values()), default=1)
    kept = [host for host in earlier if server.host in (host, without_number(host))]
    if server.is_external or (replicas == 1 and kept in ([], [server.host])):
        return [PlannedServer(server.name, server.host, server)]
    hosts = [f"{server.host}-{number}" for number in range(1, max(replicas, _USUAL_REPLICAS, len(kept)) + 1)]
    if server.host in kept:
        hosts[0] = server.host
    return [PlannedServer(server.name if host == server.host else host, host, server) for host in hosts]


def _keep_voters(cluster: PlannedCluster, voters: Collection[str]) -> None:
    """Let each further server join as a broker only. New controllers could outvote those that have the metadata."""
    for position, server in enumerate(cluster.servers):
        if server.is_broker and server.is_controller and server.host not in voters:
            cluster.servers[position] = server._replace(is_controller=False)
            cluster.non_voters.append(server)


def _replication_chooser(
    design: Design, cluster: PlannedCluster, declared: Cluster | None, use: ClusterUse
) -> Callable[[Replication], Replication]:
    """Return a function from the default `Replication` of an internal topic to the one that it needs here."""
    if declared is None:
        # It fails as a whole, so the numbers only have to fit. An external one is assumed to fit the defaults.
        return partial(_capped, _USUAL_REPLICAS if cluster.is_external else len(cluster.servers))
    return cache(_internal_topics(design, declared, use.required).nearest)


def _internal_topics(
    design: Design, declared: Cluster, required: Collection[tuple[Replication, Tolerate | None]]
) -> InternalTopics:
    location = declared.location
    example = store_at(declared, EntryStore("", location, 1, 1, location, location))
    return InternalTopics(design.finder, declared, example, required)


def _replicate_unstated_mirrors(design: Design, declared: Cluster, inflow: Inflow) -> None:
    """Give each mirror without stated replicas enough to survive what the other mirrors of its flow survive.

    A flow has one producer. Once the records for a stopped mirror fill its buffer, it copies no topic.
    """
    unstated = [topic for topic in inflow.mirrors.values() if not (topic.is_stated or topic.is_published)]
    if unstated:
        replication = _internal_topics(design, declared, inflow.required).nearest(UNREPLICATED)
        for topic in unstated:
            topic.replication = max(topic.replication, replication)


def _capped(brokers: int, present: Replication) -> Replication:
    replicas = min(max(present), brokers)
    return Replication(replicas, min(present.minimum, replicas))


def _choose_defaults(cluster: PlannedCluster, highest_minimum: float) -> None:
    """Set the cluster's default replication to that of its wildcard topics, if they agree.

    The default ``min.insync.replicas`` also applies to the internal topics, so it must not exceed `highest_minimum`. A
    topic without stated replicas need survive no failure in its cluster, so any default suits it.
    """
    replicated = [topic for topic in cluster.wildcards if topic.is_stated]
    for topic in replicated:
        if topic.replication != replicated[0].replication or topic.replication.minimum > highest_minimum:
            cluster.unserved_wildcard = topic
            return
    if replicated:
        cluster.defaults = replicated[0].replication


def _wildcard_values(cluster: PlannedCluster) -> Iterator[Value]:
    """Yield the broker settings for automatically created topics: replicas, minimum and retention."""
    yield Value(facts.KAFKA_DEFAULT_REPLICAS, cluster.defaults.replicas)
    yield Value(facts.KAFKA_DEFAULT_MINIMUM, cluster.defaults.minimum)
    # A lower retention would also shorten that of all other topics.
    retention = max((topic.retention or 0 for topic in cluster.wildcards), default=0)
    if retention > facts.KAFKA_DEFAULT_RETENTION:
        yield Value(facts.KAFKA_BROKER_RETENTION, facts.retention_ms(retention))


def planned_flows(design: Design, uses: TopicUses, clusters: Sequence[PlannedCluster]) -> Iterator[PlannedFlow]:
    """Yield a flow for each direction of each link. Parallel links that divide the topics between them share one."""
    # At each cluster, the topics that need their own retention. MirrorMaker would overwrite it with the source's.
    retained = [[*filter(_needs_retention, each.topics.values())] for each in clusters]
    withholding = [[topic for topic in each.topics.values() if withholds_configs([topic])] for each in clusters]
    for numbers in _arcs_by_flow(design):
        arcs = [design.net.arcs[number] for number in numbers]
        links = [design.topology.links[arc.link] for arc in arcs]
        source, target = clusters[arcs[0].tail], clusters[arcs[0].head]
        filled = [topic for number in numbers for topic in uses.filled.get(number, {}).values()]
        allowed, denied = _filters_of(design, links)
        flow = PlannedFlow(
            links,
            [arc.link for arc in arcs],
            source,
            target,
            is_on_route=bool(filled),
            allowed=allowed,
            denied=denied,
            values=[
                Value(facts.MIRROR_REPLICAS, _mirror_replicas(target, filled)),
                Value(facts.MIRROR_REFRESH, _REFRESH_SECONDS),
                Value(facts.MIRROR_OFFSET_SYNCS.replicas, source.mirror_maker_replicas),
                Value(facts.MIRROR_CHECKPOINTS.replicas, target.mirror_maker_replicas),
                Value(facts.MIRROR_HEARTBEATS.replicas, target.mirror_maker_replicas),
            ],
            workers=2 if design.topology.may_lose_brokers else 1,
            durable_topics={name: is_mirror for number in numbers for name, is_mirror in uses.durable[number].items()},
        )
        if retained[arcs[0].head] or design.topology.topic_configs is not None:
            candidates = source.topics.values() if retained[arcs[0].head] else withholding[arcs[0].tail]
            carried = []
            for topic in candidates:
                if any(uses.mirrors.may_carry(arc.link, topic.name) for arc in arcs):
                    carried.append(topic)
            flow.values += _copying_values(flow, carried, retained[arcs[0].head], uses.mirrors)
        yield flow


def filter_settings(design: Design) -> Iterator[Setting]:
    """Yield the ``topics`` and ``topics.exclude`` of each flow, if its filters differ from their regular expressions.

    This needs no routes. A flow that no required route uses can still leak a topic.
    """
    for numbers in _arcs_by_flow(design):
        arcs = [design.net.arcs[number] for number in numbers]
        links = [design.topology.links[arc.link] for arc in arcs]
        flow = f"{design.net.names[arcs[0].tail]}->{design.net.names[arcs[0].head]}"
        scope = SettingScope("mirror", tuple(link.id for link in links))
        is_from_table = any(_groups_rows(design, link) for link in links)
        settings = facts.MIRROR_TOPICS, facts.MIRROR_EXCLUDED_TOPICS
        for setting, expressions in zip(settings, _filters_of(design, links), strict=True):
            if is_from_table and expressions:
                yield from setting.needed(scope, _EXPRESSIONS_OF_ROWS)
            elif any(each.expression != (expression_in(each.written) or each.written) for each in expressions):
                named = setting._replace(name=f"{flow}.{setting.name}")
                yield from named.needed(scope, ",".join(each.expression for each in expressions))


def _groups_rows(design: Design, link: Link) -> bool:
    """Return whether a link takes its filters from a table, of which a check may see only a slice."""
    match = design.loaded.origins.match_of(link.place)
    return bool(match and match.row and match.row.entry.group_by)


def _filters_of(design: Design, links: Sequence[Link]) -> tuple[list[TopicExpression], list[TopicExpression]]:
    """Return the expressions that the flow of some parallel links allows, and those that it denies."""
    allowed = [each for link in links for each in _expressions(design, link, denies=False)]
    return _flags_last(allowed), _flags_last(_expressions(design, links[0], denies=True))


def _arcs_by_flow(design: Design) -> list[list[int]]:
    """Return the numbers of the arcs of each flow. Parallel links that differ only in retention share a flow."""
    links = [design.topology.links[arc.link] for arc in design.net.arcs]
    groups: list[list[int]] = []
    first: dict[tuple[int, int], list[int]] = {}
    for number, arc in enumerate(design.net.arcs):
        group = first.setdefault((arc.tail, arc.head), [])
        if not all(_can_share(design, links[number], links[other]) for other in group):
            group = []
        if not group:
            groups.append(group)
        group.append(number)
    return groups


def _can_share(design: Design, link: Link, other: Link) -> bool:
    """Return whether two parallel links have the same policy and exclusions, and no topic in common."""
    if link.kind != other.kind or is_left_out(design, link) or is_left_out(design, other):
        return False
    denied, others_denied = ([each.written for each in _expressions(design, own, denies=True)] for own in (link, other))
    allowed, others = ([each.written for each in _expressions(design, own, denies=False)] for own in (link, other))
    if denied != others_denied or not (allowed and others):
        return False
    index = TopicIndex(others, "kafka")
    return not any(index.overlapping(text) for text in allowed)


def _expressions(design: Design, link: Link, *, denies: bool) -> list[TopicExpression]:
    """Return the written filters of a link that allow topics, or those that deny them."""
    entry = entry_of(design, link)
    expressions = []
    for position, written in enumerate((entry and entry.topics) or ()):
        if written.deny == denies:
            place = link.place.below("topics").below(position)
            expressions.append(TopicExpression(written.filter, as_expression(written.filter), place))
    return expressions


def _flags_last(expressions: list[TopicExpression]) -> list[TopicExpression]:
    """Sort the expressions with ``(?i)`` last. MirrorMaker joins the list, so the flag affects later items."""
    return sorted(expressions, key=lambda each: "(?i)" in each.expression)


def _mirror_replicas(target: PlannedCluster, filled: Collection[PlannedTopic]) -> int:
    """Return the ``replication.factor`` of the wildcard mirrors that a flow creates. A script creates the others."""
    if target.unserved_wildcard is None and any(topic.is_wildcard and topic.is_stated for topic in filled):
        return target.defaults.replicas
    default = int(facts.MIRROR_REPLICAS.default or 1)
    if target.has_members or not target.is_external:
        default = min(default, len(target.brokers))
    return max([default, *(topic.replication.replicas for topic in filled)])


def _needs_retention(topic: PlannedTopic) -> bool:
    """Return whether a topic needs a retention that no ``config`` gives it."""
    return bool(topic.retention or topic.outage) and RETENTION not in topic.config


def _copying_values(
    flow: PlannedFlow, carried: Sequence[PlannedTopic], retained: Sequence[PlannedTopic], mirrors: MirroredNames
) -> Iterator[Value]:
    """Yield the settings that stop a flow from giving its mirrors the wrong configs of the `carried` topics."""
    overwritten = _overwritten(flow, carried, retained)
    if overwritten or is_overwritten(flow, mirrors):
        yield Value(facts.MIRROR_SYNC_CONFIGS, "false")
    setting, excluded = facts.MIRROR_EXCLUDED_CONFIGS, []
    # MirrorMaker creates the mirrors of a wildcard itself, and then copies the configs even if syncing is off.
    if any(mirror.is_wildcard for mirror in overwritten):
        excluded.append("retention[.]ms")
    if withholds_configs(carried):
        setting = setting if excluded else facts.MIRROR_WITHHELD_CONFIGS
        excluded.append(facts.MIRROR_LOCAL_CONFIGS)
    if excluded:
        yield Value(setting, ", ".join((facts.MIRROR_UNCOPIED_CONFIGS, *excluded)))


def _overwritten(
    flow: PlannedFlow, carried: Sequence[PlannedTopic], retained: Sequence[PlannedTopic]
) -> list[PlannedTopic]:
    """Return the `retained` mirrors that a flow would give the retention of one of the `carried` topics."""
    by_name = {topic.name: topic for topic in retained}
    wildcards = [topic for topic in retained if topic.is_wildcard]
    overwritten = []
    for topic in carried:
        name = prefixed(flow.prefix, topic.name)
        if topic.is_wildcard:
            mirrors = [mirror for mirror in retained if overlap(mirror.name, name, "kafka")]
        elif name in by_name:
            mirrors = [by_name[name]]
        else:
            mirrors = [mirror for mirror in wildcards if overlap(mirror.name, name, "kafka")]
        for mirror in mirrors:
            if mirror.retention is not None or (topic.retention is not None and topic.retention < mirror.outage):
                overwritten.append(mirror)
    return overwritten
