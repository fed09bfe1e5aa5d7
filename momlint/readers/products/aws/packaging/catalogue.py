"""Declares the entities of a deployment, and resolves the references to them.

A *declared* entity has a resource in the deployment, and an *external* one is only referred to. A *lookup* is a
Terraform data source. Start with `EntityCatalogue.declare`, `EntityCatalogue.find` and `EntityCatalogue.resolve`.

`AccountRegions` finds the region and account of each resource, from its own settings and those of its Terraform
provider. Both are often unknown, but it still matters whether two resources share them. Each resource therefore gets
*evidence*: texts, such as a profile's name, that are equal only within one region or account. `_symbols` turns each
distinct text into a placeholder such as ``${account@audit}``.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Sequence
from typing import NamedTuple

from momlint.readers.formats.resources import REFERENCE, Resource
from momlint.readers.formats.strings import Derived, LocatedString
from momlint.readers.products.aws.arns import (
    ACCOUNT,
    REGION,
    AccountRegion,
    account_of,
    arn_of,
    generated_name,
    kind_of,
    place_in,
    symbol_of,
)
from momlint.readers.products.aws.identity import Identity, identify, identity_of, same_resource
from momlint.readers.products.aws.model import AwsStack, Entity, Kind
from momlint.readers.products.aws.packaging.attributes import block, first_block, items, text, texts
from momlint.readers.products.aws.packaging.branches import as_written
from momlint.readers.products.aws.permissions import MANAGED_KEY
from momlint.readers.products.aws.symbols import is_module_output, symbol_in
from momlint.source.values import Scalar

#: The attributes by which a reference can name an entity. The empty one is a plain ``Ref``.
_ARNS = ("arn", "Arn", "TopicArn", "AliasArn", "FunctionArn")
_NAMES = ("name", "function_name", "bucket", "alarm_name", "Name", "QueueName", "TopicName")
_IDS = ("", "id", "url", "key_id", "target_key_id", "target_key_arn", "QueueUrl", "KeyId")
_VERSIONS = ("version", "Version")
#: The ARN of the last version that Terraform has published.
_QUALIFIED_ARN = ".qualified_arn"
#: The kinds that other resources usually refer to by name.
_NAMED: tuple[Kind, ...] = ("bus", "bucket")


class EntityCatalogue:
    """The entities of `stack`.

    In each method, `near` is the resource that holds the reference. It decides between entities with the same name.
    """

    def __init__(self, stack: AwsStack, places: AccountRegions) -> None:
        self.stack, self.places = stack, places
        #: The entity of each resource or lookup.
        self.by_address: dict[str, Entity] = {}
        #: The entity of each ARN, URL or id that a lookup has returned in a plan.
        self.by_value: dict[str, Entity] = {}
        #: The bus of each rule, and the kinds that have a declared entity.
        self.buses: dict[Entity, Entity] = {}
        self.kinds: set[Kind] = set()
        #: The entities that the deployment only refers to. They are in `stack.entities` too.
        self.externals: list[Entity] = []
        #: The values of other references, such as a lookup of the region. They may refer to entities.
        self.values: dict[str, str] = {}
        #: The references that it was asked for and does not know. Another deployment may provide them.
        self.unresolved: set[str] = set()
        #: The roles that joined deployments share, whose policies any of them may need.
        self.shared_roles: set[Entity] = set()
        #: The declared entities by kind and name, for each module instance and (under None) for all of them.
        self._by_name: dict[tuple[Kind, str, str | None], list[Entity]] = defaultdict(list)
        self._rules: dict[tuple[Entity, str], list[Entity]] = defaultdict(list)
        #: The external entities by the key of their identity. Those in `_unplaced` have an unknown region or account.
        self._external: dict[tuple[str, ...], list[Entity]] = defaultdict(list)
        self._unplaced: dict[tuple[str, ...], list[Entity]] = defaultdict(list)
        self._by_identity: dict[tuple[tuple[str, ...], AccountRegion], Entity] = {}
        #: The external entities that no link has named yet.
        self._unnamed: set[Entity] = set()

    def declare(self, kind: Kind, resource: Resource, name: str, *, bus: Entity | None = None) -> Entity:
        """Add an entity. `name` is its name in AWS, or is empty if AWS generates it."""
        name = self.expand(name) or generated_name(resource.address)
        scoped = f"{bus.name}/{name}" if bus and bus.name != "default" else name
        region = text(resource.attributes, "region") if kind in ("bus", "rule") else ""
        place = self.places.of(resource)
        arn = arn_of(kind, scoped, place.account, place.region)
        entity = self.adopt(
            Entity(
                kind,
                label=resource.name,
                address=resource.address,
                name=name,
                arn=arn,
                provider=resource.provider,
                region=region,
            )
        )
        entity.repeated_by = resource.repeated_by
        entity.home_region = place.region
        self.stack.entities.append(entity)
        self.kinds.add(kind)
        self.add_names(entity, resource.address, name, scoped)
        if bus:
            self.buses[entity] = bus
            self._rules[bus, name].append(entity)
        return entity

    def adopt(self, entity: Entity) -> Entity:
        """Return the object to use for a new entity. Joined deployments share theirs."""
        return entity

    def declared_names(self, kind: Kind) -> list[tuple[str, Entity]]:
        """Return the declared entities of a kind under each of their names."""
        return [
            (name, entity)
            for (named_kind, name, module), entities in self._by_name.items()
            if named_kind == kind and module is None
            for entity in entities
        ]

    def look_up(self, kind: Kind, lookup: Resource, value: LocatedString) -> Entity:
        """Resolve a data source to the entity whose name or ARN is `value`."""
        entity = self.find(value, (kind,), lookup)
        if entity is None:
            name = f"${{{lookup.address}.name}}" if isinstance(value, Derived) or not value else self.expand(value)
            identity = self.identify(kind, name, lookup)
            if not identity.name and kind != "key" and lookup.type.startswith("data."):
                identity = identity._replace(name=name)
            entity = self._external_entity(identity, lookup, lookup.name.with_value(lookup.address))
            entity.is_found = True
        self.by_address[lookup.address] = entity
        return entity

    def add_names(self, entity: Entity, address: str, *names: str) -> None:
        """Register an address and some names for a declared entity."""
        self.by_address[address] = entity
        for name in dict.fromkeys(names):
            for module in (None, _module(entity.address)):
                self._by_name[entity.kind, name, module].append(entity)

    def expand(self, value: str) -> str:
        """Replace the references to entities and to the account with their symbols."""
        return REFERENCE.sub(self._expanded, value) if "${" in value else str(value)

    def identify(self, kind: Kind, value: str, near: Resource) -> Identity:
        """Return the name, region and account that a value shows."""
        identity = identify(kind, self.expand(value), self.places.of(near))
        return identity._replace(place=self.places.named(identity.place).of_kind(kind))

    def find(self, value: str, kinds: Sequence[Kind], near: Resource, bus: Entity | None = None) -> Entity | None:
        """Return the declared entity that a reference, name, ARN or URL stands for."""
        if entity := self._entity_in(value):
            return entity if entity.kind in kinds and not entity.is_external else None
        expanded = self.expand(value)
        on_bus = self._rules.get((bus, expanded), []) if bus else []
        if len(on_bus) == 1:
            return on_bus[0]
        if self.kinds.isdisjoint(kinds):
            return None
        identities = [self.identify(kind, value, near) for kind in kinds if kind in self.kinds]
        # Search the module that holds the reference first, and then all modules.
        candidates: list[Entity] = []
        for module in (_module(near.address), None):
            named = [entity for identity in identities for entity in self._declared(identity, module)]
            candidates = [entity for entity in named if not on_bus or self.buses.get(entity) is bus]
            if candidates:
                break
        if len(candidates) > 1:
            candidates = [entity for entity in candidates if entity.provider == near.provider]
        return candidates[0] if len(candidates) == 1 else None

    def namesakes(self, identity: Identity) -> list[Entity]:
        """Return the declared entities that have the name of an identity, and may be in its region and account."""
        named = self._by_name.get((identity.kind, identity.name or identity.symbol, None), ())
        return [entity for entity in named if _is_at(entity, identity) is not False]

    def kind_in(self, value: str, kinds: Sequence[Kind], near: Resource) -> Kind | None:
        """Return which of the `kinds` a value refers to, going by its entity, its ARN or its placeholder's name."""
        if entity := self._entity_in(value) or self.find(value, kinds, near):
            return entity.kind if entity.kind in kinds else None
        symbol = None if isinstance(value, Derived) else symbol_in(value)
        if symbol and symbol.kind in kinds:
            return symbol.kind
        if symbol and symbol.kind is None:
            # A policy for another attribute of the same resource shows its kind.
            held = [kind for kind in kinds if self._external.get(self.identify(kind, value, near).key)]
            return held[0] if len(held) == 1 else None
        return kind_of(self.expand(value), kinds)

    def holder(self, value: LocatedString, kind: Kind, near: Resource) -> Entity:
        """Return the declared or external entity that a policy is for."""
        entity = self._entity_in(value) or self.find(value, (kind,), near)
        if entity is not None and entity.kind == kind:
            return entity
        identity = self.identify(kind, value, near)
        if isinstance(value, Derived):
            # Values that only depend on one unknown need not be equal.
            identity = identity._replace(symbol=f"${{{near.address} {value.unknown}}}")
        return self._external_entity(identity, near, near.name.with_value(_label(self._written(value))))

    def resolve(self, value: LocatedString, kinds: Sequence[Kind], near: Resource, at: Scalar) -> Entity:
        """Return the entity that a value stands for. One that is not declared is external."""
        if declared := self.find(value, kinds, near):
            return declared
        expanded, written = self.expand(value), self._written(value)
        kind = self.kind_in(value, kinds, near) or (kinds[0] if len(kinds) == 1 else "endpoint")
        entity = self._entity_in(value)
        if entity is None or entity.kind != kind:
            identity = self.identify(kind, value, near)
            if isinstance(value, Derived):
                identity = identity._replace(symbol=f"${{derived from {value[2:-1]}}}")
            entity = self._external_entity(identity, near, at)
        # The first link to an external entity gives it its name in reports.
        if entity in self._unnamed:
            self._unnamed.remove(entity)
            entity.label = at.with_value(self._label_of(entity, written, near))
            entity.is_derived = isinstance(value, Derived)
            if not kind_of(entity.arn, (kind,)):
                entity.name, entity.arn = _without_prefix(expanded), expanded
        if kind in _NAMED and not kind_of(entity.arn, (kind,)) and "arn" not in expanded.lower():
            place = self.places.of(near)
            entity.name, entity.arn = expanded, arn_of(kind, expanded, place.account, place.region)
        return entity

    def _label_of(self, entity: Entity, written: str, near: Resource) -> str:
        if same_resource(identity_of(entity), Identity("bus", "default", self.places.of(near))):
            return "default"
        label = _label(written)
        return "external-default" if label == "default" else label

    def _external_entity(self, identity: Identity, near: Resource, label: Scalar) -> Entity:
        """Return the one external entity with an identity, which is created if there is none."""
        key, is_placed = identity.key, bool(identity.name) and "${" not in "".join(identity.place)
        entity = self._by_identity.get((key, identity.place))
        if entity is None:
            known = (self._unplaced if is_placed else self._external)[key]
            entity = next((entity for entity in known if not identity.name or _is_at(entity, identity)), None)
        if entity is None:
            entity = self._add_external(identity, near, label)
            self._external[key].append(entity)
            if not is_placed:
                self._unplaced[key].append(entity)
        self._by_identity[key, identity.place] = entity
        return entity

    def _add_external(self, identity: Identity, near: Resource, label: Scalar) -> Entity:
        """Add and return an entity that the deployment only refers to. `near` is the resource with the reference."""
        name = identity.name or identity.symbol
        # A text with a placeholder at its start may be the rest of an ARN or URL.
        is_name = identity.name == identity.symbol or not name.startswith("${") or near.type.startswith("data.")
        # Only a plain name is expanded to an ARN. An endpoint, an ARN or an unknown text stays as it is.
        if is_name and identity.name and identity.kind != "endpoint" and not name.startswith("arn:"):
            arn = arn_of(identity.kind, name, identity.place.account, identity.place.region)
        else:
            arn = name
        entity = self.adopt(
            Entity(identity.kind, label, address="", name=_without_prefix(name), arn=arn, provider=near.provider)
        )
        entity.is_found |= is_module_output(name)
        self.externals.append(entity)
        self._unnamed.add(entity)
        self.stack.entities.append(entity)
        return entity

    def _declared(self, identity: Identity, module: str | None) -> list[Entity]:
        named = self._by_name.get((identity.kind, identity.name or identity.symbol, module), ())
        return [entity for entity in named if _is_at(entity, identity)]

    def _entity_in(self, value: str) -> Entity | None:
        """Return the entity of a value that is one reference to a resource or lookup."""
        match = REFERENCE.fullmatch(value)
        if match is None:
            return self.by_value.get(value)
        referenced = self._referenced(match[1])
        if referenced is None:
            return None
        entity, attribute = referenced
        return None if attribute in _VERSIONS else entity

    def _referenced(self, reference: str) -> tuple[Entity, str] | None:
        """Return the entity and the attribute that a reference such as ``aws_sqs_queue.orders.arn`` names."""
        if alias := REFERENCE.fullmatch(self.values.get(reference, "")):
            reference = alias[1]
        if reference in self.by_address:
            return self.by_address[reference], ""
        address, _, attribute = reference.rpartition(".")
        entity = self.by_address.get(address)
        if entity is None or attribute not in (*_ARNS, *_NAMES, *_IDS, *_VERSIONS):
            return None
        if attribute == "function_name" and entity.function:
            return entity.function, attribute
        return entity, attribute

    def _written(self, value: str) -> str:
        """Expand a value, but keep its references to lookups, because users name external entities by them."""

        def expanded(match: re.Match[str]) -> str:
            referenced = self._referenced(match[1])
            is_lookup = referenced and referenced[0].is_external and not referenced[0].name.startswith(MANAGED_KEY)
            return match[0] if is_lookup or match[1].endswith(_QUALIFIED_ARN) else self._expanded(match)

        return REFERENCE.sub(expanded, as_written(value))

    def _expanded(self, match: re.Match[str]) -> str:
        """Return the ARN, URL or name that one matched reference stands for. An unknown one stays a placeholder."""
        referenced = self._referenced(match[1])
        if referenced is None:
            function = self.by_address.get(match[1].removesuffix(_QUALIFIED_ARN))
            if function is not None:
                return f"{function.arn}:${{{match[1].removesuffix(_QUALIFIED_ARN)}.version}}"
            self.unresolved.add(match[1])
            symbol = self.values.get(match[1]) or symbol_of(match[1]) or match[0]
            if symbol == ACCOUNT and self.stack.account:
                return self.stack.account
            return symbol
        entity, attribute = referenced
        qualifier = entity.name.partition(":")[2] if entity.kind == "function" else ""
        # The id of a topic, and of an alias or version of a function, is its ARN.
        if attribute in _ARNS or (attribute in _IDS and (entity.kind == "topic" or qualifier)):
            return entity.arn
        if attribute in _VERSIONS:
            return qualifier or match[0]
        if attribute == "name" and qualifier:
            return qualifier
        if attribute == "function_name":
            return entity.name.partition(":")[0]
        if attribute in _IDS and entity.kind == "queue":
            place = place_in(entity.arn)
            return f"https://sqs.{place.region}.amazonaws.com/{place.account}/{entity.name}"
        return entity.name


