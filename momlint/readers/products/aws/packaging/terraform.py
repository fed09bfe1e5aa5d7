"""Reads the messaging resources of a Terraform root module or plan.

The attributes of a data source stand for the resource, region or account that it looks up (`read_lookups`).
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from momlint.readers.formats.resource_sets import ResourceSet
from momlint.readers.formats.resources import REFERENCE, Attribute, Attributes, Resource
from momlint.readers.formats.strings import Derived, LocatedString
from momlint.readers.products.aws.arns import kind_of
from momlint.readers.products.aws.model import ANY_GRANT, UNKNOWN_STATEMENT, Entity, IamPolicy, Kind, Statement
from momlint.readers.products.aws.packaging.attributes import Field, block, doubt_of, plain, text, texts
from momlint.readers.products.aws.packaging.branches import (
    branched,
    branches_of,
    by_branch,
    overridden,
    with_exact_texts,
)
from momlint.readers.products.aws.packaging.catalogue import EntityCatalogue
from momlint.readers.products.aws.packaging.links import EnabledRule, LinkReader
from momlint.readers.products.aws.packaging.reader import qualified_function
from momlint.readers.products.aws.packaging.registry_modules import expand_calls
from momlint.readers.products.aws.packaging.senders import add_senders, declare_log_groups
from momlint.readers.products.aws.policies import Statements

#: The kind of each type, and the argument with its name.
_ENTITIES: dict[str, tuple[Kind, str]] = {
    "aws_sns_topic": ("topic", "name"),
    "aws_sqs_queue": ("queue", "name"),
    "aws_cloudwatch_event_bus": ("bus", "name"),
    "aws_lambda_function": ("function", "function_name"),
    "aws_s3_bucket": ("bucket", "bucket"),
    "aws_iam_role": ("role", "name"),
    "aws_kms_key": ("key", ""),
    "aws_cloudwatch_(?:metric|composite)_alarm": ("alarm", "alarm_name"),
}
#: The resources that attach a policy, and the argument that names its holder.
_POLICIES: dict[str, tuple[Kind, str]] = {
    "aws_sqs_queue_policy": ("queue", "queue_url"),
    "aws_sns_topic_policy": ("topic", "arn"),
    "aws_cloudwatch_event_bus_policy": ("bus", "event_bus_name"),
    "aws_kms_key_policy": ("key", "key_id"),
}
_NOTIFICATIONS: dict[str, tuple[Kind, str]] = {
    "topic": ("topic", "topic_arn"),
    "queue": ("queue", "queue_arn"),
    "lambda_function": ("function", "lambda_function_arn"),
}
_ELEMENTS = {"actions": "Action", "not_actions": "NotAction", "resources": "Resource", "not_resources": "NotResource"}

#: The kind of each data source, and the argument with the name that it looks up.
_LOOKUPS: dict[str, tuple[Kind, str]] = {
    "data.aws_sns_topic": ("topic", "name"),
    "data.aws_sqs_queue": ("queue", "name"),
    "data.aws_cloudwatch_event_bus": ("bus", "name"),
    "data.aws_cloudwatch_log_group": ("logs", "name"),
    "data.aws_s3_bucket": ("bucket", "bucket"),
    "data.aws_iam_role": ("role", "name"),
    "data.aws_lambda_function": ("function", "function_name"),
    "data.aws_lambda_alias": ("function", "function_name"),
    "data.aws_kms_alias": ("key", "name"),
    "data.aws_kms_key": ("key", "key_id"),
}


def read(module: ResourceSet) -> None:
    """Add the topics, queues, buses and links of a root module."""
    accounts = {identity.attributes.known("account_id") for identity in module.of_type("data.aws_caller_identity")}
    resources, calls = expand_calls(with_exact_texts(module.resources))
    module = module._replace(resources=by_branch(resources))
    reader = _TerraformReader(module, "terraform", accounts.pop() if len(accounts) == 1 else "")
    for call in calls:
        reader.catalogue.values.update(call.outputs)
        for field in call.unknown_links:
            reader.unknown_links(field)
    reader.declare_entities()
    for created in (resource for call in calls for resource in call.resources if resource.type.startswith("aws_")):
        if entity := reader.catalogue.by_address.get(created.address):
            entity.assumptions = ("registry-modules",)
    declare_log_groups(reader)
    reader.add_policies()
    reader.add_links()
    add_senders(reader)
    reader.add_role_policies()
    reader.finish()


class _TerraformReader(LinkReader):
    def declare_entities(self) -> None:
        read_places(self.catalogue, self.of_type("data.aws_(?:region|caller_identity)"))
        self.declare(_ENTITIES, "aws_cloudwatch_event_rule")
        for bus in self.of_type("aws_cloudwatch_event_bus"):
            self.entity(bus).has_unknown_publishers = bool(text(bus.attributes, "event_source_name"))
        self.encrypt("aws_sns_topic|aws_sqs_queue")
        self.read_fifo_settings("aws_sns_topic|aws_sqs_queue")

    def prepare_rules(self) -> None:
        read_lookups(self.catalogue, self.of_type("data.aws_lambda_function"))
        self.declare_aliases("aws_lambda_alias", "aws_kms_alias", "name")
        read_lookups(self.catalogue, self.of_type("data.(?!aws_lambda_function).*"))

    def add_policies(self) -> None:
        """Attach the resource policies and permissions, and note what unread modules and KMS grants may add."""
        self._documents = {source.address: source for source in self.of_type("data.aws_iam_policy_document")}
        for type_, (kind, holder) in _POLICIES.items():
            for resource in self.of_type(type_):
                self.attach(self._policy(resource), texts(resource.attributes.get(holder)), kind, resource)
        for resource in self.of_type("aws_sqs_queue|aws_sns_topic|aws_kms_key"):
            entity, field = self.entity(resource), Field.of(resource, "policy")
            # After an apply, a plan repeats the attached policy here.
            if field.is_set and not (entity.policies and _is_from_plan(field, resource)):
                entity.policies.insert(0, self._policy(resource)._replace(doubt=""))
        for permission in self.of_type("aws_lambda_permission"):
            function, qualifier = (text(permission.attributes, name) for name in ("function_name", "qualifier"))
            self.permit(permission, qualified_function(self.catalogue, function, qualifier, permission))
        for permission in self.of_type("aws_cloudwatch_event_permission"):
            account = {"AWS": self.catalogue.expand(text(permission.attributes, "principal"))}
            statement = {"Effect": "Allow", "Action": "events:PutEvents", "Resource": "*", "Principal": account}
            self.bus(permission).policies.append(IamPolicy(permission.name, (statement,), doubt_of(permission)))
        for resource in self.of_type("module|aws_kms_grant"):
            self.pass_on(resource)

    def add_links(self) -> None:
        for resource in self.of_type("aws_sns_topic_subscription"):
            self.subscribe(resource)
        self._add_targets()
        self.alarms("aws_cloudwatch_(?:metric|composite)_alarm")
        for resource in self.of_type("aws_s3_bucket_notification"):
            bucket = self.resolve(Field.of(resource, "bucket"), resource, "bucket")
            for name, (kind, argument) in _NOTIFICATIONS.items():
                for owner, entry in branches_of(resource, Field.of(resource, name)):
                    target = Field.of(owner, argument, entry.value) if isinstance(entry.value, Attributes) else entry
                    self.bucket_notification(owner, bucket, target, kind, entry.value)
        self._add_redrive_policies()
        for resource in self.of_type("aws_lambda_event_source_mapping"):
            if text(resource.attributes, "enabled") != "false":
                filters = block(resource.attributes, "filter_criteria").get("filter")
                patterns = Field.each(resource, "pattern", filters, resource.name)
                self.mapping(
                    resource, Field.of(resource, "event_source_arn"), Field.of(resource, "function_name"), patterns
                )
        self.unread_links("aws_pipes_pipe|aws_scheduler_schedule|aws_eventbridgev2_.*")

    def _add_redrive_policies(self) -> None:
        attached = {
            resource: self.resolve(Field.of(resource, "queue_url"), resource, "queue")
            for resource in self.of_type("aws_sqs_queue_redrive_policy")
        }
        redriven = set(attached.values())
        for resource in self.of_type("aws_sqs_queue"):
            # After an apply, a plan repeats the attached policy here.
            is_repeated = _is_from_plan(Field.of(resource, "redrive_policy"), resource)
            if not (is_repeated and self.entity(resource) in redriven):
                self.redrive(resource, self.entity(resource))
        for resource, queue in attached.items():
            self.redrive(resource, queue)

    def _add_targets(self) -> None:
        rules: dict[Entity, EnabledRule | None] = {}
        for resource in self.of_type("aws_cloudwatch_event_rule"):
            entity, attributes = self.entity(resource), resource.attributes
            if text(attributes, "state") == "DISABLED" or text(attributes, "is_enabled") == "false":
                rules[entity] = None
            else:
                rules[entity] = self.rule(resource, Field.of(resource, "event_pattern"), Field.of(resource, "role_arn"))
        for resource in self.of_type("aws_cloudwatch_event_target"):
            name, bus = Field.of(resource, "rule"), self.bus(resource)
            declared = self.catalogue.find(name.text, ("rule",), resource, bus)
            rule = rules[declared] if declared else self.external_rule(name, resource, bus)
            if rule is not None:
                self.add_target(resource, rule)

    def add_role_policies(self) -> None:
        """Read the policies, trust policy and permissions boundary of each role in `used_roles`."""
        for resource in self.of_type("aws_iam_role_policy"):
            if self.may_be_used(text(resource.attributes, "role"), resource):
                self.attach(self._policy(resource), texts(resource.attributes.get("role")), "role", resource)
        managed = managed_policies(self.catalogue, self.of_type("aws_iam_policy"), self.of_type("data.aws_iam_policy"))

        def attach(owner: Resource, arns: str, roles: list[LocatedString]) -> None:
            roles = [role for role in roles if self.may_be_used(role, owner)]
            if not roles:
                return
            for arn in map(self.catalogue.expand, texts(owner.attributes.get(arns))):
                policy = self._policy(managed[arn]) if arn in managed else self.managed_policy(arn, owner)
                self.attach(policy._replace(doubt=doubt_of(owner)), roles, "role", owner)

        for resource in self.of_type("aws_iam_role"):
            if (role := self.entity(resource)) in self.used_roles:
                role.trust = self._policy(resource, "assume_role_policy")
                for field in Field.each(resource, "policy", resource.attributes.get("inline_policy"), resource.name):
                    if field.is_set:
                        role.policies.append(self._read(field, resource)._replace(doubt=""))
                if boundary := managed.get(self.catalogue.expand(text(resource.attributes, "permissions_boundary"))):
                    role.boundary = self._policy(boundary)
                reference = LocatedString([resource.name.with_value(f"${{{resource.address}}}")])
                attach(resource, "managed_policy_arns", [reference])
        for resource in self.of_type("aws_iam_role_policy_attachment"):
            attach(resource, "policy_arn", texts(resource.attributes.get("role")))
        for resource in self.of_type("aws_iam_policy_attachment"):
            attach(resource, "policy_arn", texts(resource.attributes.get("roles")))
        for resource in self.of_type("aws_iam_role_policy_attachments_exclusive"):
            attach(resource, "policy_arns", texts(resource.attributes.get("role_name")))

    def _policy(self, resource: Resource, argument: str = "policy") -> IamPolicy:
        return self._read(Field.of(resource, argument), resource)

    def _read(self, field: Field, owner: Resource, outer: tuple[Resource, ...] = ()) -> IamPolicy:
        """Read JSON text, or the ``aws_iam_policy_document`` that it refers to."""
        if field.text.alternatives:
            return self.branching_policy(field, owner, lambda form: self._read_form(form, owner, outer))
        return self._read_form(field, owner, outer)

    def _read_form(self, field: Field, owner: Resource, outer: tuple[Resource, ...]) -> IamPolicy:
        """Read one form of a policy. `outer` holds the documents that include this one, which stops a cycle."""
        reference = REFERENCE.fullmatch(field.text.strip())
        source = self._documents.get(reference[1].rpartition(".")[0]) if reference else None
        if source is None or source in outer:
            return self.plain_policy(field, owner)

        def included(value: Attribute) -> tuple[Statement, ...]:
            return self._read_form(Field(value, source.name), source, (*outer, source)).statements

        def merged(*names: str) -> list[Statement]:
            return branched(tuple(map(source.attributes.get, names)), included)

        declared = branched(source.attributes.get("statement"), lambda value: [self._statement(value)])
        later = [*declared, *merged("override_json", "override_policy_documents")]
        statements = overridden(merged("source_json", "source_policy_documents"), later)
        # A function of the document may have added statements.
        if isinstance(field.value, Derived):
            statements.append(ANY_GRANT)
        return IamPolicy(source.name, Statements(statements), doubt_of(owner), is_document=True)

    def _statement(self, attributes: Any) -> Statement:
        """Convert a ``statement`` block of an ``aws_iam_policy_document`` to its JSON form."""
        if not isinstance(attributes, Attributes):
            return UNKNOWN_STATEMENT
        stated = plain(attributes, self.catalogue.expand)
        statement = {"Sid": stated.get("sid", ""), "Effect": stated.get("effect") or "Allow"}
        statement |= {element: stated[name] for name, element in _ELEMENTS.items() if stated.get(name)}
        for name, element in (
            ("principals", "Principal"),
            ("not_principals", "NotPrincipal"),
            ("condition", "Condition"),
        ):
            entries = stated.get(name) or []
            if not isinstance(entries, list) or not all(map(_is_known_block, entries)):
                statement[element] = "${unknown}"
                continue
            for entry in entries:
                table = statement.setdefault(element, {})
                if name == "condition":
                    table = table.setdefault(str(entry.get("test")), {})
                    key, values = str(entry.get("variable")), entry.get("values")
                else:
                    key, values = str(entry.get("type")), entry.get("identifiers")
                listed = table.setdefault("AWS" if key == "*" else key, [])
                listed.extend(values if isinstance(values, list) else [values])
        return statement


def _is_from_plan(field: Field, resource: Resource) -> bool:
    """Return whether an argument is located at its resource's name, because no configuration file sets it."""
    at, name = field.at, resource.name
    return (at.source, at.start, at.end) == (name.source, name.start, name.end)


