"""Adds the objects that a renderer printed to an installation, each located in its source file.

Neither Helm nor Kustomize reports the source of a rendered line, so `Locator` compares the lines.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property, lru_cache
from typing import NamedTuple

from momlint.findings import Position, Span
from momlint.findings.locations import FILE_START
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes.building.installations import InstalledObjects
from momlint.readers.formats.kubernetes.parsing.manifests import read_manifest
from momlint.source.decoding import Text, decode
from momlint.source.origin import Origin
from momlint.source.values import PackagingFile, folder_of

#: The number of lines on each side that decide between equal source lines.
_CONTEXT = 12
_MAX_CANDIDATES = 2_000
_ACTION = re.compile(r"\{\{.{0,500}?\}\}")


def add_rendered(
    installation: InstalledObjects,
    file: str,
    number: int,
    output: bytes,
    templates: Mapping[str, str],
    variables: Mapping[str, str],
    products: Products,
) -> None:
    """Read `output`, which was rendered from the installation's `texts`. For `templates`, see `Locator`.

    `number` counts the installations of the chart or kustomization `file`.
    """
    source = PackagingFile(f"{file}#rendered{number or ''}.yaml", decode(output)[0], folder_of(file))
    texts = dict(installation.texts)
    installation.origins[source.file] = Origin(file, texts, Locator(source.text, texts, file, templates))
    manifest = read_manifest(source, variables, products)
    installation.rendered.update(templates.values())
    installation.manifests.append(manifest)
    installation.resources += manifest.resources


class _Line(NamedTuple):
    file: str
    number: int


class _Excerpt(NamedTuple):
    """A rendered line with its marked text, and the lines around it, nearest first."""

    offset: int
    line: str
    marked: str
    above: Sequence[str]
    below: Sequence[str]


class Locator:
    """Locates spans of `rendered` in `sources`. Earlier sources override later ones, and `owner` is the last resort.

    `templates` maps the names in Helm's ``# Source:`` comments to files.
    """

    def __init__(self, rendered: Text, sources: Mapping[str, Text], owner: str, templates: Mapping[str, str]) -> None:
        self._rendered, self._sources, self._owner, self._templates = rendered, sources, owner, templates

    def __call__(self, span: Span) -> tuple[str, Span]:
        """Return the source file and span."""
        start, line, marked, above, below = self._excerpt(span)
        template = self._template_at(start)
        others = {file for file in self._templates.values() if file != template and file.endswith((".yaml", ".yml"))}
        # Try equal lines, then template lines that can produce the line, then lines that hold the value.
        candidates = [place for place in self._lines.get(line, ()) if place.file not in others]
        candidates = candidates or [*self._matching(line, template)] or self._values(marked, others)
        if not candidates:
            return template or self._owner, FILE_START
        best = max(candidates[:_MAX_CANDIDATES], key=lambda place: self._agreement(place, above, below))
        return self._span_in(best, marked)

    def better_template_line(self, span: Span, file: str, number: int) -> tuple[str, Span] | None:
        """Return a template line that can print a span, if its surroundings fit better than those of a source line."""
        start, line, marked, above, below = self._excerpt(span)
        rival = _Line(file, number - 1)
        candidates = [rival, *self._matching(line, self._template_at(start))]
        best = max(candidates[:_MAX_CANDIDATES], key=lambda place: self._agreement(place, above, below))
        return None if best == rival else self._span_in(best, marked)

    def _excerpt(self, span: Span) -> _Excerpt:
        text = self._rendered
        start, end = (text.starts[min(line, len(text.starts)) - 1] + column - 1 for line, column in span)
        before, after = _split(text.text[max(0, start - 4_000) : start]), _split(text.text[start : start + 4_000])
        return _Excerpt(
            offset=start,
            line=_bare(before[-1] + after[0]),
            marked=_split(text.text[start:end])[0].strip(),
            above=[*map(_bare, before[:-1][::-1][:_CONTEXT])],
            below=[*map(_bare, after[1 : _CONTEXT + 1])],
        )

    def _span_in(self, place: _Line, marked: str) -> tuple[str, Span]:
        file, number = place
        source = self._sources[file].lines[number]
        marked = marked if marked and marked in source else source.strip()
        column = source.index(marked) + 1
        return file, Span(Position(number + 1, column), Position(number + 1, column + len(marked)))

    @cached_property
    def _lines(self) -> dict[str, list[_Line]]:
        lines = defaultdict(list)
        for file, text in self._sources.items():
            for number, line in enumerate(text.lines):
                if bare := _bare(line):
                    lines[bare].append(_Line(file, number))
        return lines

    @cached_property
    def _template_lines(self) -> list[str]:
        return [bare for bare in self._lines if "{{" in bare and _literal_parts(bare)]

    def _template_at(self, offset: int) -> str | None:
        start = self._rendered.text.rfind("\n# Source: ", 0, offset)
        comment = self._rendered.line(self._rendered.place(start + 1)[0])
        return self._templates.get(comment.partition("/")[2]) if start >= 0 else None

    def _matching(self, line: str, template: str | None) -> Iterator[_Line]:
        """Yield the lines with template actions that can produce `line`, from its own template if there are any."""
        if template is None:
            return  # The line comes from a packed chart, so any match would be chance.
        producers = [place for bare in self._template_lines if _produces(bare, line) for place in self._lines[bare]]
        if in_template := [place for place in producers if place.file == template]:
            yield from in_template
        else:
            yield from (place for place in producers if not place.file.endswith((".yaml", ".yml")))

    def _values(self, marked: str, excluded: set[str]) -> list[_Line]:
        """Return the lines that end with the marked value."""
        value = _bare(marked)
        lines = (
            places
            for bare, places in self._lines.items()
            if len(value) > 3 and f" {bare}".endswith((f" {value}", f"={value}", f"[{value}]"))
        )
        return [place for places in lines for place in places if place.file not in excluded]

    def _agreement(self, place: _Line, before: Sequence[str], after: Sequence[str]) -> float:
        """Score how well the lines around a source line match the rendered lines around it. Nearer lines count more."""
        lines = self._sources[place.file].lines
        above = lines[max(0, place.number - _CONTEXT) : place.number][::-1]
        below = lines[place.number + 1 : place.number + _CONTEXT + 1]
        return sum(
            1 / distance
            for source, rendered in ((above, before), (below, after))
            for distance, (source_line, rendered_line) in enumerate(zip(source, rendered, strict=False), 1)
            if _bare(source_line) == rendered_line or _produces(_bare(source_line), rendered_line)
        )


def _split(text: str) -> list[str]:
    """Split rendered YAML into lines, also inside a double-quoted string."""
    lines = []
    for part in text.split("\\n"):
        is_folded = "\\n" in text and not re.search(r"\n *[\w.-]+:\s", part)
        lines += [re.sub(r"\n *(?:\\(?= ))?", " ", part)] if is_folded else part.split("\n")
    return lines


@lru_cache(maxsize=16_384)
def _bare(line: str) -> str:
    """Remove the indentation and quoting that a renderer may change."""
    return " ".join(re.sub(r"""\\[rt]|["'\\]""", "", line).split()).removeprefix("- ")


@lru_cache(maxsize=16_384)
def _literal_parts(template: str) -> tuple[str, ...]:
    """Return the texts around the actions of a line, or none if it lacks actions or words."""
    parts = tuple(part.strip() for part in _ACTION.split(template))
    return parts if len(parts) > 1 and re.search(r"\w", "".join(parts)) else ()


def _produces(template: str, line: str) -> bool:
    """Return whether a line has the literal parts of a template line, in order."""
    parts = _literal_parts(template)
    if not parts or not line.startswith(parts[0]):
        return False
    position = 0
    for part in parts:
        if (position := line.find(part, position)) < 0:
            return False
        position += len(part)
    return line.endswith(parts[-1])
