"""Adds the topics that mirrors create to the description of a Kafka cluster, for the analysis of failures.

Each topic is a `Store`. Its `links` are the flows that read or write it, and that therefore depend on it.

A flow creates two kinds of topic. A *remote topic* receives the mirrored messages, so its store has `is_topic` set. The
mirror's *own topics* do not receive them, so their stores do not have it set.

`with_copied_retention` gives each mirrored topic the retention that MirrorMaker leaves it with. MirrorMaker creates a
mirror with the configs of its source. Unless ``sync.topic.configs.enabled`` is false, it then keeps overwriting them:
it sets each value that the source states, and deletes all others. So a mirror that a script creates with
``retention.ms=-1`` soon has the retention of its source, or else that of its own brokers.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import Final, NamedTuple, TypeAlias

from momlint.base.regex import expression_in
from momlint.model.facts.backlogs import Amount, ConfiguredLimit
from momlint.model.facts.stores import Cluster, Location, Store
from momlint.model.network.broker import Broker
from momlint.model.network.clusters import link_id, location_of
from momlint.model.network.model import Filter
from momlint.model.network.network import Link, Network
from momlint.readers.checks.certainty import doubt_about
from momlint.readers.products.kafka.clustering.topics import ClusterReplication, retention_of
from momlint.readers.products.kafka.mirrors.flows import (
    SYNC_CONFIGS,
    CreatedTopics,
    IdleWorkers,
    MirrorFlow,
    flow_of,
    glob_covers,
    glob_of,
    idle_workers_of,
)
from momlint.readers.products.kafka.model.servers import DEFAULT_FACTOR, RETENTION_MS, ServerSetting
from momlint.source.placeholders import unknown_names

#: The stores of each cluster, by their names.
_Stores: TypeAlias = Mapping[str, Mapping[str, Store]]

#: The noun of a mirror that no file declares, so that its flow creates it.
REMOTE_TOPIC: Final = "remote topic"
#: Stands for a topic of any name.
_ANY_TOPIC: Final = ""
#: The replication factor that selects the cluster's default.
_USE_DEFAULT_FACTOR: Final = -1


def with_mirrors(cluster: Cluster, replication: ClusterReplication, network: Network) -> Cluster:
    """Return the cluster with the topics that mirrors create on it, and with the links that use each topic."""
    return _with_idle_workers(_with_flows(cluster, replication, network), replication, network)


def with_copied_retention(
    clusters: Sequence[Cluster], replications: Mapping[str, ClusterReplication], network: Network
) -> list[Cluster]:
    """Return the clusters with the retention that their mirrors really have."""
    declared: _Stores = {cluster.name: {store.name: store for store in cluster.stores} for cluster in clusters}
    flows = []
    for link in network.all_links():
        flow = flow_of(link.owner, link.route.id) if link.owner.shares_nodes and link.head in declared else None
        if flow is not None and not flow.is_legacy and _copies_retention(flow):
            flows.append(_copying(link, flow))
    # Each round carries a retention over one more flow.
    stores = declared
    for _ in clusters:
        earlier, stores = stores, _after_flows(flows, declared, stores, replications)
        if stores == earlier:
            break
    return [cluster._replace(stores=tuple(stores[cluster.name].values())) for cluster in clusters]


class _Copying(NamedTuple):
    """What one flow does to the retention of its mirrors. `location` is the setting that stops it, or the flow."""

    link: Link
    #: Whether it overwrites the retention of a topic that exists. None is unknown.
    overwrites: bool | None
    #: Whether it also copies a retention that is the default at the source.
    copies_defaults: bool
    location: Location
    advice: str


def _copies_retention(flow: MirrorFlow) -> bool:
    """Return False if the flow's list of excluded configs has ``retention.ms``."""
    excluded = flow.settings.get("config.properties.exclude") or flow.settings.get("config.properties.blacklist")
    if excluded is None:
        return True
    for expression in excluded.text.split(","):
        # These forms cover real lists, and need no engine for Java's expressions.
        glob = re.sub(r"\\\.|\[\.\]", ".", expression.strip().replace(".*", "*"))
        if fnmatchcase("retention.ms", glob):
            return False
    return True


