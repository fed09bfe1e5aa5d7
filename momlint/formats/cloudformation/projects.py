"""Builds a project for each CloudFormation template with ECS tasks, or with resources that have an adapter."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from momlint.base.access import Access
from momlint.formats.allow_lists import resource_lists
from momlint.formats.cloudformation import CUSTOM, TASK, adapted_types
from momlint.formats.cloudformation.ecs import add_ecs
from momlint.formats.cloudformation.intrinsics import Stack, long_form
from momlint.formats.cloudformation.parameters import overridden
from momlint.formats.cloudformation.unlisted import unlisted
from momlint.formats.ecs import has_broker_image
from momlint.formats.filesystem import open_source
from momlint.formats.known_products import Products
from momlint.formats.leftovers import leftovers
from momlint.formats.model import Project
from momlint.formats.resource_sets import ResourceSet
from momlint.formats.resources import Resource
from momlint.formats.strings import unknown_value
from momlint.source import value_parsing
from momlint.source.collector import collector_paused
from momlint.source.json_values import parse_json
from momlint.source.values import Invalid, Scalar, Source, Table, walk


def read(files: Sequence[str], access: Access, variables: Mapping[str, str], products: Products) -> list[Project]:
    """Return a project for each template."""
    projects = []
    for file in files:
        source = open_source(file, access)
        project = Project(file, texts={file: source.text}, covers={file})
        try:
            template = parse_template(source)
            callers = overridden(template, file, access)
            project.texts |= {caller: open_source(caller, access).text for caller in callers.values()}
            _read(project, template, Stack(template, variables, products, callers), access)
        except Invalid as error:
            text = source.text.text
            types = adapted_types(products, text.encode(errors="replace"))
            is_broker = any(type_ in text for type_ in types) or has_broker_image(text, products)
            project.problems += [error.problem] if is_broker else leftovers(file, source.text, [], products)
        projects.append(project)
    return projects


@collector_paused()
def parse_template(source: Source) -> Table:
    """Parse a template without evaluating it. Raise `Invalid` if it is malformed."""
    text = source.text.text
    is_json = text.lstrip().startswith("{") and not source.file.endswith((".yaml", ".yml"))
    documents = [parse_json(source.whole())] if is_json else value_parsing.parse_values(source, long_form)
    template = next((one for one in documents if isinstance(one, Table)), Table())
    # The Serverless Framework keeps a template under `resources`.
    return template.table("resources") if isinstance(template.get("resources"), Table) else template


@collector_paused()
def _read(project: Project, template: Table, stack: Stack, access: Access) -> None:
    entries, text = template.table("Resources"), project.texts[project.file]
    types = {
        name: type_.value
        for name, entry in entries.items()
        if isinstance(entry, Table) and isinstance(type_ := entry.get("Type"), Scalar)
    }
    read: list[Scalar] = []
    guarded: list[str] = []
    for adapter in stack.products.aws.adapters:
        if own := [name for name, type_ in types.items() if type_ in adapter.types]:
            names = [name for name, type_ in types.items() if adapter.receives(type_)]
            resources = [_resource(name, entries.table(name), stack) for name in names]
            ResourceSet(resources, project, access, variables=stack.variables).pass_to(adapter)
            # An adapter that takes custom resources decides itself what they may do.
            if not adapter.receives(CUSTOM):
                read += (value for name in own for _, value in walk(entries[name]))
                guarded += own
    used = [(value.start, value.end) for value in (*read, *stack.used)]
    if TASK in text.text:
        used += add_ecs(project, entries, stack, access)
    adapted = adapted_types(stack.products)
    if project.services or guarded or any(name.startswith("Fn::") for name in entries):
        brokers = {name for name, type_ in types.items() if type_ in (*adapted, TASK)}
        lists = resource_lists(*stack.products.aws.allow_lists)
        project.problems += unlisted(template, brokers, guarded, [*adapted, TASK], lists)
    project.problems += leftovers(project.file, text, used, stack.products)


def _resource(name: str, entry: Table, stack: Stack) -> Resource:
    resource, condition = stack.resource(name), entry.scalar("Condition")
    if condition is None:
        return resource
    truth = stack.condition(condition)
    doubt = unknown_value(condition, "this condition", truth.unknown) if truth.unknown else None
    return replace(resource, exists=truth != "false", doubt=doubt)
