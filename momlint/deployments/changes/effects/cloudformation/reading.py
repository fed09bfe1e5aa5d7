"""Lists the queues and brokers of stacks. A scope is an outermost template, and an address is a logical id."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence

from momlint.base.access import Access
from momlint.base.variable_scopes import variables_for
from momlint.deployments.changes.effects.records import FieldValue, ManagedObject, ManagedObjects, Unread, location_of
from momlint.deployments.changes.effects.table import kinds
from momlint.readers.formats.cloudformation import NESTING
from momlint.readers.formats.cloudformation.intrinsics import Result, TemplateStack
from momlint.readers.formats.cloudformation.projects import stacks_with
from momlint.readers.formats.cloudformation.templates import StackInstance, Templates, instantiate, types_in
from momlint.readers.formats.filesystem import open_source
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.serverless import PROGRAMS
from momlint.readers.formats.strings import Derived, LocatedString
from momlint.source.values import Invalid, Scalar, Table, Value, walk

#: The functions whose placeholder does not identify their result.
_OPAQUE = re.compile(r"Fn::(?!Sub$|Join$)")


def read_stacks(
    files: Mapping[str, str], access: Access, variables: Mapping[str, str], products: Products
) -> ManagedObjects:
    """Read templates and services. `files` gives the format of each."""
    result = ManagedObjects()
    for file, format_ in files.items():
        try:
            for tree in _trees(file, format_, access, variables_for(variables, file), products):
                if tree[0].source.file not in result.scopes:
                    result.extend(_objects_in(tree))
        except (Invalid, OSError):  # The check of the file reports why.
            result.unread.append(Unread(file))
    return result


def _trees(
    file: str, format_: str, access: Access, variables: Mapping[str, str], products: Products
) -> list[list[StackInstance]]:
    if format_ != "serverless":
        return stacks_with(file, access, variables, products)
    if file.lower().endswith(PROGRAMS):
        return []
    from momlint.readers.formats.serverless.templates import ServerlessService
    from momlint.readers.formats.serverless.variables import ServiceVariables

    source = open_source(file, access)
    settings = ServiceVariables(source, access, variables)
    service = ServerlessService(settings)
    stack = TemplateStack(service.template, settings.options, products)
    stack.name = service.stack_name
    return [instantiate(stack, source, Templates(access))]


def _objects_in(tree: Sequence[StackInstance]) -> ManagedObjects:
    scope = tree[0].source.file
    result = ManagedObjects(scopes={scope})
    for stack in (instance.stack for instance in tree):
        resources, types = stack.template.table("Resources"), types_in(stack.template)
        if not resources or resources.keys() - types.keys():  # A macro, such as `Fn::ForEach`, may declare anything.
            result.unread.append(Unread(scope, stack.prefix))
        for name, type_ in types.items():
            condition = resources.table(name).scalar("Condition")
            if type_ in NESTING and name not in stack.children:
                result.unread.append(Unread(scope, f"{stack.prefix}{name}."))
            elif type_ in kinds() and not (condition and stack.condition(condition) == "false"):
                result.objects.append(_object(stack, name, scope))
    return result


def _object(stack: TemplateStack, logical_id: str, scope: str) -> ManagedObject:
    resources = stack.template.table("Resources")
    entry, at = resources.table(logical_id), resources.at[logical_id]
    fields = {"stack name": FieldValue(stack.name, location_of(at))}
    for key, value in entry.items():
        if key == "Condition":
            fields[key] = _condition(stack, entry.scalar(key) or at)
        elif key == "Properties" and isinstance(properties := stack.evaluate(value), Table):
            for name in properties:
                fields.update(_fields(stack, name, properties[name], properties.at[name]))
        else:
            fields.update(_fields(stack, key, value, entry.at[key]))
    stated = fields.get(kinds()[entry.string("Type")].name_field)
    return ManagedObject(
        kind=entry.string("Type"),
        scope=scope,
        address=stack.prefix + logical_id,
        name=stated.value if stated else None,
        at=location_of(at),
        fields=fields,
        deployed_by=scope,
    )


def _condition(stack: TemplateStack, name: Scalar) -> FieldValue:
    """Return the condition of a resource that may exist. A true one equals none."""
    if stack.condition(name) == "true":
        return FieldValue("", location_of(name))
    return FieldValue(None, location_of(name), _written(stack.template.table("Conditions").get(name.value)))


def _fields(stack: TemplateStack, name: str, value: Value, key: Scalar) -> Iterator[tuple[str, FieldValue]]:
    """Yield a field for each string or list in a value."""
    result = stack.evaluate(value)
    if isinstance(result, Table):
        for inner in result:
            yield from _fields(stack, f"{name}.{inner}", result[inner], result.at[inner])
    elif result is not None:
        text, at = _text(stack, result), location_of(value if isinstance(value, Scalar) else key)
        functions = [part for path, _ in walk(value) for part in path if _OPAQUE.match(part)]
        if "${" not in text:
            yield name, FieldValue(text, at)
        elif functions or isinstance(result, Derived):
            tables = stack.template.get("Mappings") if "Fn::FindInMap" in functions else None
            yield name, FieldValue(None, at, f"{text} {_written(value)} {_entries(tables, value)}", text)
        else:
            yield name, FieldValue(None, at, text, text, is_template=bool(re.sub(r"\$\{[^{}]*\}", "", text)))


def _entries(mappings: Value, lookup: Value) -> list[str]:
    """Return the entries of ``Mappings`` that a lookup with an unknown key may select."""
    keys = {scalar.value for _, scalar in walk(lookup)}
    return [f"{path} {entry.value}" for path, entry in walk(mappings) if len(keys.intersection(path)) > 1]


def _text(stack: TemplateStack, result: Result) -> str:
    if isinstance(result, Table):
        return ", ".join(f"{key}: {_text(stack, stack.evaluate(result[key]))}" for key in sorted(result))
    if isinstance(result, list):
        return ", ".join(_text(stack, item) for item in result)
    return str(result) if isinstance(result, LocatedString) else ""


def _written(value: Value) -> str:
    return repr([(path, scalar.value) for path, scalar in walk(value)])
