"""Decides what an update does to the queues and brokers of a CloudFormation or Serverless Framework stack.

A scope is an outermost template, and an address is a logical id.

CloudFormation creates a replacement before it deletes the old resource. It therefore cannot replace a resource under
the same name. ``UpdateReplacePolicy`` keeps a replaced resource, and ``DeletionPolicy`` keeps a removed one.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence

from momlint.base.access import Access
from momlint.base.variable_scopes import variables_for
from momlint.deployments.changes.effects.matching import ObjectPair, pairs_of, scopes_of
from momlint.deployments.changes.effects.records import (
    Change,
    ChangeEffect,
    FieldValue,
    ManagedObject,
    ManagedObjects,
    Unread,
    location_of,
)
from momlint.deployments.changes.effects.table import edits_by_effect, kinds, name_of, value_of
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


def compare_stacks(old: ManagedObjects, new: ManagedObjects) -> Iterator[Change]:
    """Yield the effects of updating the stacks of `old`."""
    pairs = pairs_of(old, new)
    paired = {pair.new for pair in pairs}
    added = [managed for managed in new.objects if managed not in paired]
    for pair in pairs:
        if not _can_exist(pair.old):
            if pair.new is None or edits_by_effect(pair.old, pair.new):
                yield Change(ChangeEffect.HARMLESS, pair.old, pair.new)
        elif pair.new is not None:
            yield from _edited(pair.old, pair.new)
        elif any(entry.scope == pair.scope and pair.address.startswith(entry.address) for entry in new.unread):
            yield Change(ChangeEffect.UNCHECKED, pair.old)
        else:
            yield _undeclared(pair, _successor(pair, added), has_stack=pair.scope in scopes_of(new))


def _can_exist(managed: ManagedObject) -> bool:
    """Return whether AWS accepts the name. Only that of a FIFO queue ends with ``.fifo``."""
    name, is_fifo = value_of(managed, kinds()[managed.kind].name_field), value_of(managed, "FifoQueue").value
    text = name.value or name.written
    return not text or text.endswith("}") or is_fifo is None or text.endswith(".fifo") == (is_fifo == "true")


def _edited(old: ManagedObject, new: ManagedObject) -> Iterator[Change]:
    edits = edits_by_effect(old, new)
    if forcing := edits.pop(ChangeEffect.REPLACED, ()):
        keeps_name = bool(name_of(old)) and name_of(old) == name_of(new)
        effect = _unless_retained(ChangeEffect.REPLACED, new, "UpdateReplacePolicy")
        yield Change(ChangeEffect.REFUSED if keeps_name else effect, old, new, forcing)
    yield from (Change(effect, old, new, fields) for effect, fields in edits.items())


def _undeclared(pair: ObjectPair, successor: ManagedObject | None, *, has_stack: bool) -> Change:
    old = pair.old
    if successor is None:
        return Change(_unless_retained(ChangeEffect.REMOVED, old, "DeletionPolicy"), old)
    effect = _unless_retained(ChangeEffect.REPLACED, old, "DeletionPolicy")
    if not name_of(old) or name_of(old) != name_of(successor):
        return Change(effect, old, successor)
    conditions = {value_of(managed, "Condition").expression for managed in (old, successor)}
    if effect is not ChangeEffect.REPLACED or not has_stack or len(conditions) > 1:
        return Change(ChangeEffect.UNCHECKED, old, successor)  # Someone may import it, or only one of them exists.
    if successor.scope == pair.scope:
        return Change(ChangeEffect.REFUSED, old, successor)
    # Another stack has other values for its placeholders.
    return Change(ChangeEffect.RECREATED if old.name else effect, old, successor, is_between_scopes=True)


def _unless_retained(effect: ChangeEffect, managed: ManagedObject, attribute: str) -> ChangeEffect:
    policy = value_of(managed, attribute).value
    if policy is None:
        return ChangeEffect.UNCHECKED
    return ChangeEffect.LEFT_BEHIND if policy in ("Retain", "RetainExceptOnCreate") else effect


def _successor(pair: ObjectPair, added: Sequence[ManagedObject]) -> ManagedObject | None:
    """Return the added resource with the old name, or else the one in the same stack that differs least."""
    old = pair.old
    candidates = [managed for managed in added if managed.kind == old.kind]
    if namesakes := [managed for managed in candidates if name_of(old) and name_of(managed) == name_of(old)]:
        return min(namesakes, key=lambda managed: managed.scope != pair.scope)

    def distance(managed: ManagedObject) -> tuple[int, int]:
        edits = sum(map(len, edits_by_effect(old, managed).values()))
        return edits, abs(managed.at.span.start.line - old.at.span.start.line)

    return min((managed for managed in candidates if managed.scope == pair.scope), key=distance, default=None)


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
