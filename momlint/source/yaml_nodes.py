"""Defines YAML documents and their nodes, with source positions and scalar values.

Nodes store 0-based lines and columns, counted in characters. Spans, scalar values and mapping entries are computed on
demand, which keeps large files cheap to read.

An alias (``*name``) resolves to the anchored node itself, with the span of its definition. `MappingEntry.alias`,
`SequenceNode.alias` and `Located.via` give the position of the alias.

`inside` maps a part of a scalar to its span. It allows for quotes, escapes, folding and indentation.
"""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol, TypeAlias, cast

from momlint.findings import Part, Position, Problem, Related, Span
from momlint.source.decoding import Text

_HEXADECIMAL_ESCAPE = re.compile(r"\\(?:x([0-9A-Fa-f]{2})|u([0-9A-Fa-f]{4})|U([0-9A-Fa-f]{8}))")
#: Escapes that produce their own character, and escapes that produce whitespace.
_THEMSELVES = '"\\/'
_SPACES = "nrtvfNLP_ \t"

#: The budget for merged entries: one per character of the file, with a minimum for small files. A merge key takes about
#: ten characters and typically adds only a few defaults.
_MERGED_A_CHARACTER = 1
_FEW_MERGED = 20_000

#: The possible values of a scalar.
ScalarValue: TypeAlias = str | int | float | bool | None

#: Numbers with more characters stay strings, because they could overflow a float or Python's conversion limit.
LONGEST_NUMBER = 300

#: The tags of the core schema that a scalar may carry, as the short names used for `ScalarNode.style`.
CORE_SCALAR_TAGS = frozenset({"!!str", "!!int", "!!float", "!!bool", "!!null"})

_WORDS: dict[str, ScalarValue] = {
    **dict.fromkeys(("", "~", "null", "Null", "NULL")),
    **dict.fromkeys(("true", "True", "TRUE"), True),
    **dict.fromkeys(("false", "False", "FALSE"), False),
    **dict.fromkeys((".inf", ".Inf", ".INF", "+.inf", "+.Inf", "+.INF"), math.inf),
    **dict.fromkeys(("-.inf", "-.Inf", "-.INF"), -math.inf),
    **dict.fromkeys((".nan", ".NaN", ".NAN"), math.nan),
}

_INTEGER = re.compile(r"[-+]?(?:0|[1-9][0-9]*)")
_HEXADECIMAL = re.compile(r"0x[0-9a-fA-F]+")
_OCTAL = re.compile(r"0o[0-7]+")
#: A decimal number such as `1.5`, `.5`, `1.` or `-2e3`, but not `007.5`.
_FLOAT = re.compile(r"[-+]?(?:\.[0-9]+|(?:0|[1-9][0-9]*)(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?")
_NUMBER_STARTS = frozenset("+-.0123456789")


class Positioned:
    """A source range with an exclusive end. Lines and columns are 0-based and count characters."""

    __slots__ = ("end_column", "end_line", "start_column", "start_line")

    start_line: int
    start_column: int
    end_line: int
    end_column: int

    @property
    def span(self) -> Span:
        """Return the 1-based source span."""
        return Span(
            Position(self.start_line + 1, self.start_column + 1),
            Position(self.end_line + 1, self.end_column + 1),
        )


class ScalarNode(Positioned):
    """A YAML scalar.

    `text` is the content after unquoting and folding. `style` is empty for a plain scalar, and otherwise the quote, the
    block indicator or a core tag such as ``!!str``. The span includes quotes, but not an anchor or tag. An empty value
    has an empty span after its colon or dash.
    """

    __slots__ = ("style", "text")

    text: str
    style: str

    def __init__(
        self, text: str, style: str, start_line: int, start_column: int, end_line: int, end_column: int
    ) -> None:
        self.text = text
        self.style = style
        self.start_line = start_line
        self.start_column = start_column
        self.end_line = end_line
        self.end_column = end_column

    @property
    def plain(self) -> bool:
        """Return whether the scalar has no quotes, block indicator or tag."""
        return self.style == ""

    @property
    def value(self) -> ScalarValue:
        """Return the value under the YAML 1.2 core schema (see `momlint.source.yaml_nodes`)."""
        return resolve(self.text, self.style)

    def __repr__(self) -> str:
        return f"ScalarNode({self.text!r} at {self.start_line + 1}:{self.start_column + 1})"


