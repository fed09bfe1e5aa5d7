"""MOM816: withholds a proof if a cluster's files contradict what it assumes about the covered failures.

For example, ``brokers: 1`` assumes that servers fail separately, but an affinity rule puts two on one machine.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence, Set
from typing import NamedTuple

from momlint.analysers.bridged.context import BridgedContext
from momlint.analysers.bridged.storage.route_ends import RouteEnds, RouteFinder
from momlint.analysers.conclusions import (
    Conclusion,
)
from momlint.analysers.ledger import (
    Unchecked,
)
from momlint.analysers.stores.domain_query import pinned_domains
from momlint.analysers.stores.outages import CopyPlacement, Outage, most_failed, placement_of, stopping_failure
from momlint.base.phrasing import counted, listed, phrase
from momlint.findings import Draft
from momlint.model.facts.stores import Cluster, Location, Placement
from momlint.model.topology.resolved import Tolerate


class _Contradiction(NamedTuple):
    location: Location
    message: str
    advice: str


def contradicted_clusters(context: BridgedContext, assumed: Set[str]) -> Iterator[Conclusion]:
    """Yield the entries that stay unchecked, and one finding for each contradicting setting. Raises `TooLarge`.

    `assumed` has the conditions of the proof.
    """
    finder = RouteFinder(context.outcomes.net)
    judged: dict[Hashable, list[_Contradiction]] = {}
    drafts: dict[Location, Draft] = {}
    for ends in finder.ends(context.outcomes.listed.required):
        topic = ends.requirement.topic
        outages = finder.outages(ends.tolerate)
        for cluster in _clusters_of(finder, ends):
            keeps_sessions = topic.durable and any(finder.cluster_at.get(end) is cluster for end in ends.subscribers)
            key = cluster.name, ends.tolerate, keeps_sessions
            if key not in judged:
                judged[key] = [*_contradictions(cluster, ends, outages, assumed)]
                if keeps_sessions:
                    judged[key] += _lost_sessions(cluster, ends.tolerate or Tolerate(), outages)
            for location, message, advice in judged[key]:
                yield Unchecked(f"the files of `{cluster.name}` contradict an assumption", [topic.name])
                drafts.setdefault(location, Draft("MOM816", topic.place.key.at_setting(location), message, advice))
    yield from drafts.values()


def _clusters_of(finder: RouteFinder, ends: RouteEnds) -> list[Cluster]:
    """Return the clusters at the ends of a route, and those that store its messages on the way."""
    at_ends = (finder.cluster_at.get(broker) for broker in (*ends.publishers, *ends.subscribers))
    storing = (finder.net.topology.clusters[held.cluster] for held in finder.all_stores(ends))
    return [*{cluster.name: cluster for cluster in (*at_ends, *storing) if cluster is not None}.values()]


def _contradictions(
    cluster: Cluster, ends: RouteEnds, outages: Sequence[Outage], assumed: Set[str]
) -> Iterator[_Contradiction]:
    tolerate = ends.tolerate
    only_brokers = tolerate is not None and tolerate.brokers and not (tolerate.machines or tolerate.zones)
    if only_brokers and "separate-machines" in assumed:
        yield from _shared_machines(cluster)
    if tolerate is not None:
        yield from _lost_coordinator(cluster, tolerate)
    yield from _lost_vote(cluster, outages)


def _shared_machines(cluster: Cluster) -> Iterator[_Contradiction]:
    """Yield the rules that put two members on one machine in every placement."""
    placement, allowed = cluster.placement or Placement(), pinned_domains(cluster, "machine")
    locations = [rule.location for rule in placement.affinities if rule.domain == "machine" and len(rule.owners) > 1]
    for pin in placement.pins:
        confined = sum(machines.issubset(pin.values) for machines in allowed.values())
        if pin.domain == "machine" and confined > len(pin.values):
            locations.append(pin.location)
    advice = (
        "allow a machine for each server, and first move any data that is on a local volume; "
        "or add `machines: 1` to `tolerate`, which checks what a shared machine takes with it"
    )
    for location in locations:
        yield _Contradiction(location, phrase("servers-share-machine", cluster=cluster.name), advice)


def _lost_coordinator(cluster: Cluster, tolerate: Tolerate) -> Iterator[_Contradiction]:
    """Yield a coordinator that loses its majority even if each failed machine or zone has only one of its servers."""
    store, failed = cluster.coordinator_store, max(tolerate.machines, tolerate.zones)
    if store is None or not (store.copies and store.needs and store.copies_setting):
        return
    if store.copies - failed < store.needs:
        message = phrase(
            "coordinator-loses-majority",
            cluster=cluster.name,
            servers=counted(store.copies, f"{store.name} server"),
            failed=counted(failed, "machine" if failed == tolerate.machines else "zone"),
        )
        yield _Contradiction(store.location, message, store.copies_setting.help(2 * failed + 1))


def _lost_vote(cluster: Cluster, outages: Sequence[Outage]) -> Iterator[_Contradiction]:
    """Yield the first failure that takes a primary and too many of its voters, and leaves a backup."""
    vote = cluster.failover_vote
    if vote is None or not (vote.holders and vote.needs):
        return
    primary, *backups = (member.name for member in cluster.members)
    placement = CopyPlacement((primary, *vote.holders, *backups), tuple((voter,) for voter in vote.holders))
    for outage in outages:
        with_primary = outage._replace(given=outage.given | {primary})
        failure = stopping_failure(placement, len(vote.holders), vote.needs, with_primary)
        if failure is not None and not {*failure.members}.issuperset(backups):
            votes = counted(vote.needs, "vote")
            message = phrase("backup-lacks-votes", primary=primary, votes=votes, failed=listed(failure.members))
            advice = "add primaries to the cluster, or let a lock manager decide the failover"
            yield _Contradiction(vote.location, message, advice)
            return


def _lost_sessions(cluster: Cluster, tolerate: Tolerate, outages: Sequence[Outage]) -> Iterator[_Contradiction]:
    """Yield the replicas of the sessions, if a failure can take all those that have acknowledged a message."""
    store = cluster.session_replicas
    if store is None or not (store.copies and store.needs and store.copies_setting):
        return
    placement = placement_of(cluster, store)
    failed = max(tolerate.machines, tolerate.zones, *(most_failed(placement, outage) for outage in outages))
    if failed >= store.needs:
        message = phrase(
            "sessions-lack-replicas",
            cluster=cluster.name,
            replicas=counted(store.copies, "replica"),
            failed=counted(failed, cluster.server_noun),
        )
        yield _Contradiction(store.location, message, store.copies_setting.help(2 * failed + 1))