def _is_at(entity: Entity, identity: Identity) -> bool | None:
    """Return whether an entity that is known by the name of an identity is also in its region and account."""
    place = place_in(entity.arn) if kind_of(entity.arn, (entity.kind,)) else identity.place
    return same_resource(identity._replace(place=place), identity)


def _without_prefix(arn: str) -> str:
    return re.sub(r"^arn:(?:[^:]*:){4}(?:event-bus/|role/|key/|function:)?", "", arn)


def _label(written: str) -> str:
    """Return the name in reports of an external entity."""
    name = _without_prefix(written)
    if not name.startswith(MANAGED_KEY):
        name = re.sub(r"\.(?:arn|Arn|id|name)\}", "}", name)
    return re.sub(r"[^\w.:/-]+", "-", name).strip("-")[:100] or "unknown"


def _module(address: str) -> str:
    """Return the start of a Terraform address, which names its module instance."""
    return re.split(r"(?:^|\.)(?:data\.)?aws_", address)[0] if "aws_" in address else ""


class PlacementSettings(NamedTuple):
    """The settings that decide a resource's region and account.

    Each text is empty if it is not set, and may hold placeholders. Two `Derived` texts cannot be compared.
    """

    region: str
    #: The role that the provider assumes. In a chain of roles, it is the last one.
    role_arn: str
    profile: str
    allowed_accounts: tuple[str, ...]


