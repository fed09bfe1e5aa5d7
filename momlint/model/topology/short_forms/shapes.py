"""Expands a list of broker names, links such as ``[a, b]`` and top-level scenarios in one document.

A malformed value stays as it is, so that validation reports what the user wrote.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TypeGuard

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.topology.sections.field_types import SELECTOR_KEYS
from momlint.model.topology.short_forms.origins import Origins
from momlint.model.topology.spellings import SCENARIO_KEYS
from momlint.model.topology.validation.quick import is_null
from momlint.source.yaml_nodes import GeneratedMapping, MappingNode, Node, ScalarNode, SequenceNode


class ShapeExpander:
    """Expands one document. Afterwards, `drafts` has its mistakes, and `lost` the sections that lack entries."""

    def __init__(self, document: int, origins: Origins) -> None:
        self._document = document
        self._origins = origins
        self.drafts: list[Draft] = []
        self.lost: set[str] = set()

    def expand(self, root: Node) -> Node:
        """Return the document in the long form, for validation only: the new nodes have no source positions."""
        if not isinstance(root, MappingNode) or isinstance(root, GeneratedMapping):
            return root
        sections = {key.text: (key, value) for key, value in root.pairs()}
        for key, value in root.pairs():
            if key.text == "brokers" and isinstance(value, SequenceNode):
                sections[key.text] = key, self._brokers(value)
            elif key.text == "links" and isinstance(value, SequenceNode):
                sections[key.text] = key, self._links(value)
            elif key.text in SCENARIO_KEYS:
                self._move_scenarios(key.text, sections)
        return _mapping(sections.values())

    def _brokers(self, brokers: SequenceNode) -> Node:
        names = [item for item in brokers.items if _is_name(item)]
        if len(names) < len(brokers.items):
            return brokers
        positions: dict[str, int] = {}
        for position, name in enumerate(names):
            place = self._place("brokers", position)
            first = positions.setdefault(name.text, position)
            if first == position:
                self._origins.add(self._place("brokers", name.text), place)
            else:
                message = phrase("declared-twice", what=f"broker `{name.text}`")
                related = [RelatedDraft(self._place("brokers", first), "first declared here")]
                self.drafts.append(Draft("MOM103", place, message, "remove one of the two", related=related))
        return _mapping((names[position], _scalar("")) for position in positions.values())

    def _links(self, links: SequenceNode) -> Node:
        expanded = SequenceNode(0, 0)
        expanded.children = [*links.items]
        for index, link in enumerate(links.items):
            if isinstance(link, SequenceNode) and len(link.items) == 2 and all(map(_is_end, link.items)):
                expanded.children[index] = _mapping([(_scalar("between"), link)])
                self._origins.add(self._place("links", index, "between"), self._place("links", index))
        return expanded

    def _move_scenarios(self, key: str, sections: dict[str, tuple[ScalarNode, Node]]) -> None:
        """Move the top-level section `key` into ``failures``, unless that already has scenarios."""
        scenarios = sections.pop(key)
        if "failures" not in sections:
            sections["failures"] = _scalar("failures"), _mapping(())
            self._origins.add(self._place("failures"), self._place(key))
        failures_key, failures = sections["failures"]
        if is_null(failures):
            failures = _mapping(())
        if not isinstance(failures, MappingNode):
            return  # Validation rejects `failures`, and with it all scenarios.
        for other in SCENARIO_KEYS:
            if failures.get(other) is not None:
                related = [RelatedDraft(self._place("failures", other).key, "the other scenarios are declared here")]
                message = phrase("scenarios-in-two-sections", key=key)
                help_ = "move all scenarios into one of the two sections, and remove the other"
                self.drafts.append(Draft("MOM102", self._place(key).key, message, help_, related=related))
                self.lost.add("failures.colours")
                return
        sections["failures"] = failures_key, _mapping([*failures.pairs(), scenarios])
        self._origins.add(self._place("failures", key), self._place(key))

    def _place(self, *path: str | int) -> Place:
        return Place(self._document, path)


def _is_name(node: Node) -> TypeGuard[ScalarNode]:
    return isinstance(node, ScalarNode) and bool(node.text) and not is_null(node)


def _is_end(node: Node) -> bool:
    """Return whether a node has the shape of a selector, or of a list of selectors."""
    items = node.items if isinstance(node, SequenceNode) else [node]
    return bool(items) and all(_is_name(item) or _is_attribute(item) for item in items)


def _is_attribute(node: Node) -> bool:
    return isinstance(node, MappingNode) and any(node.get(key) for key in SELECTOR_KEYS)


def _scalar(text: str) -> ScalarNode:
    return ScalarNode(text, style="", start_line=0, start_column=0, end_line=0, end_column=0)


def _mapping(pairs: Iterable[tuple[ScalarNode, Node]]) -> MappingNode:
    mapping = MappingNode(0, 0)
    mapping.children = [node for pair in pairs for node in pair]
    return mapping
