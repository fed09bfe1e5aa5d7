"""MOM205: reports a requirement without a value, and a list of filters that only denies.

It reads the files as they are written, because an empty cell of a table leaves a key empty on purpose.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place
from momlint.model.facts.syntaxes import SYNTAXES
from momlint.model.topology.short_forms.empty_entries import empty_requirement
from momlint.source.yaml_nodes import MappingNode, Node, ScalarNode, SequenceNode

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.source import Document

_BUDGET_HELP: Final = "write a number, or remove the key"
_NEVER_HELP: Final = "list the brokers that must not get the topic, or remove the key"
_TOLERATE_HELP: Final = "write the failures, such as `single-link`; if none need be tolerated, write `tolerate: none`"


def find_empty_values(loaded: LoadedTopology) -> Iterator[Draft]:
    """Yield the findings in the topology files of a resolved topology."""
    assert loaded.topology is not None
    refused = {(problem.file, problem.span) for problem in loaded.problems}
    for number, (source, document) in enumerate(loaded.documents):
        if source.file in loaded.kinds:
            continue
        for path, key, help_ in _keys_without_value(document):
            if (source.file, key.span) not in refused:
                place = Place(number, path, "key", setting=(source.file, key.span))
                yield empty_requirement(place, key.text, phrase("without-value"), help_)
        for index, link in enumerate(_items(document.find(("links",)))):
            if (filters := _denying_key(link)) is None:
                continue
            syntax = _value(link, "syntax")
            written = syntax.text if isinstance(syntax, ScalarNode) else loaded.topology.syntax
            all_topics = next((facts.rest for name, facts in SYNTAXES.items() if name == written), "#")
            place = Place(number, ("links", index, "topics"), "key", setting=(source.file, filters.span))
            help_ = f'to pass all other topics, add `"{all_topics}"` as the last filter; or add the filters to pass'
            yield Draft("MOM205", place, phrase("only-denies"), help_)


def _keys_without_value(document: Document) -> Iterator[tuple[tuple[str, ...], ScalarNode, str]]:
    """Yield the path and the key of each requirement that has no value, with its help."""
    for key, value in _pairs(document.find(("failures",))):
        if key.text == "tolerate" and _has_empty_case(value):
            yield ("failures", "tolerate"), key, _TOLERATE_HELP
    for name, entry in _pairs(document.find(("topics",))):
        for key, value in _pairs(entry):
            path = "topics", name.text, key.text
            if key.text in ("never", "never_others") and _is_empty(value):
                yield path, key, _NEVER_HELP
            elif key.text == "tolerate" and _has_empty_case(value):
                yield path, key, _TOLERATE_HELP
            elif key.text in ("max_hops", "max_latency_ms") and _is_null(value):
                yield path, key, _BUDGET_HELP
            elif key.text == "max_latency_ms":
                empty_keys = [scenario for scenario, budget in _pairs(value) if _is_null(budget)]
                # If neither has a value, that is an input error.
                if len(empty_keys) == 1 < len(_pairs(value)):
                    yield (*path, empty_keys[0].text), empty_keys[0], _BUDGET_HELP


def _has_empty_case(tolerate: Node) -> bool:
    return _is_empty(tolerate) or any(map(_is_empty, _items(tolerate)))


def _denying_key(link: Node) -> ScalarNode | None:
    """Return the key ``topics`` of a link if each of its filters has ``deny``."""
    for key, value in _pairs(link):
        if key.text == "topics" and _items(value):
            flags = (_value(entry, "deny") for entry in _items(value))
            if all(isinstance(flag, ScalarNode) and flag.value is True for flag in flags):
                return key
    return None


def _is_null(node: Node) -> bool:
    return isinstance(node, ScalarNode) and node.value is None


def _is_empty(node: Node) -> bool:
    return _is_null(node) if isinstance(node, ScalarNode) else not (_pairs(node) or _items(node))


def _pairs(node: Node | None) -> list[tuple[ScalarNode, Node]]:
    return list(node.pairs()) if isinstance(node, MappingNode) else []


def _items(node: Node | None) -> list[Node]:
    return list(node.items) if isinstance(node, SequenceNode) else []


def _value(node: Node, key: str) -> Node | None:
    entry = node.get(key) if isinstance(node, MappingNode) else None
    return None if entry is None else entry.value
