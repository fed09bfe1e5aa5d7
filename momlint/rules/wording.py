"""Words the scope of a routed or bridged result: its service levels, tolerated failures and zones.

    merged_findings     combines the findings of the service levels of one topology
    level_scopes        says what each level covers, for the verdict
    tolerated_loss      describes the failures that ``tolerate`` covers
    assumed_of_places   says what the ``zone`` of brokers means for a result

Both analysers check each level as if its ``tolerate`` were that of the file, and only its entries had to be delivered.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.base.phrasing import LISTED, joined, listed, reason_of
from momlint.findings import Affected, Draft, Place, Proof
from momlint.findings.guarantees import CoveredLoss
from momlint.findings.verdict import AssumedDetail, LevelScope
from momlint.model.topology.membership import declared_members
from momlint.model.topology.resolved import Group, Topology
from momlint.model.topology.service_levels import ServiceLevel, default_tolerate, has_service_levels, service_levels
from momlint.model.topology.tolerated import FailureLimit, describe_cases

if TYPE_CHECKING:
    from momlint.model.topology.tolerated import Tolerate
#: The word for one process of a cluster, by the syntax of its topics.
_SERVER_NOUNS = {"kafka": "broker", "amqp": "node"}


def merged_findings(topology: Topology, by_level: Sequence[tuple[ServiceLevel, Sequence[Draft]]]) -> list[Draft]:
    """Return the findings of one rule in all levels. A fault that several levels share gets one finding."""
    if not has_service_levels(topology):
        return [draft for _, drafts in by_level for draft in drafts]
    with_routes = sum(_has_routes(topology, level) for level, _ in by_level)
    empty_levels: Counter[Place] = Counter()
    for _, drafts in by_level:
        empty_levels.update(draft.place for draft in drafts if _is_empty_colour(draft))
    merged: list[Draft] = []
    position_of: dict[tuple[object, ...], int] = {}
    for level, drafts in by_level:
        # Compare only with the earlier levels, so that two findings of one level stay apart.
        earlier = dict(position_of)
        for found in drafts:
            if _is_empty_colour(found) and empty_levels[found.place] < with_routes:
                continue  # The colour leaves the routes of another level.
            draft = _at_own_entry(topology, level, found)
            identity = draft.code, draft.place, draft.warned, draft.noted, reason_of(draft.message)
            # `momlint.checking.merging` joins the cuts of one colour.
            if identity in earlier and draft.code != "MOM506":
                merged[earlier[identity]] = _joined(merged[earlier[identity]], draft)
            else:
                position_of.setdefault(identity, len(merged))
                merged.append(draft)
    return merged


def _has_routes(topology: Topology, level: ServiceLevel) -> bool:
    return any(topic.routes for topic in level.topics) or bool(level.is_default and topology.subscriptions)


def _is_empty_colour(draft: Draft) -> bool:
    """Return whether a finding says that a colour exempts every route of its level (MOM503)."""
    return reason_of(draft.message) == "empty-scenario"


def _at_own_entry(topology: Topology, level: ServiceLevel, draft: Draft) -> Draft:
    """Move a finding at the ``tolerate`` of a level to the equal one of the first entry that it affects."""
    shared = None if level.tolerate is None else level.tolerate.place
    if shared is None or not draft.place.is_inside(shared) or not level.topics:
        return draft
    names = set(draft.affected.topics) if draft.affected else {level.topics[0].name}
    first = next((topic for topic in level.topics if topic.name in names), None)
    tolerate = first and (first.tolerate or default_tolerate(topology))
    if tolerate is None or (own := tolerate.place) is None:
        return draft
    label_place = None if draft.label_place is None else draft.label_place.moved(shared, own)
    return replace(draft, place=draft.place.moved(shared, own), label_place=label_place)


def _joined(first: Draft, second: Draft) -> Draft:
    """Return a finding that also has the topics and the subjects of another one."""
    affected = first.affected or second.affected
    if first.affected and second.affected:
        topics = tuple(dict.fromkeys((*first.affected.topics, *second.affected.topics)))
        # The levels may need the same pairs of brokers, so only the larger number is certain.
        pairs = max(first.affected.pairs, second.affected.pairs)
        affected = Affected(topics, pairs, (*first.affected.routes, *second.affected.routes))
    return replace(
        first,
        affected=affected,
        about=[*dict.fromkeys((*first.about, *second.about))],
        undelivered=(*first.undelivered, *second.undelivered),
        faults=(*first.faults, *second.faults),
    )


def level_scopes(topology: Topology) -> tuple[LevelScope, ...]:
    """Return the failures that each group of topics must survive, or nothing if all have those of the file."""
    if not has_service_levels(topology):
        return ()
    names_by_loss: dict[str, list[str]] = {}
    has_subscriptions = any(not interest.local for interest in topology.subscriptions or ())
    loss_of_subscriptions = None
    for level in service_levels(topology):
        loss = described_loss(topology, level.tolerate)
        if level.is_default and has_subscriptions:
            loss_of_subscriptions = loss
            names_by_loss.setdefault(loss, [])
        usual, durable = (described_level(topology, level.tolerate, is_durable=flag) for flag in (False, True))
        for topic in level.topics:
            if topic.subscribers or topic.queues:
                names_by_loss.setdefault(durable if topic.durable else usual, []).append(topic.name)
    return tuple(
        LevelScope(tuple(names), loss, has_subscriptions=loss == loss_of_subscriptions)
        for loss, names in names_by_loss.items()
    )


def covered_losses(topology: Topology, tolerate: Tolerate | None, *, with_domains: bool) -> tuple[CoveredLoss, ...]:
    """Return a clause for each case of a ``tolerate``. `with_domains` adds its machines, zones and drains."""
    if tolerate is None:
        return ()
    losses = []
    for case in tolerate.cases:
        limits = [limit for limit in (case.brokers, case.links, case.groups, case.sites) if limit.most]
        subjects = [_described_limit(topology, limit) for limit in limits]
        if subjects:
            predicate = "is lost" if case.size == 1 else "are lost"
            losses.append(CoveredLoss(joined(subjects), f"{predicate} at once" if len(subjects) > 1 else predicate))
    domain_counts = tolerate.domain_counts if with_domains else {}
    for key, count in domain_counts.items():
        noun, verb = ("machine", "drained") if key == "drains" else (key.removesuffix("s"), "lost")
        if count == 1:
            losses.append(CoveredLoss(f"any one {noun}", f"is {verb}"))
        else:
            losses.append(CoveredLoss(f"any {count:,} {noun}s", f"are {verb}"))
    return tuple(dict.fromkeys(losses))


def _described_limit(topology: Topology, limit: FailureLimit) -> str:
    """Describe the elements that may fail. ``brokers`` counts the single servers of a cluster, so say that."""
    if limit.noun != "broker":
        return limit.describe(single="one ")
    in_clusters: set[str] = set()
    for cluster in topology.clusters:
        if len(cluster.members) > 1 and not any(member.broker for member in cluster.members):
            in_clusters.update(cluster.nodes)
    brokers = [broker.id for broker in topology.brokers]
    named = limit.names or [broker.id for broker in topology.brokers if broker.host in (None, broker.id)]
    clusters = [name for name in named if name in in_clusters]
    if not clusters and len(limit.names) == limit.most == 1:
        return f"`{limit.names[0]}`"
    if not clusters:
        return limit._replace(names=_as_patterns(limit.names, brokers)).describe(single="one ")
    noun = _SERVER_NOUNS.get(topology.syntax, "server")
    servers = f"any one {noun}" if limit.most == 1 else f"any {limit.most:,} {noun}s"
    lone = [name for name in named if name not in in_clusters]
    if not limit.names:
        if lone:
            return f"{servers} (in a cluster or outside)"
        return f"{servers} of a cluster" if limit.most == 1 or len(clusters) == 1 else f"{servers} of the clusters"
    inside = f"{servers} in {listed(_as_patterns(clusters, brokers))}"
    return f"{inside} or among {listed(_as_patterns(lone, brokers))}" if lone else inside


def tolerated_loss(topology: Topology) -> str:
    """Return a phrase such as ``the loss of any one link``, or an empty string if no element may fail."""
    return described_loss(topology, topology.tolerate)


def described_level(topology: Topology, tolerate: Tolerate | None, *, is_durable: bool = False) -> str:
    """Like `described_loss`, but with the keys about machines and zones. Only a durable entry has ``restarts``."""
    if tolerate is None:
        return ""
    counts = tolerate.domain_counts | {"restarts": tolerate.restarts if is_durable else 0}
    keys = (f"`{key}: {count}`" for key, count in counts.items() if count)
    return ", and ".join(filter(None, (described_loss(topology, tolerate), *keys)))


def described_loss(topology: Topology, tolerate: Tolerate | None) -> str:
    """Like `tolerated_loss`, for the ``tolerate`` of one service level."""
    if tolerate is None or not tolerate.has_failures:
        return ""
    brokers = [broker.id for broker in topology.brokers]
    limits = []
    for case in tolerate.cases:
        of_brokers = case.brokers._replace(names=_as_patterns(case.brokers.names, brokers))
        limits.append((of_brokers, case.links, case.groups, case.sites))
    return f"the loss of {describe_cases(limits, single='one ')}"


def _as_patterns(names: Sequence[str], brokers: Collection[str]) -> tuple[str, ...]:
    """Shorten a long list of names. ``hub-*`` stands for several names if it matches no other of the `brokers`."""
    if len(names) <= LISTED:
        return tuple(names)
    named, declared = Counter(map(_pattern_of, names)), Counter(map(_pattern_of, brokers))
    shortened: dict[str, None] = {}
    for name in names:
        pattern = _pattern_of(name)
        shortened[pattern if 1 < named[pattern] == declared[pattern] else name] = None
    return tuple(shortened)


def _pattern_of(name: str) -> str:
    first_word, hyphen, _ = name.partition("-")
    return f"{first_word}-*" if hyphen else name


def outside_zones(topology: Topology) -> list[int]:
    """Return the brokers that stay up in each tolerated loss of zones, because they have no ``zone``."""
    zones = [group for group in topology.groups if group.noun == "zone"]
    if not zones:
        return []
    inside = set(declared_members(topology)).union(*(zone.brokers for zone in zones), _with_servers_in(topology, zones))
    processes = (number for number, broker in enumerate(topology.brokers) if broker.host in (None, broker.id))
    return [number for number in processes if number not in inside]


def outside_sites(topology: Topology) -> list[str]:
    """Name the brokers and members that stay up in each tolerated loss of sites, because they have no ``site``."""
    sites = [group for group in topology.groups if group.noun == "site"]
    if not sites:
        return []
    inside = set(topology.with_hosted(broker for site in sites for broker in site.brokers))
    inside.update(_with_servers_in(topology, sites))
    members = declared_members(topology)
    names: list[str] = []
    for number, broker in enumerate(topology.brokers):
        if number in members:
            names += (member.name for member in members[number] if member.site is None)
        elif number not in inside and broker.host in (None, broker.id):
            names.append(broker.id)
    return names


def _with_servers_in(topology: Topology, groups: Sequence[Group]) -> set[int]:
    """Return the brokers of each cluster all of whose servers are in some of the `groups`."""
    placed = {member for group in groups for member in group.members}
    nodes: set[str] = set()
    for cluster in topology.clusters:
        if all(member.name in placed for member in cluster.members):
            nodes.update(cluster.nodes)
    return {number for number, broker in enumerate(topology.brokers) if broker.id in nodes}


def assumed_of_places(topology: Topology) -> Proof:
    """Return the part of a proof that names the brokers `outside_zones` and `outside_sites`."""
    details = [AssumedDetail("outside-zones", topology.brokers[broker].id) for broker in outside_zones(topology)]
    details += (AssumedDetail("outside-sites", name) for name in outside_sites(topology))
    return Proof(assumed={detail.condition: 0 for detail in details}, assumed_details=frozenset(details))


def with_zone_advice(topology: Topology, drafts: Iterable[Draft]) -> Iterator[Draft]:
    """Add advice to the findings about a zone that spans several sites."""
    sites = _sites_by_zone(topology)
    for draft in drafts:
        spanning = [zone for zone in _failed(draft) if len(sites.get(zone, ())) > 1]
        if spanning:
            yield _with_names_for_sites(draft, spanning[0], [*sites[spanning[0]]])
        else:
            yield draft


def _failed(draft: Draft) -> Sequence[str]:
    """Return some names among which are the failed zones of a finding. Its witness may list their members instead."""
    zones = draft.data.get("zones")
    if isinstance(zones, tuple):
        return zones
    return draft.witness.cut if draft.witness and draft.witness.colour is None else ()


def _sites_by_zone(topology: Topology) -> dict[str, dict[str, None]]:
    labels = [(broker.zone, broker.site) for broker in topology.brokers]
    labels += ((member.zone, member.site) for cluster in topology.clusters for member in cluster.members)
    sites: dict[str, dict[str, None]] = defaultdict(dict)
    for zone, site in labels:
        if zone and site:
            sites[zone][site] = None
    return sites


def _with_names_for_sites(draft: Draft, zone: str, sites: list[str]) -> Draft:
    label = f"zone `{zone}` spans the sites {listed(sites)}"
    names = listed([f"{site}-{zone}" for site in sites[:2]])
    return replace(
        draft,
        label="; ".join(filter(None, (label, draft.label))),
        help=f"give the zones of each site their own names, such as {names}, because equal names fail together; "
        f"if the finding remains, {draft.help}",
    )