def _copying(link: Link, flow: MirrorFlow) -> _Copying:
    enabled, interval = flow.settings.get(SYNC_CONFIGS), flow.settings.get("sync.topic.configs.interval.seconds")
    overwrites: bool | None = enabled is None or enabled.text.lower() != "false"
    if interval is not None and interval.text.startswith("-"):
        overwrites = False
    if overwrites and (not flow.has_all_settings or (enabled is not None and unknown_names(enabled.text))):
        overwrites = None
    defaults = flow.settings.get("use.defaults.from")
    key = SYNC_CONFIGS if flow.connector is not None else f"{flow.route.id}.{SYNC_CONFIGS}"
    return _Copying(
        link,
        overwrites,
        copies_defaults=defaults is not None and defaults.text.lower() == "source",
        location=location_of(link.owner, flow.route.at if enabled is None else enabled.at),
        advice=f"set `{key}=false`",
    )


def _after_flows(
    flows: Sequence[_Copying], declared: _Stores, sources: _Stores, replications: Mapping[str, ClusterReplication]
) -> _Stores:
    """Return the `declared` stores after the flows have copied from `sources`. Of several copies, the lowest counts."""
    mirrors: dict[str, dict[str, list[Store]]] = {name: defaultdict(list) for name in declared}
    for copying in flows:
        tail, head = copying.link.tail, copying.link.head
        stated = {}
        for source in sources.get(tail, {}).values():
            if source.is_topic and (name := _mirror_name(copying.link, source.name)) is not None:
                stated[name] = _stated_retention(source, replications[tail], copying)
        for store in _mirrors(copying, declared[head], stated, replications[head]):
            mirrors[head][store.name].append(store)
    stores = {}
    for cluster, own in declared.items():
        stores[cluster] = {**own, **{name: min(copies, key=_seconds) for name, copies in mirrors[cluster].items()}}
    return stores


def _seconds(store: Store) -> Amount:
    return (store.limits and store.limits.max_age and store.limits.max_age.amount) or 0


def _mirrors(
    copying: _Copying,
    targets: Mapping[str, Store],
    stated: Mapping[str, ConfiguredLimit | None],
    replication: ClusterReplication,
) -> Iterator[Store]:
    """Yield the `targets` that one flow writes. `stated` has the retention of each known source, by its mirror."""
    of_brokers = retention_of({}, replication.setting).max_age
    assert of_brokers is not None
    stores = [store for store in targets.values() if store.is_topic]
    wildcards = [store for store in stores if store.noun == REMOTE_TOPIC and set(store.name) & set("*?")]
    for name, limit in stated.items():
        # A mirror that differs from the others of its wildcard gets a store of its own.
        if limit is not None and name not in targets:
            stores += [wide._replace(name=name) for wide in wildcards if glob_covers(wide.name, name)][:1]
    for store in stores:
        if store.limits is None or (own := store.limits.max_age) is None:
            continue
        if store.noun != REMOTE_TOPIC and copying.overwrites is False:
            continue
        if store.name in stated:
            limit = _resulting(copying, store, own, stated[store.name], of_brokers)
        elif own.is_per_topic and _adds_prefix_of_topic(copying.link, store.name):
            limit = _overwritten(copying, own, None)  # The files do not show its source.
        else:
            continue
        yield store._replace(limits=store.limits._replace(max_age=limit))


def _stated_retention(source: Store, replication: ClusterReplication, copying: _Copying) -> ConfiguredLimit | None:
    """Return the retention of a source, unless Kafka calls it a default. That includes ``log.retention.hours``."""
    limit = source.limits and source.limits.max_age
    if limit is None:
        return None
    is_stated = limit.is_per_topic or limit.amount is None or replication.setting(RETENTION_MS).text != ""
    return limit if is_stated or copying.copies_defaults else None


