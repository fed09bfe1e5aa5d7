"""Resolves each ``tolerate``, with ``failures.domains`` and ``failures.unprotected``, to fault-tolerance requirements.

The brokers and members that share a ``site``, a ``zone`` or a cluster form a group. ``failures.unprotected`` lists the
brokers that a tolerated failure may cut off.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Literal, NamedTuple, TypeAlias

from momlint.base.phrasing import listed, phrase
from momlint.findings import Draft, Place
from momlint.model.facts.stores import Cluster
from momlint.model.topology.membership import ClusterMembership
from momlint.model.topology.resolution.brokers import BrokerResolver
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolved import Broker, Colour, Group, Topic, Topology
from momlint.model.topology.sections.failures import TolerateEntry, tolerated_cases
from momlint.model.topology.service_levels import service_levels, union_of, with_tolerate
from momlint.model.topology.short_forms.empty_entries import empty_requirement, needless_fallback
from momlint.model.topology.tolerated import FailureLimit, Tolerate, ToleratedCase

_SECTION = "failures.tolerate"
_TOLERATE_PATH = ("failures", "tolerate")
#: The path and the counts of each case of one ``tolerate``.
_Cases: TypeAlias = Sequence[tuple[tuple[str | int, ...], TolerateEntry]]

_UNPROTECTED_PATH = ("failures", "unprotected")


class Tolerances(NamedTuple):
    """The requirements of a topology, as `Topology` and `Topic` hold them, and the groups that it adds."""

    combined: Tolerate | None
    of_file: Tolerate | None
    topics: list[Topic]
    sites: list[Group]


def resolve_tolerate(
    context: ResolutionContext,
    brokers: BrokerResolver,
    topics: list[Topic],
    groups: int,
    clusters: Sequence[Cluster],
    colours: Sequence[Colour],
) -> Tolerances:
    """Resolve the ``tolerate`` of the file and of each of the `topics`. The sites follow the declared `groups`."""
    written = _written(context, topics)
    entries = [entry for cases in written.values() for _, entry in cases]
    sites: list[Group] = []
    if any(entry.sites for entry in entries):
        sites += resolve_labelled_groups(context, brokers.declared, clusters, "site")
    first_zone = groups + len(sites)
    if any(entry.zones for entry in entries):
        sites += resolve_labelled_groups(context, brokers.declared, clusters, "zone")
    first_cluster = groups + len(sites)
    whole_clusters = []
    if any(entry.clusters for entry in entries):
        whole_clusters = cluster_groups(context, brokers.declared, clusters)
    undivided = []
    if any(entry.brokers and entry.among for entry in entries):
        undivided = undivided_groups(context, brokers.declared, clusters)
    sites += whole_clusters + undivided
    numbers = _GroupNumbers(
        declared=range(groups),
        sites=range(groups, first_zone),
        zones=range(first_zone, first_cluster),
        clusters=dict(enumerate(whole_clusters, first_cluster)),
        undivided=dict(enumerate(undivided, first_cluster + len(whole_clusters))),
    )
    limits = _BrokerLimits(context, brokers, clusters)
    resolved = {
        place: _requirement(context, brokers, cases, place, numbers, limits) for place, cases in written.items()
    }
    combined = _with_domains(context, union_of([*resolved.values()]) if resolved else None)
    has_unprotected = any(model.failures and model.failures.unprotected for _, model in context.models)
    if has_unprotected or "failures.unprotected" in context.incomplete:
        combined = with_unprotected(context, brokers, combined, colours)
    if combined is None:
        return Tolerances(None, None, topics, sites)
    of_file = next((tolerate for place, tolerate in resolved.items() if place.path == _TOLERATE_PATH), None)
    if of_file is not None:
        of_file = _with_shared_keys(of_file, combined)
        if len(resolved) == 1:
            return Tolerances(of_file, None, topics, sites)
    assert combined.place is not None
    context.section_places.setdefault(_SECTION, combined.place)
    with_own = []
    for topic in topics:
        own = resolved.get(topic.place.below("tolerate").key)
        if own is not None:
            restarts = max(own.restarts, of_file.restarts if of_file else 0)
            own = _with_shared_keys(replace(own, restarts=restarts), combined)
        with_own.append(topic if own is None else replace(topic, tolerate=own))
    return Tolerances(combined, of_file, with_own, sites)


class _GroupNumbers(NamedTuple):
    """The indices of each kind of group in `Topology.groups`."""

    declared: range
    sites: range
    zones: range
    clusters: Mapping[int, Group]
    #: The deployed clusters that a design writes as one broker.
    undivided: Mapping[int, Group]


def _written(context: ResolutionContext, topics: Sequence[Topic]) -> dict[Place, _Cases]:
    """Return the cases of each ``tolerate`` by the place of its key, starting with that of the file."""
    written: dict[Place, _Cases] = {}
    for number, model in context.models:
        if model.failures is None or model.failures.tolerate is None:
            continue
        place = Place(number, _TOLERATE_PATH, "key")
        if written:
            context.report_duplicate("`failures.tolerate`", place, next(iter(written)))
        else:
            written[place] = model.failures.tolerated_cases()
    for topic in topics:
        checked = context.documents[topic.place.document]
        entry = (checked.model.topics or {}).get(topic.name) if checked.model else None
        if entry is None:
            continue
        place = topic.place.below("tolerate").key
        if place.path in checked.partial_failures:
            written[place] = tolerated_cases("none", place.path)  # The failures of the file would be a guess.
        elif entry.tolerate is not None:
            written[place] = tolerated_cases(entry.tolerate, place.path)
    return written


def _with_shared_keys(tolerate: Tolerate, combined: Tolerate) -> Tolerate:
    """Apply ``domains`` and ``unprotected`` to one ``tolerate``, if it has the failures that they concern."""
    if tolerate.domain_counts:
        tolerate = replace(tolerate, fewest_machines=combined.fewest_machines, fewest_zones=combined.fewest_zones)
    if tolerate.has_failures or tolerate.domain_counts:
        tolerate = replace(tolerate, unprotected=combined.unprotected, unprotected_entries=combined.unprotected_entries)
    return tolerate


def _requirement(
    context: ResolutionContext,
    brokers: BrokerResolver,
    written: _Cases,
    place: Place,
    numbers: _GroupNumbers,
    limits: _BrokerLimits,
) -> Tolerate:
    """Resolve the ``tolerate`` at `place`. If no broker has a ``zone``, ``zones`` counts those of Kubernetes."""
    declared, sites, zones, clusters, undivided = numbers
    has_added_groups = bool(sites or zones or clusters or undivided)
    entries = []
    cases: dict[ToleratedCase, Place] = {}
    key_places: dict[str, Place] = {}
    for path, entry in written:
        entries.append(entry)
        for key in TolerateEntry.model_fields:
            if getattr(entry, key):
                key_places.setdefault(key, Place(place.document, (*path, key), "key"))
        if entry.clusters:
            limit = _cluster_limit(context, brokers, entry, Place(place.document, path), clusters)
            cases.setdefault(ToleratedCase(sites=limit), Place(place.document, path))
            continue
        case = ToleratedCase(
            FailureLimit("link", entry.links),
            limits.of(entry, Place(place.document, (*path, "among"), "key")),
            FailureLimit("group", entry.groups, frozenset(declared) if has_added_groups else None),
            FailureLimit("site", entry.sites, frozenset(sites)),
        )
        if zones and entry.zones:
            case = case._replace(sites=FailureLimit("zone", entry.zones, frozenset(zones)))
            if entry.sites:
                help_ = f"write an item for each, as in `[{{zones: {entry.zones}}}, {{sites: {entry.sites}}}]`"
                key_place = Place(place.document, (*path, "zones"), "key")
                context.drafts.append(Draft("MOM102", key_place, phrase("zones-beside-sites"), help_))
                context.incomplete.add(_SECTION)
        if case.brokers.has_members and not case.sites.most:
            case = _with_whole_clusters(case, undivided)
        if case.size:
            cases.setdefault(case, Place(place.document, path))
    has_sites = sites or any(broker.member_sites for broker in brokers.declared)
    if "sites" in key_places and not has_sites and "brokers" not in context.incomplete:
        help_ = "add `site` to the brokers that fail together, or remove `sites`"
        context.drafts.append(Draft("MOM102", key_places["sites"], phrase("tolerate-no-sites"), help_))
        context.incomplete.add(_SECTION)
    has_alternatives = len(cases) > 1 or not key_places.keys().isdisjoint(("among", "sites", "clusters"))
    most_groups = max((case.groups.most + case.sites.most for case in cases), default=0)
    has_alternatives = has_alternatives or bool(most_groups and has_added_groups)
    return Tolerate(
        links=max(entry.links for entry in entries),
        brokers=max((case.brokers.most for case in cases), default=0),
        groups=most_groups,
        place=place,
        restarts=max(entry.restarts for entry in entries),
        machines=max(entry.machines for entry in entries),
        zones=0 if zones else max(entry.zones for entry in entries),
        drains=max(entry.drains for entry in entries),
        alternatives=tuple(cases) if has_alternatives else (),
        key_places=key_places,
        case_places=cases,
    )


def _with_whole_clusters(case: ToleratedCase, undivided: Mapping[int, Group]) -> ToleratedCase:
    """If ``among`` names only `undivided` clusters, let each fail as a whole, as it does in the design alone.

    Their servers cannot fail one by one, because that would also apply to the servers of the other clusters.
    """
    among = case.brokers.among or frozenset()
    chosen = {number: group for number, group in undivided.items() if among.issuperset(group.brokers)}
    if among != {broker for group in chosen.values() for broker in group.brokers}:
        return case
    names = tuple(group.name for group in chosen.values())
    whole = FailureLimit("cluster", min(case.brokers.most, len(chosen)), frozenset(chosen), names)
    return case._replace(brokers=FailureLimit("broker"), sites=whole)


def _cluster_limit(
    context: ResolutionContext, brokers: BrokerResolver, entry: TolerateEntry, item: Place, groups: Mapping[int, Group]
) -> FailureLimit:
    """Resolve ``clusters`` and ``among`` in the `item` of ``tolerate``. `groups` has the clusters by their index."""
    others = [key for key in ("links", "brokers", "groups", "sites", "zones") if getattr(entry, key)]
    if others:
        counts = ", ".join(f"{key}: {getattr(entry, key)}" for key in others)
        help_ = f"write an item for each, as in `[{{clusters: {entry.clusters}}}, {{{counts}}}]`"
        message = phrase("clusters-beside-other-key", key=others[0])
        context.drafts.append(Draft("MOM102", item.below("clusters").key, message, help_))
        context.incomplete.add(_SECTION)
    if entry.among is None or others or not groups:
        return FailureLimit("cluster", entry.clusters, frozenset(groups))
    by_name = {group.name: number for number, group in groups.items()}
    by_broker = {broker: number for number, group in groups.items() for broker in group.brokers}
    among = item.below("among")
    # A selector may match plain brokers too, but each written one must match a cluster.
    selected: dict[Place, list[int]] = {}
    for position, name in enumerate([entry.among] if isinstance(entry.among, str) else entry.among):
        place = Place(among.document, (*among.path, context.source_index(among.document, among.path, position)))
        number = by_name.get(name)
        if number is None:
            broker = brokers.look_up(name, place.document, place.path)
            if broker is None:
                context.incomplete.add(_SECTION)
                continue
            number = by_broker.get(broker)
        selected.setdefault(place, []).extend(() if number is None else (number,))
    for place in context.distinct([place for place, numbers in selected.items() if not numbers]):
        help_ = "name a cluster; for a plain broker, add an item with `brokers: 1` and its own `among`"
        context.drafts.append(Draft("MOM102", place, phrase("among-selects-no-cluster"), help_))
        context.incomplete.add(_SECTION)
    chosen = dict.fromkeys(number for numbers in selected.values() for number in numbers)
    return FailureLimit("cluster", entry.clusters, frozenset(chosen), tuple(groups[number].name for number in chosen))


class _BrokerLimits:
    """Resolves each list of ``among`` once. All the topics that one entry expands to may share it."""

    def __init__(self, context: ResolutionContext, brokers: BrokerResolver, clusters: Sequence[Cluster]) -> None:
        self._context = context
        self._brokers = brokers
        self._clusters = clusters
        #: The results, by the identity of the list and the value of ``brokers``.
        self._known: dict[tuple[int, int], FailureLimit] = {}

    def of(self, entry: TolerateEntry, place: Place) -> FailureLimit:
        """Resolve ``brokers`` and the ``among`` at `place`."""
        key = id(entry.among), entry.brokers
        if key in self._known:
            return self._known[key]
        findings = len(self._context.drafts)
        limit = _broker_limit(self._context, self._brokers, entry, place, self._clusters)
        if len(self._context.drafts) == findings:  # Each use of a wrong list gets its own finding.
            self._known[key] = limit
        return limit


def _broker_limit(
    context: ResolutionContext, brokers: BrokerResolver, entry: TolerateEntry, place: Place, clusters: Sequence[Cluster]
) -> FailureLimit:
    """Resolve ``brokers`` and the ``among`` at `place`."""
    if entry.among is None:
        return FailureLimit("broker", entry.brokers)
    if not entry.brokers:
        message = phrase("requirement-needs-key", key="among", needed="brokers")
        help_ = "add `brokers: 1` beside it, or remove `among`"
        if clusters:
            help_ = "add `brokers: 1` or `clusters: 1` beside it, or remove `among`"
        if entry.links:
            help_ += "; it selects no links, so list a broker that a link may cut off under `failures.unprotected`"
        counts_places = entry.sites or entry.zones
        if counts_places:
            help_ = (
                "remove `among`, which selects no sites or zones; list the brokers and clusters that may be lost "
                "with theirs under `failures.unprotected`"
            )
        context.drafts.append(Draft("MOM102", place, message, help_))
        if counts_places:
            return FailureLimit("broker")  # Its names are probably not those of brokers.
    if isinstance(entry.among, str):
        found = [brokers.look_up(entry.among, place.document, place.path, "value")]
    else:
        found = []
        servers = _servers_by_cluster(clusters)
        for position, name in enumerate(entry.among):
            if name in servers and name not in brokers.index:
                found += (brokers.index[server] for server in servers[name])
                continue
            path = (*place.path, context.source_index(place.document, place.path, position))
            found.append(brokers.look_up(name, place.document, path))
    if None in found:
        context.incomplete.add(_SECTION)
    named = [brokers.declared[number] for number in dict.fromkeys(found) if number is not None]
    # A process fails with all its virtual hosts.
    among = frozenset(number for broker in named for number in brokers.failing_with(broker.host or broker.id))
    names = {brokers.declared[number].id for number in among}
    has_members = any(not names.isdisjoint(cluster.nodes) for cluster in _sharing_stores(clusters))
    return FailureLimit("broker", entry.brokers, among, tuple(broker.id for broker in named), has_members)


def _servers_by_cluster(clusters: Sequence[Cluster]) -> Mapping[str, Sequence[str]]:
    if not clusters:
        return {}
    from momlint.model.topology.design import servers_by_cluster

    return servers_by_cluster(clusters)


def _sharing_stores(clusters: Sequence[Cluster]) -> Iterator[Cluster]:
    """Yield the clusters in which the failure of one member can do more than stop that member's own broker."""
    for cluster in clusters:
        has_stores = cluster.stores or cluster.own_stores or cluster.quorum or cluster.default_topic
        are_separate = all(member.broker for member in cluster.members) and not cluster.standbys
        if len(cluster.members) > 1 and (has_stores or not are_separate):
            yield cluster


