"""Finds the characters of a host, a port or a setting's name in a file.

A finding locates a whole value, and a port may have a setting of its own. So these functions return the nearest
occurrences, and the caller keeps the one whose edit has the intended effect.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from typing import Final

import yaml

from momlint.findings import Span
from momlint.findings.masking import mask_lines
from momlint.source.patching import Patch, Patches, Unpatchable
from momlint.source.template_variables import PLACEHOLDER
from momlint.tools.fixing.dialling import HostPort

_MAX_OCCURRENCES: Final = 4
#: A top-level key of a Compose file, a Kubernetes object or a kustomization.
_PACKAGING_KEY: Final = re.compile(r"(?m)^ *[\"']?(?:services|apiVersion|configMapGenerator|patches)[\"']? *:")
#: What follows a word in the user information of a URL.
_BEFORE_HOST: Final = re.compile(r"[^\s,;/\"']*@")
_PLAIN_CELL: Final = re.compile(r"\w[\w ./-]*")
_ANCHOR: Final = re.compile(r"&[\w-]+ +[\"']?$")


class EditableText:
    """The content of one file. Raises `Unpatchable` if it is not UTF-8."""

    def __init__(self, file: str, data: bytes) -> None:
        self.file = file
        self._data = data
        self._offsets = Patches(data)
        self._text = self._offsets.text.text
        self._masked = "\n".join(mask_lines(self._text.split("\n")))

    @property
    def is_packaging(self) -> bool:
        """Return whether it is a Compose or Kubernetes file. An application's own file may also be used elsewhere."""
        return self.file.endswith((".yaml", ".yml", ".json")) and _PACKAGING_KEY.search(self._text) is not None

    def patched(self, edits: Iterable[Patch]) -> bytes:
        """Return the content after some edits."""
        patches = Patches(self._data)
        for edit in dict.fromkeys(edits):
            patches.replace(patches.text.span(edit.start, edit.end), edit.text)
        return patches.made()

    def address_edits(self, span: Span, old: HostPort, new: HostPort) -> list[list[Patch]]:
        """Return the alternative groups of edits that may turn the address at `span` into another."""
        start, end = self._offsets.range(span)
        whole = self._edits(span, str(old), str(new)) if old.port is not None else []
        if inside := [edit for edit in whole if start <= edit.start < end]:
            return [inside]
        alternatives = [[edit] for edit in whole[:_MAX_OCCURRENCES]]
        hosts = [edit for edit in self._unanchored(span, old.host, new.host) if start <= edit.start < end]
        if old.port == new.port:
            return [*([edit] for edit in hosts), *alternatives]
        ports = self._unanchored(span, str(old.port), str(new.port))
        return [*([*hosts[:1], edit] for edit in ports), *alternatives]

    def value_edit(self, span: Span, old: str, new: str) -> Patch:
        """Return the edit that replaces a word inside `span`, or raise `Unpatchable`."""
        start, end = self._offsets.range(span)
        for edit in self._unanchored(span, old, new):
            if start <= edit.start < end:
                return edit
        raise Unpatchable(f"a variable, an anchor or another file supplies `{old}`")

    def cell_edit(self, span: Span, old: str, new: str) -> Patch:
        """Return the edit that replaces the value of a cell and keeps its quotes, or raise `Unpatchable`."""
        start = self._text.find(old, *self._offsets.range(span))
        if start < 0 or not _PLAIN_CELL.fullmatch(new):
            raise Unpatchable(f"`{new}` needs other quotes than its cell has")
        return Patch(start, start + len(old), new)

    def part_in_cell(self, span: Span, old: str, new: str) -> tuple[str, str]:
        """Return the parts of two names that the cell at `span` supplies, or raise `Unpatchable`."""
        start, end = self._offsets.range(span)
        cell = self._text[start:end].strip(" \"'")
        if cell and old.count(cell) == 1:
            before, _, after = old.partition(cell)
            corrected = re.fullmatch(rf"{re.escape(before)}(\w[\w .-]*){re.escape(after)}", new)
            if corrected:
                return cell, corrected[1]
        raise Unpatchable(f"no single cell holds the mistake in `{old}`")

    def name_edit(self, span: Span, old: str, new: str) -> Patch:
        """Return the edit that renames the setting whose name or value is at `span`, or raise `Unpatchable`."""
        try:
            documents = [*yaml.compose_all(self._text, yaml.SafeLoader)]
        except yaml.YAMLError as error:
            raise Unpatchable("the file is a template") from error
        for edit in self._edits(span, old, new):
            path = _nodes_at(documents, edit.start)
            if len(path) > 1 and isinstance(path[-1], yaml.ScalarNode):
                if any(_word(new, re.NOFLAG).match(name) for name in _names_beside(path)):
                    raise Unpatchable(f"`{new}` is set too; remove one of the two")
                return edit
        raise Unpatchable(f"the file does not have `{old}` as plain text")

    def _unanchored(self, span: Span, old: str, new: str) -> list[Patch]:
        """Return the edits of a lone host or port. With an anchor, it may also be a user name or a published port."""
        edits = self._edits(span, old, new)[:_MAX_OCCURRENCES]
        return [edit for edit in edits if not _ANCHOR.search(self._text, max(edit.start - 100, 0), edit.start)]

    def _edits(self, span: Span, old: str, new: str) -> list[Patch]:
        """Return an edit for each occurrence outside credentials and placeholders, nearest first."""
        placeholders = [range(*match.span()) for match in PLACEHOLDER.finditer(self._text) if not match["angled"]]
        edits = [
            Patch(*match.span(), new)
            for match in _word(old, re.IGNORECASE if old.islower() else re.NOFLAG).finditer(self._text)
            if self._masked[match.start() : match.end()] == match[0]
            and not _BEFORE_HOST.match(self._text, match.end())
            and not any(match.start() in placeholder for placeholder in placeholders)
        ]
        start, end = self._offsets.range(span)
        return sorted(edits, key=lambda edit: max(start - edit.end, edit.start - end, 0))


def _word(text: str, flags: re.RegexFlag) -> re.Pattern[str]:
    """Return the pattern of a whole word that is not the scheme of a URL."""
    return re.compile(rf"(?<![\w.-]){re.escape(text)}(?![\w.-]|://)", flags)


def _nodes_at(nodes: Sequence[yaml.Node], offset: int) -> list[yaml.Node]:
    """Return the nodes that contain an offset, outermost first."""
    path: list[yaml.Node] = []
    while inner := [node for node in nodes if node.start_mark.index <= offset < node.end_mark.index]:
        if inner[0] in path:
            break  # An alias refers to its own parent.
        path.append(inner[0])
        nodes = _children(inner[0])
    return path


def _children(node: yaml.Node) -> list[yaml.Node]:
    if isinstance(node, yaml.MappingNode):
        return [child for entry in node.value for child in entry]
    return [*node.value] if isinstance(node, yaml.SequenceNode) else []


def _names_beside(path: Sequence[yaml.Node]) -> list[str]:
    """Return a text that starts with the name of each setting beside the one at the end of `path`."""
    *outer, parent, scalar = path
    if "\n" in scalar.value:  # An embedded file.
        return [line.strip() for line in scalar.value.splitlines()]
    siblings = _children(parent)
    if isinstance(parent, yaml.MappingNode):
        siblings = siblings[::2]
        if scalar not in siblings and outer:  # The `name` of an item of `env`.
            siblings = [child for item in _children(outer[-1]) for child in _children(item)]
    return [node.value for node in siblings if isinstance(node, yaml.ScalarNode)]