def _is_known_block(entry: Any) -> bool:
    return isinstance(entry, dict) and "${" not in str(entry.get("type"))


def read_places(catalogue: EntityCatalogue, lookups: Sequence[Resource]) -> None:
    """Give each lookup of a region or account the value for its provider."""
    for lookup in lookups:
        place, address = catalogue.places.of(lookup), lookup.address
        if lookup.type == "data.aws_region":
            region = text(lookup.attributes, "name") or place.region
            catalogue.values.update({f"{address}.{name}": region for name in ("name", "id", "region")})
        elif lookup.type == "data.aws_caller_identity":
            catalogue.values.update({f"{address}.{name}": place.account for name in ("account_id", "id")})


def read_lookups(catalogue: EntityCatalogue, lookups: Sequence[Resource]) -> None:
    """Resolve the lookups of entities. The declared entities and their aliases must be in the catalogue."""
    for lookup in lookups:
        if lookup.type not in _LOOKUPS:
            continue
        kind, argument = _LOOKUPS[lookup.type]
        value = text(lookup.attributes, argument)
        if lookup.type == "data.aws_lambda_alias":
            value = qualified_function(catalogue, value, text(lookup.attributes, "name"), lookup)
        entity = catalogue.look_up(kind, lookup, value)
        # A plan holds what the lookup has returned.
        for name in ("arn", "url", "target_key_arn", *(("id", "target_key_id") if kind == "key" else ())):
            if returned := lookup.attributes.known(name):
                catalogue.by_value[returned] = entity
        if entity.is_external and kind_of(arn := lookup.attributes.known("arn"), (kind,)):
            entity.arn = arn


def managed_policies(
    catalogue: EntityCatalogue, policies: Sequence[Resource], lookups: Sequence[Resource]
) -> dict[str, Resource]:
    """Return the ``aws_iam_policy`` for each expanded value that names it."""
    by_reference: dict[str, Resource] = {}
    for policy in policies:
        by_reference.update({f"${{{policy.address}.{name}}}": policy for name in ("arn", "id")})
        if name := catalogue.expand(text(policy.attributes, "name")):
            by_reference[_policy_arn(catalogue, policy, name)] = policy
    for lookup in lookups:
        arn = catalogue.expand(text(lookup.attributes, "arn"))
        name = catalogue.expand(text(lookup.attributes, "name"))
        if declared := by_reference.get(arn or _policy_arn(catalogue, lookup, name)):
            by_reference.update({f"${{{lookup.address}.{name}}}": declared for name in ("arn", "id")})
    return by_reference


def _policy_arn(catalogue: EntityCatalogue, policy: Resource, name: str) -> str:
    path = text(policy.attributes, "path") or "/"
    return f"arn:aws:iam::{catalogue.places.of(policy).account}:policy{path}{name}"
