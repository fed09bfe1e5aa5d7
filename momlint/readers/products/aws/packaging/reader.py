"""Declares the entities and policies of a deployment. This is the base of the Terraform and CloudFormation readers.

`links.LinkReader` adds the links. The subclasses pass in the resource types of their language as regular expressions.
Each alias or version of a function has its own permissions, so each is an entity of its own.

An entity may get a grant from a resource that momlint cannot read or resolve. Such an entity gets an `opening`, which
makes a missing grant unknown instead of a fault. A remote module that shows no sign of giving a grant is only the
entity's `receiver`. A missing grant is then a warning that names the module.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import Any, NamedTuple

from momlint.base.phrasing import fields_of, phrase
from momlint.findings import Problem
from momlint.readers.formats.cloudformation import NESTING
from momlint.readers.formats.resource_sets import ResourceSet
from momlint.readers.formats.resources import REFERENCE, Attribute, Attributes, Resource, strings_in
from momlint.readers.formats.strings import Derived, LocatedString
from momlint.readers.products.aws.arns import AccountRegion, generated_name
from momlint.readers.products.aws.existence import ConditionalStatement, is_sample, on_holder
from momlint.readers.products.aws.identity import Identity, identity_of, same_resource
from momlint.readers.products.aws.model import (
    UNKNOWN_STATEMENT,
    AwsStack,
    Entity,
    IamPolicy,
    Kind,
    Language,
    is_unknown,
)
from momlint.readers.products.aws.packaging.attributes import Field, document, doubt_of, items, place_in, text, texts
from momlint.readers.products.aws.packaging.branches import branches_of, has_choice, variants
from momlint.readers.products.aws.packaging.catalogue import AccountRegions, EntityCatalogue
from momlint.readers.products.aws.packaging.members import StackMember
from momlint.readers.products.aws.packaging.registry_sources import registry_source
from momlint.readers.products.aws.packaging.services import add_member
from momlint.readers.products.aws.packaging.unread_sources import unread_sources
from momlint.readers.products.aws.permissions import MANAGED_KEY
from momlint.readers.products.aws.policies import Statements, fault_in, managed_statement
from momlint.readers.products.aws.symbols import is_module_output
from momlint.source.gaps import Effect, gap
from momlint.source.placeholders import depends_on
from momlint.source.values import Invalid, Scalar

NODES: tuple[Kind, ...] = ("topic", "queue", "bus", "function")
#: The positions between the words of a name in camel case, as between ``SQS``, ``Queue`` and ``Url`` in
#: ``SQSQueueUrl``.
_WORD_BOUNDARY = re.compile(r"(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])")

_HOLDERS: tuple[Kind, ...] = ("topic", "queue", "bus", "function", "role", "key", "bucket")
#: The kinds that get or need a grant.
PARTIES: tuple[Kind, ...] = (*_HOLDERS, "rule", "alarm", "logs")
#: The modules of terraform-aws-modules that grant nothing on the resources that they receive.
_WITHOUT_GRANTS = re.compile(
    r"(?:apigateway-v2|cloudwatch|dynamodb-table|lambda|notify-slack|s3-bucket|sns|sqs|step-functions)"
    r"|cloudwatch//.*"
)
#: The kinds on which the other well-known modules may grant access.
_GRANTS: dict[str, tuple[Kind, ...]] = {
    "eventbridge": ("bus",),
    "lambda//modules/alias": ("function",),
    "s3-bucket//modules/notification": ("topic", "queue", "function", "bucket"),
}
#: CDK's own custom resources that grant nothing.
_CDK_HELPERS = ("Custom::LogRetention", "Custom::S3AutoDeleteObjects", "Custom::CDKBucketDeployment")
#: The settings that name no resource for a module or custom resource to change.
NOT_INPUTS = ("ServiceToken", "depends_on", "providers", "source", "version", "tags", "Tags", "description")
#: Words in the name, source or inputs of a module that suggest a policy, or a sender for which it writes one.
_GRANT_WORDS = re.compile(
    r"(?i)polic(?:y|ies)|permi[st]|grant|access|allow|principal|publisher|statement|trigger|fan.?out"
    r"|event.?(?:bridge|rule|pattern)|(?<![a-z])(?:iam(?!:)|events)(?![a-z])|(?<![\w./])[a-z.]+\.amazonaws\.com(?!/)"
)
#: The kinds whose grants name a sender, so that a module must know the sender to give one.
_DESTINATIONS: tuple[Kind, ...] = ("topic", "queue", "function")
#: More unresolved holders of one kind are not compared one by one, which would take quadratic time.
_MAX_COMPARED = 20


class Reader:
    """Collects one `AwsStack`. A method's `owner` is the resource that declares the link or policy."""

    def __init__(self, resources: ResourceSet, language: Language, account: str = "") -> None:
        from_variables = AccountRegion(
            resources.variables.get("AWS.Region", ""), resources.variables.get("AWS.AccountId", account)
        )
        places = AccountRegions([resource for resource in resources.resources if resource.exists], from_variables)
        self.stack = AwsStack(language, account=places.account)
        self.catalogue: EntityCatalogue = (resources.joined or EntityCatalogue)(self.stack, places)
        self._resources = resources
        self._by_type: dict[str, list[Resource]] = {}
        for resource in resources.resources:
            if resource.exists:
                self._by_type.setdefault(resource.type, []).append(resource)
        #: The declared roles that send or poll messages.
        self.used_roles: set[Entity] = set()
        self._doubts = {resource.address: doubt_of(resource) for resource in resources.resources if resource.doubt}
        self._unread: list[Problem] = []
        self._unresolved: list[Unresolved] = []

    def of_type(self, pattern: str) -> list[Resource]:
        """Return the resources that exist and whose type matches a regular expression."""
        return [
            resource
            for type_, resources in self._by_type.items()
            if re.fullmatch(pattern, type_)
            for resource in resources
        ]

    def field(self, resource: Resource, name: str, within: Attributes | None = None) -> Field:
        """Like `Field.of`, but take CloudFormation's name for an attribute that Terraform writes in snake case."""
        return Field.of(resource, _snake_case(name) if self.stack.language == "terraform" else name, within)

    def finish(self) -> None:
        """Add the deployment to the project."""
        stack = self.stack
        stack.problems += (*self._unread, *unread_sources(self._resources, self.catalogue))
        for entity in self.catalogue.by_address.values():
            entity.assumptions += self._resources.assumptions
        open_possible_holders(stack, self._unresolved)
        add_member(StackMember(self._resources, stack, self.catalogue))

    # Entities

    def declare(self, entities: Mapping[str, tuple[Kind, str]], rules: str) -> None:
        """Declare the resources of each type in `entities`, by kind and name attribute, and then the `rules`."""
        for type_, (kind, name) in entities.items():
            for resource in self.of_type(type_):
                self.catalogue.declare(kind, resource, Field.of(resource, name).text)
        self.prepare_rules()
        for rule in self.of_type(rules):
            self.catalogue.declare("rule", rule, self.field(rule, "Name").text, bus=self.bus(rule))

    def prepare_rules(self) -> None:
        """Resolve the other references by which a rule may name its bus."""

    def declare_aliases(self, of_functions: str, of_keys: str, key_name: str) -> None:
        """Declare the aliases of two types. `key_name` is the attribute with the name of a key's alias."""
        catalogue = self.catalogue
        for alias in self.of_type(f"{of_functions}|AWS::Lambda::Version"):
            qualifier = self.field(alias, "Name").text or generated_name(alias.address)
            declare_alias(catalogue, alias, self.field(alias, "FunctionName").text, qualifier)
        for alias in self.of_type(of_keys):
            if key := catalogue.find(self.field(alias, "TargetKeyId").text, ("key",), alias):
                catalogue.add_names(key, alias.address, catalogue.expand(Field.of(alias, key_name).text))

    def entity(self, resource: Resource) -> Entity:
        """Return the entity that a resource declares."""
        return self.catalogue.by_address[resource.address]

    def repeats_on(self, owner: Resource, holder: Entity) -> bool:
        """Return whether a resource has an unknown number of instances that all belong to one declared entity."""
        return owner.is_sample and not holder.is_external and not is_sample(self._doubts.get(holder.address, ""))

    def resolve(self, field: Field, owner: Resource, *kinds: Kind) -> Entity:
        """Return the entity of one of the `kinds` that a field names."""
        return self.catalogue.resolve(field.text, kinds, owner, field.at)

    def encrypt(self, types: str) -> None:
        """Record the keys of queues and topics."""
        for owner in self.of_type(types):
            field = self.field(owner, "KmsMasterKeyId")
            choices = [(branch, choice) for branch, choice in branches_of(owner, field) if choice.text]
            if not choices:
                continue
            entity, first_branch = self.entity(owner), choices[0][0]
            entity.key, *entity.other_keys = (self._key(choice, owner) for _, choice in choices)
            is_optional = not all(form for _, form in variants(field.value, owner.guard))
            entity.key_doubt = doubt_of(first_branch) if is_optional and first_branch is not owner else ""

    def _key(self, field: Field, owner: Resource) -> tuple[Entity, Scalar]:
        managed = re.search(rf"{MANAGED_KEY}\w+$", field.text)
        value = LocatedString([field.at.with_value(managed[0])]) if managed else field.text
        return self.resolve(Field(value, field.at), owner, "key"), field.at

    def read_fifo_settings(self, types: str) -> None:
        """Record which queues and topics are FIFO."""
        for owner in self.of_type(types):
            entity = self.entity(owner)
            entity.fifo = self.field(owner, f"Fifo{entity.kind.title()}").switch
            if entity.fifo is not None:
                entity.deduplicates = self.field(owner, "ContentBasedDeduplication").switch

    def bus(self, owner: Resource) -> Entity:
        """Return the bus that a rule, target or bus policy names, or else the default bus."""
        name = self.field(owner, "EventBusName")
        return self.catalogue.resolve(
            name.text or LocatedString([name.at.with_value("default")]), ("bus",), owner, name.at
        )

    def pass_on(self, owner: Resource, *, without: str = "") -> None:
        """Record that a module or custom resource may add grants and publishers to the entities that it receives."""
        ignored = (without, *NOT_INPUTS)
        received = [*self._received(owner, PARTIES, ignored)]
        note_receiver(owner, received, [*self.catalogue.externals])
        for entity in self._received(owner, ("bus", "topic"), ignored):
            entity.has_unknown_publishers = True

    def unread_links(self, types: str) -> None:
        """Report the pipes and schedules, which may publish anything to the buses and topics that they name."""
        for owner in self.of_type(types):
            self.not_read(owner.name, owner.type)
            for entity in self._received(owner, ("bus", "topic")):
                entity.has_unknown_publishers = True

    def _received(self, owner: Resource, kinds: Sequence[Kind], ignored: Sequence[str] = ()) -> Iterator[Entity]:
        """Yield the declared entities of some `kinds` that a resource refers to, outside the `ignored` attributes."""
        # Most values are one reference, and many repeat. A derived text names no entity of a joined deployment.
        references: dict[tuple[str, bool], str] = {}
        for value in strings_in(tuple(owner.attributes[name] for name in owner.attributes if name not in ignored)):
            for reference in (value, *(match[0] for match in REFERENCE.finditer(value))):
                references.setdefault((reference, isinstance(reference, Derived)), reference)
        for reference in references.values():
            for kind in kinds:
                if entity := self.catalogue.find(reference, (kind,), owner):
                    yield entity

    def not_read(self, at: Scalar, what: str) -> None:
        """Report a resource that moves messages or grants access, and that has no reader."""
        help_ = "review its effect on delivery, and then suppress this note"
        self._gap(at, phrase("aws-not-read", what=what), help_)

    def _gap(self, at: Scalar, message: str, help_: str) -> None:
        self._unread.append(gap(at.span, message, help_, file=at.source.file, effect=Effect.LINK))

    def unknown_links(self, field: Field, name: str = "a value") -> None:
        """Report the unknown elements in a list of links."""
        for value in texts(field.value):
            message = depends_on(phrase("the-setting", what="link"), value.unknown or name)
            self._gap(field.at, message, "give it a value with `--var`")

    def entries(self, owner: Resource, name: str, within: Attributes | None = None) -> list[Attributes]:
        """Return the mappings in a list of links. An element that is unknown is a gap."""
        field = Field.of(owner, name, within)
        self.unknown_links(field, name)
        return [entry for entry in items(field.value) if isinstance(entry, Attributes)]

    # Policies

    def may_be_used(self, role: LocatedString, near: Resource) -> bool:
        """Return whether a value may name one of the `used_roles`. The policies of other roles are not read."""
        entity = self.catalogue.find(role, ("role",), near)
        return entity in self.used_roles if entity else bool(self.used_roles)

    def managed_policy(self, arn: str, owner: Resource) -> IamPolicy:
        """Return a policy that is declared elsewhere."""
        return IamPolicy(owner.name, (managed_statement(self.catalogue.expand(arn)),))

    def policy(self, field: Field, owner: Resource) -> IamPolicy:
        """Read a policy document. A malformed one is reported, and its statements are unknown."""
        if has_choice(field.value):
            return self.branching_policy(field, owner, lambda form: self.plain_policy(form, owner))
        return self.plain_policy(field, owner)

    def branching_policy(self, field: Field, owner: Resource, read: Callable[[Field], IamPolicy]) -> IamPolicy:
        """Read each form of a conditional policy.

        An empty form leaves the default policy in place. A malformed form is not reported, because it may never apply.
        """
        summary, reported = read(field).statements, len(self.stack.problems)
        cases = tuple(
            (guard, read(Field(form, field.at)).statements if form else (UNKNOWN_STATEMENT,))
            for guard, form in variants(field.value)
        )
        del self.stack.problems[reported:]
        return IamPolicy(field.at, (ConditionalStatement(summary, cases),), doubt_of(owner))

    def plain_policy(self, field: Field, owner: Resource) -> IamPolicy:
        """Like `policy`, but take each choice in the document as unknown."""
        parsed = self._document(field, "policy", None, self.catalogue.expand)
        stated = parsed.get("Statement") if isinstance(parsed, dict) else None
        # A document needs a `Statement`, unless it is a text that starts with a placeholder.
        if parsed is not None and stated is None and not is_unknown(parsed) and "${" not in str(parsed)[:3]:
            self._reject(field.at, "policy", phrase("aws-bad-element", name="Statement"))
        statements = stated if isinstance(stated, list) else [stated]
        for number, statement in enumerate(statements):
            if name := fault_in(statement):
                self._reject(
                    place_in(field.value, field.at, ("Statement", number, name)),
                    "policy",
                    phrase("aws-bad-element", name=name),
                )
                statements[number] = UNKNOWN_STATEMENT
        return IamPolicy(field.at, Statements(statements), doubt_of(owner))

    def attach(self, policy: IamPolicy, holders: Iterable[LocatedString], kind: Kind, owner: Resource) -> None:
        """Add a policy to its holders. If a holder is external, mark the declared entities that it may be."""
        for value in holders:
            entity = self.catalogue.holder(value, kind, owner)
            doubt = on_holder(policy.doubt, self._doubts.get(entity.address, ""), is_only=kind in ("queue", "topic"))
            entity.policies.append(policy._replace(doubt=doubt))
            if not entity.is_external:
                continue
            identity = identity_of(entity)
            for namesake in self.catalogue.namesakes(identity):
                namesake.opening = owner.name, phrase("aws-unresolved-policy")
            if isinstance(value, Derived):
                self._unresolved.append(Unresolved(kind, None, owner.name))
            elif "${" in (identity.name or identity.symbol) and not is_module_output(value):
                # A module returns a declared entity only if it receives it, and `pass_on` records that.
                self._unresolved.append(Unresolved(kind, identity, owner.name))

    def permit(self, owner: Resource, function: LocatedString) -> None:
        """Add a Lambda permission."""
        expand = self.catalogue.expand
        action, principal = self.field(owner, "Action").text, self.field(owner, "Principal").text
        conditions = {key: self.field(owner, key).text for key in ("SourceArn", "SourceAccount", "PrincipalOrgID")}
        kind = "AWS" if re.match(r"arn:|\d", expand(principal)) else "Service"
        statement = {
            "Effect": "Allow",
            "Action": str(action),
            "Resource": "*",
            "Principal": "*" if principal == "*" else {kind: expand(principal)},
            "Condition": {"StringLike": {f"aws:{key}": expand(value) for key, value in conditions.items() if value}},
        }
        functions = [function] if function else []
        self.attach(IamPolicy(owner.name, (statement,), doubt_of(owner)), functions, "function", owner)

    def _document(self, field: Field, what: str, otherwise: Any, expand: Callable[[str], str] = str) -> Any:
        """Return a field as plain JSON, or else `otherwise`. Report malformed text that has no unknown part."""
        try:
            return document(field.value, field.at, expand)
        except Invalid as error:
            if "${" not in field.text:
                self._reject(field.at, what, fields_of(error.problem.message)["why"])
            return otherwise

    def _reject(self, at: Scalar, what: str, why: str) -> None:
        message = phrase("aws-malformed", what=what, why=why)
        self.stack.problems.append(Problem("MOM813", at.span, message, f"correct the {what}", file=at.source.file))


