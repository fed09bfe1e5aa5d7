"""Reports the parts of a template that can reach a broker and that no allow-list accepts."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.allow_lists import AllowList, allow_lists, not_read
from momlint.source.values import Table, Value, walk

#: Resources that run another template or a program.
_OPAQUE = re.compile(r"Custom::.*|AWS::CloudFormation::(?:CustomResource|Stack|StackSet)|.*::MODULE")


def unlisted(
    template: Table,
    read: Collection[str],
    guarded: Collection[str],
    types: Collection[str],
    lists: Mapping[str, AllowList],
) -> Iterator[Problem]:
    """Report a template with brokers. `read` names their resources, and `types` are the types that have a reader.

    A nested stack or custom resource that receives one of the `guarded` resources is a gap.
    """
    sections, resources = allow_lists("cloudformation"), template.table("Resources")
    yield from (not_read(template.at[name], name) for name in sections["section"].gaps(template))
    for transform in template.entries("Transform"):
        macro = transform.scalar("Name") if isinstance(transform, Table) else transform
        if macro and sections["transform"].status(macro.value) == "gap":
            yield not_read(macro, macro.value)
    for section in ("Parameters", "Mappings", "Conditions"):
        yield from _macros(template.get(section))
    for name, entry in resources.items():
        if name in read and isinstance(entry, Table):
            properties, keys = entry.table("Properties"), lists.get(entry.string("Type"))
            yield from (not_read(entry.at[key], key) for key in sections["attribute"].gaps(entry))
            if keys:
                yield from (not_read(properties.at[key], key) for key in keys.gaps(properties))
            yield from _macros(properties)
        elif name.startswith("Fn::"):
            if not name.startswith("Fn::ForEach::") or any(value.value in types for _, value in walk(entry)):
                yield not_read(resources.at[name], name)
        elif isinstance(entry, Table) and "Fn::Transform" in entry:
            yield not_read(entry.at["Fn::Transform"], "Fn::Transform")
        elif isinstance(entry, Table) and _OPAQUE.fullmatch(entry.string("Type")) and _receives(entry, guarded):
            yield resources.at[name].problem(
                phrase("broker-passed-on"), "review its effect on routing, and then suppress this note"
            )


def _macros(value: Value) -> Iterator[Problem]:
    pending = [value]
    for current in pending:
        if isinstance(current, Table) and "Fn::Transform" in current:
            yield not_read(current.at["Fn::Transform"], "Fn::Transform")
        if isinstance(current, Table):
            pending += current.values()
        elif isinstance(current, list):
            pending += current


def _receives(entry: Table, resources: Collection[str]) -> bool:
    """Return whether a resource gets the id of another one. An endpoint only lets a client connect."""
    references = (value.value for path, value in walk(entry.get("Properties")) if path[-1:] in (("Ref",), ("Fn::Sub",)))
    return any(text in resources or any(f"${{{name}}}" == text for name in resources) for text in references)