def placement_of(resource: Resource) -> PlacementSettings:
    """Return the settings that place a resource. Its own ``region`` overrides the provider's."""
    settings = resource.provider_settings
    # The input `region` of a module need not be the region of its resources.
    own_region = "" if resource.type == "module" else text(resource.attributes, "region")
    roles = items(settings.get("assume_role"))
    if not roles:
        role_arn = text(block(settings, "assume_role_with_web_identity"), "role_arn")
    elif isinstance(roles[-1], str):
        role_arn = roles[-1]  # An unknown list of blocks.
    else:
        role_arn = text(first_block(roles[-1]), "role_arn")
    return PlacementSettings(
        own_region or text(settings, "region"),
        role_arn,
        text(settings, "profile"),
        tuple(texts(settings.get("allowed_account_ids"))),
    )


class AccountRegions:
    """The region and account of each resource. `own` holds those that ``--var`` gives, or empty strings."""

    def __init__(self, resources: Sequence[Resource], own: AccountRegion) -> None:
        self._evidence = {resource.address: _evidence(resource) for resource in resources}
        self._regions = _symbols({place.region for place in self._evidence.values()}, "region", own.region)
        self._accounts = _symbols({place.account for place in self._evidence.values()}, "account", own.account)
        self._default = AccountRegion(own.region or REGION, own.account or ACCOUNT)
        accounts = [*self._accounts.values()]
        #: The number of the deployment's account, or an empty string.
        self.account = accounts[0] if len(accounts) == 1 and "${" not in accounts[0] else own.account

    def of(self, resource: Resource) -> AccountRegion:
        """Return the region and account of a resource. A generated resource has the deployment's defaults."""
        evidence = self._evidence.get(resource.address)
        return self._default if evidence is None else self.named(evidence)

    def named(self, stated: AccountRegion) -> AccountRegion:
        """Replace the values that configure a provider with that provider's region and account."""
        return AccountRegion(
            self._regions.get(stated.region, stated.region), self._accounts.get(stated.account, stated.account)
        )