class AliasUse(Positioned):
    """An occurrence of an alias (``*name``) and the node that it refers to."""

    __slots__ = ("target",)

    target: Node

    def __init__(self, target: Node, start_line: int, start_column: int, end_line: int, end_column: int) -> None:
        self.target = target
        self.start_line = start_line
        self.start_column = start_column
        self.end_line = end_line
        self.end_column = end_column


class SequenceNode(Positioned):
    """A sequence. The span runs to its closing bracket, or to the end of its last item."""

    __slots__ = ("_items", "children", "made")

    #: The items as written, with aliases unresolved.
    children: list[Node | AliasUse]
    #: A cache for data derived from this node.
    made: Any
    _items: list[Node] | None

    def __init__(self, start_line: int, start_column: int) -> None:
        self.start_line = start_line
        self.start_column = start_column
        self.children = []
        self._items = None
        self.made = None

    @property
    def items(self) -> list[Node]:
        """Return the items with aliases resolved. Do not modify the list."""
        if self._items is None:
            # The composer calls `settle` if there are aliases, so every child here is a node.
            return cast("list[Node]", self.children)
        return self._items

    def alias(self, index: int) -> Span | None:
        """Return the span of the alias at `index`, or None if that item is not an alias."""
        child = self.children[index]
        return child.span if isinstance(child, AliasUse) else None

    def settle(self) -> None:
        """Resolve the aliases among the children. The composer calls this once."""
        self._items = [child.target if isinstance(child, AliasUse) else child for child in self.children]

    def __repr__(self) -> str:
        return f"SequenceNode({len(self.children)} items at {self.start_line + 1}:{self.start_column + 1})"


class MappingEntry:
    """One key and its value in a mapping."""

    __slots__ = ("_alias", "_merge", "_origin", "key", "value")

    key: ScalarNode
    value: Node

    def __init__(
        self,
        key: ScalarNode,
        value: Node,
        alias: AliasUse | None = None,
        merge: Positioned | None = None,
        origin: MappingEntry | None = None,
    ) -> None:
        self.key = key
        self.value = value
        self._alias = alias
        self._merge = merge
        self._origin = origin

    @property
    def alias(self) -> Span | None:
        """Return the span of the alias in ``key: *name``, or None if the value is not an alias."""
        return None if self._alias is None else self._alias.span

    @property
    def via(self) -> tuple[Span, ...]:
        """Return the spans of the merges that added this entry to the mapping, outermost first.

        Each span covers the alias in ``<<: *base``, or the ``<<`` of an inline mapping. The key and value keep the
        spans of their definition.
        """
        places: list[Span] = []
        entry: MappingEntry | None = self
        while entry is not None and entry._merge is not None:
            places.append(entry._merge.span)
            entry = entry._origin
        return tuple(places)

    @property
    def span(self) -> Span:
        """Return the span from the start of the key to the end of the value or its alias."""
        return Span(self.key.span.start, (self._alias or self.value).span.end)

    def merged(self, merge: Positioned) -> MappingEntry:
        """Return a copy of this entry that records the merge key at `merge`."""
        return MappingEntry(self.key, self.value, self._alias, merge, self)

    def __repr__(self) -> str:
        return f"MappingEntry({self.key.text!r} at {self.key.start_line + 1}:{self.key.start_column + 1})"