def reject_unchecked_forms(context: ResolutionContext, topology: Topology) -> None:
    """Report MOM102 for the keys of ``tolerate`` that the checks of a topology cannot apply."""
    if topology.tolerate is None:
        return
    _reject_idle_clusters(context, topology)
    for key in ("among", "sites", "zones"):
        assert topology.tolerate is not None
        if key not in topology.tolerate.key_places or key in topology.tolerate.domain_counts:
            continue
        place = topology.tolerate.key_places[key]
        help_ = "list the brokers that fail together under `groups`, and tolerate `groups: 1`"
        if "sites" in context.section_places:
            message = phrase("tolerate-key-unsupported", key=key, what="a topology with a `sites` section")
            help_ = "remove the key"
        elif key != "among" and (cluster := _deployed_cluster_in(context, topology, key.removesuffix("s"))):
            message = phrase("tolerate-key-selects-cluster", key=key, cluster=cluster)
        elif key == "among" and (left_out := _cluster_left_out(context, topology)) is not None:
            cluster, place = left_out
            message = phrase("among-splits-stores", cluster=cluster)
            help_ = f"add `{cluster}` to `among`, or {help_}"
        else:
            continue
        context.drafts.append(Draft("MOM102", place, message, help_))
        context.incomplete.add(_SECTION)
        without = with_tolerate(topology, replace(topology.tolerate, links=0, brokers=0, groups=0, alternatives=()))
        topology.tolerate, topology.file_tolerate, topology.topics = without.tolerate, None, without.topics


