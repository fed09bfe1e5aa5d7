"""Parses YAML text into nodes with source positions.

libyaml parses the structure, and is loaded on first use. `compose` builds the tree from its events. It handles anchors,
tags, merge keys and duplicate keys, and enforces the limits. It uses an explicit stack, so deep nesting cannot exhaust
Python's. After a fatal error it resumes at the next document.

It works around these libyaml behaviours:

- A block collection ends at the next token, so the end of its last child is used instead.
- A node's start includes its anchor and tag, so these are skipped.
- A missing value may be positioned at the next token.
- A new document needs a ``---`` line, although YAML also allows one after a ``...`` line.
- A parser cannot be used again after it raises an error.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from momlint.base.errors import MomlintError
from momlint.base.phrasing import phrase
from momlint.findings import Position, Problem, Related, Span
from momlint.source.decoding import LINE_BREAK, Text, excerpt
from momlint.source.yaml_nodes import (
    CORE_SCALAR_TAGS,
    Abandoned,
    AliasUse,
    DocumentRegion,
    MappingEntry,
    MappingNode,
    Node,
    Positioned,
    ReadingLimits,
    ScalarNode,
    SequenceNode,
    fits,
    most_merged,
    resolve_plain,
)

if TYPE_CHECKING:
    import yaml


_CORE_PREFIX = "tag:yaml.org,2002:"
_BLOCK_STYLES = frozenset("|>")

#: A YAML tag, such as `!Ref`, `!!str` or `!<tag:yaml.org,2002:str>`.
_TAG = re.compile(r"!(?:<[^>\s]*>|[^\s,\[\]{}]*)")
#: Any run of spaces, line breaks and comments, such as the text between the anchor and the value in `&a # note`.
_SPACE_AND_COMMENTS = re.compile(r"(?:(?:[ \t]++|[\r\n]\ufeff?)(?:#[^\r\n]*+)?)*+")
_COLON = re.compile(r"[ \t]*:")
_BLOCK_HEADER = re.compile(r"[|>][-+0-9]*")
#: A `---` that starts a line and is followed by white space or the end. `---x` does not match.
_DOCUMENT_START = re.compile(r"(?<![^\r\n])---(?![^ \t\r\n])")

# The values of `end_line` while a collection is open.
_OPEN_BLOCK = -1
_OPEN_FLOW = -2

#: The range of chunk sizes for libyaml, in characters. Chunks start small, because every invalid document needs a new
#: parser.
_SMALLEST_PIECE = 1 << 11
_LARGEST_PIECE = 1 << 16


def compose(text: Text, file: str, limits: ReadingLimits) -> list[DocumentRegion]:
    """Parse all documents of a text. `file` is used in related locations. Raises `MomlintError` without libyaml."""
    composer = _Composer(text, file, limits)
    index: int | None = 0
    while index is not None:
        index = composer.run(index)
    return composer.regions


class _Composer:
    def __init__(self, text: Text, file: str, limits: ReadingLimits) -> None:
        self.text = text
        self.file = file
        self.limits = limits
        self.regions: list[DocumentRegion] = []
        self._yaml = load_libyaml()
        self._alias_nodes = 0
        # The first line number and character offset of the current chunk.
        self._base_line = 0
        self._base_index = 0
        self._mappings = MappingResolver(file, most_merged(text, limits), DocumentRegion(0))
        self._open_document(0)

    # -- documents ------------------------------------------------------------------------------------------

    def _open_document(self, line: int) -> None:
        """Reset the state of the current document."""
        self._region = DocumentRegion(line)
        self._top: list[Node | AliasUse] = []
        self._stack: list[SequenceNode | MappingNode] = []
        self._anchors: dict[str, Node] = {}
        self._anchor_places: dict[str, Span] = {}
        #: The `id` of each collection that contains an alias or a complex key, and so needs `settle`.
        self._unusual: set[int] = set()
        self._mappings.open_document(self._region)
        self._sizes = ExpandedSizes()

    def run(self, index: int) -> int | None:
        """Parse from the line that starts at offset `index`. Return the offset to resume at after an error, or None."""
        self._base_index = index
        self._base_line = self.text.place(index)[0] if index else 0
        get_event = self._yaml.cyaml.CParser(LibyamlStream(self.text.parsed, index)).get_event
        restore = self.text.restore
        if restore is not None:
            get_event = self._restoring(get_event, restore)
        last_line = self._base_line  # where the latest document or chunk started
        in_document = False
        try:
            while (event := get_event()) is not None:
                if event.__class__ is not self._yaml.DocumentStartEvent:
                    continue
                start: Any = event.start_mark
                last_line = start.line + self._base_line
                self._open_document(last_line)
                in_document = True
                self._read_document(get_event)
                in_document = False
            return None
        except Abandoned as stop:
            self._fail(stop.problem)
            return self._next_start(max(stop.line, last_line + 1))
        except self._yaml.YAMLError as error:
            # Imported late, because only invalid files need it.
            from momlint.source.yaml_errors import explain, line_of

            line = self._base_line + line_of(error)
            if not in_document:
                resumed = self._between_documents(error, line, last_line)
                if resumed is not None:
                    return resumed
            opener = self._stack[-1] if self._stack and self._stack[-1].end_line == _OPEN_FLOW else None
            self._fail(explain(error, self.text, self._base_line, self.file, opener))
            return self._next_start(max(line, last_line + 1))

    def _between_documents(self, error: yaml.YAMLError, line: int, last_line: int) -> int | None:
        """Handle an error that occurs between two documents."""
        from momlint.source.yaml_errors import directive_before

        previous = self.regions[-1] if self.regions and self.regions[-1].first_line >= self._base_line else None
        if previous is not None and "<document start>" in str(getattr(error, "problem", "")):
            if not previous.explicit_end:
                # Stray text ended the previous document early, so the error belongs to that document.
                self._region = self.regions.pop()
                self._top = [] if self._region.root is None else [self._region.root]
                self._stack = []
                return None
            if last_line < line < len(self.text.starts) and directive_before(self.text, line) is None:
                # YAML lets a document follow `...` without a `---`; libyaml does not.
                return self.text.starts[line]
        self._open_document(line if previous is not None else self._base_line)
        return None

    def _close_document(self, explicit: bool) -> None:
        region = self._region
        root = self._top[0] if self._top else None
        if isinstance(root, AliasUse):  # a root alias cannot have an earlier anchor
            root = root.target
        if isinstance(root, ScalarNode) and root.plain and not root.text:
            root = None
        region.root = root
        region.explicit_end = explicit
        region.sure_until = (1 << 60, 0)
        self.regions.append(region)

    def _fail(self, problem: Problem) -> None:
        """End the document at a fatal error. Keep the partial tree, which is needed to find comments."""
        region = self._region
        for node in reversed(self._stack):
            self._close_at_last_child(node)
        root = self._top[0] if self._top else None
        region.root = None if isinstance(root, AliasUse) else root
        region.readable = False
        region.problems.append(problem)
        leaf: Node | AliasUse | None = root
        while isinstance(leaf, (SequenceNode, MappingNode)) and leaf.children:
            leaf = leaf.children[-1]
        region.sure_until = (leaf.end_line, leaf.end_column) if leaf is not None else (region.first_line, 0)
        self.regions.append(region)

    def _next_start(self, line: int) -> int | None:
        """Find the first ``---`` line from the 0-based `line` on, as an index into the text."""
        starts = self.text.starts
        if line >= len(starts):
            return None
        match = _DOCUMENT_START.search(self.text.text, starts[line])
        return None if match is None else match.start()

    def _restoring(self, get_event: Callable[[], Any], restore: Callable[[str], str]) -> Callable[[], Any]:
        scalar = self._yaml.ScalarEvent

        def get() -> Any:
            event = get_event()
            if event.__class__ is scalar:
                event.value = restore(event.value)
            return event

        return get

    # -- nodes ----------------------------------------------------------------------------------------------

    def _read_document(self, get_event: Callable[[], Any]) -> None:
        """Read all events of one document. This is the hot loop for large files."""
        scalar, alias = self._yaml.ScalarEvent, self._yaml.AliasEvent
        sequence_start, sequence_end = self._yaml.SequenceStartEvent, self._yaml.SequenceEndEvent
        mapping_start, mapping_end = self._yaml.MappingStartEvent, self._yaml.MappingEndEvent
        base, depth_limit = self._base_line, self.limits.depth
        stack, unusual = self._stack, self._unusual
        parent: SequenceNode | MappingNode | None = None
        children = self._top
        while True:
            event = get_event()
            kind = event.__class__
            if kind is scalar:
                start = event.start_mark
                end = event.end_mark
                text = event.value
                style = event.style
                leaf = ScalarNode(
                    text,
                    style,
                    start_line=start.line + base,
                    start_column=start.column,
                    end_line=end.line + base,
                    end_column=end.column,
                )
                # Only an empty, anchored, tagged or block scalar needs more work, so the others avoid the call.
                if not text or event.anchor is not None or event.tag is not None or style in _BLOCK_STYLES:
                    self._adjust_scalar(leaf, event, parent)
                children.append(leaf)
            elif kind is sequence_end or kind is mapping_end:
                assert parent is not None
                if parent.end_line == _OPEN_FLOW and event.start_mark.index != event.end_mark.index:
                    end = event.end_mark
                    parent.end_line = end.line + base
                    parent.end_column = end.column
                else:
                    # A block, or the `a: b` of `[a: b]`; it has at least one child.
                    last = children[-1]
                    parent.end_line = last.end_line
                    parent.end_column = last.end_column
                if kind is mapping_end:
                    if unusual and id(parent) in unusual:
                        self._mappings.settle(parent)
                    else:
                        names = {key.text for key in children[::2]}  # type: ignore[union-attr]
                        if len(names) * 2 != len(children) or "<<" in names:
                            self._mappings.settle(parent)
                elif unusual and id(parent) in unusual:
                    parent.settle()  # type: ignore[call-arg]
                stack.pop()
                parent = stack[-1] if stack else None
                children = self._top if parent is None else parent.children
            elif kind is mapping_start or kind is sequence_start:
                start = event.start_mark
                node_class = MappingNode if kind is mapping_start else SequenceNode
                node = node_class(start.line + base, start.column)
                node.end_line = _OPEN_FLOW if event.flow_style else _OPEN_BLOCK
                if event.anchor is not None or event.tag is not None:
                    self._adjust_collection(node, event)
                if parent.__class__ is MappingNode and not len(children) & 1:
                    unusual.add(id(parent))
                children.append(node)
                if len(stack) >= depth_limit:
                    node.end_line, node.end_column = node.start_line, node.start_column + 1
                    raise self._too_deep(node.span)
                stack.append(node)
                parent = node
                children = node.children
            elif kind is alias:
                self._follow(event, parent, children)
            else:  # the end of the document
                self._close_document(bool(event.explicit))
                return

    def _close_at_last_child(self, node: SequenceNode | MappingNode) -> None:
        last: Positioned | None = node.children[-1] if node.children else None
        node.end_line = node.start_line if last is None else last.end_line
        node.end_column = node.start_column if last is None else last.end_column

    def _adjust_scalar(self, node: ScalarNode, event: Any, parent: SequenceNode | MappingNode | None) -> None:
        """Handle the rare cases of a scalar: anchors, tags, missing values and block style."""
        if event.anchor is not None or event.tag is not None:
            tag_span = self._skip_properties(node, event)
            if event.tag is not None:
                self._apply_scalar_tag(node, event.tag, tag_span)
        elif not node.text and not node.style and isinstance(parent, MappingNode):
            self._pull_back(node, event, parent)
        if event.style in _BLOCK_STYLES:
            self._end_block_scalar(node)

    def _pull_back(self, node: ScalarNode, event: Any, parent: MappingNode) -> None:
        """Move a missing value's position from the next token to just after its colon or key."""
        index = event.start_mark.index + self._base_index
        if self.text.text[index - 1 : index] == ":" or not len(parent.children) & 1:
            return
        key = parent.children[-1]
        line, column = key.end_line, key.end_column
        colon = _COLON.match(self.text.line(line), column)
        if colon is not None:
            column = colon.end()
        node.start_line = node.end_line = line
        node.start_column = node.end_column = column

    def _end_block_scalar(self, node: ScalarNode) -> None:
        """Move the end of a block scalar back to its last non-blank line."""
        text = self.text
        line = node.end_line if node.end_column else node.end_line - 1
        while line > node.start_line and not text.line(line).strip():
            line -= 1
        if line > node.start_line:
            node.end_column = len(text.line(line).rstrip())
        else:
            line = node.start_line
            header = _BLOCK_HEADER.match(text.line(line), node.start_column)
            node.end_column = node.start_column + 1 if header is None else header.end()
        node.end_line = line

    def _skip_properties(self, node: Node, event: Any) -> Span | None:
        """Register a node's anchor and move its start past the anchor and tag. Return the span of the tag, if any."""
        text = self.text.parsed
        start = event.start_mark.index + self._base_index
        stop = event.end_mark.index + self._base_index
        anchor, wants_tag = event.anchor, event.tag is not None
        tag_span = None
        index = start
        while index < stop:
            if anchor is not None and text.startswith("&", index):
                end = index + 1 + len(anchor)
                self._anchors[anchor] = node
                self._anchor_places[anchor] = self.text.span(index, end)
                anchor = None
            elif wants_tag and (tag := _TAG.match(text, index)) is not None:
                end = tag.end()
                tag_span = self.text.span(index, end)
                wants_tag = False
            else:
                break
            space = _SPACE_AND_COMMENTS.match(text, end)
            index = end if space is None else space.end()
        if index > stop or (event.__class__ is self._yaml.ScalarEvent and not event.value and not event.style):
            index = stop  # a missing value is positioned just after its anchor and tag
        line_start = 0
        for line_break in LINE_BREAK.finditer(text, start, index):
            node.start_line += 1
            line_start = line_break.end()
        node.start_column = index - line_start if line_start else node.start_column + index - start
        return tag_span

    def _apply_scalar_tag(self, node: ScalarNode, tag: str, tag_span: Span | None) -> None:
        if tag == "!":
            node.style = node.style or "!!str"
            return
        short = "!!" + tag.removeprefix(_CORE_PREFIX) if tag.startswith(_CORE_PREFIX) else tag
        if short in CORE_SCALAR_TAGS:
            if fits(resolve_plain(node.text), short):
                node.style = short
            else:
                message = phrase("wrong-tagged-value", value=excerpt(node.text), tag=short)
                self._region.report(tag_span or node.span, message, "correct the value, or remove the tag")
        else:
            self._unknown_tag(short, tag_span or node.span, collection=None)

    def _adjust_collection(self, node: SequenceNode | MappingNode, event: Any) -> None:
        tag_span = self._skip_properties(node, event)
        if event.tag is not None and event.tag != "!":
            expected = "!!map" if isinstance(node, MappingNode) else "!!seq"
            short = "!!" + event.tag.removeprefix(_CORE_PREFIX) if event.tag.startswith(_CORE_PREFIX) else event.tag
            if short != expected:
                place = tag_span or Span(*[Position(node.start_line + 1, node.start_column + 1)] * 2)
                self._unknown_tag(short, place, "a mapping" if expected == "!!map" else "a list")

    def _unknown_tag(self, tag: str, span: Span, collection: str | None) -> None:
        if tag in CORE_SCALAR_TAGS or tag in {"!!map", "!!seq"}:
            message = phrase("tag-does-not-fit", tag=tag, collection=collection or "a single value")
        else:
            message = phrase("unknown-tag", tag=excerpt(tag))
        self._region.report(span, message, "remove the tag; if the value starts with `!`, put it in quotes")

    # -- aliases --------------------------------------------------------------------------------------------

    def _follow(self, event: Any, parent: SequenceNode | MappingNode | None, children: list[Node | AliasUse]) -> None:
        """Add an alias to `children`. Report it if its anchor is undefined or contains the alias.

        Abandon the document if the expanded alias exceeds the node or depth limit.
        """
        name = event.anchor
        start, end = event.start_mark, event.end_mark
        base = self._base_line
        place = (start.line + base, start.column, end.line + base, end.column)
        target = self._anchors.get(name)
        is_key = isinstance(parent, MappingNode) and not len(children) & 1
        if target is None or target.end_line < 0:
            missing = ScalarNode("", "", *place)
            self._region.readable = False
            if target is None:
                self._region.report(
                    missing.span,
                    phrase("alias-without-anchor", name=name),
                    "define the anchor first, or quote the value if it is not an alias",
                )
            else:
                self._region.report(
                    missing.span,
                    phrase("recursive-alias", name=name),
                    "replace the alias with an explicit value",
                    Related(self.file, self._anchor_places[name], f"`&{name}` is defined here"),
                )
            if is_key:
                missing.text = f"*{name}"  # so that two different unresolved aliases are not duplicate keys
            self._mappings.placeholders.add(id(missing))
            children.append(missing)
            return
        if is_key and isinstance(target, ScalarNode):
            children.append(ScalarNode(target.text, target.style, *place))
            return
        use = AliasUse(target, *place)
        children.append(use)
        if parent is not None:
            self._unusual.add(id(parent))
        size, depth = self._sizes.of(target)
        self._alias_nodes += size
        if self._alias_nodes > self.limits.alias_nodes:
            message = phrase("alias-limit", name=name, limit=self.limits.alias_nodes)
            raise Abandoned(use.span, message, "nested aliases multiply: write the lists out, or split the file")
        if len(self._stack) + depth > self.limits.depth:
            raise self._too_deep(use.span)

    # -- problems -------------------------------------------------------------------------------------------

    def _too_deep(self, span: Span) -> Abandoned:
        message = phrase("yaml-depth-limit", depth=self.limits.depth)
        return Abandoned(span, message, "look for an unclosed bracket; a topology needs fewer than ten levels")