class MappingNode(Positioned):
    """A mapping. The span runs to its closing brace, or to the end of its last value."""

    __slots__ = ("_entries", "_index", "children", "made")

    #: Alternating keys and values as written, including duplicates, merge keys and aliases.
    children: list[Node | AliasUse]
    #: See `SequenceNode.made`.
    made: Any
    _entries: list[MappingEntry] | None
    _index: dict[str, MappingEntry] | None

    def __init__(self, start_line: int, start_column: int) -> None:
        self.start_line = start_line
        self.start_column = start_column
        self.children = []
        self._entries = None
        self._index = None
        self.made = None

    @property
    def entries(self) -> list[MappingEntry]:
        """Return the entries in order, with merges expanded and later duplicates dropped. Do not modify the list."""
        if self._entries is None:
            # The composer calls `settle` for unusual mappings, so this one has unique scalar keys and no aliases or
            # merges.
            flat = iter(cast("list[ScalarNode]", self.children))
            self._entries = [MappingEntry(key, value) for key, value in zip(flat, flat, strict=True)]
        return self._entries

    def pairs(self) -> Iterable[tuple[ScalarNode, Node]]:
        """Return the (key, value) pairs without creating `MappingEntry` objects."""
        if self._entries is not None:
            return [(entry.key, entry.value) for entry in self._entries]
        flat = iter(cast("list[ScalarNode]", self.children))
        return zip(flat, flat, strict=True)

    def get(self, key_text: str) -> MappingEntry | None:
        """Return the entry whose key has this source text, or None."""
        if self._index is None:
            self._index = {entry.key.text: entry for entry in self.entries}
        return self._index.get(key_text)

    def settle(self, entries: list[MappingEntry]) -> None:
        """Set the resolved entries. The composer calls this once if there are aliases, merges or duplicates."""
        self._entries = entries

    def __repr__(self) -> str:
        return f"MappingNode({len(self.children) // 2} keys at {self.start_line + 1}:{self.start_column + 1})"


Node: TypeAlias = ScalarNode | SequenceNode | MappingNode


class GeneratedMapping(MappingNode):
    """The root of a generated document. Only a finding or an edit needs its nodes, so `build` makes them on demand.

    `plain` returns a fresh copy of what `momlint.model.topology.validation.quick.to_plain` would make of those nodes.
    """

    __slots__ = ("_build", "plain")

    def __init__(self, build: Callable[[], MappingNode], plain: Callable[[], Any]) -> None:
        super().__init__(0, 0)
        self.end_line = self.end_column = 0
        self._build, self.plain = build, plain
        del self.children

    if not TYPE_CHECKING:

        def __getattr__(self, name: str) -> Any:
            if name != "children":
                raise AttributeError(name)
            self.children = self._build().children
            return self.children


class Located(NamedTuple):
    """The source location of a node path.

    `via` lists the merges and aliases on the path, outermost first. If the path does not exist, `found` is False and
    `span` belongs to the nearest existing ancestor.
    """

    span: Span
    via: tuple[Span, ...] = ()
    found: bool = True


class Document(Protocol):
    """One document of a file in any format, which maps node paths to source locations.

    `root` is None for an empty YAML document or a table file. `index` is the 0-based position in the file, counting
    unreadable documents. `span` covers the whole document. Only the document interprets the path of a `Place`.
    """

    @property
    def root(self) -> Node | None: ...
    @property
    def index(self) -> int: ...
    @property
    def span(self) -> Span: ...

    def find(self, path: Sequence[str | int]) -> Node | None:
        """Return the node at `path`, or None."""
        ...

    def locate(self, path: Sequence[str | int], part: Part = "entry") -> Located:
        """Return the location of `path`, or of its nearest existing ancestor."""
        ...


