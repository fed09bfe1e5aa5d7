"""Merges a group of root modules or templates (its *members*) that refer to each other into one stack.

`join` is the entry point. Each member was first read on its own, and `alone` holds those results. `_Rereader` reads
each member again, now with the values and entities of the others, so that a reference to another member's queue
resolves to the declared queue. A member's `number` is its position in the group. The package's docstring defines the
other terms.

In that second reading, a `JoinedCatalogue` resolves the member's references. Two members may use the same placeholder
for different values, so `Symbols` *qualifies* each placeholder with the number of its member.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import NamedTuple

from momlint.base.components import DisjointSets
from momlint.readers.formats.model import Project, Service
from momlint.readers.formats.resource_sets import ResourceSet
from momlint.readers.formats.resources import REFERENCE, Resource
from momlint.readers.formats.strings import Derived
from momlint.readers.products.aws.arns import ACCOUNT, REGION, AccountRegion, generated_name, kind_of
from momlint.readers.products.aws.identity import identify, identity_of, same_place, same_resource
from momlint.readers.products.aws.joining.joins import Join, MergePlan, NameJoin, ValueJoin
from momlint.readers.products.aws.joining.names import shape_of
from momlint.readers.products.aws.model import AwsLink, AwsStack, Entity, Kind
from momlint.readers.products.aws.packaging.catalogue import AccountRegions, EntityCatalogue
from momlint.readers.products.aws.packaging.members import SHARED_KINDS, StackMember, member_of
from momlint.readers.products.aws.packaging.services import note_openings, service_for
from momlint.readers.products.aws.packaging.text_search import open_to
from momlint.source.garbage_collector import collector_paused

#: Terraform's name for the provider that has no alias. A template's resources have an empty one.
_DEFAULT_PROVIDER = "aws"

#: A placeholder such as ``${module.inbox.queue_arn}``, or a generated name such as ``«aws_sqs_queue.orders»``.
_SYMBOL = re.compile(r"\$\{(?P<module>module\.)?(?P<placeholder>[\w.-]+)\}|«(?P<address>[^«»]*)»")
_QUALIFIER = re.compile(r"[0-9]+--")


@collector_paused()
def join(projects: Sequence[Project], plan: MergePlan, first: int) -> Service | None:
    """Return the service for a group, or None if it has no topic, queue, bus or link. May raise `Invalid`.

    `first` is the position of the member that names the service.
    """
    alone = [*map(member_of, projects)]
    members = _Rereader(alone, plan.joins).read()
    for before, after in zip(alone, members, strict=True):
        _keep_former_names(before.stack, after.stack)
    ordered = [members[first], *members[:first], *members[first + 1 :]]
    parts = [member.stack for member in members]
    stack = AwsStack(members[first].stack.language, parts=parts)
    stack.entities += dict.fromkeys(entity for member in ordered for entity in member.stack.entities)
    for member in ordered:
        stack.links += member.stack.links
        stack.claims += member.stack.claims
        stack.problems += member.stack.problems
    accounts = {part.account for part in parts}
    stack.account = accounts.pop() if len(accounts) == 1 else ""
    for opening in plan.openings:
        open_to(members[opening.member].catalogue.by_address[opening.address], opening.file)
    for member in members:
        _open_possible_holders(member)
    _note_openings(stack, [member.resources for member in alone], plan.settled)
    return service_for(stack, alone[first].resources)


def _open_possible_holders(member: StackMember) -> None:
    """Mark the entities of other members that a policy in this member may be for, if its holder is unknown."""
    holders = [entity for entity in member.catalogue.externals if entity.policies and not entity.is_found]
    if not holders:
        return
    for link in member.stack.links:
        for used in (link.target, link.role):
            if used is None or used.is_external or used.member == link.member:
                continue
            for holder in holders:
                if same_resource(identity_of(holder), identity_of(used)) is not False:
                    open_to(used, holder.policies[0].at.source.file)


def _note_openings(stack: AwsStack, sets: Sequence[ResourceSet], settled: frozenset[str]) -> None:
    """Search the rest of the repository for grants, now that the links and policies of all members are known."""
    read = {*settled, *(resource.name.source.file for resources in sets for resource in resources.resources)}
    links: dict[int, list[AwsLink]] = defaultdict(list)
    for link in stack.links:
        keys = [key for key, _ in filter(None, (link.target.key, *link.target.other_keys))]
        for number in {entity.member for entity in (link.source, link.target, link.role, *keys) if entity}:
            links[number].append(link)
    for number, part in enumerate(stack.parts):
        note_openings(AwsStack(part.language, part.entities, links[number], account=part.account), sets[number], read)


class _Rereader:
    """Reads each member of a group again, so that all members share one `Entity` object for each resource."""

    def __init__(self, alone: Sequence[StackMember], joins: Sequence[Join]) -> None:
        self._alone = alone
        self._joins: dict[int, list[Join]] = defaultdict(list)
        #: The placeholders that have one value, and the members that are in one account and region.
        self._equal: DisjointSets[tuple[int, str]] = DisjointSets()
        self._zones: DisjointSets[int] = DisjointSets()
        for member_join in joins:
            self._joins[member_join.consumer].append(member_join)
            self._note_equal_placeholders(member_join)
            if not self._may_cross(member_join):
                self._zones.join(member_join.provider, member_join.consumer)
        self._read: dict[int, StackMember] = {}
        #: The declared entities by member and address, including those that a member needs before their own is read.
        self._declared: dict[tuple[int, str], Entity] = {}
        self._external: dict[tuple[object, ...], Entity] = {}
        offered = ((member_join.provider, member_join.entity(alone)) for member_join in joins)
        self._roles = {self._shared(number, role) for number, role in offered if role.kind == "role" and role.address}

    def read(self) -> list[StackMember]:
        """Return the members in their original order."""
        for number in self._providers_first():
            before, project = self._alone[number], Project("")
            neighbours = self._neighbours(number)
            resources = before.resources._replace(
                project=project, joined=partial(JoinedCatalogue, self._symbols(number), neighbours)
            )
            assert resources.adapter is not None
            resources.pass_to(resources.adapter)
            self._read[number] = member_of(project)
            _number_links(self._read[number].stack, number)
        members = [self._read[number] for number in range(len(self._alone))]
        # Give the members in one account and region the same provider names.
        for entity in {entity for member in members for entity in member.stack.entities}:
            provider = "" if entity.provider == _DEFAULT_PROVIDER else entity.provider
            entity.provider = f"{self._zones.root(entity.member)}/{provider}"
        return members

    def _providers_first(self) -> Iterator[int]:
        """Yield each member after its providers, as far as cycles allow."""
        seen: set[int] = set()
        pending = [(number, False) for number in reversed(range(len(self._alone)))]
        while pending:
            number, is_ready = pending.pop()
            if is_ready:
                yield number
            elif number not in seen:
                seen.add(number)
                pending.append((number, True))
                pending += ((member_join.provider, False) for member_join in self._joins[number])

    def _symbols(self, number: int) -> Symbols:
        return Symbols(number, self._alone[number].catalogue.places, lambda name: self._equal.root((number, name))[0])

    def _note_equal_placeholders(self, member_join: Join) -> None:
        """Treat two placeholders as one value if they have the same name and position in two matching names."""
        needed, offered = member_join.needed, member_join.offered
        if shape_of(needed) == shape_of(offered):
            pairs = zip(REFERENCE.findall(needed), REFERENCE.findall(offered), strict=False)
            for consumer_name, provider_name in pairs:
                if consumer_name == provider_name:
                    self._equal.join((member_join.provider, provider_name), (member_join.consumer, consumer_name))

    def _may_cross(self, member_join: Join) -> bool:
        """Return whether there is a sign that the two members of a join are in different accounts or regions."""
        consumer, entity = self._alone[member_join.consumer], member_join.entity(self._alone)
        home = consumer.catalogue.places.of(consumer.resources.resources[0]).of_kind(entity.kind)
        if same_place(home, identity_of(entity).place) is False:
            return True
        if isinstance(member_join, ValueJoin):
            # Buses in different states are usually there to carry events between accounts.
            return entity.kind == "bus" and member_join.key.kind in ("state", "folder")
        stated = member_join.place
        is_other_region = stated.region not in (home.region, REGION) and entity.kind == "bus"
        return is_other_region or stated.account not in (home.account, ACCOUNT)

    def _neighbours(self, number: int) -> Neighbours:
        """Return the values and entities that a member's joins give it."""
        values: dict[str, SuppliedValue] = {}
        named: dict[tuple[str, str], list[tuple[AccountRegion | None, Entity]]] = defaultdict(list)
        qualified = self._symbols(number).qualified
        for member_join in self._joins[number]:
            offered = member_join.entity(self._alone)
            entity = None if offered.is_external else self._shared(member_join.provider, offered)
            if not isinstance(member_join, NameJoin):
                catalogue = self._read.get(member_join.provider, self._alone[member_join.provider]).catalogue
                text = self._symbols(member_join.provider).qualified(catalogue.expand(member_join.value(self._alone)))
                values[member_join.reference] = SuppliedValue(text, entity)
            elif entity is not None:
                place = AccountRegion(*map(qualified, member_join.place))
                named[entity.kind, qualified(member_join.needed)].append((place, entity))
            if entity is not None and entity.kind in SHARED_KINDS:
                for other in (entity, *self._aliases(member_join.provider, offered)):
                    named[other.kind, identity_of(other).name].append((None, other))
        return Neighbours(values, named, partial(self._adopt, number), self._roles)

    def _aliases(self, number: int, function: Entity) -> Iterator[Entity]:
        """Yield the aliases and versions of a member's function."""
        if function.kind != "function":
            return
        for entity in self._alone[number].stack.entities:
            if entity.name.startswith(f"{function.name}:") and not entity.is_external:
                yield self._shared(number, entity)

    def _shared(self, number: int, original: Entity) -> Entity:
        """Return the object that all members share for a declared entity. Reading its own member fills it in."""
        if (number, original.address) not in self._declared:
            qualified = self._symbols(number).qualified
            entity = Entity(
                original.kind, original.label, original.address, qualified(original.name), qualified(original.arn)
            )
            entity.provider, entity.region, entity.fifo = original.provider, original.region, original.fifo
            entity.member = number
            self._declared[number, original.address] = entity
        return self._declared[number, original.address]

    def _adopt(self, number: int, entity: Entity) -> Entity:
        """Register an entity that the member `number` has just created. Return the object that the members share."""
        entity.member = number
        if not entity.is_external:
            shared = self._declared.setdefault((number, entity.address), entity)
            if shared.kind != entity.kind:
                return entity
            shared.name, shared.arn = entity.name, entity.arn
            return shared
        identity = identity_of(entity)
        name = identity.name or identity.symbol
        # A placeholder that the catalogue has made up is not qualified, and means something else in each member.
        if entity.kind not in SHARED_KINDS or self._symbols(number).qualified(name) != name or " " in name:
            return entity
        return self._external.setdefault((self._zones.root(number), *identity.key, identity.place), entity)


