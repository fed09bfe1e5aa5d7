"""Defines a `Proposal`: a small edit of a topology file that may remove some findings. Its `Tier` is its likelihood.

`Rated` builds the common proposals for one entry. Its *rating* starts from the entry's nearness to the findings (see
`momlint.checking.advice.symptoms`). The search tries higher ratings first, and `Rated.raised` favours one kind of edit.

`Slots` helps to edit a selector. It splits it into the parts in which the names of sibling brokers differ. If
``brokers`` has the entry ``"hub-{r}-{i}"``, then ``hub-eu-west-*`` has the slots ``eu-west`` and ``*``. Without such an
entry, each word of the selector is a slot.
"""

from __future__ import annotations

import enum
import re
from collections.abc import Iterator
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.name_patterns import VARIABLE, NamePattern, substitute
from momlint.checking.advice.edits import Act, DataEdit, Edits, Files, Path, in_flow
from momlint.findings import Span
from momlint.source.yaml_nodes import MappingNode, Node, SequenceNode

if TYPE_CHECKING:
    from momlint.checking.advice.corrections import NearMiss
    from momlint.checking.advice.symptoms import Estate
    from momlint.model.topology.written_entries import WrittenNode


_WORD: Final = re.compile(r"\{\w+\}|\*|[^\W_]+")
_LAST_NUMBER: Final = re.compile(r"(?<=[^\W\d])\d+$")
_MARK: Final = "\0"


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


class Proposal(NamedTuple):
    """Some `edits` to the entry or cell at `span`, with the `instruction` for them.

    `rating` orders the proposals of one tier. `proviso` is a clause that must be true of the real system, which only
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
        """Return the file and line that the proposal blames."""
        return self.file, self.span.start.line

    @property
    def is_shared(self) -> bool:
        """Return whether it edits an anchor for all its uses."""
        return any(isinstance(edit, DataEdit) and edit.is_shared for edit in self.edits)


class Rated(NamedTuple):
    """Builds the proposals of a written `entry`, which all have its `rating`."""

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

    def editing(self, tier: Tier, span: Span, edits: Edits, instruction: str, proviso: str = "") -> Proposal:
        """Make some edits, and blame the text at a span."""
        return Proposal(tier, self.rating, self.entry.file, span, edits, instruction, proviso)

    def replacing(self, tier: Tier, node: Node, new: str, proviso: str = "") -> Proposal:
        """Replace a value."""
        instruction = f"change `{in_flow(node)}` to `{new}`"
        return self.editing(tier, node.span, (self.edit(Act.PUT, node, new),), instruction, proviso)

    def appending(self, tier: Tier, span: Span, node: SequenceNode, item: str, instruction: str) -> Proposal:
        """Append an item to a list."""
        return self.editing(tier, span, (self.edit(Act.APPEND, node, item),), instruction)

    def setting(self, tier: Tier, node: Node, key: str, value: str, proviso: str = "") -> Iterator[Proposal]:
        """Give a key of a mapping a value, unless it has that one."""
        present = node.get(key) if isinstance(node, MappingNode) else None
        edits = (self.edit(Act.PUT, node, value, key),)
        if present is None:
            span = self.entry.key.span if self.entry.key is not None and node is self.entry.node else node.span
            yield self.editing(tier, span, edits, f"add `{key}: {value}`", proviso)._replace(new_key=key)
        elif (written := in_flow(present.value)).strip('"') != value.strip('"'):
            yield self.editing(tier, present.span, edits, f"change `{key}` from `{written}` to `{value}`", proviso)

    def removing(self, tier: Tier, node: Node, key: str, proviso: str = "") -> Iterator[Proposal]:
        """Remove a key from a mapping that has it, and has others."""
        if isinstance(node, MappingNode) and len(node.entries) > 1 and (present := node.get(key)) is not None:
            yield self.editing(tier, present.span, (self.edit(Act.REMOVE, node, key=key),), f"remove `{key}`", proviso)


class Slot(NamedTuple):
    """One part of a selector: the text `before` it, its own `text`, and the text `after` it.

    `is_declared` is True if it is a variable of an entry of ``brokers``.
    """

    before: str
    text: str
    after: str
    is_declared: bool

    def filled(self, text: str) -> str:
        """Return the selector with another text in this slot."""
        return self.before + text + self.after

    @property
    def is_literal(self) -> bool:
        """Return whether the slot has neither a wildcard nor a variable."""
        return "*" not in self.text and "{" not in self.text


class Slots:
    """Finds the slots of selectors, and the values that the brokers of an estate have in them."""

    def __init__(self, estate: Estate) -> None:
        self._names = estate.names
        keys = (entry.key.text for entry in estate.brokers if entry.key is not None)
        self._templates = [key for key in keys if VARIABLE.search(key)]
        self._values: dict[tuple[str, str], dict[str, list[int]]] = {}

    def of(self, selector: str) -> list[Slot]:
        """Return the slots of a selector, the last first. Names usually end with the number of a standby."""
        slots = [slot for slot in self._declared(selector) if self.values(slot)]
        if not slots:
            words = list(_WORD.finditer(selector))
            # A lone word is no slot, but its final number is, as in `hub1`.
            for word in words[len(words) == 1 :] or _LAST_NUMBER.finditer(selector):
                slots.append(Slot(selector[: word.start()], word[0], selector[word.end() :], is_declared=False))
        return sorted(dict.fromkeys(slots), key=lambda slot: len(slot.after))

    def _declared(self, selector: str) -> Iterator[Slot]:
        """Yield the slots of the most specific entry that matches a selector."""
        matching = (key for key in self._templates if NamePattern.parse(key, {}).match(selector) is not None)
        for template in sorted(matching, key=lambda key: -len(VARIABLE.sub("", key)))[:1]:
            values = NamePattern.parse(template, {}).match(selector) or {}
            for variable, text in values.items():
                before, _, after = substitute(template, {**values, variable: _MARK}).partition(_MARK)
                if _MARK not in after:
                    yield Slot(before, text, after, is_declared=True)

    def values(self, slot: Slot) -> dict[str, list[int]]:
        """Map each text that a broker has in a slot to those brokers."""
        key = slot.before, slot.after
        if key not in self._values:
            pattern = NamePattern.parse(slot.filled("{_slot}"), {})
            self._values[key] = {}
            for broker, name in enumerate(self._names):
                # If the other variables can take a part of the text, the shortest reading is the slot's own.
                if texts := [values["_slot"] for values in pattern.readings(name)]:
                    self._values[key].setdefault(min(texts, key=len), []).append(broker)
        return self._values[key]

    def sibling_patterns(self, selector: str) -> Iterator[str]:
        """Yield the selector with ``*`` in its last slot and in each literal one, if brokers differ there."""
        for position, slot in enumerate(self.of(selector)):
            if (slot.is_literal or position == 0) and slot.text != "*" and len(self.values(slot)) > 1:
                yield slot.filled("*")
