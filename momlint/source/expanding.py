"""Expands merge keys, reports duplicate keys, and measures what aliases expand to."""

from __future__ import annotations

from typing import Any

from momlint.base.phrasing import phrase
from momlint.findings import Problem, Related
from momlint.source.excerpts import excerpt
from momlint.source.nodes import AliasUse, MappingEntry, MappingNode, Node, Positioned, ScalarNode, SequenceNode
from momlint.source.regions import Abandoned, DocumentRegion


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
