"""Links the mirrors between Kafka clusters: it names their clusters, and sets the loop prevention of their flows.

A *flow* copies topics from one cluster to another. Each MirrorMaker file calls its clusters by its own *aliases*, so
aliases that lead to the same servers are merged into one cluster first.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import product
from typing import TypeAlias

from momlint.base.components import DisjointSets
from momlint.base.phrasing import phrase
from momlint.base.regex import ALPHABET
from momlint.model.facts.selectors import LinkSelector
from momlint.model.facts.special_topics import HEARTBEATS, alias_levels, is_heartbeat
from momlint.model.network.broker import Broker
from momlint.model.network.locations import At
from momlint.model.network.model import Filter, NodeId, Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.kafka.mirrors.flows import EXCLUDED_BY_DEFAULT, MirrorFlow, flows_of
from momlint.readers.products.kafka.mirrors.globs import covers
from momlint.readers.products.kafka.mirrors.hosts import SITE, is_local, is_route_to
from momlint.readers.products.linker import Linker

#: The name of each cluster, by broker id and alias.
Names: TypeAlias = Mapping[NodeId, str]
_GLOB_CHARACTERS = frozenset([*ALPHABET, *"*?"])


@dataclass(slots=True)
class _LinkedFlow:
    """A flow of `broker` between two named clusters. Linking adds loop prevention to `route`, and may clear `runs`."""

    broker: BrokerBuilder
    flow: MirrorFlow
    source: str
    target: str
    route: Route
    runs: bool


class _RequiredTopics:
    """The topic filters that the manifest or a client names, and the facts about them that each flow needs."""

    def __init__(self, linker: Linker) -> None:
        manifest = linker.manifest
        names = dict.fromkeys(manifest.topics)
        for subscriptions in manifest.subscriptions.values():
            names.update((pattern, None) for pattern, _ in subscriptions)
        names.update((request.name, None) for request in linker.requests)
        self.filters = [*names]
        self.heartbeats = [topic for topic in names if HEARTBEATS in topic]
        self.has_wildcard = any("*" in topic for topic in names)
        self.has_replica = any(topic.endswith(".replica") for topic in names)
        self._publishers: dict[str, set[str]] = defaultdict(set)
        for broker, topic in manifest.publications:
            self._publishers[topic].add(broker)
        self._original = [topic for topic in names if not self._is_name_of_copy(topic)]

    def naming(self, alias: str) -> list[str]:
        """Return the filters whose text contains an alias."""
        return [topic for topic in self.filters if alias in topic]

    def sent_towards(self, cluster: str, alias: str) -> list[str]:
        """Like `naming`, without the prefixed names of copies and the topics that only the cluster publishes."""
        return [topic for topic in self._original if alias in topic and self._publishers.get(topic) != {cluster}]

    def _is_name_of_copy(self, topic: str) -> bool:
        """Return whether a filter is a published topic behind some default prefixes, as in ``arrives_as``."""
        if topic in self._publishers:
            return False
        rest = topic
        while rest and rest not in self._publishers:
            rest = rest.partition(".")[2]
        return bool(rest)


def link_flows(
    linker: Linker, mirrors: Sequence[Broker], dialled: Mapping[NodeId, int], deployed: int
) -> tuple[Names, set[NodeId]]:
    """Give the mirrors their final routes. Return the names of their clusters, and the clusters that they write to.

    `deployed` is the number of clusters that have servers. `dialled` identifies the one that each alias reaches.
    """
    names = _cluster_names(mirrors, dialled, linker.peers.names)
    flows: list[_LinkedFlow] = []
    for broker in linker.brokers:
        flows += _linked_flows(broker, names)
    once = _merge_repeats(flows)
    if once:
        _report_merged_connectors(flows)
    required = _RequiredTopics(linker)
    for linked in flows:
        linked.route = _with_required_heartbeats(linked.flow, required.heartbeats)
    # A written link may bring a record from a cluster that no mirror names.
    unnamed = deployed + len(linker.manifest.others) if deployed and linker.manifest.declares_links else 0
    linker.guard = {"once": once, **_loop_prevention(flows, names, required, unnamed)}
    _skip_local_copies(flows)
    for broker in linker.brokers:
        broker.routes.clear()
    for linked in flows:
        if linked.runs:
            linked.broker.routes.append(linked.route._replace(selector=_own_denials(linked, required)))
    _report_twin_sites(linker.brokers)
    return names, {NodeId(linked.broker.id, linked.flow.route.remote.key) for linked in flows}


def _cluster_names(brokers: Sequence[Broker], dialled: Mapping[NodeId, int], names: Mapping[str, str]) -> Names:
    """Name the clusters. Aliases that reach the same servers, or else share a bootstrap server, get the same name.

    `names` holds each file's name, which distinguishes different clusters that have the same alias.
    """
    clusters = [(owner.id, node) for owner in brokers for node in owner.nodes]
    groups: DisjointSets[object] = DisjointSets()
    sites = {(server, is_local(node.hosts)) for _, node in clusters for server in node.hosts}
    reached: dict[str, set[int]] = defaultdict(set)
    #: The aliases that name the site of a local address. With several, the same files run at several sites.
    site_aliases: dict[int, set[str]] = defaultdict(set)
    for file, node in clusters:
        if (number := dialled.get(NodeId(file, node.key))) is not None:
            for server in node.hosts:
                reached[server].add(number)
            if all(" " in server for server in node.hosts):
                site_aliases[number].add(node.key)
    for file, node in clusters:
        number = dialled.get(NodeId(file, node.key))
        if number is not None and len(site_aliases[number]) < 2:
            groups.join((file, node.key), ("cluster", number))
        for server in sorted(node.hosts):
            # An alias only joins a cluster's local address to its external item.
            is_shared = not server.startswith(SITE) or {(server, True), (server, False)} <= sites
            if is_shared and len(reached[server]) < 2:
                groups.join((file, node.key), ("server", server))
    by_node: dict[NodeId, str] = {}
    by_cluster: dict[object, str] = {}
    taken: set[str] = set()
    for file, node in clusters:
        if not node.key:
            continue
        cluster = groups.root((file, node.key))
        if cluster not in by_cluster:
            name = node.key if node.key not in taken else f"{names[file]}/{node.key}"
            by_cluster[cluster] = name
            taken.add(name)
        by_node[NodeId(file, node.key)] = by_cluster[cluster]
    return by_node


def _loop_prevention(
    flows: list[_LinkedFlow], names: Names, required: _RequiredTopics, unnamed: int
) -> dict[str, object]:
    """Return the deployment's loop prevention, and add deny filters to `flows` where it depends on topic names.

    If every flow adds a prefix and each cluster has a single alias, a message never returns to a cluster. Otherwise
    each flow blocks only the topics whose names contain its own alias for the target. A path may also pass up to
    `unnamed` clusters that are not among the `names`.
    """
    separators = {linked.flow.separator for linked in flows}
    has_one_separator = len(separators) == 1 and None not in separators
    separator = next(iter(separators), None) or ""
    has_plain_aliases = all(name == alias and separator not in alias for (_, alias), name in names.items())
    if has_one_separator and has_plain_aliases and not any(linked.flow.overrides_alias for linked in flows):
        # A wildcard always matches some skipped name, so no such requirement could hold without this assumption.
        assumes = () if set("".join(required.filters)) <= set(ALPHABET) else ("topic-names",)
        max_hops = max(len(set(names.values())) + unnamed - 1, 1)
        for linked in flows:
            filters = (*_skipped_topics(linked, separator, required), *linked.route.filters)
            linked.route = linked.route._replace(max_hops=max_hops, filters=filters, assumes=assumes)
        return {"visited": "broker"}
    for linked in flows:
        denied = _returning_topics(linked.flow, linked.flow.separator, "?*")
        linked.route = linked.route._replace(filters=(*denied, *linked.route.filters))
    _add_heartbeats(flows)
    return {}


def _skipped_topics(linked: _LinkedFlow, separator: str, required: _RequiredTopics) -> Iterator[Filter]:
    """Yield deny filters for the listed and required topics whose own names contain the target's alias.

    A filter for all such names would multiply the topic patterns for each cluster. If a flow lists only names, the
    filter for an unlisted topic merely explains a loss, so only the topics that may need the flow get one.
    """
    flow = linked.flow

    def is_skipped(glob: str) -> bool:
        return flow.target in alias_levels(glob, separator) and _GLOB_CHARACTERS.issuperset(glob)

    listed = [entry.pattern for entry in linked.route.filters if not entry.denied]
    lists_only_names = bool(listed) and set("".join(listed)) <= set(ALPHABET)
    candidates = required.sent_towards(linked.target, flow.target) if lists_only_names else required.naming(flow.target)
    patterns = [*filter(is_skipped, listed)]
    for topic in filter(is_skipped, candidates):
        patterns += [topic, f"*{separator}{topic}"]  # Earlier flows add their prefixes.
    for pattern in dict.fromkeys(patterns):
        yield Filter(pattern, "", "", flow.route.at, denied=True, is_built_in=True)


def _own_denials(linked: _LinkedFlow, required: _RequiredTopics) -> LinkSelector | None:
    """Explain the filters with which MirrorMaker itself skips topics, if a topology requires any topic."""
    flow = linked.flow
    written = {entry.pattern for entry in flow.route.filters if entry.denied and not entry.is_built_in}
    denied = {entry.pattern for entry in linked.route.filters if entry.denied} - written
    if not required.has_wildcard:
        # A `topics.exclude` may repeat a default. The user can then edit that entry.
        denied -= {entry.pattern for entry in flow.route.filters if _repeats_default(entry, flow)}
    if not required.filters or not denied:
        return None
    skipped = "an internal topic"
    if flow.separator is not None:
        skipped += f", or one that has the target's alias `{flow.target}` before a `{flow.separator}`"
    advice = f"rename the topic, because no filter makes MirrorMaker copy {skipped}"
    if "*.replica" in denied and required.has_replica:
        advice = (
            "rename the topic, or replace the default of `topics.exclude`, which has `*.replica`; in a design, any "
            f"filter with `deny` replaces it; MirrorMaker never copies {skipped}"
        )
    elif required.has_wildcard:
        advice = (
            "if only a wildcard requires this name, list the real topics instead; otherwise rename the topic, "
            f"because MirrorMaker skips `*.replica` by default, and always skips {skipped}"
        )
    return LinkSelector("MirrorMaker skips this topic", advice, None, frozenset(denied))


def _repeats_default(entry: Filter, flow: MirrorFlow) -> bool:
    return entry.pattern in EXCLUDED_BY_DEFAULT and entry.at != flow.route.at


def _with_required_heartbeats(flow: MirrorFlow, required_topics: Sequence[str]) -> Route:
    """Return a flow's route with the required heartbeat topics. They bypass its lists, and always get a prefix."""
    route = flow.route
    if not flow.heartbeats:
        return route
    add, separator = flow.heartbeats
    names = [topic for topic in required_topics if is_heartbeat(topic, separator)]
    if not names:
        return route
    heartbeats = (Filter(name, "", add, route.at, is_built_in=True) for name in names)
    return route._replace(filters=(*heartbeats, *(entry for entry in route.filters if entry.pattern not in names)))