class Tree:
    """A `Document` that consists of nodes, such as a YAML document."""

    __slots__ = ("index", "root", "span")

    def __init__(self, root: Node | None, index: int, span: Span) -> None:
        self.root = root
        self.index = index
        self.span = span

    def find(self, path: Sequence[str | int]) -> Node | None:
        """Return the node at `path`, following aliases and merges, or None."""
        node = self.root
        for segment in path:
            step = None if node is None else _step(node, segment)
            if step is None:
                return None
            node = step.value if isinstance(step, MappingEntry) else step[0]
        return node

    def locate(self, path: Sequence[str | int], part: Part = "entry") -> Located:
        """Return the source location of `path`, which consists of key texts and list indices.

        For a mapping entry, `part` selects the key, the value or both. If the value is an alias, the entry is located
        at the alias, and the value at its definition with the alias in `via`.

        A missing path resolves to the nearest existing ancestor: an entry's key, a whole list item, or the document's
        first key.
        """
        root = self.root
        if root is None:
            return Located(self.span, (), not path)
        node: Node = root
        via: list[Span] = []
        alias: Span | None = None  # the alias that led to `node`; added to `via` at the next step
        entry: MappingEntry | None = None  # set where `node` is the value of an entry
        for depth, segment in enumerate(path):
            passed = via if alias is None else [*via, alias]
            step = _step(node, segment)
            if step is None:
                return _nearest(node, entry, alias, via, at_top=depth == 0)
            via = passed
            if isinstance(step, MappingEntry):
                via.extend(step.via)
                node, alias, entry = step.value, step.alias, step
            else:
                node, alias = step
                entry = None
        if part == "value" and alias is not None:
            return Located(node.span, (*via, alias))
        if entry is None or part == "value":
            return Located(alias or node.span, tuple(via))
        return Located(entry.key.span if part == "key" else entry.span, tuple(via))


def _step(node: Node, segment: str | int) -> MappingEntry | tuple[Node, Span | None] | None:
    if isinstance(node, MappingNode):
        return node.get(str(segment))
    if isinstance(node, SequenceNode) and isinstance(segment, int) and 0 <= segment < len(node.items):
        return node.items[segment], node.alias(segment)
    return None


def _nearest(
    node: Node, entry: MappingEntry | None, alias: Span | None, via: Iterable[Span], *, at_top: bool
) -> Located:
    if entry is not None:
        span = entry.key.span
    elif at_top and isinstance(node, MappingNode) and node.entries:
        span = node.entries[0].key.span
    else:
        span = alias or node.span
    return Located(span, tuple(via), found=False)


def resolve_plain(text: str) -> ScalarValue:
    """Return the value of a plain (unquoted, untagged) scalar.

    This follows the core schema of YAML 1.2.2 (section 10.3.2), with one exception. A decimal with a leading zero, such
    as ``010`` or ``007.5``, is a string, because it is usually a name. YAML 1.1 forms such as ``yes``, ``on``,
    ``12:30:45`` and ``1_000`` are strings too.
    """
    if text in _WORDS:
        return _WORDS[text]
    if text[0] not in _NUMBER_STARTS or len(text) > LONGEST_NUMBER:
        return text
    if _INTEGER.fullmatch(text):
        return int(text)
    if _FLOAT.fullmatch(text):
        return float(text)
    if _HEXADECIMAL.fullmatch(text):
        return int(text, 16)
    if _OCTAL.fullmatch(text):
        return int(text[2:], 8)
    return text


def resolve(text: str, style: str) -> ScalarValue:
    """Return the value of a scalar with a `ScalarNode.style`. Text that is invalid for its tag stays a string."""
    if style == "":
        return resolve_plain(text)
    if style not in CORE_SCALAR_TAGS or style == "!!str":
        return text
    value = resolve_plain(text)
    if style == "!!float" and isinstance(value, int) and not isinstance(value, bool):
        return float(value)
    return value if fits(value, style) else text


def fits(value: ScalarValue, tag: str) -> bool:
    """Return whether a result of `resolve_plain` is valid for the core schema tag `tag`."""
    match tag:
        case "!!null":
            return value is None
        case "!!bool":
            return isinstance(value, bool)
        case "!!int":
            return isinstance(value, int) and not isinstance(value, bool)
        case "!!float":
            return isinstance(value, (int, float)) and not isinstance(value, bool)
        case _:
            return True


class ReadingLimits(NamedTuple):
    """Resource limits for parsing one file.

    `depth` limits nesting, with aliases expanded. `alias_nodes` limits the total number of nodes that aliases expand
    to. `merged_entries` limits the total number of entries that merge keys add. Small files get a lower merge limit
    (see `most_merged`), so the cost stays proportional to the file size.
    """

    depth: int = 100
    alias_nodes: int = 5_000_000
    merged_entries: int = 1_000_000


