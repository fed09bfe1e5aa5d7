"""Finds what the processors of a pipeline may do to the path of a message."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Final

from momlint.readers.products.support import support_of
from momlint.source.values import Scalar, Table, Value, walk

_MAPPINGS: Final = frozenset(("mapping", "mutation", "bloblang"))
#: Bloblang that deletes a message.
_DELETES: Final = re.compile(r"\bdeleted\(")
#: Matches Bloblang that loads more code, such as ``import "maps.blobl"``, or a variable such as ``${MAPPING}``.
_IMPORTS: Final = re.compile(r'(?m)^\s*(?:import|from)\s+"|\$\{[\w.]+[:}]')
#: The deletion of one field or metadata key, which keeps the message.
_DELETES_PART: Final = re.compile(r"(?m)^\s*(?:root\.[\w.]+|meta(?: +\S+)?) *= *deleted\(\)\s*$")
#: Processors whose code momlint cannot search for changes to metadata.
_OPAQUE: Final = frozenset(("awk", "javascript", "python", "wasm", "resource", "redpanda_data_transform"))


def droppers(component: Table) -> Iterator[Scalar]:
    """Yield the type of each processor of a component that may drop a message."""
    for processor in component.entries("processors"):
        if not isinstance(processor, Table):
            yield processor
            continue
        for kind, code in processor.items():
            if kind == "label":
                continue
            if kind in _MAPPINGS and isinstance(code, Scalar):
                if _DELETES.search(_DELETES_PART.sub("", code.value)) or _IMPORTS.search(code.value):
                    yield processor.at[kind]
            elif (setting := support_of("redpanda-connect").find("processors", kind)) is None or setting.effect:
                yield processor.at[kind]


def all_processors(value: Value, *, is_processor: bool = False) -> Iterator[Scalar]:
    """Yield the keys of every processor in a file, at any depth."""
    if isinstance(value, Table):
        if is_processor:
            yield from value.at.values()
        for key, entry in value.items():
            is_list = key in ("processors", "processor_resources") or (is_processor and isinstance(entry, list))
            yield from all_processors(entry, is_processor=is_list)
    elif isinstance(value, list):
        for entry in value:
            yield from all_processors(entry, is_processor=is_processor)


def may_change(roots: Sequence[Table], key: str) -> bool:
    """Return whether a processor may change or remove the metadata `key`."""
    assignment = re.compile(rf'\bmeta(?:\s+"?{key}"?)?\s*=(?!=)|^\s*(?:import|from)\s+"', re.MULTILINE)
    return any(
        any(kind.value in _OPAQUE for kind in all_processors(root))
        or any(assignment.search(text.value) for _, text in walk(root))
        for root in roots
    )
