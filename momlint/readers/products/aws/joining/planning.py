"""Decides which projects of a run form one deployment.

A project is a root module or template. It is a *member* of the run, identified by its index. A *join* connects a
*consumer* to the *provider* of a value or a named resource that it refers to. An *opening* is a file that may give a
resource a grant without such a join.

`Providers` finds the one provider for each need. An *offer* is a candidate from some member. Names may hold
placeholders, so matches differ in strength (see `names`). If two offers are equally good, there is no provider.

`Granters` finds the members that may give an entity a grant or send it events, although no join connects them. A
missing grant is not certain if such a member exists.

`RepositoryLayout` estimates from their paths whether two members are deployed together. A *collection* is a folder of
many unrelated deployments, such as a repository of samples. The *home* of a project is the item of a collection that
contains it, or else the top folder of the run.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from itertools import chain
from typing import Literal, NamedTuple, TypeAlias

from momlint.base.search import reachable
from momlint.readers.formats.model import Project
from momlint.readers.formats.stack_outputs import Details, ExchangeKey, KeyKind, ProjectGroup
from momlint.readers.products.aws.identity import Identity, same_place
from momlint.readers.products.aws.joining.joins import Join, MergePlan, NameJoin, Opening, ValueJoin
from momlint.readers.products.aws.joining.members import Roster
from momlint.readers.products.aws.joining.names import NameMatch, NameShapeIndex, has_word, shape_of, words_in
from momlint.readers.products.aws.joining.summaries import Declared, Holder, MemberSummary, NeededValue
from momlint.readers.products.aws.model import Kind
from momlint.readers.products.aws.symbols import is_module_output

#: The longest chain of deployments that pass a value on.
MAX_FORWARDS = 8

#: If more providers than this have names of the same shape, only those in the consumer's home folder are examined.
MAX_RIVALS = 50

#: A folder with this many deployments in different subfolders may be a collection of unrelated samples.
COLLECTION_SIZE = 20
Distance: TypeAlias = Literal["together", "apart", "collection"]

_SPELLINGS = {
    "production": "prod prd production",
    "preproduction": "preprod preproduction",
    "staging": "stage staging stg",
    "development": "dev develop development",
    "test": "test testing",
    "integration": "integration",
    "qa": "qa",
    "uat": "uat",
    "sandbox": "sandbox sbx",
}
_ENVIRONMENTS = {word: name for name, words in _SPELLINGS.items() for word in words.split()}
_PREPRODUCTION = re.compile(r"(?i)\b(?:pre|non)[-_]?prod")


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


class _Grant(NamedTuple):
    """A policy for an external entity, or a link that sends it events, in the `file` of the member with an index."""

    member: int
    identity: Identity
    file: str


class Granters:
    """Indexes the grants of all members by how they identify their entity: a join, a name, a key, or not at all."""

    def __init__(self, roster: Roster, joins: Mapping[int, Sequence[Join]], layout: RepositoryLayout) -> None:
        self._roster, self._layout = roster, layout
        #: By the member and the address of an entity, the grants that a join leads to it.
        self._joined: dict[tuple[int, str], list[_Grant]] = defaultdict(list)
        self._unnamed: dict[Kind, list[_Grant]] = defaultdict(list)
        named: list[tuple[str, _Grant]] = []
        keyed: list[tuple[str, _Grant]] = []
        for index, summary in enumerate(roster.summaries):
            for identity, file, key in summary.grants:
                grant = _Grant(index, identity, file)
                if join := _join_for(identity, joins.get(index, ())):
                    self._joined[join.provider, join.address].append(grant)
                elif key and key.kind in ("export", "parameter") and has_word(key.name):
                    keyed.append((key.name, grant))
                elif has_word(identity.name):
                    named.append((identity.name, grant))
                elif not is_module_output(identity.symbol):
                    self._unnamed[identity.kind].append(grant)
        self._named, self._keyed = NameShapeIndex(named), NameShapeIndex(keyed)

    def file_for(self, index: int, holder: Holder, group: Collection[int]) -> str:
        """Return a file that may affect `holder`, an entity of the member `index`. Skip joins within `group`."""
        outside = (grant for grant in self._joined.get((index, holder.address), ()) if grant.member not in group)
        unjoined = (grant for grant in self._candidates(index, holder) if grant.member != index)
        return next((grant.file for grant in chain(outside, unjoined)), "")

    def _candidates(self, index: int, holder: Holder) -> Iterator[_Grant]:
        """Yield the unjoined grants that may be for `holder`: by name, then by published key, then unnamed ones."""
        identity = holder.identity
        for _, grants in self._named.matches(identity.name):
            for grant in grants:
                may_share_place = same_place(grant.identity.place, identity.place) is not False
                if may_share_place and self._may_reach(
                    grant, index, holder, is_certain=grant.identity.name == identity.name
                ):
                    yield grant
        for key in holder.keys:
            for evidence, grants in self._keyed.matches(key):
                is_certain = evidence.is_constant
                yield from (grant for grant in grants if self._may_reach(grant, index, holder, is_certain=is_certain))
        # A deploy command may pass an output, or a name that the other file mentions, to a parameter there.
        for grant in self._unnamed[holder.kind]:
            if grant.member == index or not self._may_reach(grant, index, holder):
                continue
            if holder.keys or (has_word(holder.name) and holder.name in self._roster.text_of(grant.file)):
                yield grant

    def _may_reach(self, grant: _Grant, index: int, holder: Holder, *, is_certain: bool = False) -> bool:
        """Return whether a grant may be deployed together with an entity.

        In a collection of unrelated samples, only an exactly equal name is enough evidence.
        """
        layout = self._layout
        if grant.identity.kind != holder.kind:
            return False
        is_alternative = layout.projects[grant.member].file == layout.projects[index].file
        if is_alternative and not self._roster.summaries[index].is_unit:
            return False
        if are_different(layout.environments(grant.member), layout.environments(index)):
            return False
        return (is_certain and "${" not in holder.name) or layout.distance(grant.member, index) != "collection"


def _join_for(identity: Identity, joins: Sequence[Join]) -> Join | None:
    """Return the join that resolves a member's reference to an external entity."""
    for join in joins:
        if isinstance(join, NameJoin):
            if (join.kind, join.needed) == (identity.kind, identity.name):
                return join
        elif join.reference == identity.reference:
            return join
    return None


