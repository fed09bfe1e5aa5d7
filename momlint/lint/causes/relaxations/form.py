"""Defines a relaxation, and builds the common kinds."""

from __future__ import annotations

import enum
from collections.abc import Iterator
from typing import TYPE_CHECKING, NamedTuple

from momlint.findings import Span
from momlint.findings.root_causes import TextEdit
from momlint.lint.causes.editing import Edits, Files
from momlint.source.nodes import MappingNode, Node

if TYPE_CHECKING:
    from momlint.lint.near_misses import NearMiss
    from momlint.model.topology.written_nodes import WrittenNode


class Tier(enum.IntEnum):
    """How likely it is that the author meant the text after an edit. The search tries the tiers in this order."""

    #: The base revision has that text.
    RESTORED = 0
    #: A typing error, or two swapped ends.
    SLIP = 1
    #: A forgotten key or broker, or a selector or filter of the wrong width.
    OMISSION = 2
    #: The edit gives up a link, a filter or a latency. It shows what the findings have in common, but accuses no line.
    GUESS = 3


class Relaxation(NamedTuple):
    """Some `edits` to the entry or cell at `span`, with the `instruction` for them.

    `rating` orders the relaxations of one tier. `proviso` is a clause that must be true of the real system, which only
    the author knows. `changes_requirement` is True if the edit is in a section that states what must hold.
    """

    tier: Tier
    rating: float
    file: str
    span: Span
    edits: Edits
    instruction: str
    proviso: str = ""
    changes_requirement: bool = False
    #: The same edit, if it is one of those to which MOM803 moves in every report.
    correction: NearMiss | None = None

    @property
    def line(self) -> tuple[str, int]:
        """Return the file and line that the relaxation blames."""
        return self.file, self.span.start.line


class Rated(NamedTuple):
    """Builds the relaxations of a written `entry`, which all have its `rating`."""

    files: Files
    entry: WrittenNode
    rating: float

    def raised(self, bonus: float) -> Rated:
        """Return a builder with a higher rating, or with a lower one if `bonus` is negative."""
        return self._replace(rating=self.rating + bonus)

    def replacing(self, tier: Tier, span: Span, new: str, proviso: str = "") -> Relaxation:
        """Replace the text at a span."""
        file = self.entry.file
        instruction = f"change `{self.files.text_at(file, span)}` to `{new}`"
        return Relaxation(tier, self.rating, file, span, (TextEdit(file, span, new),), instruction, proviso)

    def editing(
        self, tier: Tier, span: Span, edits: Edits, instruction: str, proviso: str = ""
    ) -> Iterator[Relaxation]:
        """Make some edits, if the layout of the entry allows them."""
        if edits:
            yield Relaxation(tier, self.rating, self.entry.file, span, edits, instruction, proviso)

    def setting(self, tier: Tier, node: Node, key: str, value: str, proviso: str = "") -> Iterator[Relaxation]:
        """Give a key of a mapping a value, unless it has that one."""
        present = node.get(key) if isinstance(node, MappingNode) else None
        edits = self.files.with_key(self.entry.file, node, key, value)
        if present is None:
            span = self.entry.key.span if self.entry.key is not None and node is self.entry.node else node.span
            yield from self.editing(tier, span, edits, f"add `{key}: {value}`", proviso)
        elif (written := self.files.text_at(self.entry.file, present.value.span)) != value:
            instruction = f"change `{key}` from `{written}` to `{value}`"
            yield from self.editing(tier, present.span, edits, instruction, proviso)

    def removing(self, tier: Tier, node: Node, key: str, proviso: str = "") -> Iterator[Relaxation]:
        """Remove a key from a mapping that has it."""
        if isinstance(node, MappingNode) and (present := node.get(key)) is not None:
            edits = self.files.without_key(self.entry.file, node, key)
            yield from self.editing(tier, present.span, edits, f"remove `{key}`", proviso)
