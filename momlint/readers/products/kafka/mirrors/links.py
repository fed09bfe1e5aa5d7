"""Links the mirrors between Kafka clusters: names their clusters, sets their loop prevention and applies the ACLs.

A *flow* copies topics from one cluster to another. Each MirrorMaker file calls its clusters by its own *aliases*, so
aliases that lead to the same servers are merged into one cluster first. `apply_acls` compares the topics and groups
that a mirror uses with the ACLs of its users.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from itertools import product
from typing import Final, TypeAlias

from momlint.base.components import DisjointSets
from momlint.base.phrasing import phrase
from momlint.base.regex import ALPHABET, expression_in
from momlint.base.regex.automata import share_a_name
from momlint.model.facts.clients import Direction
from momlint.model.facts.links import LinkSelector
from momlint.model.facts.syntaxes import HEARTBEATS, alias_levels, is_heartbeat
from momlint.model.network.applications import LinkSession, as_client, link_sessions
from momlint.model.network.broker import Broker
from momlint.model.network.locations import At
from momlint.model.network.model import Filter, NodeId, Route
from momlint.model.network.peers import Peers
from momlint.model.network.rights import Grant, Login
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.kafka.access.accounts import ClusterAccounts, SessionGrants
from momlint.readers.products.kafka.mirrors.flows import (
    EXCLUDED_BY_DEFAULT,
    SITE,
    MirrorFlow,
    acl_overlap,
    flows_of,
    glob_covers,
    glob_of,
    is_local,
    is_route_to,
)
from momlint.readers.products.kafka.mirrors.target_rights import DeclaredPartitions, TargetRights
from momlint.readers.products.kafka.model.acls import READ, WRITE, need_of
from momlint.readers.products.kafka.model.partitions import partitions_of
from momlint.readers.products.kafka.model.servers import KafkaServer
from momlint.readers.products.linker import Linker
from momlint.source.gaps import Effect

#: The name of each cluster, by broker id and alias.
Names: TypeAlias = Mapping[NodeId, str]
_GLOB_CHARACTERS = frozenset([*ALPHABET, *"*?"])

#: A prefix that is the whole name of a worker's topic. Only the further versions of that topic continue it.
_WORKER_TOPICS: Final = re.compile(r"mm2-configs\..+\.internal\*")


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


def apply_acls(linker: Linker, mirrors: Sequence[Broker], clusters: Sequence[Sequence[Broker]], names: Names) -> None:
    """Record the logins of the mirrors at the `clusters`, and deny the topics for which they lack a right."""
    if not clusters:
        return
    cluster_of = {server.id: number for number, servers in enumerate(clusters) for server in servers}

    @cache
    def accounts_of(number: int) -> ClusterAccounts:
        return ClusterAccounts("", [server.settings_as(KafkaServer) for server in clusters[number]], set())

    named = {names[NodeId(servers[0].id)]: servers for servers in clusters}

    @cache
    def declared_at(name: str) -> DeclaredPartitions:
        return DeclaredPartitions(
            name, partitions_of([server.settings_as(KafkaServer) for server in named.get(name, ())])
        )

    for mirror in mirrors:
        builder, client = linker.by_id[mirror.id], as_client(mirror)
        administrators: dict[str | None, tuple[Login, SessionGrants]] = {}
        logins: dict[str | None, list[tuple[Login, Direction]]] = defaultdict(list)
        #: The routes with a session whose ACLs are unknown. None stands for the sessions that all routes need.
        unjudged: set[str | None] = set()
        for own in link_sessions(mirror):
            if found := _login(client, own, linker.peers, lambda server: accounts_of(cluster_of[server.id])):
                logins[own.route].append((found[0], own.direction))
                if found[1].is_name_assumed:
                    builder.assumed.add("certificate-names")
                if own.administers:
                    administrators[own.route] = found
            else:
                unjudged.add(own.route)
        if not all(login.is_granted for login, _ in logins[None]):
            unjudged.add(None)
        permitted = [
            _permitted(builder, route, logins[route.id], has_all_logins=unjudged.isdisjoint((route.id, None)))
            for route in builder.routes
        ]
        builder.routes[:] = filter(None, permitted)
        for route in builder.routes:
            source, target = (names[NodeId(mirror.id, end.key)] for end in (route.local, route.remote))
            if route.id in administrators and target in named:
                login, grants = administrators[route.id]
                rights = TargetRights(route, grants.acls, declared_at(source), declared_at(target), login.doubt)
                linker.by_id[named[target][0].id].problems += rights.problems()
        builder.logins += (login._replace(ends_process=True) for login, _ in logins[None] if login.missing)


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
                    if not any(glob_covers(beat.pattern, entry.pattern) for beat in heartbeat_filters)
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
    return all(entry.at == route.at and not glob_covers(entry.pattern, f"{add}{add}x") for entry in denied)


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


def _login(
    client: Broker, own: LinkSession, peers: Peers, accounts_at: Callable[[Broker], ClusterAccounts]
) -> tuple[Login, SessionGrants] | None:
    """Return the grants of a session and the names that it needs, or None unless the ACLs of its cluster decide."""
    session = own.session
    for connection in session.connections:
        address = connection.address
        if address is None or (server := peers.target(client, address)) is None:
            continue
        resolution, accounts = peers.resolution(client, address), accounts_at(server)
        is_reached = resolution.kind == "found" and (resolution.path is None or resolution.path.is_open is not False)
        # A user of the dialled cluster is in another namespace than the mirror if someone has copied its Secret.
        dialling = session._replace(port=peers.port_at(client, address), namespace="")
        grants = accounts.all_grants(dialling) if is_reached else None
        if grants is not None:
            login = Login(
                connection.login_at or session.at,
                own.node,
                needs=tuple(need_of(_operation(use.direction), use.kind, use.name or "") for use in session.uses),
                grants=grants.grants,
                covers=glob_covers,
                meet=acl_overlap,
                doubt=grants.doubt or session.doubt,
                purpose=own.purpose,
            )
            return login, grants
    return None


def _permitted(
    broker: BrokerBuilder, route: Route, logins: Sequence[tuple[Login, Direction]], *, has_all_logins: bool
) -> Route | None:
    """Record the logins of a route, and return it under their ACLs. Return None if it certainly carries nothing."""
    filters, is_refused, may_block = route.filters, False, False
    # Heartbeats are no reason to run a flow, so they may lack their rights.
    listed = [entry for entry in route.filters if not entry.denied and not entry.is_built_in]
    has_both_ends = {"reads", "writes"} <= {direction for _, direction in logins}
    is_permitted = has_all_logins and has_both_ends and all(entry.denied or not entry.is_built_in for entry in filters)
    for stated, direction in logins:
        login = stated
        if direction:
            needs = {entry: need_of(_operation(direction), "topic", _names(entry, direction)) for entry in listed}
            grants = [grant for grant in stated.grants if grant.allows or _may_block(grant, route, direction)]
            login = stated._replace(needs=(*needs.values(),), grants=tuple(grants))
            missing = login.missing
            login = login._replace(is_fatal=len(missing) == len(needs))
            if not login.doubt:
                filters = tuple(_denied(entry) if needs.get(entry) in missing else entry for entry in filters)
        if login.needs:
            broker.logins.append(login)
        is_permitted &= login.is_granted and not login.doubt
        is_refused |= bool(login.missing) and login.is_fatal and not login.doubt
        # A partial right may block some of a filter's topics.
        if (login.missing and login.doubt) or any(login.extent(need) == "some" for need in login.needs):
            help_ = "list in the mirror's topics only those that the ACLs allow"
            broker.incomplete(login.at, phrase("acl-may-block"), help_, effect=Effect.BLOCK)
            may_block = True
    if is_refused or all(entry.denied for entry in filters):
        return None
    route = route._replace(filters=filters, is_permitted=is_permitted)
    return route.may_block() if may_block else route


def _may_block(denial: Grant, route: Route, direction: Direction) -> bool:
    """Return whether a denial may concern a topic that a route carries."""
    if denial.pattern is None:
        return True
    prefix = next((entry.add for entry in route.filters if not entry.denied), "") if direction == "writes" else ""
    if not denial.pattern.startswith(prefix):
        return True
    names = denial.pattern.removeprefix(prefix)
    if _WORKER_TOPICS.fullmatch(names):
        names = names.removesuffix("*")
    for entry in route.filters:
        if entry.denied and (glob_covers(entry.pattern, names) or ("*" not in names and _meets(entry.pattern, names))):
            return False
        if not entry.denied and _meets(entry.pattern, names):
            return True
    return False


def _meets(pattern: str, names: str) -> bool:
    """Return whether the pattern of a filter matches a name of a literal or prefixed ACL."""
    expression = expression_in(pattern)
    if expression is None:
        return acl_overlap(names, pattern) is not None
    return share_a_name(expression, names.replace(".", "[.]").replace("*", ".*"))


def _operation(direction: Direction) -> str:
    return WRITE if direction == "writes" else READ


def _denied(entry: Filter) -> Filter:
    return Filter(entry.pattern, "", "", entry.at, denied=True)


def _names(entry: Filter, direction: Direction) -> str:
    """Return a glob for the topics of a filter, as the mirror reads or writes them."""
    glob = glob_of(entry.pattern)
    return entry.add + glob if direction == "writes" else glob