@cache
def _snake_case(name: str) -> str:
    return _WORD_BOUNDARY.sub("_", name).lower()


class Unresolved(NamedTuple):
    """A policy for an external entity. `identity` is None if its holder may be anything."""

    kind: Kind
    identity: Identity | None
    at: Scalar


def _granted_kinds(owner: Resource) -> tuple[Kind, ...]:
    """Return the kinds of entity on which a module or custom resource may grant access, if it receives them."""
    if owner.type in _CDK_HELPERS:
        return ()
    source = registry_source(owner)
    if source is None:
        return _HOLDERS
    return () if _WITHOUT_GRANTS.fullmatch(source.name) else _GRANTS.get(source.name, _HOLDERS)


def note_receiver(owner: Resource, received: Sequence[Entity], externals: Sequence[Entity]) -> None:
    """Set the `opening` or the `receiver` of the entities that a module or custom resource receives."""
    holders = [entity for entity in received if entity.kind in _granted_kinds(owner)]
    if not holders:
        return
    # A module may return what it receives, so a policy for its output may be the grant.
    is_returned = any(entity.policies and f"{{{owner.address}." in entity.arn for entity in externals)
    may_grant = is_returned or _suggests_grant(owner)
    for entity in holders:
        knows_sender = any(other.kind not in (entity.kind, "key") for other in received)
        if may_grant or knows_sender or entity.kind not in _DESTINATIONS:
            entity.opening = owner.name, phrase("aws-passed-on", name=owner.address)
        else:
            entity.receiver = owner.address