def _reject_idle_clusters(context: ResolutionContext, topology: Topology) -> None:
    """Report ``clusters`` in a bridged topology that has no cluster. A routed topology rejects the key itself."""
    assert topology.tolerate is not None
    place = topology.tolerate.key_places.get("clusters")
    if place is None or any(group.noun == "cluster" for group in topology.groups):
        return
    if topology.protocol == "relay" and "brokers" not in context.incomplete:
        why = phrase("no-declared-cluster")
        help_ = "give each broker of a cluster the key `cluster`, or write `brokers`, which counts plain brokers"
        if topology.clusters or topology.partial_topics:
            why = phrase("no-deployed-cluster")
            help_ = "write `brokers`, which counts the servers that run alone"
        context.drafts.append(Draft("MOM102", place, phrase("key-cannot-apply", key="clusters", why=why), help_))
    context.incomplete.add(_SECTION)


def _deployed_cluster_in(context: ResolutionContext, topology: Topology, noun: str) -> str | None:
    """Return the name of a deployed cluster of which a site or zone may stop unknown members, or None."""
    groups = [group for group in topology.groups if group.noun == noun]
    labelled = {topology.brokers[broker].id for group in groups for broker in group.brokers}
    placed = {member for group in groups for member in group.members}
    by_design = set()
    for name, cluster in placed_by_design(context, topology.clusters, noun).items():
        if all(getattr(member.entry, noun) for member in context.origins.members[name]):
            by_design.add(cluster.name)
    for cluster in topology.clusters:
        if cluster.name in by_design:
            continue
        is_deployed = not cluster.is_designed and "brokers" not in context.incomplete
        has_label = not labelled.isdisjoint(cluster.nodes) or (is_deployed and cluster.name in context.origins.members)
        if has_label and len(cluster.members) > 1 and cluster.members[0].name not in placed:
            return cluster.name
    return None


