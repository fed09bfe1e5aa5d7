"""Converts YAML documents and config files to flat fields, such as ``spec.template.spec.containers.kafka.image``."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from momlint.deployments.changes.effects.records import FieldValue, RevisionSpan, Supplier
from momlint.readers.formats.conditions import digest
from momlint.readers.formats.model import Project, real_place
from momlint.readers.products.managed import ManagedField, as_bytes, field_of
from momlint.source.decoding import Text, decode
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, Value, folder_of, text_at
from momlint.source.yaml_values import parse_values

#: These form the address of a Kubernetes object.
_ADDRESS: Final = ("kind", "metadata.name", "metadata.namespace")
_QUANTITIES: Final = (".requests.storage", ".limits.storage")


def location_in(project: Project, at: Scalar) -> RevisionSpan:
    """Return the location of a value in the file that the user edits."""
    return RevisionSpan(*real_place(project, at.source.file, at.span))


def field_value(field: ManagedField, project: Project) -> FieldValue:
    """Convert a field that a product describes."""
    at = location_in(project, field.at) if field.at else None
    return FieldValue(field.value, at, expression=field.written, written=field.written)


def documents_in(file: str, data: bytes) -> Sequence[Value]:
    """Return the documents of a YAML or JSON file. A template or a malformed file has none."""
    if not file.endswith((".yaml", ".yml", ".json")):
        return []
    try:
        return parse_values(PackagingFile(file, decode(data)[0], folder_of(file)))
    except Invalid:
        return []


def document_fields(body: Value, project: Project, prefix: str = "") -> dict[str, FieldValue]:
    """Return a field for each scalar and each list of scalars, except those of the address."""
    fields = {}
    for path, leaf in _leaves(body, (prefix,) if prefix else ()):
        name = ".".join(path)
        if name not in _ADDRESS:
            fields[name] = field_value(field_of(leaf, '""', as_bytes if name.endswith(_QUANTITIES) else str), project)
    return fields


def _leaves(value: Value, path: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], Value]]:
    if isinstance(value, Table):
        for key, entry in value.items():
            yield from _leaves(entry, (*path, key))
    elif isinstance(value, list) and not all(isinstance(item, Scalar) for item in value):
        for key, item in zip(_item_keys(value), value, strict=True):
            yield from _leaves(item, (*path, key))
    elif value:
        yield path, value


def _item_keys(items: Sequence[Value]) -> list[str]:
    """Name the items of a list by a key that tells them apart, so that an added item moves no other."""
    for key in ("mountPath", "name", "id"):
        names = [text_at(item, key) for item in items]
        if all(names) and len({*names}) == len(names):
            return names
    return [*map(str, range(len(items)))]


def file_field(file: str, text: Text, comments: tuple[str, ...], project: Project) -> FieldValue:
    """Return a digest of a file without its comment lines. Each line is a supplier, so that an edit can be located."""
    lines = []
    for start, line in zip(text.starts, text.lines, strict=False):
        if line.strip() and not line.lstrip().startswith(comments):
            at = RevisionSpan(*real_place(project, file, text.span(start, start + len(line))))
            lines.append(Supplier(at, digest(line.rstrip())))
    content = digest("".join(line.digest for line in lines))
    return FieldValue(content, lines[0].at if lines else None, via=tuple(reversed(lines)))