def _number_links(stack: AwsStack, number: int) -> None:
    """Record the member of each link. Its claims compete only with those of the same member."""
    for link in stack.links:
        link.member = number
    for claim in {*stack.claims, *(claim for link in stack.links for claim in link.settings.claims)}:
        claim.key = number, claim.key


def _keep_former_names(before: AwsStack, after: AwsStack) -> None:
    """Record the names that the ends of each link had before the join, because baselines may still use them."""
    alone: dict[tuple[object, ...], list[AwsLink]] = defaultdict(list)
    for link in reversed(before.links):
        alone[_location_of(link)].append(link)
    for link in after.links:
        if twins := alone[_location_of(link)]:
            former = twins.pop()
            link.former_ends = former.source.title, former.target.title
            for old, new in ((former.source, link.source), (former.target, link.target)):
                if old.title not in (new.title, *new.former_titles):
                    new.former_titles.append(old.title)


def _location_of(link: AwsLink) -> tuple[object, ...]:
    return link.at.source.file, link.at.start, link.is_dead_letter


class Symbols(NamedTuple):
    """Prefixes the placeholders of one member with its `number`: ``${Name}`` becomes ``${2--Name}``.

    `owner` returns the prefix for a placeholder's name. It is another member's number if both share that placeholder.
    """

    number: int
    places: AccountRegions
    owner: Callable[[str], int]

    def qualified(self, text: str) -> str:
        """Qualify the symbols in a text, except regions, accounts and those that are already qualified."""
        return _SYMBOL.sub(self._qualified, text) if "${" in text or "«" in text else text

    def _qualified(self, match: re.Match[str]) -> str:
        name = match["placeholder"] or match["address"]
        if _QUALIFIER.match(name) or match[0] in (ACCOUNT, REGION):
            return match[0]
        if match["placeholder"] is None:
            return generated_name(f"{self.number}--{name}")
        stated = AccountRegion(match[0], match[0])
        if self.places.named(stated) != stated:
            return match[0]
        module = match["module"] or ""
        return f"${{{module}{self.owner(module + name)}--{name}}}"