def _add_heartbeats(flows: Sequence[_LinkedFlow]) -> None:
    """Add the heartbeat topics to the flows if a cluster has several aliases. Otherwise they cannot loop."""
    # The prefixes that the flows out of each cluster add to its heartbeat topics.
    prefixes: dict[str, set[str]] = defaultdict(set)
    for linked in flows:
        prefixes[linked.source].update((linked.flow.heartbeats or ())[:1])
    # A flow skips only the prefix of its own alias for the target, so any other prefix returns there.
    mismatched = [
        linked
        for linked in flows
        if linked.flow.heartbeats and prefixes[linked.target] - {linked.flow.target + linked.flow.heartbeats[1]}
    ]
    if mismatched and any(linked.flow.emits for linked in flows):
        for linked in flows:
            flow, route = linked.flow, linked.route
            if flow.heartbeats and not (flow.separator and _has_every_topic(flow)):
                add, separator = flow.heartbeats
                heartbeat_filters = [
                    Filter(name, "", add, route.at, is_built_in=True)
                    for name in (HEARTBEATS, f"*{separator}{HEARTBEATS}")
                ]
                others = [
                    entry
                    for entry in route.filters
                    if not any(covers(beat.pattern, entry.pattern) for beat in heartbeat_filters)
                ]
                linked.route = route._replace(
                    filters=(*_returning_topics(flow, separator, f"*{HEARTBEATS}"), *heartbeat_filters, *others)
                )
        return
    for linked in mismatched:
        flow = linked.flow
        if flow.emits is None and not _has_every_topic(flow):
            linked.broker.incomplete(
                flow.route.at,
                phrase("heartbeats-may-loop", target=flow.target),
                "use one alias for each cluster in every file; a new alias renames the replicated topics",
            )


