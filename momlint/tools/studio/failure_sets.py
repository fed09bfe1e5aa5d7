"""List, add, change and remove colours and groups, as they are written. Each names a set of elements that fail."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final, Literal, NamedTuple, TypeAlias

from momlint.model.topology.spellings import WRITTEN_SCENARIO_PATHS
from momlint.source.patching import Unpatchable
from momlint.source.quoting import yaml_list, yaml_name
from momlint.source.yaml_nodes import MappingEntry, MappingNode, ScalarNode, SequenceNode
from momlint.tools.fixing.renaming import COLOUR_ROUTES, FAILING_ROUTES, scalars
from momlint.tools.studio.request_values import InvalidField
from momlint.tools.studio.written_fields import value_of

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.tools.studio.text_edits import TextEdits

SetKind: TypeAlias = Literal["colour", "group"]

_SECTIONS: Final[dict[SetKind, tuple[tuple[str, ...], ...]]] = {
    "colour": WRITTEN_SCENARIO_PATHS,
    "group": (("groups",),),
}
#: The paths whose values may name a colour or a group.
_REFERENCES: Final = {"colour": (*COLOUR_ROUTES, ("failures", "planned", "added", "-")), "group": FAILING_ROUTES}


class WrittenSet(NamedTuple):
    """A colour or a group in the `section` of one of a topology's documents."""

    document: int
    section: tuple[str, ...]
    entry: MappingEntry

    @property
    def name(self) -> str:
        """Return its key."""
        return self.entry.key.text

    @property
    def path(self) -> tuple[str, ...]:
        """Return the path of its entry."""
        return *self.section, self.name

    @property
    def failed(self) -> list[str] | None:
        """Return the names and patterns that it lists, or None if it has other selectors."""
        value = value_of(self.entry.value)
        if isinstance(value, str):
            return None if value else []
        return value


def written_sets(loaded: LoadedTopology, kind: SetKind) -> Iterator[WrittenSet]:
    """Yield the colours or the groups of all documents."""
    for number, (_, document) in enumerate(loaded.documents):
        for path in _SECTIONS[kind]:
            section = document.find(path)
            if isinstance(section, MappingNode):
                yield from (WrittenSet(number, path, entry) for entry in section.entries)


def find_set(loaded: LoadedTopology, kind: SetKind, name: str) -> WrittenSet:
    """Return a colour or a group, or raise `Unpatchable`."""
    for written in written_sets(loaded, kind):
        if written.name == name:
            return written
    raise Unpatchable(f"there is no {kind} `{name}`")


def add_set(text: TextEdits, kind: SetKind, name: str, failed: Sequence[str]) -> None:
    """Add a colour or a group to the section that the file has, in whichever spelling."""
    _require_new(text.loaded, kind, name)
    for number, (_, document) in enumerate(text.loaded.documents):
        for path in _SECTIONS[kind]:
            if document.find(path) is not None:
                text.new[number, path].append(f"{yaml_name(name)}: {yaml_list(failed)}")
                return
    text.append(f"{kind}s", name, yaml_list(failed))


def change_set(text: TextEdits, kind: SetKind, old: str, name: str, failed: Sequence[str] | None) -> None:
    """Set the name of a colour or a group everywhere, and what fails in it. None leaves that list unchanged."""
    written = find_set(text.loaded, kind, old)
    node = text.find(written.document, written.path)
    if name != old:
        _rename(text, kind, written, name)
    before = written.failed
    if failed is None or before is None or set(failed) == set(before):
        return
    if not isinstance(node, SequenceNode):
        text.values.append((written.document, node, yaml_list(failed)))
        return
    for index, item in enumerate(before):
        if item not in failed:
            text.drop(written.document, (*written.path, index))
    text.new[written.document, written.path] += [yaml_name(item) for item in failed if item not in before]
    text.emptied.add((written.document, written.path))


def _rename(text: TextEdits, kind: SetKind, written: WrittenSet, name: str) -> None:
    topology = text.loaded.topology
    assert topology is not None
    _require_new(text.loaded, kind, name)
    if kind == "colour" and topology.recovery_file is not None:
        raise InvalidField("name", f"{topology.recovery_file} also names the colours, and the studio cannot edit it")
    mention = re.compile(rf"\bcolou?r\b.*(?<!\w){re.escape(written.name)}(?!\w)", re.DOTALL)
    if kind == "colour" and any(mention.search(spec.text) for spec in topology.specs):
        raise InvalidField("name", "a specification names this colour; rename both under YAML source")
    nodes: dict[ScalarNode, int] = {written.entry.key: written.document}
    for number, (_, document) in enumerate(text.loaded.documents):
        for route in _REFERENCES[kind]:
            nodes.update((node, number) for node in scalars(document.root, route) if node.text == written.name)
    text.values += [(number, node, yaml_name(name)) for node, number in nodes.items()]


def _require_new(loaded: LoadedTopology, kind: SetKind, name: str) -> None:
    if not name:
        raise InvalidField("name", f"a {kind} needs a name")
    if any(written.name == name for written in written_sets(loaded, kind)):
        raise InvalidField("name", f"{kind} `{name}` already exists")