def _cluster_left_out(context: ResolutionContext, topology: Topology) -> tuple[str, Place] | None:
    """Return the name of a cluster with stores of which an ``among`` selects too little, and the place of that key.

    The check of the stores has one number of failed members for all clusters, so a case must select all or none.
    It may omit a deployed cluster that a design writes as one broker.
    """
    for tolerate in filter(None, (level.tolerate for level in service_levels(topology))):
        for case in tolerate.cases:
            if case.brokers.has_members:
                names = {topology.brokers[broker].id for broker in case.brokers.among or ()}
                for cluster in _sharing_stores(topology.clusters):
                    is_one_broker = context.is_design and cluster.name not in context.origins.members
                    if not (names.issuperset(cluster.nodes) or (is_one_broker and names.isdisjoint(cluster.nodes))):
                        return cluster.name, tolerate.key_places["among"]
    return None


def _with_domains(context: ResolutionContext, requirement: Tolerate | None) -> Tolerate | None:
    """Add the numbers in ``failures.domains`` to a requirement. Report MOM102 if it has no use for them."""
    first: Place | None = None
    for number, model in context.models:
        if model.failures is None or model.failures.domains is None:
            continue
        place = Place(number, ("failures", "domains"), "key")
        if first is not None:
            context.report_duplicate("`failures.domains`", place, first)
            continue
        first, domains = place, model.failures.domains
        if requirement is not None and requirement.domain_counts:
            requirement = replace(requirement, fewest_machines=domains.machines, fewest_zones=domains.zones)
        elif requirement is not None and "zones" in requirement.key_places:
            message = phrase("key-cannot-apply", key="domains", why=phrase("brokers-have-zones"))
            context.drafts.append(Draft("MOM102", place, message, "remove `domains`"))
        elif "failures.tolerate" not in context.incomplete:
            needed = "tolerate.zones" if domains.zones else "tolerate.machines"
            message = phrase("requirement-needs-key", key="domains", needed=needed)
            help_ = "add `machines: 1` or `zones: 1` to `failures.tolerate`, or remove `domains`"
            context.drafts.append(Draft("MOM102", place, message, help_))
    return requirement


