"""Instantiates a template with its nested stacks, and lists the generic resources of them all."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.cloudformation import NESTING
from momlint.readers.formats.cloudformation.intrinsics import ParentStack, TemplateStack
from momlint.readers.formats.cloudformation.templates import Templates
from momlint.readers.formats.packaging import Adapter
from momlint.readers.formats.resources import Resource
from momlint.readers.formats.strings import unknown_value
from momlint.source.values import Invalid, PackagingFile, Scalar, Table

#: CloudFormation allows 2,500 resources in one operation on a stack and its nested stacks.
MAX_STACKS = 2_500


class StackInstance(NamedTuple):
    """A stack in a tree. `files` are the templates from the top to its own. `doubt` is as in `Resource`."""

    stack: TemplateStack
    source: PackagingFile
    files: tuple[str, ...]
    doubt: Problem | None = None


def types_in(template: Table) -> dict[str, str]:
    """Return the type of each resource, by logical id."""
    return {
        name: type_.value
        for name, entry in template.table("Resources").items()
        if isinstance(entry, Table) and isinstance(type_ := entry.get("Type"), Scalar)
    }


def instantiate(top: TemplateStack, source: PackagingFile, templates: Templates) -> list[StackInstance]:
    """Return a stack and all nested stacks below it whose template is known. Raise `Invalid` if there are too many."""
    instances = [StackInstance(top, source, (source.file,))]
    for parent in instances:
        stack = parent.stack
        for name in (name for name, type_ in types_in(stack.template).items() if type_ in NESTING):
            resource = _resource(parent, name)
            template = templates.nested(stack, name) if resource.exists else None
            if template is None or template.source.file in parent.files:
                continue
            if len(instances) >= MAX_STACKS:
                raise Invalid(resource.name, phrase("too-many-nested-stacks", limit=MAX_STACKS))
            child = TemplateStack(template.table, stack.variables, stack.products, caller=ParentStack(stack, name))
            stack.children[name] = child
            instances.append(
                StackInstance(child, template.source, (*parent.files, template.source.file), resource.doubt)
            )
    return instances


def resources_for(adapter: Adapter, instances: Sequence[StackInstance]) -> Iterator[Resource]:
    """Yield an adapter's resources. Those of a template that is used twice are named after their stacks."""
    uses = Counter(instance.source.file for instance in instances)
    for instance in instances:
        stack = instance.stack
        for name, type_ in types_in(stack.template).items():
            if adapter.receives(type_) and name not in stack.children:
                resource = _resource(instance, name)
                if uses[instance.source.file] > 1:
                    resource = replace(resource, name=resource.name.with_value(resource.address.replace(".", "-")))
                yield resource


def _resource(instance: StackInstance, name: str) -> Resource:
    stack = instance.stack
    resource, condition = stack.resource(name), stack.template.table("Resources").table(name).scalar("Condition")
    if condition is None:
        return replace(resource, doubt=instance.doubt) if instance.doubt else resource
    truth = stack.condition(condition)
    doubt = unknown_value(condition, "this condition", truth.unknown) if truth.unknown else instance.doubt
    return replace(resource, exists=truth != "false", doubt=doubt)