@dataclass(slots=True, eq=False)
class DocumentRegion:
    """One YAML document of a file, parsed as far as possible.

    It runs from `first_line` (0-based) to the next region.

    - `sure_until`: the (line, column) up to which the tree is reliable.
    - `readable`: False if an error makes the document's meaning uncertain.
    - `explicit_end`: the document ends with ``...``.
    """

    first_line: int
    root: Node | None = None
    readable: bool = True
    explicit_end: bool = False
    sure_until: tuple[int, int] = (0, 0)
    problems: list[Problem] = field(default_factory=list)

    def report(self, span: Span, message: str, advice: str, *related: Related) -> None:
        """Record a syntax error that does not end the document."""
        self.problems.append(Problem("MOM101", span, message, advice, related))


class Abandoned(Exception):
    """A document exceeded a reading limit at the 0-based `line`."""

    def __init__(self, span: Span, message: str, advice: str) -> None:
        super().__init__(message)
        self.problem = Problem("MOM101", span, message, advice)
        self.line = span.start.line - 1


def most_merged(text: Text, limits: ReadingLimits) -> int:
    """Return the maximum number of entries that merge keys may add in this text."""
    return min(limits.merged_entries, max(_FEW_MERGED, _MERGED_A_CHARACTER * len(text.text)))


def inside(node: ScalarNode, lines: Sequence[str], start: int, end: int) -> Span | None:
    """Return the source span of ``node.text[start:end]``, or None if it cannot be determined.

    Apart from escapes, parsing a scalar changes only whitespace, so this counts the other characters. A blank substring
    gets an empty span after the preceding character.
    """
    own_lines = tuple(lines[node.start_line : node.end_line + 1])
    letters = _located(node.text, own_lines, node.start_line, node.start_column, node.end_column)
    if not letters:
        return None
    first = sum(map(len, node.text[:start].split()))
    count = sum(map(len, node.text[start:end].split()))
    if count:
        opening, closing = letters[first], letters[first + count - 1]
        return Span(Position(opening.line + 1, opening.start + 1), Position(closing.line + 1, closing.end + 1))
    before = letters[first - 1] if first else letters[0]
    place = Position(before.line + 1, (before.end if first else before.start) + 1)
    return Span(place, place)


class _Letter(NamedTuple):
    """A non-whitespace character of a scalar and its 0-based source position."""

    character: str
    line: int
    start: int
    end: int


@lru_cache(maxsize=1)  # Callers locate each word of one scalar in turn.
def _located(text: str, lines: tuple[str, ...], start_line: int, start_column: int, end_column: int) -> list[_Letter]:
    """Return the letters in the lines of a scalar, or none unless they spell its text."""
    letters = list(_letters(lines, start_line, start_column, end_column))
    return letters if "".join(letter.character for letter in letters) == "".join(text.split()) else []


def _letters(lines: Sequence[str], start_line: int, start_column: int, end_column: int) -> Iterator[_Letter]:
    opener = lines[0][start_column : start_column + 1]
    quote = opener if opener in ("'", '"') else ""
    # A block's first line is its header: `|` or `>`, and perhaps a comment. No plain scalar begins with these.
    for number in range(1 if opener in ("|", ">") else 0, len(lines)):
        line = lines[number]
        at = 0 if number else start_column + len(quote)
        stop = end_column - len(quote) if number == len(lines) - 1 else len(line)
        while at < stop:
            character, width = _character(line, at, quote)
            if not character.isspace():
                yield _Letter(character, start_line + number, at, at + width)
            at += width


def _character(line: str, at: int, quote: str) -> tuple[str, int]:
    """Decode the character at column `at`, and return it with its width in the source."""
    character, following = line[at], line[at + 1 : at + 2]
    if quote == "'" and character == following == "'":
        return "'", 2
    if quote == '"' and character == "\\":
        if following in _THEMSELVES and following:
            return following, 2
        if following in _SPACES:
            return " ", 2
        if escape := _HEXADECIMAL_ESCAPE.match(line, at):
            code = int(escape[escape.lastindex or 0], 16)
            return (chr(code) if code <= 0x10FFFF else "\\"), len(escape[0])
    return character, 1