class ExpandedSizes:
    """Measures the nodes of one document, and each collection only once."""

    def __init__(self) -> None:
        self._done: dict[int, tuple[int, int]] = {}

    def of(self, node: Node) -> tuple[int, int]:
        """Return the node count and nesting depth of a node with aliases expanded."""
        if isinstance(node, ScalarNode):
            return 1, 0
        done, todo = self._done, [node]
        while todo:
            current = todo[-1]
            if id(current) in done:
                todo.pop()
                continue
            size, depth = 1, 1
            waiting = []
            for child in current.children:
                target = child.target if isinstance(child, AliasUse) else child
                if isinstance(target, ScalarNode):
                    size += 1
                elif id(target) in done:
                    inner_size, inner_depth = done[id(target)]
                    size += inner_size
                    depth = max(depth, inner_depth + 1)
                else:
                    waiting.append(target)
            if waiting:
                todo.extend(waiting)
            else:
                done[id(current)] = size, depth
        return done[id(node)]


class MappingResolver:
    """Computes the entries of one file's mappings. Merge keys may add `most_merged` entries in total."""

    def __init__(self, file: str, most_merged: int, region: DocumentRegion) -> None:
        self.file = file
        self.region = region
        #: The `id` of each node that stands for an unresolved alias.
        self.placeholders: set[int] = set()
        self._merged_entries = 0
        self._most_merged = most_merged

    def open_document(self, region: DocumentRegion) -> None:
        """Report the problems of further mappings in `region`."""
        self.region = region
        self.placeholders = set()

    def settle(self, mapping: Any) -> None:
        """Compute the entries of a mapping that has aliases, merge keys, duplicate keys or non-scalar keys."""
        written_entries: dict[str, MappingEntry] = {}
        merge_keys: list[MappingEntry] = []
        order: list[MappingEntry] = []
        for key, written in zip(mapping.children[::2], mapping.children[1::2], strict=True):
            if not isinstance(key, ScalarNode):
                kind = key.target if isinstance(key, AliasUse) else key
                noun = "mapping" if isinstance(kind, MappingNode) else "list"
                self.region.report(key.span, phrase("complex-key", what=noun), "write the key as text")
                continue
            alias, value = (written, written.target) if isinstance(written, AliasUse) else (None, written)
            entry = MappingEntry(key, value, alias)
            is_merge = key.text == "<<" and key.plain
            first = next(iter(merge_keys), None) if is_merge else written_entries.get(key.text)
            if first is not None:
                self._duplicate(first, entry)
                continue
            if is_merge:
                merge_keys.append(entry)
            else:
                written_entries[key.text] = entry
            order.append(entry)
        if not merge_keys:
            mapping.settle(order)
            return
        merged: dict[str, MappingEntry] = {}
        for place, source in self._merge_sources(merge_keys[0]):
            self._merged_entries += len(source.entries)
            if self._merged_entries > self._most_merged:
                message = phrase("merge-limit", limit=self._most_merged)
                raise Abandoned(place.span, message, "nested merges multiply: merge one small mapping of defaults")
            for entry in source.entries:
                if entry.key.text not in written_entries and entry.key.text not in merged:
                    merged[entry.key.text] = entry.merged(place)
        at = order.index(merge_keys[0])
        mapping.settle([*order[:at], *merged.values(), *order[at + 1 :]])

    def _merge_sources(self, entry: MappingEntry) -> list[tuple[Positioned, MappingNode]]:
        """Return the mappings that a ``<<`` entry merges, each after the alias or key that locates the merge.

        Report a value that is not a mapping, unless it stands for an unresolved alias.
        """
        value = entry.value
        if isinstance(value, MappingNode):
            return [(entry._alias or entry.key, value)]
        if id(value) in self.placeholders:
            return []
        if isinstance(value, SequenceNode):
            sources: list[tuple[Positioned, MappingNode]] = []
            for child in value.children:
                target = child.target if isinstance(child, AliasUse) else child
                if isinstance(target, MappingNode):
                    through = child if isinstance(child, AliasUse) else entry._alias or entry.key
                    sources.append((through, target))
                elif id(child) not in self.placeholders:
                    self._bad_merge(child)
            return sources
        self._bad_merge(entry._alias or value)
        return []

    def _bad_merge(self, written: Positioned) -> None:
        self.region.report(written.span, phrase("invalid-merge"), "give it an alias of a mapping, as in `<<: *base`")

    def _duplicate(self, first: MappingEntry, second: MappingEntry) -> None:
        line = first.key.start_line + 1
        is_merge = second.key.text == "<<" and second.key.plain
        noun = "merge key" if is_merge else "key"
        self.region.problems.append(
            Problem(
                "MOM103",
                second.key.span,
                phrase("duplicate-key", what=noun, key=excerpt(second.key.text), line=line),
                "merge both in one key: `<<: [*a, *b]`" if is_merge else "remove or rename one of the two",
                (Related(self.file, first.key.span, "first given here"),),
            )
        )


class LibyamlStream:
    """A stream that feeds the text from `index` on to libyaml."""

    def __init__(self, text: str, index: int) -> None:
        self._text = text
        self._index = index
        self._size = _SMALLEST_PIECE
        self._first = True

    def read(self, _size: int) -> str:
        """Return the next chunk. Its size doubles with each call."""
        piece = self._text[self._index : self._index + self._size]
        self._index += len(piece)
        self._size = min(self._size * 2, _LARGEST_PIECE)
        if self._first and piece.startswith("\ufeff"):
            # At the start of a stream libyaml drops a byte order mark without counting it; elsewhere it counts.
            piece = "\ufeff" + piece
        self._first = False
        return piece


def load_libyaml() -> Any:
    """Import and return PyYAML. Raises `MomlintError` if it was built without libyaml."""
    import yaml

    if not yaml.__with_libyaml__:
        raise MomlintError(
            "momlint needs PyYAML with libyaml, and this PyYAML was built without it; "
            "install PyYAML from one of its wheels"
        )
    return yaml
