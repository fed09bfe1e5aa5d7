"""Gives `planning` access to all root modules and templates (the *members*) of a run.

Only a small summary of each member stays in memory, and `summarise` builds it. For any other query, `Roster` passes one
of the functions below to `Details.ask`, which calls it with the whole member and may have to read that member again.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from functools import cache

from momlint.readers.formats.model import Project
from momlint.readers.formats.resources import REFERENCE
from momlint.readers.formats.stack_outputs import Details, ExchangeKey
from momlint.readers.formats.strings import Derived
from momlint.readers.products.aws.arns import AccountRegion
from momlint.readers.products.aws.identity import Identity, identity_of
from momlint.readers.products.aws.joining.summaries import (
    Declared,
    ExternalGrant,
    Holder,
    MemberSummary,
    NeededValue,
    ValueMeaning,
)
from momlint.readers.products.aws.model import Entity
from momlint.readers.products.aws.packaging.members import SHARED_KINDS, StackMember
from momlint.readers.products.aws.packaging.text_search import HOLDERS, files_with_grants, searched_file
from momlint.readers.products.aws.permissions import MANAGED_KEY
from momlint.source.values import PackagingFile


class Roster:
    """The members of a run by index. A query about a member may have to read it again."""

    def __init__(self, projects: Sequence[Project], details: Details) -> None:
        self.summaries = [*map(_summary_of, projects)]
        self._ask = cache(details.ask)
        self.text_of = cache(details.text_of)

    def has_value(self, index: int, number: int, path: tuple[str, ...]) -> bool:
        """Return whether the provided value with a `number` has a string at `path`."""
        return bool(self._ask(index, _has_value, number, path))

    def meaning(self, index: int, number: int, path: tuple[str, ...]) -> ValueMeaning:
        """Return the entity that the string at `path` in a provided value names, or the value that it passes on."""
        meaning: ValueMeaning = self._ask(index, _meaning, number, path)
        return meaning

    def holders(self, index: int) -> tuple[Holder, ...]:
        """Return all entities of a member that can receive a grant."""
        holders = self.summaries[index].holders
        return self._ask(index, _holders) if holders is None else holders


def summarise(member: StackMember) -> MemberSummary:
    """Return the summary of a member. This evaluates outputs, so the format must have finished its project."""
    # Collect these first. Expanding the provided keys below adds unresolved references on which no link depends.
    needs, wanted = tuple(_needs(member)), tuple(_external_identities(member))
    return MemberSummary(
        declared=tuple(_declared(member)),
        provided=tuple(ExchangeKey(key.kind, str(member.catalogue.expand(key.name))) for key, _ in member.provided),
        needs=needs,
        wanted=wanted,
        grants=tuple(_grant(member, identity, source) for identity, source in granted_by(member)),
        suspects=holders_among(member.suspects, member),
        holders=holders_among(member.stack.entities, member) if needs or wanted else None,
        files_with_grants=frozenset(files_with_grants(member.resources)),
        is_unit=member.exchange.is_unit,
    )


def _summary_of(project: Project) -> MemberSummary:
    assert project.joinable is not None
    assert isinstance(project.joinable.summary, MemberSummary)
    return project.joinable.summary


def _has_value(member: StackMember, number: int, path: tuple[str, ...]) -> bool:
    return member.value(number, path) is not None


def _meaning(member: StackMember, number: int, path: tuple[str, ...]) -> ValueMeaning:
    value = member.value(number, path)
    if value is None:
        return ValueMeaning()
    if entity := member.entity_in(value):
        return ValueMeaning(address=str(entity.address))
    reference = REFERENCE.fullmatch(value)
    return ValueMeaning(forwarded=need_of(member, reference[1]) if reference else None)


def _holders(member: StackMember) -> tuple[Holder, ...]:
    return holders_among(member.stack.entities, member)


def need_of(member: StackMember, reference: str) -> NeededValue | None:
    """Return the published value that a placeholder stands for."""
    if (published := member.need_of(reference)) is None:
        return None
    key, path = published
    return NeededValue(reference, ExchangeKey(key.kind, str(key.name)), tuple(path))


def holders_among(entities: Sequence[Entity], member: StackMember) -> tuple[Holder, ...]:
    """Describe those of a member's `entities` that it declares and that can receive a grant."""
    holders = [entity for entity in entities if entity.kind in HOLDERS and not entity.is_external]
    keys = _published_keys(member) if holders else {}
    return tuple(
        Holder(
            address=str(entity.address),
            kind=entity.kind,
            name=str(entity.name),
            identity=_plain(identity_of(entity)),
            keys=tuple(keys.get(entity, ())),
            has_opening=entity.opening is not None,
            searched_file=searched_file(entity),
        )
        for entity in holders
    )


def granted_by(member: StackMember) -> Iterator[tuple[Identity, PackagingFile]]:
    """Yield each external entity that a member has a policy for or sends events to, with the file that declares it."""
    for entity in member.catalogue.externals:
        if entity.policies:
            yield identity_of(entity), entity.policies[0].at.source
    for link in member.stack.links:
        if link.source.kind == "bus" and link.target.is_external and link.target.kind in ("bus", "endpoint"):
            yield identity_of(link.target)._replace(kind="bus"), link.at.source


def _grant(member: StackMember, identity: Identity, source: PackagingFile) -> ExternalGrant:
    need = need_of(member, identity.reference)
    return ExternalGrant(_plain(identity), source.file, need.key if need else None)


def _needs(member: StackMember) -> Iterator[NeededValue]:
    for reference in sorted(member.catalogue.unresolved):
        if need := need_of(member, reference):
            yield need


def _declared(member: StackMember) -> Iterator[Declared]:
    for kind in SHARED_KINDS:
        for name, entity in member.catalogue.declared_names(kind):
            if "«" not in name:  # No other member can know a name that AWS generates.
                yield Declared(kind, str(name), str(entity.address), _plain(identity_of(entity)).place)


def _external_identities(member: StackMember) -> Iterator[Identity]:
    """Yield the external entities of a member that another member may declare under the same name."""
    identities = {entity: identity_of(entity) for entity in member.catalogue.externals}
    uses = Counter(identity.key for identity in identities.values())
    # One template may declare a name in several regions, but the policies for them must stay apart.
    repeated = {identity.key for entity, identity in identities.items() if entity.policies and uses[identity.key] > 1}
    for entity, identity in identities.items():
        if identity.key in repeated or not identity.name:
            continue
        is_built_in = identity.name.startswith(MANAGED_KEY) or (entity.kind, identity.name) == ("bus", "default")
        if entity.kind in SHARED_KINDS and not is_built_in and not member.catalogue.namesakes(identity):
            yield _plain(identity)


def _published_keys(member: StackMember) -> dict[Entity, list[str]]:
    """Return the entities in a member's outputs and SSM parameters, each with its keys."""
    keys: dict[Entity, list[str]] = defaultdict(list)
    for key, text in member.published():
        if entity := member.entity_in(text):
            candidates = [entity]
        elif isinstance(text, Derived):
            # A value that momlint cannot follow may be any entity.
            candidates = member.stack.entities
        else:
            continue
        for named in candidates:
            keys[named].append(str(member.catalogue.expand(key.name)))
    return keys


def _plain(identity: Identity) -> Identity:
    """Return an identity without located strings, which would keep their files in memory."""
    return Identity(identity.kind, str(identity.name), AccountRegion(*map(str, identity.place)), str(identity.symbol))