def _resulting(
    copying: _Copying, store: Store, own: ConfiguredLimit, stated: ConfiguredLimit | None, of_brokers: ConfiguredLimit
) -> ConfiguredLimit:
    """Return the retention of a mirror that has its `own`, and whose source has `stated` one or none."""
    result = of_brokers if stated is None else stated
    if own.amount is None or result.amount == own.amount:
        return own
    if own.is_per_topic and (result.amount is None or result.amount < own.amount):
        return _overwritten(copying, own, result)
    if copying.overwrites is None and store.noun != REMOTE_TOPIC:
        return own._replace(amount=min(own.amount, result.amount or 0) or None)
    if stated is None:
        return result
    advice = f"raise `{stated.name}` at `{copying.link.tail}`, because MirrorMaker copies it to `{store.name}`"
    return stated._replace(is_per_topic=True, advice=stated.advice or advice)


def _overwritten(copying: _Copying, own: ConfiguredLimit, result: ConfiguredLimit | None) -> ConfiguredLimit:
    """Return what remains of a mirror's `own` retention, located at the flow. `result` is None if it is unknown."""
    amount = result.amount if result is not None and copying.overwrites else None
    advice = f"{copying.advice}, because MirrorMaker overwrites the `retention.ms` of a mirror"
    return own._replace(amount=amount, location=copying.location, advice=advice)


def _mirror_name(link: Link, topic: str) -> str | None:
    """Return the name that a flow gives to a topic or a glob, or None if it does not forward all of it."""
    for entry in link.route.filters:
        # A regular expression is not evaluated: one that allows topics counts as a match.
        if glob_covers(entry.pattern, topic) or (expression_in(entry.pattern) and not entry.denied):
            return None if entry.denied else entry.add + topic
    return None


def _adds_prefix_of_topic(link: Link, topic: str) -> bool:
    """Return whether a flow adds a prefix that a topic of its target has. Without one, the topic may be local."""
    for entry in link.route.filters:
        if entry.add and not entry.denied and fnmatchcase(topic, entry.add + glob_of(entry.pattern)):
            return True
    return False


def _with_idle_workers(cluster: Cluster, replication: ClusterReplication, network: Network) -> Cluster:
    """Add the refused topics of the workers for unused flows. Each ends its process, and so stops all its flows.

    The other topics of these workers are omitted, because a later outage of them stops no flow.
    """
    stores = {store.name: store for store in cluster.stores}
    for mirror in network.brokers.values():
        for workers in idle_workers_of(mirror):
            if network.peers.name(mirror.id, workers.target) != cluster.name:
                continue
            for store in _refused_topics(mirror, workers, replication):
                known = stores.setdefault(store.name, store)
                if not known.is_topic and known.copies == 0 and not store.doubt:
                    links = (link_id(network, mirror, route) for route in mirror.routes)
                    stores[store.name] = known._replace(links=(*known.links, *links))
    return cluster._replace(stores=tuple(stores.values()))


def _refused_topics(mirror: Broker, workers: IdleWorkers, replication: ClusterReplication) -> Iterator[Store]:
    for created in workers.creates:
        store = _own_topic(created, _factor(mirror, created, replication), replication)
        if store.copies == 0 and store.copies_setting is not None:
            setting = store.copies_setting._replace(migration=workers.purpose)
            doubt = doubt_about([mirror]) or workers.session.doubt
            yield store._replace(copies_setting=setting, doubt=doubt, ends_mirror=True)


def _own_topic(created: CreatedTopics, factor: ServerSetting, replication: ClusterReplication) -> Store:
    store = replication.store(created.name, "mirror's own topic", factor.location, factor)
    if factor.number == 0:  # The worker refuses to start.
        store = store._replace(copies=0, requested_copies=0)
    return store._replace(is_topic=False, save_interval=None)