def _has_every_topic(flow: MirrorFlow) -> bool:
    return any(entry.pattern == "*" for entry in flow.route.filters)


def _returning_topics(flow: MirrorFlow, separator: str | None, rest: str) -> Iterator[Filter]:
    """Yield deny filters for the topics that end with `rest` and whose names show that they came from the target."""
    if separator is None or separator in flow.target:
        return  # No part of a topic name can equal this alias.
    for start in ("", f"*{separator}"):
        yield Filter(f"{start}{flow.target}{separator}{rest}", "", "", flow.route.at, denied=True, is_built_in=True)


def _merge_repeats(flows: Sequence[_LinkedFlow]) -> bool:
    """Stop exact repeats of a connector, and return whether parallel flows count as one.

    Connectors with one name replace each other, and MirrorMaker processes share the work of a flow. Connectors with
    different names each send a copy. MirrorMaker 1 and 2 are often the two stages of a migration.
    """
    versions: dict[tuple[object, ...], set[tuple[tuple[str, bool], ...]]] = defaultdict(set)
    for linked in flows:
        flow = linked.flow
        key = flow.connector, linked.source, linked.target, flow.add, flow.target, flow.route.certain
        filters = tuple((entry.pattern, entry.denied) for entry in flow.route.filters)
        if filters in versions[key] and flow.connector is not None:
            linked.runs = False
        versions[key].add(filters)
    has_process = any(linked.flow.connector is None for linked in flows)
    generations = {linked.flow.is_legacy for linked in flows}
    return has_process or len(generations) > 1 or any(len(filters) > 1 for filters in versions.values())