def resolve_labelled_groups(
    context: ResolutionContext, brokers: Sequence[Broker], clusters: Sequence[Cluster], key: Literal["site", "zone"]
) -> list[Group]:
    """Resolve each value of a key to a group, located at its first broker. Report a declared cluster without it."""
    declared = [
        cluster
        for cluster in clusters
        if cluster.is_designed or any(member.zone or member.site for member in cluster.members)
    ]
    members_of = {cluster.name: context.origins.members[cluster.name] for cluster in declared}
    placed = placed_by_design(context, clusters, key)
    label_of = {broker.id: getattr(broker, key) for broker in brokers}
    places: dict[str, Place] = {}
    plain: dict[str, list[int]] = defaultdict(list)
    members: dict[str, list[str]] = defaultdict(list)
    unlabelled: dict[Place, str] = {}
    for number, broker in enumerate(brokers):
        # A virtual host fails with its process.
        label = label_of.get(broker.host or broker.id) or label_of[broker.id]
        if label is not None:
            places.setdefault(label, broker.place)
            plain[label].append(number)
        for member in members_of.get(broker.id, ()):
            label = getattr(member.entry, key)
            if label:
                places.setdefault(label, member.place)
                members[label].append(member.name)
            else:
                unlabelled[broker.place] = broker.id
    numbers = {broker.id: number for number, broker in enumerate(brokers)} if placed else {}
    for name, cluster in placed.items():
        written = context.origins.members[name]
        own_labels = {getattr(member.entry, key) for member in written}
        if not all(own_labels):
            continue  # Without a label, the failure is judged as for a file that is no design.
        for member in written:
            places.setdefault(getattr(member.entry, key), member.place)
        from momlint.model.topology.resolution.designed_members import designed_labels

        labels = designed_labels(written, cluster, key)
        if labels is None:
            context.drafts.append(_unmatched_servers(name, cluster, key, written[0].place))
        for server, label in (labels or {}).items():
            members[label].append(server)
        if len(own_labels) == 1:  # The cluster may have servers that the files do not show.
            plain[own_labels.pop()] += (numbers[node] for node in cluster.nodes if node in numbers)
    if "brokers" not in context.incomplete:
        for place in context.distinct(unlabelled):
            message = phrase("member-lacks-counted-label", cluster=unlabelled[place], key=key)
            context.drafts.append(Draft("MOM102", place.key, message, f"add `{key}` to each of its brokers"))
            context.incomplete.add("brokers")
    deployed = [cluster for cluster in clusters if _fails_as_a_whole(context, cluster, label_of)]
    membership = ClusterMembership(brokers, declared or deployed)
    groups = []
    for label, place in places.items():
        stopped, failed = membership.failing(plain[label], members[label])
        groups.append(Group(label, place, brokers=stopped, members=failed, noun=key))
    return groups


