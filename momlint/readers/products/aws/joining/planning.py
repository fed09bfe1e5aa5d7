"""Decides which projects of a run form one deployment.

A project is a root module or template, identified by its index. A *join* connects a consumer to the provider of a
resource that it refers to. An *opening* is a file that may give a resource a grant without such a join.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass, field

from momlint.base.search import reachable
from momlint.readers.formats.exchange import Details, ProjectGroup
from momlint.readers.formats.model import Project
from momlint.readers.products.aws.joining.granters import Granters
from momlint.readers.products.aws.joining.joins import Join, MergePlan, NameJoin, Opening, ValueJoin
from momlint.readers.products.aws.joining.layout import RepositoryLayout, are_different, environments_in
from momlint.readers.products.aws.joining.names import shape_of
from momlint.readers.products.aws.joining.providers import Providers
from momlint.readers.products.aws.joining.roster import Roster
from momlint.readers.products.aws.joining.summaries import MemberSummary, NeededValue

#: The longest chain of deployments that pass a value on.
MAX_FORWARDS = 8


def plan(projects: Sequence[Project], details: Details) -> list[ProjectGroup]:
    """Return the groups of projects that need each other's resources.

    A project without joins forms a group of its own if the other projects change which grants it may get.
    """
    roster, layout = Roster(projects, details), RepositoryLayout(projects)
    summaries, providers = roster.summaries, Providers(roster, layout)
    joins: dict[int, list[Join]] = {}
    for consumer, summary in enumerate(summaries):
        candidates: list[Join] = []
        for need in summary.needs:
            if value_join := _value_join(consumer, need, roster, providers):
                candidates.append(value_join)
        candidates += _name_joins(consumer, summary, providers)
        if consumer_joins := _unambiguous(candidates):
            joins[consumer] = consumer_joins
    deployments = _deployments(joins, summaries, layout)
    joined = {index for indexes in deployments for index in indexes}
    deployments += ([index] for index, summary in enumerate(summaries) if index not in joined and summary.suspects)
    if not deployments:
        return []
    granters = Granters(roster, joins, layout)
    settled = frozenset(file for summary in summaries for file in summary.files_with_grants)
    groups = []
    for indexes in deployments:
        is_joined = indexes[0] in joined
        openings = tuple(_openings(indexes, roster, granters, is_joined=is_joined))
        if is_joined or _changes_openings(summaries[indexes[0]], openings, settled):
            groups.append(_group(indexes, joins, openings, settled))
    return groups


def _unambiguous(joins: Sequence[Join]) -> list[Join]:
    """Drop joins in which different names match one offer. That provider is deployed twice, with different values."""
    needed: dict[Hashable, set[str]] = defaultdict(set)
    for join in joins:
        needed[join.offer].add(join.needed)
    return [join for join in joins if len(needed[join.offer]) == 1]


def _openings(indexes: Sequence[int], roster: Roster, granters: Granters, *, is_joined: bool) -> Iterator[Opening]:
    group = {*indexes}
    for position, index in enumerate(indexes):
        # After a join, any entity may refuse a link of another member.
        holders = roster.holders(index) if is_joined else roster.summaries[index].suspects
        for holder in holders:
            if file := granters.file_for(index, holder, group):
                yield Opening(position, holder.address, file)


def _changes_openings(summary: MemberSummary, openings: Sequence[Opening], settled: frozenset[str]) -> bool:
    """Return whether the planned openings of a member without joins differ from those that the text search found."""
    opened = {opening.address for opening in openings}
    for holder in summary.suspects:
        if holder.has_opening:
            is_changed = holder.kind != "role" and holder.address not in opened and holder.searched_file in settled
        else:
            is_changed = holder.address in opened
        if is_changed:
            return True
    return False


def _value_join(consumer: int, need: NeededValue, roster: Roster, providers: Providers) -> ValueJoin | None:
    """Return the join to the provided value that a placeholder stands for, if it names an entity."""
    index, current = consumer, need
    for _ in range(MAX_FORWARDS):
        offer = providers.of_key(index, current.key, current.path)
        if offer is None:
            return None
        address, forwarded = roster.meaning(offer.member, offer.number, current.path)
        if address is not None:
            return ValueJoin(
                consumer=consumer,
                provider=offer.member,
                reference=need.reference,
                key=need.key,
                offered=offer.name,
                number=offer.number,
                path=current.path,
                address=address,
            )
        if forwarded is None:
            return None
        index, current = offer.member, forwarded
    return None


def _name_joins(consumer: int, summary: MemberSummary, providers: Providers) -> Iterator[NameJoin]:
    for identity in summary.wanted:
        if (offer := providers.of_name(consumer, identity)) and offer.entity:
            address = offer.entity.address
            yield NameJoin(
                consumer,
                provider=offer.member,
                kind=identity.kind,
                needed=identity.name,
                place=identity.place,
                offered=offer.name,
                address=address,
            )


@dataclass(eq=False)
class _Deployment:
    """Members that run together.

    `variants` records the choices that must agree within a deployment: which variant of a module is used, and which
    name fills a provider's pattern.
    """

    members: set[int]
    environments: frozenset[str]
    variants: dict[Hashable, Hashable] = field(default_factory=dict)

    def fits(self, other: _Deployment) -> bool:
        """Return whether two deployments agree on their variants and environments, and so can be merged."""
        smaller, larger = sorted((self.variants, other.variants), key=len)
        has_alternative = any(larger.get(choice, chosen) != chosen for choice, chosen in smaller.items())
        return not has_alternative and not are_different(self.environments, other.environments)


def _deployments(
    joins: dict[int, list[Join]], summaries: Sequence[MemberSummary], layout: RepositoryLayout
) -> list[list[int]]:
    """Return the member indexes of each deployment, which keeps each consumer with its providers.

    A provider for several environments is in the deployment of each.
    """
    # For each member, the ordered set of the deployments that contain it.
    containing: dict[int, dict[_Deployment, None]] = defaultdict(dict)
    for consumer, consumer_joins in joins.items():
        if containing[consumer]:
            continue
        # Start a deployment with the consumer and all its direct and indirect providers.
        needed = {*reachable([consumer], lambda index: (join.provider for join in joins.get(index, ())))}
        names = " ".join(
            join.needed for join in consumer_joins if isinstance(join, NameJoin) or join.key.kind != "folder"
        )
        environments = layout.environments(consumer).union(*map(layout.environments, needed)) or environments_in(names)
        variants: dict[Hashable, Hashable] = {
            layout.projects[index].file: index for index in needed if not summaries[index].is_unit
        }
        for join in consumer_joins:
            if shape_of(join.needed) != shape_of(join.offered) and "${" in join.offered:
                variants[join.offer] = shape_of(join.needed)
        current = _Deployment(needed, environments, variants)
        # Merge it with each compatible deployment that shares a member.
        overlapping = dict.fromkeys(other for index in sorted(needed) for other in containing[index])
        for index in needed:
            containing[index][current] = None
        for other in overlapping:
            if other.fits(current):
                current = _merged(current, other, containing)
    deployments = {deployment for candidates in containing.values() for deployment in candidates}
    return sorted(sorted(deployment.members) for deployment in deployments)


def _merged(first: _Deployment, second: _Deployment, containing: dict[int, dict[_Deployment, None]]) -> _Deployment:
    """Move the smaller of two deployments into the larger, update `containing`, and return the larger."""
    smaller, larger = sorted((first, second), key=lambda deployment: len(deployment.members))
    larger.members |= smaller.members
    larger.environments |= smaller.environments
    larger.variants |= smaller.variants
    for index in smaller.members:
        del containing[index][smaller]
        containing[index][larger] = None
    return larger


def _group(
    indexes: Sequence[int], joins: dict[int, list[Join]], openings: tuple[Opening, ...], settled: frozenset[str]
) -> ProjectGroup:
    """Return the group for a deployment. Its joins refer to members by their position in the group."""
    position = {index: number for number, index in enumerate(indexes)}
    group_joins = tuple(
        join._replace(consumer=position[join.consumer], provider=position[join.provider])
        for index in indexes
        for join in joins.get(index, ())
    )
    # A provider may be in several groups, so a consumer gives the group its variant.
    return ProjectGroup(
        tuple(indexes), group_joins[0].consumer if group_joins else 0, MergePlan(group_joins, openings, settled)
    )
