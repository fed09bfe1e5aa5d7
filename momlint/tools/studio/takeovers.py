"""List, add, change and remove the entries of ``failures.takeover``, as they are written."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.source.patching import Unpatchable
from momlint.source.quoting import yaml_list, yaml_name
from momlint.source.yaml_nodes import MappingEntry, MappingNode
from momlint.tools.studio.request_values import InvalidField
from momlint.tools.studio.written_fields import value_of

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.tools.studio.text_edits import TextEdits

_PATH: Final = ("failures", "takeover")


class WrittenTakeover(NamedTuple):
    """An entry in one of the documents of a topology."""

    document: int
    entry: MappingEntry

    @property
    def name(self) -> str:
        """Return the name or pattern of the brokers that fail."""
        return self.entry.key.text

    @property
    def targets(self) -> list[str] | None:
        """Return the names or patterns of the failover targets, or None if they are more than that."""
        value = value_of(self.entry.value)
        if isinstance(value, str):
            return None if "," in value else [value]
        return value


def written_takeovers(loaded: LoadedTopology) -> list[WrittenTakeover]:
    """Return the entries of all documents."""
    takeovers = []
    for number, (_, document) in enumerate(loaded.documents):
        section = document.find(_PATH)
        if isinstance(section, MappingNode):
            takeovers += [WrittenTakeover(number, entry) for entry in section.entries]
    return takeovers


def add_takeover(text: TextEdits, name: str, targets: Sequence[str]) -> None:
    """Add an entry, and the sections above it if they are missing."""
    _require_new(text, name)
    entry = _entry(name, targets)
    for number, (_, document) in enumerate(text.loaded.documents):
        if document.find(_PATH) is not None:
            text.new[number, _PATH].append(entry)
            return
    text.append("failures", "takeover", f"{{{entry}}}")


def change_takeover(text: TextEdits, old: str, name: str, targets: Sequence[str]) -> None:
    """Set the failed broker and the targets of the entry `old`."""
    takeover = _find(text, old)
    entry = _entry(name, targets)
    if name != old:
        _require_new(text, name)
        text.entries.append((takeover.document, takeover.entry, entry))
    elif list(targets) != takeover.targets:
        text.update_at(takeover.document, _PATH, {old: yaml_list(targets)})


def remove_takeover(text: TextEdits, name: str) -> None:
    """Remove an entry. The last one takes the key ``takeover`` with it."""
    document = _find(text, name).document
    is_last = sum(takeover.document == document for takeover in written_takeovers(text.loaded)) == 1
    text.drop(document, _PATH if is_last else (*_PATH, name))


def _entry(name: str, targets: Sequence[str]) -> str:
    if not name or not targets:
        raise InvalidField(
            "targets" if name else "name", "a takeover needs a failed broker, and a broker to which its clients move"
        )
    return f"{yaml_name(name)}: {yaml_list(targets)}"


def _find(text: TextEdits, name: str) -> WrittenTakeover:
    for takeover in written_takeovers(text.loaded):
        if takeover.name == name:
            text.find(takeover.document, (*_PATH, name))  # This refuses an entry from an anchor.
            return takeover
    raise Unpatchable(f"there is no takeover of `{name}`")


def _require_new(text: TextEdits, name: str) -> None:
    if any(takeover.name == name for takeover in written_takeovers(text.loaded)):
        raise InvalidField("name", f"`{name}` already has a takeover")
