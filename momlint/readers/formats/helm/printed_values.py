"""Finds the values that a rendered line prints, each at the line that wins.

Helm does not report where its output comes from. A value counts as printed if the template line refers to it, directly
or through variables and helpers, and the rendered text contains it.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from typing import Final

from momlint.findings import Span
from momlint.readers.formats.helm.releases import HelmChartRelease, values_of
from momlint.readers.formats.helm.template_actions import ACTION, HELPER_CALL
from momlint.readers.formats.kubernetes.model.mappings import build, merged
from momlint.readers.formats.kubernetes.rendering.output import Locator
from momlint.source.decoding import Text
from momlint.source.origin import EmbeddedPiece, Origin
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, folder_of, overlaid, walk
from momlint.source.yaml_values import parse

_MAX_HELPERS: Final = 50
_MAX_TEXT: Final = 10_000


class PrintedValues:
    """Splits spans of `rendered` into values and literal text.

    `defaults` maps the keys of each chart, which are empty for the top one, to its ``values.yaml``. `templates` has the
    keys of the chart of each template.
    """

    def __init__(
        self,
        rendered: Text,
        origin: Origin,
        release: HelmChartRelease,
        defaults: Mapping[tuple[str, ...], str],
        templates: Mapping[str, tuple[str, ...]],
    ) -> None:
        self._rendered, self._origin, self._release = rendered, origin, release
        self._defaults, self._templates = defaults, templates

    def __call__(self, span: Span) -> Sequence[EmbeddedPiece]:
        """Return the pieces of the first line of a span."""
        start, end = span
        line = self._rendered.line(start.line - 1)
        marked = line[start.column - 1 : end.column - 1 if end.line == start.line else None][:_MAX_TEXT]
        file, located = self.locate(span)
        if file not in self._templates:
            return _pieces(marked, line, self._overriding(self._values_in(line), file, located.start.line))
        return _pieces(marked, line, self._printed(line, file, located.start.line))

    def locate(self, span: Span) -> tuple[str, Span]:
        """Return the source of a span. A line of a values file may equal the rendered one only by chance."""
        locator = self._origin.locate
        assert isinstance(locator, Locator)
        file, located = locator(span)
        producer = None if file in self._templates else locator.better_template_line(span, file, located.start.line)
        if producer is None or producer[0] not in self._templates:
            return file, located
        template, action = producer
        printed = self._printed(self._rendered.line(span.start.line - 1), template, action.start.line)
        lines = {(value.source.file, value.span.start.line) for value in printed}
        if not printed or (file, located.start.line) in lines:
            return file, located
        return (printed[0].source.file, printed[0].span) if len(printed) == 1 else producer

    def _values_in(self, line: str) -> list[tuple[tuple[str, ...], Scalar]]:
        return [(keys, value) for keys, value in self._values if _printed_form(value, line)]

    def _printed(self, line: str, file: str, number: int) -> list[Scalar]:
        """Return the values that a line of a template has put into a rendered `line`."""
        code = self._code_behind(file, number)
        # Of several values with one text, take the one whose keys the code spells out best.
        ranked: dict[str, list[tuple[int, Scalar]]] = {}
        for keys, value in self._values_in(line):
            if rank := _rank(keys, self._templates[file], code):
                ranked.setdefault(value.value, []).append((rank, value))
        chosen: list[Scalar] = []
        for candidates in ranked.values():
            best_rank = max(rank for rank, _ in candidates)
            best = [value for rank, value in candidates if rank == best_rank]
            chosen += best if len(best) == 1 else ()
        return chosen

    @cached_property
    def _values(self) -> list[tuple[tuple[str, ...], Scalar]]:
        """Return the winning values with their keys."""
        layers = []
        try:
            for keys, file in sorted(self._defaults.items(), key=lambda entry: -len(entry[0])):
                source = PackagingFile(file, self._origin.texts[file], folder_of(file))
                layer: Table = overlaid(*parse(source, unique_keys=False))
                for key in reversed(keys):
                    layer = build(Scalar("", source), **{key: layer})
                layers.append(layer)
            return [*walk(values_of(self._release, merged(*layers)))]
        except Invalid:
            return []  # Helm accepts some YAML that momlint does not. The finding then stays at the template.

    def _overriding(self, values: Sequence[tuple[tuple[str, ...], Scalar]], file: str, number: int) -> list[Scalar]:
        """Return the value that overrides an equal line of a values file, which a template has copied."""
        line = self._origin.texts[file].line(number - 1).strip() if file in self._origin.texts else None
        equal = [value for _, value in values if value.source.text.line(value.span.start.line - 1).strip() == line]
        is_winner = any((value.source.file, value.span.start.line) == (file, number) for value in equal)
        return equal if len(equal) == 1 and not is_winner else []

    def _code_behind(self, file: str, number: int) -> str:
        """Return the actions of a template line, with the definitions of their variables and helpers."""
        text = self._origin.texts[file]
        code = " ".join(ACTION.findall(text.line(number - 1)))
        before = ACTION.findall(text.text[: text.starts[number - 1]])
        scopes = []
        for action in reversed(before):
            assigned = re.findall(r"\$\w+", action.partition(":=")[0]) if ":=" in action else []
            if any(re.search(rf"{re.escape(name)}\b", code) for name in assigned):
                code += f" {action}"
            elif action.startswith(("with ", "range ")):
                scopes.append(action)
        # The dot stands for the operand of the nearest `with` or `range`.
        if scopes and re.search(r"(?:^|[\s(])\.(?![A-Z])", code) and not HELPER_CALL.search(code):
            code += f" {scopes[0]}"
        seen: set[str] = set()
        while (names := set(HELPER_CALL.findall(code)) - seen) and len(seen) < _MAX_HELPERS:
            seen |= names
            code += " ".join(self._bodies_of(names))
        return code

    def _bodies_of(self, helpers: set[str]) -> Iterator[str]:
        for file in self._templates.keys() & self._origin.texts.keys():
            for definition in re.split(r'\bdefine\s+"', self._origin.texts[file].text)[1:]:
                if definition.partition('"')[0] in helpers:
                    yield " " + " ".join(ACTION.findall(definition))


def _rank(keys: tuple[str, ...], scope: tuple[str, ...], code: str) -> int:
    """Return how clearly some code refers to a value, or 0 if it does not. `scope` has the keys of its chart."""
    if keys[:1] != ("global",):
        if keys[: len(scope)] != scope:
            return 0
        keys = keys[len(scope) :]
    dotted = re.sub(r'\s+"([\w-]+)"', r".\1", code)  # As in `index .Values "a" "b"`.
    names = ("Values", *keys)
    parents = (re.escape(".".join(names[:count])) for count in range(2, len(names)))
    has_parent = any(re.search(rf"\.{parent}(?![\w.-])", dotted) for parent in parents)
    for count in range(len(names), 0, -1):
        # Inside `with` or `range`, the code has only the last keys.
        start = "" if count == len(names) else r"(?:(?<![\w.])|\$\w+)"
        if re.search(rf"{start}\.{re.escape('.'.join(names[-count:]))}(?![\w.-])", dotted):
            return 2 * count + has_parent
    return int(has_parent)


def _printed_form(value: Scalar, line: str) -> re.Match[str] | None:
    """Return where a line has a value as whole words, or encoded for a Secret."""
    if not value.value or len(value.value) > _MAX_TEXT:
        return None
    for form in (value.value, base64.b64encode(value.value.encode(errors="replace")).decode()):
        if form in line and (match := re.search(rf"(?<!\w){re.escape(form)}(?!\w)", line)):
            return match
    return None


def _pieces(marked: str, line: str, values: Sequence[Scalar]) -> list[EmbeddedPiece]:
    """Split a marked text at some values of its line. Longer values come first, because they may contain others."""
    if not values:
        return [EmbeddedPiece(marked, None)] if marked else []
    longest, *others = sorted(values, key=lambda value: -len(value.value))
    if match := _printed_form(longest, marked):
        before, after = _pieces(marked[: match.start()], line, others), _pieces(marked[match.end() :], line, others)
        return [*before, EmbeddedPiece(match[0], longest.sourced()), *after]
    if marked.strip() and marked in longest.value:
        return [EmbeddedPiece(marked, longest.sourced())]
    return _pieces(marked, line, others)