class ProviderOffer(NamedTuple):
    """What one member can provide: either the value with the index `number`, or a declared `entity`."""

    member: int
    name: str
    number: int = 0
    entity: Declared | None = None


class Providers:
    """Finds providers. The index for each kind of key or name is built on first use."""

    def __init__(self, roster: Roster, layout: RepositoryLayout) -> None:
        self._roster, self._layout = roster, layout
        self._keys = cache(self._index_keys)
        self._names = cache(self._index_names)
        self._folders = cache(self._index_folders)
        #: Each long list of offers, grouped by home folder. The key is the `id` of the list.
        self._by_home: dict[int, dict[tuple[str, ...], list[ProviderOffer]]] = {}

    def of_key(self, consumer: int, key: ExchangeKey, path: Sequence[str]) -> ProviderOffer | None:
        """Return the provider of a key. `path` leads to the needed part of the value."""
        if key.kind == "folder":
            return self._only(consumer, self._folders().get(key.name, []))

        def has_part(offer: ProviderOffer) -> bool:
            return not path or self._roster.has_value(offer.member, offer.number, tuple(path))

        return self._best(consumer, key.name, self._keys(key.kind), has_part, key.kind)

    def of_name(self, consumer: int, identity: Identity) -> ProviderOffer | None:
        """Return the declared entity of another member that has the name of an identity."""

        def may_be_there(offer: ProviderOffer) -> bool:
            assert offer.entity is not None
            return offer.member != consumer and same_place(offer.entity.place, identity.place) is not False

        return self._best(consumer, identity.name, self._names(identity.kind), may_be_there, "name")

    def _best(
        self,
        consumer: int,
        name: str,
        index: NameShapeIndex[ProviderOffer],
        accepts: Callable[[ProviderOffer], bool],
        kind: str,
    ) -> ProviderOffer | None:
        """Return the only offer among the closest matches. Those in the consumer's own folder come first."""
        # A rank is whether the offer shares the consumer's home folder, and then the strength of the match.
        by_rank: dict[tuple[bool, NameMatch], list[ProviderOffer]] = defaultdict(list)
        for evidence, offers in index.matches(name):
            candidates = offers
            if len(offers) > MAX_RIVALS:
                # The empty entry keeps a weaker match elsewhere from being chosen.
                by_rank.setdefault((False, evidence), [])
                candidates = self._near(consumer, offers)
            for offer in candidates:
                if self._may_serve(consumer, offer, evidence, kind) and accepts(offer):
                    by_rank[self._layout.distance(consumer, offer.member) == "together", evidence].append(offer)
        if not by_rank:
            return None
        # An exact match without placeholders wins at any distance. Among such matches, the nearest wins.
        best = max(by_rank, key=lambda rank: (rank[1].is_constant, rank))
        return self._only(consumer, by_rank[best])

    def _near(self, consumer: int, offers: list[ProviderOffer]) -> list[ProviderOffer]:
        """Return the offers in the consumer's home folder."""
        if id(offers) not in self._by_home:
            self._by_home[id(offers)] = defaultdict(list)
            for offer in offers:
                self._by_home[id(offers)][self._layout.home(offer.member)].append(offer)
        return self._by_home[id(offers)].get(self._layout.home(consumer), [])

    def _may_serve(self, consumer: int, offer: ProviderOffer, evidence: NameMatch, kind: str) -> bool:
        """Return whether a match is strong enough to join two members. A weaker match needs them to be closer."""
        layout = self._layout
        if offer.member == consumer:
            return evidence.is_same_shape
        if layout.projects[consumer].file == layout.projects[offer.member].file and kind != "state":
            return False
        consumer_environments = layout.environments(consumer)
        # A key that names the provider's environment selects it on purpose.
        is_selected = evidence.is_constant and kind != "name" and bool(environments_in(offer.name))
        provider_environments = layout.environments(offer.member) or environments_in(offer.name)
        if are_different(consumer_environments, provider_environments) and not is_selected:
            return False
        distance = layout.distance(consumer, offer.member)
        if distance == "together" or (kind == "state" and evidence.is_constant):
            return True
        # Each weakness of the match needs one more rare word. A name is weaker than a published key.
        is_weak_key = kind != "name" and distance == "collection" and not evidence.is_constant
        weaknesses = (kind == "name", distance == "collection", not evidence.is_same_shape, is_weak_key)
        return evidence.rare_words >= weaknesses.count(True)

    def _only(self, consumer: int, offers: Sequence[ProviderOffer]) -> ProviderOffer | None:
        """Return the only offer. Of several, the only one in the consumer's own environment counts."""
        layout = self._layout
        variant, environments = layout.projects[consumer].variant, layout.environments(consumer)
        if len(offers) > 1 and environments:
            offers = [offer for offer in offers if layout.environments(offer.member) == environments] or offers
        if len(offers) > 1 and variant and len({layout.projects[offer.member].file for offer in offers}) == 1:
            offers = [offer for offer in offers if layout.projects[offer.member].variant == variant]
        return offers[0] if len(offers) == 1 else None

    def _offers(self, kind: KeyKind) -> Iterator[ProviderOffer]:
        for index, summary in enumerate(self._roster.summaries):
            for number, key in enumerate(summary.provided):
                if key.kind == kind:
                    yield ProviderOffer(index, key.name, number)

    def _index_keys(self, kind: KeyKind) -> NameShapeIndex[ProviderOffer]:
        return NameShapeIndex((offer.name, offer) for offer in self._offers(kind))

    def _index_folders(self) -> dict[str, list[ProviderOffer]]:
        by_folder = defaultdict(list)
        for offer in self._offers("folder"):
            by_folder[offer.name].append(offer)
        return by_folder

    def _index_names(self, kind: Kind) -> NameShapeIndex[ProviderOffer]:
        return NameShapeIndex(
            (declared.name, ProviderOffer(index, declared.name, entity=declared))
            for index, summary in enumerate(self._roster.summaries)
            for declared in summary.declared
            if declared.kind == kind
        )