def _evidence(resource: Resource) -> AccountRegion:
    """Return texts that are equal for resources in one region or account. An empty text is the caller's default."""
    stated = placement_of(resource)
    provider_symbol = f"${{{resource.provider}}}"
    # An alias exists to differ from the default provider, also if its configuration is elsewhere.
    is_unread_alias = "." in resource.provider and not (stated.region or resource.provider_settings)
    region = provider_symbol if is_unread_alias or isinstance(stated.region, Derived) else stated.region
    if len(stated.allowed_accounts) == 1 and stated.allowed_accounts[0].isdigit():
        return AccountRegion(str(region), str(stated.allowed_accounts[0]))
    if isinstance(stated.role_arn, Derived) or isinstance(stated.profile, Derived):
        return AccountRegion(str(region), provider_symbol)
    account = account_of(stated.role_arn)
    credentials = stated.role_arn or stated.profile
    if credentials and not account:
        account = f"${{{credentials}}}"
    return AccountRegion(str(region), account)


def _symbols(evidence: set[str], part: str, default: str) -> dict[str, str]:
    """Return the text for each of a deployment's regions or accounts."""
    symbols = {}
    for stated in evidence:
        if stated and "${" not in stated:
            symbols[stated] = stated
        elif default and (not stated or len(evidence) == 1):
            symbols[stated] = default
        elif len(evidence) == 1:
            symbols[stated] = f"${{{part}}}"
        else:
            key = re.sub(r"[^\w.-]+", "-", stated).strip("-")
            symbols[stated] = f"${{{part}@{key}}}"
    return symbols
