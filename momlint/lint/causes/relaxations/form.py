"""Defines a relaxation, and builds the common kinds."""

from __future__ import annotations

import enum
from collections.abc import Iterator
from typing import TYPE_CHECKING, NamedTuple

from momlint.findings import Span
from momlint.lint.causes.editing import Act, DataEdit, Edits, Files, Path, in_flow
from momlint.source.nodes import MappingNode, Node, SequenceNode

if TYPE_CHECKING:
    from momlint.lint.near_misses import NearMiss
    from momlint.model.topology.written_nodes import WrittenNode


class Tier(enum.IntEnum):
    """How likely it is that the author meant the text after an edit. The search tries the tiers in this order.

    Many edits of sound lines remove a finding too. So only a line that something marks as odd is called a cause.
    """

    #: A word is one slip from a word in use.
    TYPO = 1
    #: A line has no effect, such as a link in the wrong direction, or a finding names it.
    SLIP = 2
    #: An entry is unlike its siblings.
    ODD = 3
    #: Nothing marks the line, but the edit adds only what a requirement needs.
    ADDITION = 4
    #: The edit undoes a deliberate statement, or passes topics that nobody requires.
    CONCESSION = 5
    #: The edit gives up a link or all its filters. It only shows what the findings have in common.
    GUESS = 6

    @property
    def accuses(self) -> bool:
        """Return whether something marks the line as odd."""
        return self <= Tier.ODD

    def unless_odd(self, is_odd: bool) -> Tier:
        """Return `ODD` for a line that is unlike its siblings, and this tier for any other."""
        return Tier.ODD if is_odd else self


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
    #: Whether it edits several entries, whose lines the instruction lists.
    names_its_lines: bool = False
    #: The key that it adds to a mapping.
    new_key: str = ""

    @property
    def line(self) -> tuple[str, int]:
        """Return the file and line that the relaxation blames."""
        return self.file, self.span.start.line

    @property
    def is_shared(self) -> bool:
        """Return whether it edits an anchor for all its uses."""
        return any(isinstance(edit, DataEdit) and edit.is_shared for edit in self.edits)


class Rated(NamedTuple):
    """Builds the relaxations of a written `entry`, which all have its `rating`."""

    files: Files
    entry: WrittenNode
    rating: float

    def raised(self, bonus: float) -> Rated:
        """Return a builder with a higher rating, or with a lower one if `bonus` is negative."""
        return self._replace(rating=self.rating + bonus)

    def edit(self, act: Act, node: Node, text: str = "", key: str | None = None) -> DataEdit:
        """Return the edit of a value in the entry, or of one of its keys."""
        path = self._path_of(node)
        return DataEdit(self.entry.file, act, path if key is None else (*path, key), text)

    def _path_of(self, node: Node) -> Path:
        start = self.entry.path
        return next(path for path in self.files.paths_of(node) if path[: len(start)] == start)

    def editing(self, tier: Tier, span: Span, edits: Edits, instruction: str, proviso: str = "") -> Relaxation:
        """Make some edits, and blame the text at a span."""
        return Relaxation(tier, self.rating, self.entry.file, span, edits, instruction, proviso)

    def replacing(self, tier: Tier, node: Node, new: str, proviso: str = "") -> Relaxation:
        """Replace a value."""
        instruction = f"change `{in_flow(node)}` to `{new}`"
        return self.editing(tier, node.span, (self.edit(Act.PUT, node, new),), instruction, proviso)

    def appending(self, tier: Tier, span: Span, node: SequenceNode, item: str, instruction: str) -> Relaxation:
        """Append an item to a list."""
        return self.editing(tier, span, (self.edit(Act.APPEND, node, item),), instruction)

    def setting(self, tier: Tier, node: Node, key: str, value: str, proviso: str = "") -> Iterator[Relaxation]:
        """Give a key of a mapping a value, unless it has that one."""
        present = node.get(key) if isinstance(node, MappingNode) else None
        edits = (self.edit(Act.PUT, node, value, key),)
        if present is None:
            span = self.entry.key.span if self.entry.key is not None and node is self.entry.node else node.span
            yield self.editing(tier, span, edits, f"add `{key}: {value}`", proviso)._replace(new_key=key)
        elif (written := in_flow(present.value)).strip('"') != value.strip('"'):
            yield self.editing(tier, present.span, edits, f"change `{key}` from `{written}` to `{value}`", proviso)

    def removing(self, tier: Tier, node: Node, key: str, proviso: str = "") -> Iterator[Relaxation]:
        """Remove a key from a mapping that has it, and has others."""
        if isinstance(node, MappingNode) and len(node.entries) > 1 and (present := node.get(key)) is not None:
            yield self.editing(tier, present.span, (self.edit(Act.REMOVE, node, key=key),), f"remove `{key}`", proviso)