def environments_in(text: str) -> frozenset[str]:
    """Return the environments that a path or a name mentions."""
    words = words_in(_PREPRODUCTION.sub("preprod", re.sub(r"\$\{[^{}]*\}", " ", text)))
    return frozenset(_ENVIRONMENTS[word] for word in words if word in _ENVIRONMENTS)


def are_different(first: frozenset[str], second: frozenset[str]) -> bool:
    """Return whether two deployments are known to be in different environments."""
    return bool(first) and bool(second) and first.isdisjoint(second)


class RepositoryLayout:
    """The folders and environments of a run's projects, which are identified by their index."""

    def __init__(self, projects: Sequence[Project]) -> None:
        self.projects = projects
        self._folders = [_folder_of(project) for project in projects]
        self._top = _common(self._folders)
        self._subfolders: dict[tuple[str, ...], set[str]] = defaultdict(set)
        for folder in self._folders:
            for depth in range(len(self._top), len(folder)):
                self._subfolders[folder[:depth]].add(folder[depth])
        self.environments = cache(self._environments)
        self.home = cache(self._home)

    def distance(self, first: int, second: int) -> Distance:
        """Return whether two projects share a `home`, and if not, whether they are in a collection."""
        if self.home(first) == self.home(second):
            return "together"
        common = _common([self._folders[first], self._folders[second]])
        return "collection" if self._is_collection(common) else "apart"

    def _environments(self, index: int) -> frozenset[str]:
        """Return the environments in a project's path or variant. Folders that all projects share are ignored."""
        project = self.projects[index]
        name = os.path.basename(project.file)
        return environments_in("/".join((*self._folders[index][len(self._top) :], name, project.variant)))

    def _home(self, index: int) -> tuple[str, ...]:
        """Return the nearest folder around a project that is an item of a collection, or else the top folder."""
        folder = self._folders[index]
        while len(folder) > len(self._top) and not self._is_collection(folder[:-1]):
            folder = folder[:-1]
        return folder

    def _is_collection(self, folder: tuple[str, ...]) -> bool:
        return len(self._subfolders.get(folder, ())) >= COLLECTION_SIZE


def _folder_of(project: Project) -> tuple[str, ...]:
    """Return the folder from which a project is deployed, which is that of its Terragrunt unit if it has one."""
    folder = os.path.dirname(project.file)
    if project.variant.endswith("terragrunt.hcl"):
        folder = os.path.join(folder, os.path.dirname(project.variant))
    return tuple(os.path.abspath(folder).split(os.sep))


def _common(folders: Iterable[tuple[str, ...]]) -> tuple[str, ...]:
    return tuple(os.path.commonprefix([*folders]))  # noqa: RUF071 - the paths are split
