"""Makes a group of the brokers and members that share a ``site``, a ``zone`` or a cluster."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import Literal

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place
from momlint.model.facts.stores import Cluster
from momlint.model.topology.membership import ClusterMembership
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolved import Broker, Group


def labelled_groups(
    context: ResolutionContext, brokers: Sequence[Broker], clusters: Sequence[Cluster], key: Literal["site", "zone"]
) -> list[Group]:
    """Return a group for each value of a key, located at its first broker. Report a declared cluster without it."""
    # The members of a deployed cluster have no labels.
    declared = [
        cluster
        for cluster in clusters
        if cluster.is_designed or any(member.zone or member.site for member in cluster.members)
    ]
    members_of = {cluster.name: context.origins.members[cluster.name] for cluster in declared}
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
    if "brokers" not in context.incomplete:
        for place in context.distinct(unlabelled):
            message = phrase("member-lacks-counted-label", cluster=unlabelled[place], key=key)
            context.drafts.append(Draft("MOM102", place.key, message, f"add `{key}` to each of its brokers"))
            context.incomplete.add("brokers")
    # A deployed cluster fails with a site in which the file puts all its members.
    deployed = [cluster for cluster in clusters if cluster.name in context.origins.members and cluster.name in label_of]
    membership = ClusterMembership(brokers, declared or deployed)
    groups = []
    for label, place in places.items():
        stopped, failed = membership.failing(plain[label], members[label])
        groups.append(Group(label, place, brokers=stopped, members=failed, noun=key))
    return groups


def cluster_groups(brokers: Sequence[Broker], clusters: Sequence[Cluster]) -> list[Group]:
    """Return a group for each cluster, located at its first broker."""
    numbers = {broker.id: number for number, broker in enumerate(brokers)}
    membership = ClusterMembership(brokers, clusters)
    groups = []
    for cluster in clusters:
        nodes = [numbers[node] for node in cluster.nodes if node in numbers]
        if nodes and not cluster.is_plain_broker:
            stopped, failed = membership.failing(nodes, (member.name for member in cluster.members))
            groups.append(Group(cluster.name, brokers[nodes[0]].place, brokers=stopped, members=failed, noun="cluster"))
    return groups
