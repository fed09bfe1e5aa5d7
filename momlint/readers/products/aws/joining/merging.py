"""Merges a group of root modules or templates (its *members*) that refer to each other into one stack.

`join` is the entry point. Each member was first read on its own, and `alone` holds those results. `_Rereader` reads
each member again, now with the values and entities of the others, so that a reference to another member's queue
resolves to the declared queue. A member's `number` is its position in the group. The package's docstring defines the
other terms.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import partial

from momlint.base.components import DisjointSets
from momlint.readers.formats.model import Project, Service
from momlint.readers.formats.resource_sets import ResourceSet
from momlint.readers.formats.resources import REFERENCE
from momlint.readers.products.aws.arns import ACCOUNT, REGION, AccountRegion
from momlint.readers.products.aws.identity import identity_of, same_place, same_resource
from momlint.readers.products.aws.joining.catalogue import JoinedCatalogue, Neighbours, SuppliedValue, Symbols
from momlint.readers.products.aws.joining.joins import Join, MergePlan, NameJoin, ValueJoin
from momlint.readers.products.aws.joining.names import shape_of
from momlint.readers.products.aws.model import AwsLink, AwsStack, Entity
from momlint.readers.products.aws.packaging.elsewhere import open_to
from momlint.readers.products.aws.packaging.members import SHARED_KINDS, StackMember, member_of
from momlint.readers.products.aws.packaging.services import note_openings, service_for
from momlint.source.collector import collector_paused

#: Terraform's name for the provider that has no alias. A template's resources have an empty one.
_DEFAULT_PROVIDER = "aws"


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