def _suggests_grant(owner: Resource) -> bool:
    """Return false for a remote module or stack whose call has no sign of a policy."""
    if owner.type not in ("module", *NESTING) or text(owner.attributes, "source").startswith("."):
        return True
    source = registry_source(owner)
    if source and source.name in _GRANTS:
        return True
    return any(map(_GRANT_WORDS.search, (owner.name.value, *_literals(owner.attributes))))


def _literals(value: Attribute) -> Iterator[str]:
    """Yield the keys and strings of a value, without tags and without the names of the resources that it refers to."""
    if isinstance(value, str):
        yield re.sub(r"\$\{aws_(?:sns|sqs|lambda)_[^{}]*\}", "", value)
    elif isinstance(value, Attributes):
        for name in value:
            if name == "source" or name not in NOT_INPUTS:
                yield name
                yield from _literals(value[name])
    elif value:
        for item in value:
            yield from _literals(item)


def open_possible_holders(stack: AwsStack, unresolved: Sequence[Unresolved]) -> None:
    """Set the `opening` of each declared entity that may be the holder of an unresolved policy."""
    by_kind: dict[Kind, list[Unresolved]] = defaultdict(list)
    for policy in reversed(unresolved):
        by_kind[policy.kind].append(policy)
    for entity in stack.entities:
        policies = by_kind[entity.kind]
        if entity.is_external or entity.opening:
            continue
        for policy in policies:
            if len(policies) > _MAX_COMPARED or _may_be(policy.identity, entity, stack):
                entity.opening = policy.at, phrase("aws-unresolved-policy")
                break