def _report_merged_connectors(flows: Sequence[_LinkedFlow]) -> None:
    """Report independent parallel flows. Their duplicates are not found where parallel flows count as one."""
    first: dict[tuple[str, str, str], object] = {}
    for number, linked in enumerate(flows):
        flow = linked.flow
        sender = number if flow.is_legacy and flow.connector is None else flow.connector
        if first.setdefault((linked.source, linked.target, flow.add), sender) != sender:
            message = phrase("parallel-flows")
            linked.broker.incomplete(flow.route.at, message, "exclude the files that are not deployed together")


def _skip_local_copies(flows: Sequence[_LinkedFlow]) -> None:
    """Stop the flows that copy topics to new names within one cluster. They are valid, but a link needs two ends."""
    for linked in flows:
        broker, route = linked.broker, linked.route
        if linked.runs and linked.source == linked.target and any(entry.add for entry in route.filters):
            linked.runs = False
            if _copies_its_output(route):
                message = phrase("aliases-of-one-cluster")
                help_ = "correct the bootstrap servers, or exclude the renamed topics"
                broker.report("MOM807", route.at, message, help_, label="replicates its own output")
                continue
            message = phrase("flow-within-cluster")
            broker.incomplete(route.at, message, "make sure that `topics` does not match the renamed topics")


def _copies_its_output(route: Route) -> bool:
    """Return whether a flow within one cluster passes every topic, and has no exclusions besides the defaults."""
    add = next((entry.add for entry in route.filters if entry.pattern == "*" and not entry.denied), "")
    if not add or route.remote.key == route.local.key:
        return False
    denied = (entry for entry in route.filters if entry.denied)
    return all(entry.at == route.at and not covers(entry.pattern, f"{add}{add}x") for entry in denied)


def _report_twin_sites(brokers: Sequence[BrokerBuilder]) -> None:
    """Report flows that have the same aliases, but read from different sites' copies of one Strimzi cluster."""
    sites: dict[tuple[str, str, str], dict[str, tuple[BrokerBuilder, At]]] = defaultdict(dict)
    for broker in brokers:
        hosts = {node.key: sorted(node.hosts) for node in broker.nodes}
        for route in broker.routes:
            source, target = route.local.key, route.remote.key
            for external, local in product(hosts.get(source, ()), hosts.get(target, ())):
                if is_route_to(external, local):
                    sites[source, target, local][external] = broker, route.at
    help_ = "name each alias after its site; a new alias renames the replicated topics"
    for flows in sites.values():
        if len(flows) > 1:
            for broker, at in flows.values():
                broker.incomplete(at, phrase("aliases-shared-by-sites"), help_)


def _linked_flows(broker: BrokerBuilder, names: Names) -> Iterator[_LinkedFlow]:
    running = {route.id for route in broker.routes}
    for flow in flows_of(broker):
        source, target = (names[NodeId(broker.id, end.key)] for end in (flow.route.local, flow.route.remote))
        yield _LinkedFlow(broker, flow, source, target, flow.route, runs=flow.route.id in running)
