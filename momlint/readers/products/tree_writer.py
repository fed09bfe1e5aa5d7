"""The base classes of the writers for nested formats, such as JSON and HOCON."""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import ClassVar

from momlint.model.network.locations import At
from momlint.readers.products.config_tree import Items, Map, Value
from momlint.source.patching import Patches, Unpatchable
from momlint.source.writer import EditSite, Writer


@dataclass(slots=True)
class TreeNode:
    """A parsed value and its character range.

    `parts` holds the items of a list or the values of a map. For a map, `keys` holds the keys and `begins` their
    offsets.
    """

    kind: str
    start: int
    end: int
    text: str = ""
    parts: list[TreeNode] = field(default_factory=list)
    keys: list[str] = field(default_factory=list)
    begins: list[int] = field(default_factory=list)

    def get(self, key: str) -> TreeNode | None:
        """Return the value of a key, or None."""
        return next((part for name, part in zip(self.keys, self.parts, strict=True) if name == key), None)

    def whole(self, index: int) -> tuple[int, int]:
        """Return the character range of a list item, or of a key with its value."""
        start = self.begins[index] if self.begins else self.parts[index].start
        return start, self.parts[index].end


class TreeWriter(Writer, ABC):
    """The base class of writers for nested formats. `comments` lists the format's comment markers."""

    comments: ClassVar[tuple[str, ...]] = ("#", "//")
    #: The separators between a key and its value, and between two entries on one line.
    between, comma = ": ", ", "

    def __init__(self, patches: Patches) -> None:
        super().__init__(patches)
        self.root = self.read()

    @abstractmethod
    def read(self) -> TreeNode:
        """Parse the file and return its root value."""

    def rename(self, site: EditSite, new: str) -> None:
        """Replace the scalar at the given source location and keep its quotes."""
        start, end = self.patches.range(site.span)
        chain = list(self.chain(start, end))
        scalar = chain[-1][0].parts[chain[-1][1]] if chain else None
        if scalar is None or scalar.kind != "scalar" or (scalar.start, scalar.end) != (start, end):
            raise self.unsupported(site)
        quote = self.patches.text.text[start]
        if quote in "\"'":
            if quote in new or "\\" in new:
                raise self.unsupported(site)
            new = f"{quote}{new}{quote}"
        elif not re.fullmatch(r"[A-Za-z_][\w-]*", new):
            raise self.unsupported(site)
        self.patches.put(start, end, new)

    # Look-ups

    def chain(self, start: int, end: int) -> Iterator[tuple[TreeNode, int]]:
        """Yield (container, child index) for each container of a character range, outermost first."""
        container: TreeNode | None = self.root
        while container is not None:
            inner = None
            for index, part in enumerate(container.parts):
                if container.whole(index)[0] <= start and end <= part.end:
                    inner = part
                    yield container, index
                    break
            container = inner

    def around(self, site: EditSite) -> list[tuple[TreeNode, int]]:
        """Return the lists and maps that enclose a source location, outermost first.

        Each is (container, child index).
        """
        return list(self.chain(*self.patches.range(site.span)))

    def map_at(self, site: EditSite) -> TreeNode:
        """Return the innermost map at or around the given source location."""
        for part, index in reversed(self.around(site)):
            if part.parts[index].kind == "map":
                return part.parts[index]
            if part.kind == "map":
                return part
        raise self.unsupported(site)

    # Patches

    def cut(self, part: TreeNode, index: int) -> None:
        """Remove a list item or map entry together with its separator."""
        text = self.patches.text.text
        start, end = part.whole(index)
        before = part.parts[index - 1].end if index else None
        behind = part.whole(index + 1)[0] if index + 1 < len(part.parts) else None
        rest = text[end : self.line(self.patches.text.place(end)[0] + 1)]
        gap = text[before:start] if before is not None else ""
        if self.has_comment(gap) or self.has_comment(rest) or self.has_comment(text[start:end]):
            self.cut_whole_lines(start, end)
        elif before is not None:
            self.patches.put(before, end, "")
        elif behind is not None:
            self.patches.put(start, behind, "")
        else:
            self.patches.put(start, end, "")

    def cut_whole_lines(self, start: int, end: int) -> None:
        """Remove the lines of a range and their comments. The lines must hold no other setting."""
        text = self.patches.text.text
        first, last = self.patches.text.place(start)[0], self.patches.text.place(end)[0]
        lead, tail = text[self.line(first) : start], text[end : self.line(last + 1)].strip().lstrip(",").strip()
        if lead.strip() or (tail and not tail.startswith(self.comments)):
            raise Unpatchable("a comment would be lost")
        self.patches.put(self.line(first), self.line(last + 1), "")

    def has_comment(self, text: str) -> bool:
        """Return whether the text has a comment marker outside strings and URLs."""
        bare = re.sub(r"\"(?:[^\"\\]|\\.)*\"|'[^']*'|\w+://\S*", "", text)
        return any(sign in bare for sign in self.comments)

    def add_entry(self, part: TreeNode, key: str, value: str) -> None:
        """Append a key and value to a map."""
        entry = f"{self.key(key)}{self.between}{value}"
        text = self.patches.text.text
        if not part.parts:
            self.patches.put(part.start + 1, part.start + 1, entry)
            return
        last = len(part.parts) - 1
        begin, end = part.begins[last], part.parts[last].end
        row = self.patches.text.place(begin)[0]
        margin = text[self.line(row) : begin]
        if margin.strip() or text[end : part.end].lstrip(" \t,").startswith("}"):
            self.patches.put(end, end, f"{self.comma}{entry}")
        elif self.comments:
            self.patches.insert_line(self.patches.text.place(end)[0], f"{margin}{entry}")
        else:
            self.patches.put(end, end, f",{self.patches.line_break}{margin}{entry}")

    def key(self, key: str) -> str:
        """Return a key in this file's syntax."""
        return key

    def add_item(self, part: TreeNode, value: str) -> None:
        """Append an item to a list."""
        at = part.parts[-1].end if part.parts else part.start + 1
        self.patches.put(at, at, f"{self.comma}{value}" if part.parts else value)


class ConfWriter(TreeWriter):
    """The base class of the writers whose parser returns a `momlint.readers.products.config_tree.Map`."""

    def part(self, value: Value) -> TreeNode:
        """Convert a value and its children to a `TreeNode`, skipping values from included files."""
        start, end = self.place(value.at)
        if isinstance(value, Map):
            entries = [(self.place(entry.key_at)[0], entry) for entry in value.entries if entry.value.at.text == 0]
            mapping = TreeNode("map", start, end)
            for begin, entry in sorted(entries, key=lambda pair: pair[0]):
                mapping.parts.append(self.part(entry.value))
                mapping.keys.append(entry.key)
                mapping.begins.append(begin)
            # A map implied by a dotted key ends where its last value ends.
            mapping.end = max([end, *(item.end for item in mapping.parts)])
            return mapping
        if isinstance(value, Items):
            return TreeNode("list", start, end, "", [self.part(item) for item in value.values if item.at.text == 0])
        return TreeNode("scalar", start, end, value.text)

    def place(self, at: At) -> tuple[int, int]:
        """Return the start and end offsets of a location."""
        return self.patches.index(at.line, at.column), self.patches.index(at.end_line, at.end_column)

    def item_around(self, site: EditSite) -> tuple[TreeNode, int] | None:
        """Find the innermost list item that is a map and contains a source location.

        Return the list and the item's index, or None.
        """
        innermost = None
        for part, index in self.around(site):
            if part.kind == "list" and part.parts[index].kind == "map":
                innermost = part, index
        return innermost
