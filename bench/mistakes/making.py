"""Lists the one-line mistakes that someone could make in the files of an estate.

This module reads the files with PyYAML, and imports nothing from momlint. So it shares no edit with the search for
causes.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

import yaml

TOPOLOGY = "topology.yaml"
KINDS = ("selector", "direction", "latency", "filter", "prefix", "standby", "guard", "transit", "cell", "deleted link")
#: The search for causes was written without these kinds in the benchmark.
HELD_OUT_KINDS = ("cost", "hop limit", "connection", "broker name", "requirement")

_ENDS = ("between", "from", "to")
_VARIABLE = re.compile(r"\{\w+\}")
_WORD = re.compile(r"[a-z]{4,}")

KeyPath = tuple[str | int, ...]


class Mistake(NamedTuple):
    """The new `text` of a `line` in a `file`. A deleted link has no text, and takes all its `line_count` lines."""

    kind: str
    file: str
    line: int
    text: str | None
    line_count: int = 1

    def applied(self, lines: Sequence[str]) -> str:
        """Return the content of the file with the mistake."""
        new = [] if self.text is None else [self.text]
        return "\n".join([*lines[: self.line - 1], *new, *lines[self.line - 1 + self.line_count :]]) + "\n"


class _Value(NamedTuple):
    """A node of the YAML file, with its key if it is in a mapping."""

    path: KeyPath
    node: yaml.Node
    key: yaml.Node | None


def mistakes_in(folder: Path, brokers: Sequence[str]) -> list[Mistake]:
    """Return all mistakes for an estate with these broker names."""
    mistakes = list(_YamlMistakes((folder / TOPOLOGY).read_text(encoding="utf-8"), brokers).all())
    for sheet in sorted(folder.glob("*.csv")):
        mistakes += _cell_mistakes(sheet)
    return list(dict.fromkeys(mistakes))


def statement_mistakes_in(folder: Path, brokers: Sequence[str]) -> list[Mistake]:
    """Return further mistakes in `topics`, `failures` and the declarations, which only the run with a base makes."""
    return list(dict.fromkeys(_YamlMistakes((folder / TOPOLOGY).read_text(encoding="utf-8"), brokers).in_statements()))


def _cell_mistakes(sheet: Path) -> Iterator[Mistake]:
    _, *rows = (line.split(",") for line in sheet.read_text(encoding="utf-8").splitlines())
    for number, row in enumerate(rows):
        for column, cell in enumerate(row[1:], 1):
            wrong = {"", rows[number - 1][column], row[column - 2]}
            if cell.isdigit():
                wrong = {cell + "0", cell + "00"}
            for value in sorted(wrong - {cell}):
                yield Mistake("cell", sheet.name, number + 2, ",".join([*row[:column], value, *row[column + 1 :]]))


def _walk(node: yaml.Node, path: KeyPath = (), key: yaml.Node | None = None) -> Iterator[_Value]:
    yield _Value(path, node, key)
    if isinstance(node, yaml.MappingNode):
        for child_key, child in node.value:
            yield from _walk(child, (*path, child_key.value), child_key)
    elif isinstance(node, yaml.SequenceNode):
        for index, child in enumerate(node.value):
            yield from _walk(child, (*path, index))


def typos(text: str) -> Iterator[str]:
    """Yield the text with two letters swapped, or one dropped, in each word."""
    for word in _WORD.finditer(text):
        start, end = word.span()
        yield text[: start + 1] + text[start + 2] + text[start + 1] + text[start + 3 :]
        yield text[: end - 1] + text[end:]


def _wrong_filters(text: str) -> Iterator[str]:
    yield from typos(text)
    separator = "." if text.endswith(">") else "/"
    *levels, last = text.split(separator)
    if last in ("#", ">") and levels:
        yield last
        yield separator.join([*levels, "status"])
        yield separator.join([*levels[:1], last])
        yield separator.join(levels)
    elif levels:
        yield separator.join(levels)


class _YamlMistakes:
    def __init__(self, text: str, brokers: Sequence[str]) -> None:
        self._lines = text.splitlines()
        root = yaml.compose(text)
        assert root is not None
        self._values = list(_walk(root))
        self._brokers = brokers

    def all(self) -> Iterator[Mistake]:
        for value in self._values:
            if value.path[:1] == ("links",) and len(value.path) == 2:
                yield from self._in_link(value)
            if value.path[:1] == ("brokers",) and len(value.path) == 2 and value.key is not None:
                yield from self._in_broker(value, value.key)
            if value.key is not None:
                yield from self._in_entry(value, value.key)
            if isinstance(value.node, yaml.ScalarNode):
                for kind, text in self._wrong_texts(value.path, value.node.value):
                    yield from self._replaced(kind, value.node, value.node, f'"{text}"')
                for kind, text in _wrong_values(value.path, value.node.value):
                    yield from self._replaced(kind, value.node, value.node, text)

    def in_statements(self) -> Iterator[Mistake]:
        kinds = {"topics": "topics", "failures": "failures", "brokers": "declaration", "groups": "declaration"}
        for path, node, key in self._values:
            if len(path) < 2 or path[0] not in kinds:
                continue
            kind = kinds[str(path[0])]
            if kind == "topics" and len(path) == 2 and key is not None:
                for wrong in _wrong_filters(key.value):
                    yield from self._replaced(kind, key, key, f'"{wrong}"')
            if key is not None and key.value in ("arrives_as", "among", "except", "unprotected", "site", "tags"):
                yield from self._removed(kind, key, node)
            if isinstance(node, yaml.SequenceNode) and len(node.value) > 1 and kind != "topics":
                for item in node.value:
                    yield from self._removed(kind, item, item)
            if isinstance(node, yaml.ScalarNode):
                for wrong in self._wrong_statements(node.value):
                    yield from self._replaced(kind, node, node, wrong)

    def _wrong_statements(self, text: str) -> Iterator[str]:
        """Yield YAML for a wrong number, range, name or selector."""
        if text.isdigit():
            yield from (str(number) for number in (int(text) + 1, int(text) // 10) if number)
        elif bounds := re.fullmatch(r"(\d+)\.\.(\d+)", text):
            for last in (int(bounds[2]) - 1, int(bounds[2]) + 1):
                yield f"{bounds[1]}..{last:0{len(bounds[2])}}"
        elif text not in ("", "true", "false"):
            yield from (f'"{wrong}"' for wrong in typos(text))
            if "*" in text or text in self._brokers:
                yield from (f'"{wrong}"' for wrong in self._wrong_selectors(text))

    def _wrong_texts(self, path: KeyPath, text: str) -> Iterator[tuple[str, str]]:
        """Yield the kind and the text of each mistake in a string."""
        section, key = path[0], path[2] if len(path) > 2 else None
        if section == "links" and (key in _ENDS or isinstance(key, int)):
            yield from (("selector", wrong) for wrong in self._wrong_selectors(text))
        elif "alternatives" in path or "takeover" in path:
            yield from (("standby", wrong) for wrong in self._wrong_selectors(text))
        elif section == "links" and path[-1] in ("add", "strip"):
            yield from (("prefix", wrong) for wrong in (*typos(text), text[:-1], text.partition("/")[2]))
        elif section == "links" and key == "topics":
            yield from (("filter", wrong) for wrong in _wrong_filters(text))
        elif key == "connection":
            yield "connection", f"{text}-2"
        elif section == "topics" and key in ("publishers", "subscribers"):
            yield from (("requirement", wrong) for wrong in self._wrong_selectors(text))
        elif section == "topics" and key in ("topic", "arrives_as"):
            yield from (("requirement", wrong) for wrong in typos(text))

    def _wrong_selectors(self, text: str) -> Iterator[str]:
        """Yield the selector with one part as a wildcard, or as that part of a broker's name."""
        parts = text.split("-")
        for position, part in enumerate(parts):
            if position == 0 and len(parts) > 1 and part != "*" and not _VARIABLE.fullmatch(part):
                continue
            around = [re.escape(other) if other.isalnum() else ".+" for other in parts]
            around[position] = "([^-]+)"
            matches = (re.fullmatch("-".join(around), broker) for broker in self._brokers)
            others = sorted({match[1] for match in matches if match} - {part})
            for wrong in ["*", *others[:1], *others[-1:]]:
                if wrong != part:
                    yield "-".join([*parts[:position], wrong, *parts[position + 1 :]])

    def _in_link(self, link: _Value) -> Iterator[Mistake]:
        first, last = link.node.start_mark.line, link.node.end_mark.line
        is_flow = bool(getattr(link.node, "flow_style", False))
        yield Mistake("deleted link", TOPOLOGY, first + 1, None, last - first + is_flow)
        if not isinstance(link.node, yaml.MappingNode):
            return
        entries = {key.value: (key, node) for key, node in link.node.value}
        if "between" in entries and is_flow:
            key, ends = entries["between"]
            for tail, head in (ends.value, ends.value[::-1]):
                yield from self._replaced("direction", key, ends, f"from: {self._text(tail)}, to: {self._text(head)}")
        elif "from" in entries:
            (key, tail), (_, head) = entries["from"], entries["to"]
            yield from self._replaced("direction", key, head, f"from: {self._text(head)}, to: {self._text(tail)}")
            yield from self._replaced("direction", key, head, f"between: [{self._text(tail)}, {self._text(head)}]")

    def _in_broker(self, broker: _Value, key: yaml.Node) -> Iterator[Mistake]:
        for wrong in typos(key.value):
            yield from self._replaced("broker name", key, key, f'"{wrong}"')
        if isinstance(broker.node, yaml.ScalarNode):
            yield from self._replaced("transit", key, broker.node, f"{self._text(key)}: {{transit: false}}")
        elif "transit" not in self._text(broker.node):
            extended = self._text(broker.node).removesuffix("}") + ", transit: false}"
            yield from self._replaced("transit", broker.node, broker.node, extended)

    def _in_entry(self, value: _Value, key: yaml.Node) -> Iterator[Mistake]:
        """Yield the mistakes that forget a key, or an item of its list."""
        kinds = {
            "alternatives": "standby",
            "add": "prefix",
            "strip": "prefix",
            "guard": "guard",
            "deduplicated": "guard",
            "transit": "transit",
            "max_hops": "hop limit",
            "connection": "connection",
            "cost": "cost",
        }
        if key.value in kinds and value.path[0] != "topics":
            yield from self._removed(kinds[key.value], key, value.node)
        if value.path[0] == "links" and key.value == "topics":
            yield from self._removed("filter", key, value.node)
        if isinstance(value.node, yaml.SequenceNode) and len(value.node.value) > 1:
            kind = {"topics": "filter", "from": "selector", "to": "selector"}.get(key.value)
            if "alternatives" in value.path or "takeover" in value.path:
                kind = "standby"
            if kind is not None:
                for item in value.node.value:
                    yield from self._removed(kind, item, item)

    def _removed(self, kind: str, first: yaml.Node, last: yaml.Node) -> Iterator[Mistake]:
        if first.start_mark.line == last.end_mark.line:
            line = self._lines[first.start_mark.line]
            before, after = line[: first.start_mark.column], line[last.end_mark.column :]
            if before.endswith(", "):
                yield Mistake(kind, TOPOLOGY, first.start_mark.line + 1, before[:-2] + after)
            elif after.startswith(", "):
                yield Mistake(kind, TOPOLOGY, first.start_mark.line + 1, before + after[2:])

    def _replaced(self, kind: str, first: yaml.Node, last: yaml.Node, text: str) -> Iterator[Mistake]:
        if first.start_mark.line == last.end_mark.line:
            line = self._lines[first.start_mark.line]
            edited = line[: first.start_mark.column] + text + line[last.end_mark.column :]
            if edited != line:
                yield Mistake(kind, TOPOLOGY, first.start_mark.line + 1, edited)

    def _text(self, node: yaml.Node) -> str:
        return self._lines[node.start_mark.line][node.start_mark.column : node.end_mark.column]


def _wrong_values(path: KeyPath, text: str) -> Iterator[tuple[str, str]]:
    """Yield the kind and the text of each mistake in a number or a keyword."""
    key = path[-1]
    is_number = text.replace(".", "", 1).isdigit()
    if key in ("latency_ms", "ms") and is_number:
        yield from (("latency", f"{float(text) * factor:g}") for factor in (10, 100))
    elif key == "cost" and is_number:
        yield from (("cost", f"{float(text) * factor:g}") for factor in (0.01, 100))
    elif key == "max_hops" and path[0] == "links":
        yield from (("hop limit", str(hops)) for hops in (int(text) - 1, int(text) + 1, int(text) // 2) if hops)
    elif key == "split_horizon":
        yield from (("guard", wrong) for wrong in ("none", "link"))
    elif key == "deduplicated":
        yield "guard", "false"
    elif key == "transit":
        yield "transit", "true"
