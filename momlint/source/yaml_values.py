"""Parses the YAML of packaging files, including anchors, merge keys and Compose's ``!reset`` and ``!override``."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from momlint.base.phrasing import phrase
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, Value

#: Limits of one file, measured after aliases are expanded.
MAX_VALUES = 500_000
MAX_DEPTH = 64

_NULL = ("", "~", "null", "Null", "NULL")
_ANCHOR_AND_TAG = re.compile(r"(?:[&!]\S*\s+)*")


class _Node(NamedTuple):
    """A parsed value. `size` counts its values and `height` is its depth, both with aliases expanded."""

    value: Value
    tag: str | None
    size: int
    height: int


def parse(
    source: PackagingFile,
    start: int = 0,
    end: int | None = None,
    *,
    unique_keys: bool = True,
    max_values: int = MAX_VALUES,
) -> list[Table]:
    """Return the documents of a file. Aliases share their anchor's value. Raise `Invalid` for malformed YAML.

    `start` and `end` select whole lines. Without `unique_keys`, the last value of a repeated key counts.
    """
    values = _Parser(source, start, end, unique_keys, max_values).documents(only_mappings=True)
    return [value for value in values if isinstance(value, Table)]


def parse_values(
    source: PackagingFile,
    convert: Callable[[Scalar, Value], Value] | None = None,
    *,
    unique_keys: bool = False,
    bracket_keys: bool = False,
) -> list[Value]:
    """Like `parse`, but allow any top level.

    With `convert`, replace each value that has a local tag with ``convert(tag, value)``. With `bracket_keys`, a key
    such as ``[a.b]``, which is a list in YAML, stands for that text.
    """
    parser = _Parser(source, 0, None, unique_keys=unique_keys, max_values=MAX_VALUES)
    parser.convert = convert
    parser.bracket_keys = bracket_keys
    return parser.documents(only_mappings=False)


def _size_of(text: str) -> int:
    """Return the number of values that a string counts as. Each alias of a long one is interpolated separately."""
    return 1 + len(text) // 100


class _Parser:
    def __init__(self, source: PackagingFile, start: int, end: int | None, unique_keys: bool, max_values: int) -> None:
        import yaml  # Terraform and CloudFormation in JSON need no YAML, which is slow to import.

        self.convert: Callable[[Scalar, Value], Value] | None = None
        self.bracket_keys = False
        self._max_values = max_values
        self._start, self._first_line = start, source.text.place(start)[0]
        self._unique_keys = unique_keys
        self._source = source
        self._yaml = yaml
        self._events = yaml.parse(source.text.parsed[start:end], getattr(yaml, "CSafeLoader", yaml.SafeLoader))
        self._anchors: dict[str, _Node] = {}
        self._size = 0

    def documents(self, *, only_mappings: bool) -> list[Value]:
        try:
            return [*self._documents(only_mappings)]
        except self._yaml.YAMLError as error:
            mark = getattr(error, "problem_mark", None)
            at = self.offset(mark) if mark else self._start
            why = getattr(error, "problem", "invalid character")
            raise Invalid(Scalar("", self._source, at, at), phrase("not-yaml", why=why)) from error

    def _documents(self, only_mappings: bool) -> Iterator[Value]:
        for event in self._events:
            if isinstance(event, self._yaml.NodeEvent):
                value = self._node(event, 0).value
                if isinstance(value, Table) or (value is not None and not only_mappings):
                    yield value
                elif value is not None:
                    raise Invalid(self._scalar(event), phrase("top-level-not-mapping"))

    def offset(self, mark: Any) -> int:
        text = self._source.text
        line = self._first_line + mark.line
        return int(text.starts[line] + mark.column) if line < len(text.starts) else len(text.text)

    def _scalar(self, event: Any) -> Scalar:
        text = self._source.text
        start = self.offset(event.start_mark)
        written = text.text[start : self.offset(event.end_mark)].rstrip()
        end = start + len(written)
        if prefix := _ANCHOR_AND_TAG.match(written):
            start += prefix.end()
        value = getattr(event, "value", "")
        value = text.restore(value) if text.restore else value
        return Scalar(value, self._source, start, end, value, plain=not getattr(event, "style", True))

    def _count(self, event: Any, size: int, depth: int) -> None:
        self._size += size
        if self._size > self._max_values:
            raise Invalid(self._scalar(event), phrase("too-many-expanded-values", limit=self._max_values))
        if depth > MAX_DEPTH:
            raise Invalid(self._scalar(event), phrase("too-deep", limit=MAX_DEPTH))

    def _node(self, event: Any, depth: int) -> _Node:
        """Build the node that starts with `event`, and read its children. An alias counts at its anchor's full size."""
        if isinstance(event, self._yaml.ScalarEvent) and event.tag is None and event.anchor is None:
            size = _size_of(event.value)  # Most nodes are such scalars, and need none of the steps below.
            self._count(event, size, depth)
            return _Node(None if not event.style and event.value in _NULL else self._scalar(event), None, size, 0)
        if isinstance(event, self._yaml.AliasEvent):
            node = self._anchors.get(event.anchor or "")
            if node is None:
                raise Invalid(self._scalar(event), phrase("incomplete-anchor"))
            self._count(event, node.size, depth + node.height)
            return node
        before = self._size
        self._count(event, _size_of(getattr(event, "value", "")), depth)
        children: list[_Node] = []
        value: Value
        if isinstance(event, self._yaml.ScalarEvent):
            is_null = not event.style and event.value in _NULL and event.tag != "tag:yaml.org,2002:str"
            value = None if is_null else self._scalar(event)
        else:
            while not isinstance(child := next(self._events), self._yaml.CollectionEndEvent):
                children.append(self._node(child, depth + 1))
            if isinstance(event, self._yaml.MappingStartEvent):
                value = self._table(event, children)
            else:
                value = [item.value for item in children if item.tag != "!reset"]
        if self.convert and event.tag and event.tag.startswith("!"):
            start = self.offset(event.start_mark)
            value = self.convert(
                Scalar(event.tag, self._source, start, min(start + len(event.tag), self.offset(event.end_mark))), value
            )
        node = _Node(value, event.tag, self._size - before, max((item.height + 1 for item in children), default=0))
        if event.anchor:
            self._anchors[event.anchor] = node
        return node

    def _table(self, event: Any, children: list[_Node]) -> Table:
        """Build a mapping from alternating keys and values.

        Its own keys win over merged keys, and an earlier merge wins over a later one. ``!reset`` and ``!override`` mark
        a key as replaced, and ``!reset`` also omits its value.
        """
        table = Table()
        inherited: list[Value] = []
        for key_node, node in zip(children[::2], children[1::2], strict=True):
            key = key_node.value
            if self.bracket_keys and isinstance(key, list) and len(key) == 1 and isinstance(key[0], Scalar):
                key = key[0].with_value(f"[{key[0].value}]")
            if not isinstance(key, Scalar):
                raise Invalid(self._scalar(event), phrase("key-not-string"))
            if key.value == "<<":
                inherited += node.value if isinstance(node.value, list) else [node.value]
                continue
            if self._unique_keys and key.value in table:
                raise Invalid(key, phrase("key-twice", key=key.value))
            if node.tag in ("!reset", "!override"):
                table.replaced.add(key.value)
            if node.tag != "!reset":
                table.put(key, node.value)
        for base in inherited:
            if not isinstance(base, Table):
                raise Invalid(self._scalar(event), phrase("merge-not-mapping"))
            table.replaced |= base.replaced
            for name, value in base.items():
                if name not in table:
                    table.put(base.at[name], value)
        return table