def _may_be(holder: Identity | None, entity: Entity, stack: AwsStack) -> bool:
    if holder is None:
        return True
    if stack.language != "terraform":
        # Parameters and imports have their values before the stack exists, so they hold no generated name.
        if "«" in entity.name and "«" not in holder.name:
            return False
        if not holder.name and "${" not in entity.name:
            return False
    return same_resource(holder, identity_of(entity)) is not False


def qualified_function(
    catalogue: EntityCatalogue, function: LocatedString, qualifier: str, near: Resource
) -> LocatedString:
    """Return a value for an alias or version of a function. `function` may already end with the qualifier."""
    if not qualifier or isinstance(function, Derived):
        return function
    suffix = f":{catalogue.expand(qualifier)}"
    declared = catalogue.find(function, ("function",), near)
    unqualified = (declared.arn if declared else catalogue.expand(function)).removesuffix(suffix)
    return LocatedString([near.name.with_value(unqualified + suffix)], function.unknown)


def declare_alias(catalogue: EntityCatalogue, alias: Resource, function: LocatedString, qualifier: str) -> None:
    """Declare an alias or version. It is external if its function is, as another deployment may add permissions."""
    declared = catalogue.find(function, ("function",), alias)
    if declared is None:
        catalogue.look_up("function", alias, qualified_function(catalogue, function, qualifier, alias))
    else:
        catalogue.declare("function", alias, f"{declared.name}:{qualifier}").function = declared
