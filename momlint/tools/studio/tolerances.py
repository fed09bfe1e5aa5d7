"""List, add, change and remove the cases of ``tolerate``, of the file or of one topic.

``tolerate: [{zones: 1}, single-link]`` has two cases, each of which must hold by itself. A single case needs no list.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.model.topology.rewriting import require_own_entry, route_of
from momlint.source.patching import Unpatchable
from momlint.source.quoting import yaml_name
from momlint.source.yaml_nodes import MappingNode, Node, ScalarNode, SequenceNode
from momlint.tools.studio.attributes import Attributes, flow
from momlint.tools.studio.request_values import InvalidField
from momlint.tools.studio.written_fields import WrittenValue, changed_attributes, value_of

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.tools.studio.text_edits import TextEdits

CASE_KEYS: Final = ("links", "brokers", "among", "groups", "sites", "zones", "clusters", "restarts")
_COUNTS_OF_WORD: Final = {"single-link": {"links": "1"}, "single-broker": {"brokers": "1"}}


class WrittenCase(NamedTuple):
    """The case at `path` in a document. `topic` is empty for the file's own ``tolerate``."""

    topic: str
    number: int
    document: int
    path: tuple[str | int, ...]
    node: Node

    @property
    def values(self) -> dict[str, WrittenValue]:
        """Return the value of each field, and of each other key that it has."""
        values: dict[str, WrittenValue] = dict.fromkeys(CASE_KEYS, "")
        if isinstance(self.node, MappingNode):
            values.update((key.text, value_of(value)) for key, value in self.node.pairs())
        elif isinstance(self.node, ScalarNode):
            values.update(_COUNTS_OF_WORD.get(self.node.text, {}))
        among = values["among"]
        return values | {"among": [among] if among and isinstance(among, str) else among}

    @property
    def text(self) -> str:
        """Return it as YAML on one line."""
        return _one_line(self.node)


def written_cases(loaded: LoadedTopology) -> Iterator[WrittenCase]:
    """Yield the cases of the file, and then those of the topics that have an entry of their own."""
    assert loaded.topology is not None
    owners: list[tuple[str, int, tuple[str | int, ...]]] = []
    owners += (("", number, ("failures",)) for number in range(len(loaded.documents)))
    for topic in loaded.topology.topics:
        if loaded.origins.match_of(topic.place) is None:
            owners.append((topic.name, *route_of(topic.place)))
    for name, document, owner in owners:
        path = *owner, "tolerate"
        node = loaded.documents[document][1].find(path)
        if isinstance(node, SequenceNode):
            for number, item in enumerate(node.items):
                yield WrittenCase(name, number, document, (*path, number), item)
        elif node is not None:
            yield WrittenCase(name, 0, document, path, node)


def case_text(values: Mapping[str, WrittenValue]) -> str:
    """Return the YAML of a new case."""
    _require_count(values)
    return flow(changed_attributes("TolerateEntry", values, {}))


def extend_cases(text: TextEdits, topic: str, new: str) -> bool:
    """Add a case to the ``tolerate`` of the file or a topic. Return False if there is no such key yet."""
    cases = [case for case in written_cases(text.loaded) if case.topic == topic]
    if not cases:
        return False
    first = cases[0]
    node = text.find(first.document, first.path)
    if isinstance(first.path[-1], int):
        text.new[first.document, first.path[:-1]].append(new)
    elif isinstance(node, ScalarNode) and node.text in ("", "none"):
        text.values.append((first.document, node, new))
    else:
        text.values.append((first.document, node, f"[{first.text}, {new}]"))
    return True


def change_case(text: TextEdits, topic: str, number: int, values: Mapping[str, WrittenValue]) -> None:
    """Set the counts of a case. Only those that differ are rewritten."""
    case = _find(text, topic, number)
    changed: Attributes = changed_attributes("TolerateEntry", values, case.values)
    if not changed:
        return
    _require_count({**case.values, **values})
    if not isinstance(case.node, MappingNode):
        changed = changed_attributes("TolerateEntry", {**case.values, **values}, {})
    text.update_at(case.document, case.path, changed)


def remove_case(text: TextEdits, topic: str, number: int) -> None:
    """Remove a case. The last one takes the key ``tolerate`` with it."""
    case = _find(text, topic, number)
    is_in_list = isinstance(case.path[-1], int)
    if is_in_list and sum(other.topic == topic for other in written_cases(text.loaded)) > 1:
        text.drop(case.document, case.path)
        return
    path = case.path[:-1] if is_in_list else case.path
    text.drop(case.document, path)
    if topic:
        text.hollow.add((case.document, path[:-1]))


def _find(text: TextEdits, topic: str, number: int) -> WrittenCase:
    assert text.loaded.topology is not None
    for entry in text.loaded.topology.topics:
        if entry.name == topic:
            require_own_entry(text.loaded, entry.place)
    for case in written_cases(text.loaded):
        if (case.topic, case.number) == (topic, number):
            return case
    raise Unpatchable("there is no such case of `tolerate`")


def _require_count(values: Mapping[str, WrittenValue]) -> None:
    if not any(value for key, value in values.items() if key != "among"):
        raise InvalidField("links", "enter how many links, brokers or other elements may fail")


def _one_line(node: Node) -> str:
    if isinstance(node, MappingNode):
        return flow({key.text: _one_line(value) for key, value in node.pairs()}) or "{}"
    if isinstance(node, SequenceNode):
        return f"[{', '.join(map(_one_line, node.items))}]"
    assert isinstance(node, ScalarNode)
    return node.text if node.text.isdecimal() else yaml_name(node.text)
