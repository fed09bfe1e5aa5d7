"""Makes a group of the brokers and members that share a ``site``, a ``zone`` or a cluster."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Sequence
from typing import Literal

from momlint.base.phrasing import listed, phrase
from momlint.findings import Draft, Place
from momlint.model.facts.stores import Cluster
from momlint.model.topology.membership import ClusterMembership
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolved import Broker, Group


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
    placed = placed_by_design(context, clusters)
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


def placed_by_design(context: ResolutionContext, clusters: Sequence[Cluster]) -> dict[str, Cluster]:
    """Return the deployed clusters whose servers take their zones and sites from a design, by their designed names.

    On Kubernetes, only the rules of placement decide where a server runs.
    """
    if not (context.is_design and context.origins.members):
        return {}
    from momlint.model.topology.resolution.designed_members import deployed_clusters

    outside = [cluster for cluster in clusters if cluster.placement is None and not cluster.is_designed]
    return deployed_clusters(context.origins.members, outside)


def _fails_as_a_whole(context: ResolutionContext, cluster: Cluster, brokers: Collection[str]) -> bool:
    """Return whether a deployed cluster fails with a site in which the file puts all its members.

    Outside Kubernetes, a design may also write the cluster as one broker.
    """
    if cluster.name in context.origins.members:
        return context.is_design or cluster.name in brokers
    return context.is_design and cluster.placement is None and not cluster.is_plain_broker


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