def placed_by_design(context: ResolutionContext, clusters: Sequence[Cluster], key: str) -> dict[str, Cluster]:
    """Return the deployed clusters whose servers take their ``zone`` or ``site`` from a design, by designed name.

    On Kubernetes, only the rules of placement decide where a server runs. Those of an external cluster have no sites.
    """
    if not (context.is_design and context.origins.members):
        return {}
    from momlint.model.topology.resolution.designed_members import deployed_clusters

    outside = [cluster for cluster in clusters if cluster.placement is None and not cluster.is_designed]
    if key == "site":
        outside += (cluster for cluster in clusters if cluster.is_external and cluster.placement is not None)
    return deployed_clusters(context.origins.members, outside)


def _fails_as_a_whole(context: ResolutionContext, cluster: Cluster, brokers: Collection[str]) -> bool:
    """Return whether a deployed cluster fails with a site in which the file puts all its members.

    A design may also write the cluster as one broker. On Kubernetes, that broker must be among the labelled `brokers`.
    """
    if cluster.name in context.origins.members:
        return context.is_design or cluster.name in brokers
    is_placed = cluster.placement is None or cluster.name in brokers
    return context.is_design and is_placed and not cluster.is_plain_broker


def _unmatched_servers(name: str, cluster: Cluster, key: str, place: Place) -> Draft:
    """Return the finding about a deployed cluster whose servers match no written member, and so have no label."""
    servers = listed([member.name for member in cluster.members], 3)
    message = phrase("servers-not-matched", cluster=name, key=key, servers=servers)
    help_ = "give the brokers the names of the deployed servers, or list those names under `hosts`"
    return Draft("MOM816", place.below(key), message, help_)