def _with_flows(cluster: Cluster, replication: ClusterReplication, network: Network) -> Cluster:
    links = [link for link in network.all_links() if _is_mirror(link) and cluster.name in (link.tail, link.head)]
    if not links:
        return cluster
    stores = {store.name: store for store in cluster.stores}
    for link in links:
        if link.head != cluster.name:
            continue
        for store in _created(link, replication):
            known = stores.setdefault(store.name, store)
            if not known.is_topic:
                # An own topic serves the flows that create it. The other topics get their links below.
                stores[store.name] = known._replace(links=(*known.links, link_id(network, link.owner, link.route)))

    def links_using(topic: str) -> tuple[str, ...]:
        return tuple(
            link_id(network, link.owner, link.route)
            for link in links
            if topic == _ANY_TOPIC or _uses(link, topic, is_source=link.tail == cluster.name)
        )

    linked = (store._replace(links=links_using(store.name)) if store.is_topic else store for store in stores.values())
    default = cluster.default_topic and cluster.default_topic._replace(links=links_using(_ANY_TOPIC))
    return cluster._replace(stores=tuple(linked), default_topic=default)


def _is_mirror(link: Link) -> bool:
    """Return whether a link is a mirror's flow. Only a mirror has nodes that run elsewhere: the clusters it joins."""
    return link.owner.shares_nodes


def _created(link: Link, replication: ClusterReplication) -> Iterator[Store]:
    """Yield the topics that a flow creates on its target. The name of a remote topic may be a glob."""
    flow = flow_of(link.owner, link.route.id)
    assert flow is not None
    for created in flow.creates:
        factor = _factor(link.owner, created, replication)
        is_own_topic = bool(created.name)  # An entry without a name stands for all remote topics.
        if is_own_topic:
            yield _own_topic(created, factor, replication)
            continue
        for entry in link.route.filters:
            if not entry.denied:
                location = location_of(link.owner, entry.at)
                yield _as_created(replication.store(_remote_name(entry), REMOTE_TOPIC, location, factor), replication)


def _as_created(remote: Store, replication: ClusterReplication) -> Store:
    """Give a refused remote topic the target's defaults. The mirror still sends its messages, and that creates it."""
    if remote.copies != 0 or not replication.may_have_other_topics:
        return remote
    default = replication.default_store()
    return remote._replace(
        copies=default.copies,
        needs=default.needs,
        requested_needs=default.requested_needs,
        save_interval=default.save_interval,
        zones=default.zones,
        racks=default.racks,
        doubt="the target creates the topic automatically",
    )


def _remote_name(entry: Filter) -> str:
    """Return a glob that covers the names that a filter's topics get on the target."""
    return entry.add + glob_of(entry.pattern)


def _factor(mirror: Broker, created: CreatedTopics, replication: ClusterReplication) -> ServerSetting:
    """Return the replication factor with which a flow creates topics, located at the mirror's setting."""
    factor = ServerSetting(created.factor, created.key, location_of(mirror, created.at))
    if factor.number == _USE_DEFAULT_FACTOR:
        return factor._replace(text=replication.creation_default(DEFAULT_FACTOR).text)
    return factor


def _uses(link: Link, topic: str, *, is_source: bool) -> bool:
    """Return whether a flow may read a topic of its source, or write a topic of its target."""
    route = link.route
    if not is_source:
        return any(not entry.denied and fnmatchcase(topic, _remote_name(entry)) for entry in route.filters)
    is_glob = "*" in topic or "?" in topic
    if is_glob:
        return True
    # The first filter that matches decides. A regular expression is not evaluated: one that allows topics counts as a
    # match, and one that denies topics does not.
    for entry in route.filters:
        if fnmatchcase(topic, entry.pattern) or (expression_in(entry.pattern) and not entry.denied):
            return not entry.denied
    return False