class SuppliedValue(NamedTuple):
    """A value from another member, and the declared entity that it names."""

    text: str
    entity: Entity | None


class Neighbours(NamedTuple):
    """The values and entities that a member takes from the other members of its group."""

    #: The value of each placeholder.
    values: Mapping[str, SuppliedValue]
    #: The entities by kind and name, each with the region and account in which the member looks for it.
    named: Mapping[tuple[str, str], Sequence[tuple[AccountRegion | None, Entity]]]
    #: Returns the object that all members share for a new entity.
    adopt: Callable[[Entity], Entity]
    #: The roles that any join in the group refers to.
    roles: set[Entity]


class JoinedCatalogue(EntityCatalogue):
    """The catalogue of a member that is read again."""

    def __init__(self, symbols: Symbols, neighbours: Neighbours, stack: AwsStack, places: AccountRegions) -> None:
        super().__init__(stack, places)
        self._symbols, self._neighbours = symbols, neighbours
        self.shared_roles = neighbours.roles
        self._named_kinds = {kind for kind, _ in neighbours.named}

    def declare(self, kind: Kind, resource: Resource, name: str, *, bus: Entity | None = None) -> Entity:
        """Add an entity, whose generated name differs from those of the other members."""
        return super().declare(kind, resource, name or generated_name(resource.address), bus=bus)

    def adopt(self, entity: Entity) -> Entity:
        """Return the object that all members use for an entity."""
        return self._neighbours.adopt(entity)

    def expand(self, value: str) -> str:
        """Expand a value, including the values that other members supply.

        An ARN that names another member's entity is replaced by that entity's own ARN, so that the two compare equal.
        """
        expanded = self._with_values(value)
        kind = kind_of(expanded, SHARED_KINDS) if self._neighbours.named else None
        if kind is None:
            return expanded
        identity = identify(kind, expanded)
        entity = self._named(kind, identity.name, self.places.named(identity.place).of_kind(kind))
        if entity and identity_of(entity).name.startswith("alias/") == identity.name.startswith("alias/"):
            return entity.arn
        return expanded

    def find(self, value: str, kinds: Sequence[Kind], near: Resource, bus: Entity | None = None) -> Entity | None:
        """Also find the declared entities of the other members."""
        if isinstance(value, Derived):
            return super().find(value, kinds, near, bus)
        match = REFERENCE.fullmatch(value)
        supplied = self._neighbours.values.get(match[1]) if match else None
        if supplied and supplied.entity and supplied.entity.kind in SHARED_KINDS:
            return supplied.entity if supplied.entity.kind in kinds else None
        if declared := super().find(value, kinds, near, bus):
            return declared
        for kind in kinds:
            if kind in self._named_kinds:
                identity = self.identify(kind, value, near)
                if entity := self._named(identity.kind, identity.name or identity.symbol, identity.place):
                    return entity
        return None

    def _named(self, kind: Kind, name: str, place: AccountRegion) -> Entity | None:
        """Return the entity of another member that has a name in an account and region."""
        for expected_place, entity in self._neighbours.named.get((kind, name), ()):
            if expected_place == place:
                return entity
            if expected_place is None and same_place(identity_of(entity).place, place) is not False:
                return entity
        return None

    def _with_values(self, value: str) -> str:
        """Substitute the values that other members supply, expand the rest, and qualify the remaining placeholders."""

        def supplied(match: re.Match[str]) -> str:
            provided = self._neighbours.values.get(match[1])
            # A function of an ARN, such as its last part, may leave the ARN's own placeholder in a longer text.
            is_part = provided and provided.text.startswith(("arn:", "https:")) and value[: match.start()].strip()
            return provided.text if provided and not is_part else match[0]

        text = value if isinstance(value, Derived) or "${" not in value else REFERENCE.sub(supplied, value)
        return self._symbols.qualified(super().expand(text))