def cluster_groups(context: ResolutionContext, brokers: Sequence[Broker], clusters: Sequence[Cluster]) -> list[Group]:
    """Return a group for each cluster, located at its first broker. If a design declares clusters, only those count."""
    written = context.origins.members
    counts_all = not (context.is_design and written)
    return _groups_of_clusters(
        brokers, clusters, lambda cluster: cluster.name in written or (counts_all and not cluster.is_plain_broker)
    )


def undivided_groups(context: ResolutionContext, brokers: Sequence[Broker], clusters: Sequence[Cluster]) -> list[Group]:
    """Return a group for each deployed cluster that a design with other clusters writes as one broker."""
    written = context.origins.members
    if not (context.is_design and written):
        return []
    if all(cluster.name in written or len(cluster.members) == 1 for cluster in clusters):
        return []
    return _groups_of_clusters(brokers, clusters, lambda cluster: cluster.name not in written)


def _groups_of_clusters(
    brokers: Sequence[Broker], clusters: Sequence[Cluster], counts: Callable[[Cluster], bool]
) -> list[Group]:
    numbers = {broker.id: number for number, broker in enumerate(brokers)}
    membership = ClusterMembership(brokers, clusters)
    groups = []
    for cluster in filter(counts, clusters):
        if nodes := [numbers[node] for node in cluster.nodes if node in numbers]:
            stopped, failed = membership.failing(nodes, (member.name for member in cluster.members))
            groups.append(Group(cluster.name, brokers[nodes[0]].place, brokers=stopped, members=failed, noun="cluster"))
    return groups


def with_unprotected(
    context: ResolutionContext, brokers: BrokerResolver, tolerate: Tolerate | None, colours: Sequence[Colour]
) -> Tolerate | None:
    """Add the unprotected brokers of all documents to a requirement.

    An unreadable item drops the requirement, which would otherwise report each cut that the item accepts.
    """
    entries = _resolve_entries(context, brokers)
    if "failures.unprotected" in context.incomplete and "failures.tolerate" not in context.incomplete:
        context.incomplete.add("failures.tolerate")
        return None
    if tolerate is not None and (tolerate.has_failures or tolerate.domain_counts):
        names = {brokers.declared[broker].id for selected in entries.values() for broker in selected}
        unprotected = frozenset(node for name in names for node in brokers.failing_with(name))
        return replace(tolerate, unprotected=unprotected, unprotected_entries=entries)
    # For a cluster, the key also accepts the loss in a scenario.
    failed = {broker for colour in colours for broker in colour.failed_brokers}
    designed = (name for name in context.origins.members if name in brokers.index or name in brokers.clusters)
    lost_clusters = failed.intersection(broker for name in designed for broker in brokers.named(name))
    if (
        entries
        and all(map(lost_clusters.isdisjoint, entries.values()))
        and context.incomplete.isdisjoint(("failures", "failures.tolerate"))
    ):
        place = Place(next(iter(entries)).document, _UNPROTECTED_PATH, "key")
        help_ = "add `tolerate`, or remove `unprotected`; to accept the cut of a scenario, ignore its MOM506"
        # The scenarios are proved without the key. Without them, no failure is checked although one is expected.
        report = needless_fallback if "failures.colours" in context.section_places else empty_requirement
        context.drafts.append(report(place, "unprotected", phrase("no-tolerated-failure"), help_))
    return tolerate


def _resolve_entries(context: ResolutionContext, brokers: BrokerResolver) -> dict[Place, list[int]]:
    """Resolve each written item to its brokers. An unknown one makes the section incomplete."""
    entries: dict[Place, list[int]] = {}
    for document, model in context.models:
        if model.failures is None:
            continue
        for position, name in enumerate(model.failures.unprotected or ()):
            path = (*_UNPROTECTED_PATH, context.source_index(document, _UNPROTECTED_PATH, position))
            broker = brokers.look_up(name, document, path)
            if broker is None:
                context.incomplete.add("failures.unprotected")
            else:
                entries.setdefault(Place(document, path), []).extend(brokers.with_servers(name, broker))
    return entries
