"""Builds the links and policies of a deployment. The readers of both languages call it with their own attributes."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, Literal, NamedTuple

from momlint.base.labels import reserve
from momlint.base.phrasing import fields_of, phrase
from momlint.findings import Problem
from momlint.formats.containers import Container
from momlint.formats.filesystem import ContainerFiles
from momlint.formats.model import Service
from momlint.formats.resource_sets import ResourceSet
from momlint.formats.resources import REFERENCE, Attribute, Attributes, Resource, strings_in
from momlint.formats.strings import Derived, Located
from momlint.products.aws.admission import MANAGED_KEY
from momlint.products.aws.arns import arn_of
from momlint.products.aws.filters.model import Scope, is_placeholder
from momlint.products.aws.filters.parsing import MalformedPattern, parse_pattern
from momlint.products.aws.model import (
    ANY_GRANT,
    UNKNOWN_STATEMENT,
    Entity,
    Kind,
    Language,
    Link,
    Policy,
    Selector,
    Stack,
    is_unknown,
)
from momlint.products.aws.packaging.catalogue import Catalogue
from momlint.products.aws.packaging.elsewhere import note_other_deployments
from momlint.products.aws.packaging.values import document, items, place_in, texts
from momlint.products.aws.policies import Statements, fault_in
from momlint.source.gaps import Effect, gap, has_effect
from momlint.source.template_variables import depends_on
from momlint.source.values import Invalid, Scalar

NODES: tuple[Kind, ...] = ("topic", "queue", "bus", "function")
_PROTOCOLS: dict[str, Kind] = {"sqs": "queue", "lambda": "function"}


class Field(NamedTuple):
    """An attribute and its location."""

    value: Attribute
    at: Scalar

    @classmethod
    def of(cls, resource: Resource, name: str, within: Attributes | None = None) -> Field:
        """Return an attribute of a resource, or of a mapping in it. One that is absent is located at the resource."""
        attributes = resource.attributes if within is None else within
        return cls(attributes.get(name), attributes.at.get(name, resource.name))

    @property
    def text(self) -> Located:
        """Return the value if it is a string, or else an empty string."""
        return self.value if isinstance(self.value, Located) else Located(())

    @property
    def is_set(self) -> bool:
        """Return whether there is a value that is not empty."""
        return bool(self.value)


class Rule(NamedTuple):
    """A rule that is not disabled. The `source` of a scheduled rule is the rule itself."""

    entity: Entity
    source: Entity
    selector: Selector | None
    role: Entity | None = None


class Reader:
    """Collects one `Stack`. A method's `owner` is the resource that declares the link or policy."""

    def __init__(self, resources: ResourceSet, language: Language, account: str = "") -> None:
        self.stack = Stack(language, account=resources.variables.get("AWS.AccountId", account))
        self.catalogue = Catalogue(self.stack)
        self._resources = resources
        self._by_type: dict[str, list[Resource]] = {}
        for resource in resources.resources:
            if resource.exists:
                self._by_type.setdefault(resource.type, []).append(resource)
        #: The roles of rules and targets.
        self.used_roles: set[Entity] = set()
        self._unread: list[Problem] = []

    def of_type(self, pattern: str) -> list[Resource]:
        """Return the resources that exist and whose type matches a regular expression."""
        return [
            resource for type_, found in self._by_type.items() if re.fullmatch(pattern, type_) for resource in found
        ]

    def finish(self) -> None:
        """Add the deployment to the project, unless it has no topic, queue, bus or link."""
        project, stack = self._resources.project, self.stack
        if not stack.links and self.catalogue.kinds.isdisjoint(("topic", "queue", "bus")):
            return
        stack.problems += self._unread
        note_other_deployments(stack, self._resources)
        first = stack.links[0].at if stack.links else stack.entities[0].label
        name = first.with_value(reserve("aws", {service.name for service in project.services}))
        container = Container(name.sourced(), "", (), (), {}, (), (), "aws", declared=stack)
        guesses = [problem for problem in project.problems if has_effect(problem, Effect.GUESS)]
        project.problems[:] = [problem for problem in project.problems if problem not in guesses]
        project.services.append(
            Service(name.value, container, ContainerFiles((), "/", self._resources.access), problems=guesses)
        )

    # Entities

    def resolve(self, field: Field, owner: Resource, *kinds: Kind) -> Entity:
        """Return the entity of one of the `kinds` that a field names."""
        return self.catalogue.resolve(field.text, kinds, owner, field.at)

    def encrypt(self, owner: Resource, field: Field) -> None:
        """Record the key of a queue or topic."""
        if field.text:
            managed = re.search(rf"{MANAGED_KEY}\w+$", field.text)
            value = Located([field.at.with_value(managed[0])]) if managed else field.text
            self.catalogue.by_address[owner.address].key = self.resolve(Field(value, field.at), owner, "key"), field.at

    def bus(self, name: Field, owner: Resource) -> Entity:
        """Return the bus that a field names, or else the default bus."""
        return self.resolve(
            name if name.text else Field(Located([name.at.with_value("default")]), name.at), owner, "bus"
        )

    def pass_on(self, owner: Resource, *, without: str = "") -> None:
        """Record that a resource which momlint cannot read may add grants to the entities that it receives."""
        for entity in self._received(owner, (*NODES, "role", "key"), without):
            entity.opening = owner.name, phrase("aws-passed-on", name=owner.address)

    def unread_link(self, owner: Resource) -> None:
        """Report a pipe or a schedule, which may publish anything to the buses and topics that it names."""
        self.not_read(owner.name, owner.type)
        for entity in self._received(owner, ("bus", "topic")):
            entity.has_unknown_publishers = True

    def _received(self, owner: Resource, kinds: Sequence[Kind], without: str = "") -> Iterator[Entity]:
        for value in strings_in(tuple(owner.attributes[name] for name in owner.attributes if name != without)):
            for reference in (value, *(match[0] for match in REFERENCE.finditer(value))):
                yield from filter(None, (self.catalogue.find(reference, (kind,), owner) for kind in kinds))

    def not_read(self, at: Scalar, what: str) -> None:
        """Report a resource that moves messages or grants access, and that has no reader."""
        help_ = "review its effect on delivery, and then suppress this note"
        self._unread.append(
            gap(at.span, phrase("aws-not-read", what=what), help_, file=at.source.file, effect=Effect.LINK)
        )

    def entries(self, owner: Resource, name: str, within: Attributes | None = None) -> list[Attributes]:
        """Return the mappings in a list of links. An element that is unknown is a gap."""
        field = Field.of(owner, name, within)
        for value in texts(field.value):
            self._unread.append(
                gap(
                    field.at.span,
                    depends_on(phrase("the-setting", what="link"), value.unknown or name),
                    "give it a value with `--var`",
                    file=field.at.source.file,
                    effect=Effect.LINK,
                )
            )
        return [entry for entry in items(field.value) if isinstance(entry, Attributes)]

    # Policies

    def may_be_used(self, role: Located, near: Resource) -> bool:
        """Return whether a value may name one of the `used_roles`. The policies of other roles are not read."""
        entity = self.catalogue.find(role, ("role",), near)
        return entity in self.used_roles if entity else bool(self.used_roles)

    def managed_policy(self, arn: str, owner: Resource) -> Policy:
        """Return a policy that is declared elsewhere. One of AWS's own is taken to deny nothing."""
        return Policy(owner.name, (ANY_GRANT if ":iam::aws:policy/" in arn else UNKNOWN_STATEMENT,))

    def policy(self, field: Field, owner: Resource) -> Policy:
        """Read a policy document. A malformed one is reported, and its statements are unknown."""
        try:
            parsed = document(field.value, field.at, self.catalogue.expand)
        except Invalid as error:
            parsed = None
            if "${" not in field.text:
                self._reject(field.at, "policy", fields_of(error.problem.message)["why"])
        stated = parsed.get("Statement") if isinstance(parsed, dict) else None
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
        return Policy(field.at, Statements(statements), doubt_of(owner))

    def attach(self, policy: Policy, holders: Iterable[Located], kind: Kind, owner: Resource) -> None:
        """Add a policy to entities. One whose entity is not resolved may be for any of that kind."""
        for value in holders:
            if entity := self.catalogue.find(value, (kind,), owner):
                entity.policies.append(policy)
            elif isinstance(value, Derived) or ("${" in value and self.stack.language == "terraform"):
                for entity in (entity for entity in self.stack.entities if entity.kind == kind):
                    entity.opening = owner.name, phrase("aws-unresolved-policy")

    def permit(
        self, owner: Resource, function: Located, action: str, principal: str, conditions: dict[str, str]
    ) -> None:
        """Add a Lambda permission. `conditions` holds the value of each condition key, or an empty string."""
        expand = self.catalogue.expand
        statement = {
            "Effect": "Allow",
            "Action": str(action),
            "Resource": "*",
            "Principal": "*"
            if principal == "*"
            else {"AWS" if re.match(r"arn:|\d", expand(principal)) else "Service": expand(principal)},
            "Condition": {"StringLike": {key: expand(value) for key, value in conditions.items() if value}},
        }
        self.attach(Policy(owner.name, (statement,), doubt_of(owner)), [function], "function", owner)

    # Links

    def rule(self, entity: Entity, owner: Resource, pattern: Field, role: Field | None = None) -> Rule:
        """Read the pattern and the role of a declared rule."""
        own_role = self.resolve(role, owner, "role") if role and role.text else None
        if not pattern.is_set:
            return Rule(entity, entity, None, own_role)
        return Rule(entity, self.catalogue.buses[entity], self._selector(pattern, Scope.EVENT, "body"), own_role)

    def external_rule(self, name: Field, owner: Resource, bus: Entity) -> Rule:
        """Return a rule that is declared elsewhere, so that its pattern is unknown."""
        entity = self.resolve(name, owner, "rule")
        scope = "" if bus.name == "default" else f"{bus.name}/"
        entity.arn = arn_of("rule", scope + entity.name, self.stack.account)
        return Rule(entity, entity, None)

    def target(
        self, owner: Resource, rule: Rule, target: Entity | Field, role: Field | None = None, *, keeps_body: bool
    ) -> Link:
        """Add the link from a rule's bus to one of its targets."""
        link = self._link(owner, rule.source, target, NODES, rule.entity)
        link.selector, link.keeps_body = rule.selector, keeps_body
        link.is_rule_role = not (role and role.text)
        link.role = self.resolve(role, owner, "role") if role and role.text else rule.role
        return link

    def dead_letters(self, owner: Resource, of: Link, queue: Entity | Field) -> None:
        """Add the link that carries what another link fails to deliver."""
        if isinstance(queue, Entity) or queue.text:
            link = self._link(owner, of.source, queue, ("queue",), of.sender)
            link.selector, link.role, link.is_dead_letter = of.selector, of.role, True
            link.keeps_body, link.doubt = of.keeps_body, of.doubt

    def subscription(
        self, owner: Resource, topic: Entity, protocol: str, endpoint: Entity | Field, options: Sequence[Field]
    ) -> Link:
        """Add a subscription. `options` are its filter policy, filter scope, raw delivery and redrive policy."""
        policy, scope, raw, redrive = options
        if isinstance(endpoint, Field) and protocol.lower() not in _PROTOCOLS and "${" not in protocol:
            # An address may hold personal data or a token, so the endpoint has the name of its subscription.
            endpoint = Entity(
                "endpoint", endpoint.at.with_value(f"{owner.name.value}-{re.sub(r'[^a-z]', '', protocol.lower())}")
            )
        kinds = [_PROTOCOLS[protocol.lower()]] if protocol.lower() in _PROTOCOLS else [*_PROTOCOLS.values()]
        link = self._link(owner, topic, endpoint, kinds, topic)
        link.keeps_body = raw.text == "true"
        if policy.is_set and "${" in scope.text:
            link.unknown = phrase("aws-value-unknown", what="the filter's scope")
        elif policy.is_set:
            is_body = scope.text == "MessageBody"
            link.selector = self._selector(
                policy, *((Scope.BODY, "body") if is_body else (Scope.ATTRIBUTES, "attributes"))
            )
        self.dead_letters(owner, link, self._redrive_target(redrive))
        return link

    def notification(self, owner: Resource, sender: Entity, target: Entity | Field, *kinds: Kind) -> Link:
        """Add a link from a bucket or an alarm."""
        return self._link(owner, sender, target, kinds, sender)

    def alarm(self, owner: Resource, actions: Iterable[Field]) -> None:
        """Add the links from an alarm to topics and functions. Its other actions carry no messages."""
        entity = self.catalogue.by_address[owner.address]
        for value, at in {value: field.at for field in reversed([*actions]) for value in texts(field.value)}.items():
            if not re.search(r"arn:[^:]*:(?!sns|lambda)|autoscaling|Policy", value) or self.catalogue.find(
                value, NODES, owner
            ):
                self.notification(owner, entity, Field(value, at), "topic", "function")

    def redrive(self, owner: Resource, queue: Entity, policy: Field) -> None:
        """Add the link from a queue to its dead-letter queue."""
        if (target := self._redrive_target(policy)).text:
            self._link(owner, queue, target, ("queue",), None).is_dead_letter = True

    def mapping(
        self, owner: Resource, source: Entity | Field, function: Entity | Field, filters: Sequence[Field]
    ) -> None:
        """Add the link from a queue to a function that polls it. Other event sources are not read."""
        if isinstance(source, Field):
            if not (self.catalogue.find(source.text, ("queue",), owner) or re.match(r"arn:[^:]*:sqs:", source.text)):
                return
            source = self.resolve(source, owner, "queue")
        link = self._link(owner, source, function, ("function",), None)
        if not filters:
            return
        try:
            patterns = [document(field.value, field.at) for field in filters]
        except Invalid:
            patterns = ["${pattern}"]
        is_body = all(
            isinstance(found, dict) and [*found] == ["body"] and isinstance(found["body"], dict) for found in patterns
        )
        patterns = [found["body"] for found in patterns] if is_body else patterns
        value = {"$or": patterns} if len(patterns) > 1 else patterns[0]
        link.selector = self._parsed(value, filters[0], Scope.EVENT, "body" if is_body else "envelope")

    def _link(
        self, owner: Resource, source: Entity, target: Entity | Field, kinds: Sequence[Kind], sender: Entity | None
    ) -> Link:
        at, unknown = owner.name, ""
        if isinstance(target, Field):
            at, value = target.at, target.text
            target = self.resolve(target, owner, *kinds)
            if target is source and target.is_external:  # The default bus of another account or region.
                target = Entity("endpoint", at.with_value(owner.name.value))
            if target.is_external and isinstance(value, Derived) and not self.catalogue.kinds.isdisjoint(kinds):
                unknown = phrase("aws-depends-on", what="its destination", name=value.unknown)
        self.stack.links.append(Link(at, source, target, sender, doubt=doubt_of(owner), unknown=unknown))
        return self.stack.links[-1]

    def _redrive_target(self, policy: Field) -> Field:
        try:
            parsed = document(policy.value, policy.at) if policy.is_set else {}
        except Invalid as error:
            parsed = {}
            if "${" not in policy.text:
                self._reject(policy.at, "redrive policy", fields_of(error.problem.message)["why"])
        if not isinstance(parsed, dict):
            return policy
        return Field(Located([policy.at.with_value(str(parsed.get("deadLetterTargetArn") or ""))]), policy.at)

    def _selector(self, field: Field, scope: Scope, reads: Literal["body", "attributes"]) -> Selector:
        try:
            return self._parsed(document(field.value, field.at), field, scope, reads)
        except Invalid as error:
            if "${" not in field.text:
                self._reject(field.at, "filter", fields_of(error.problem.message)["why"])
            return self._parsed("${filter}", field, scope, reads)

    def _parsed(
        self, value: Any, field: Field, scope: Scope, reads: Literal["body", "attributes", "envelope"]
    ) -> Selector:
        """Parse a filter. A malformed one is reported, and counts as unknown."""
        if isinstance(value, str) and not is_placeholder(value):
            value = "${filter}" if "${" in value else value
        try:
            pattern = parse_pattern(value, scope)
        except MalformedPattern as error:
            self._reject(place_in(field.value, field.at, error.path), "filter", error.why)
            pattern = parse_pattern("${filter}", scope)
        return Selector(pattern, reads, field.at)

    def _reject(self, at: Scalar, what: str, why: str) -> None:
        message = phrase("aws-malformed", what=what, why=why)
        self.stack.problems.append(Problem("MOM813", at.span, message, f"correct the {what}", file=at.source.file))


def doubt_of(resource: Resource) -> str:
    """Return the condition or variable that decides whether a resource exists, or an empty string."""
    if resource.doubt is None:
        return ""
    start, end = resource.doubt.span
    condition = resource.name.source.text.lines[start.line - 1][start.column - 1 : end.column - 1].strip("\"'")
    return condition if "::" in resource.type else str(fields_of(resource.doubt.message).get("name", "its count"))
