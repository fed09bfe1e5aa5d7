"""Rename a broker or topic everywhere and preserve all other text.

The changed files are parsed again to verify that only the name has changed.
"""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, fields, is_dataclass
from typing import TYPE_CHECKING, Any

from pydantic import BaseModel

from momlint.analysers.temporal.formula import Atom, TopicMatches, VariableIn, fold
from momlint.analysers.temporal.resolve import resolve
from momlint.analysers.temporal.syntax import FormulaError
from momlint.analysers.temporal.vocabulary import names_of
from momlint.base.errors import MomlintError
from momlint.findings import Place, Span
from momlint.model.topology.resolved import Broker, Colour, Group, Link, Topic, Topology
from momlint.model.topology.tolerated import FailureLimit
from momlint.source.nodes import ScalarNode
from momlint.source.patching import Patches, Unpatchable
from momlint.source.quoting import yaml_name
from momlint.tools.fixing.refactor.names import NameOccurrence, uses

if TYPE_CHECKING:
    from momlint.model.opened import Opened
    from momlint.model.topology.load import LoadedTopology

#: Text that needs no quotes in YAML's block or flow style, whether it is a whole scalar or a part of one.
_PLAIN = re.compile(r"[\w./][\w.+/@<>=~-]*")
_NULLS = frozenset(("", "~", "null", "Null", "NULL"))
#: The pattern of an unquoted name in a formula, and the reserved words.
_WORD = re.compile(r"\w(?:[\w.$#]|-(?!>))*")
_WORDS = frozenset(
    ("src", "dest", "loc", "colour", "topic", "TRUE", "FALSE", "xor", "xnor", "in", "union", "EX", "EF", "EG", "AX")
).union(("AF", "AG"), "AEXFGYZOHUVST")
_SECTIONS_WITH_NAMES = frozenset(("simulation", "clients"))
#: The fields that hold names or source locations.
_NAMING_FIELDS: dict[type, tuple[str, ...]] = {
    Topology: ("section_places", "takeover_places", "specs", "clusters", "entry_stores", "topic_numbers"),
    Group: ("members",),
    Colour: ("failed_members",),
    Broker: ("id",),
    Topic: ("name", "placement"),
    Link: ("id", "connection"),
}


class RenameRefused(MomlintError):
    """The rename is not possible. The message gives the reason."""


@dataclass(frozen=True, slots=True)
class RenameEdit:
    """A replacement of `span` in `file` with `text`."""

    file: str
    span: Span
    text: str


def rename(
    opened: Opened,
    use: NameOccurrence,
    new: str,
    read: Callable[[str], bytes],
    again: Callable[[dict[str, bytes]], Opened],
) -> list[RenameEdit]:
    """Return the edits that rename the broker or topic of `use` to `new`, or raise `RenameRefused`.

    `read` returns the content of a file. `again` parses the topology with the given file contents.
    """
    if new == use.name:
        return []
    if not new or new != new.strip() or not new.isprintable():
        raise RenameRefused("a name must be printable, must not be empty, and must not start or end with a space")
    # Each topology in a file has its own names.
    loaded_topologies = [
        loaded
        for loaded in opened.topologies
        if any((other.file, other.span) == (use.file, use.span) for other in uses(loaded))
    ]
    all_uses = [other for loaded in loaded_topologies for other in uses(loaded)]
    if any(other.kind == use.kind and other.name == new for other in all_uses):
        raise RenameRefused(f"{use.kind} `{new}` already exists")
    if not any(other.declares and _same(use, other) for other in all_uses):
        raise RenameRefused(f"`{use.name}` is not declared as a {use.kind}")
    if opened.source.problems or any(loaded.problems for loaded in loaded_topologies):
        raise RenameRefused("this topology has errors; fix them first, so that the rename can be verified")
    for loaded in loaded_topologies:
        if loaded.topology is not None and loaded.topology.protocol == "relay" and use.kind == "topic":
            raise RenameRefused("link filters match topics by name; edit the topic and its filters manually")
        if loaded.topology is not None and loaded.topology.recovery_file is not None and use.kind == "broker":
            raise RenameRefused(
                f"{loaded.topology.recovery_file} also contains broker names, and renaming cannot edit that file"
            )
    changes = name_edits(
        {(occurrence.file, occurrence.span): occurrence for occurrence in all_uses if _same(use, occurrence)}.values(),
        new,
    )
    _verify(opened, use, new, changes, read, again)
    return changes


def applied(changes: Iterable[RenameEdit], read: Callable[[str], bytes]) -> dict[str, bytes]:
    """Return the new content of each changed file, or raise `Unpatchable`."""
    patched: dict[str, Patches] = {}
    for change in changes:
        if change.file not in patched:
            patched[change.file] = Patches(read(change.file))
        patched[change.file].replace(change.span, change.text)
    return {file: patches.made() for file, patches in patched.items()}


def _same(use: NameOccurrence, other: NameOccurrence) -> bool:
    return (use.kind, use.name) == (other.kind, other.name)


# Writing


def name_edits(occurrences: Iterable[NameOccurrence], new: str) -> list[RenameEdit]:
    """Return the edits that write `new` at some occurrences of a name, or raise `RenameRefused`."""
    by_node: defaultdict[tuple[str, Span], list[NameOccurrence]] = defaultdict(list)
    for use in occurrences:
        by_node[use.file, use.node.span].append(use)
    changes: list[RenameEdit] = []
    for (file, span), parts in by_node.items():
        node = parts[0].node
        if parts[0].within is None:
            if node.style not in ("", "'", '"') or node.start_line != node.end_line:
                raise RenameRefused(f"{file}:{span.start.line}: the name is not written on one line")
            changes.append(RenameEdit(file, span, written(new, node.style)))
        else:
            changes += _in_parts(file, node, parts, new)
    return changes


def _in_parts(file: str, node: ScalarNode, parts: Sequence[NameOccurrence], new: str) -> list[RenameEdit]:
    """Return the edits that replace the name at each of its occurrences, the `parts`, inside one scalar.

    If the new text may need YAML quotes, one edit rewrites the whole scalar. That is refused for multi-line text.
    """
    texts = [_in_formula(use, new) if use.in_formula else new for use in parts]
    is_block = node.style not in ("", "'", '"')
    if is_block or all(_PLAIN.fullmatch(text) for text in texts):
        return [RenameEdit(file, use.span, text) for use, text in zip(parts, texts, strict=True)]
    if node.start_line != node.end_line:
        raise RenameRefused(
            f"{file}:{node.start_line + 1}: `{new}` needs quotes, which cannot be added in multi-line text"
        )
    whole, end = node.text, len(node.text)
    for use, text in sorted(zip(parts, texts, strict=True), key=lambda pair: pair[0].within or (0, 0), reverse=True):
        assert use.within is not None
        start, end = use.within
        whole = whole[:start] + text + whole[end:]
    return [RenameEdit(file, node.span, written(whole, node.style))]


def _in_formula(use: NameOccurrence, new: str) -> str:
    """Return `new` as a formula must spell it at this occurrence, with double quotes added if necessary.

    Raise `RenameRefused` if the name cannot be written there.
    """
    assert use.within is not None
    start, end = use.within
    before, after = use.node.text[start - 1 : start], use.node.text[end : end + 1]
    if before == after and before in ("'", '"'):
        if before in new:
            raise RenameRefused(f"`{new}` contains the quote character that a specification uses around it")
        return new
    is_part = bool(re.match(r"[\w.$#]", before)) or after == "."
    if _WORD.fullmatch(new) and (is_part or new not in _WORDS):
        return new
    if is_part or '"' in new:
        raise RenameRefused(f"`{new}` is not a valid name in a specification")
    return f'"{new}"'


def written(name: str, style: str) -> str:
    """Format a name as YAML, keeping the quoting style where possible."""
    if style == "'":
        return "'" + name.replace("'", "''") + "'"
    if style == '"':
        return json.dumps(name, ensure_ascii=False)
    if _PLAIN.fullmatch(name) and name not in _NULLS and not name.endswith(":"):
        return name
    return yaml_name(name)


# Verification


def _verify(
    opened: Opened,
    use: NameOccurrence,
    new: str,
    changes: Sequence[RenameEdit],
    read: Callable[[str], bytes],
    again: Callable[[dict[str, bytes]], Opened],
) -> None:
    try:
        patched = applied(changes, read)
    except Unpatchable as why:
        raise RenameRefused(str(why)) from why
    after = again(patched)
    if after.source.problems or len(after.topologies) != len(opened.topologies):
        raise RenameRefused(f"`{new}` would make the file unreadable")
    for old, now in zip(opened.topologies, after.topologies, strict=True):
        problem = next((candidate for candidate in now.problems if candidate not in old.problems), None)
        if problem is not None and len(now.problems) > len(old.problems):
            raise RenameRefused(f"cannot rename to `{new}`: {problem.message}")
        if not _has_same_meaning(old, now, use, new):
            reason = f"renaming to `{new}` would change the meaning of the topology"
            if old.topology is not None and _has_derived_names(old.topology):
                reason += "; its links derive prefixes or connections from the name, so rename it manually"
            raise RenameRefused(reason)


def _has_derived_names(topology: Topology) -> bool:
    """Return whether the product names something after the brokers: a mirrored topic, or a wire of a cluster."""
    return topology.forwarding.prefixes_copies or any(link.wiring.noun for link in topology.links)


def _has_same_meaning(old: LoadedTopology, now: LoadedTopology, use: NameOccurrence, new: str) -> bool:
    """Return whether the topologies `old` and `now` differ only in that the name of `use` has become `new`."""
    before, after = old.topology, now.topology
    if before is None or after is None:
        return before is None and after is None

    def renamed(names: Iterable[str], kind: str) -> list[str]:
        return [new if kind == use.kind and name == use.name else name for name in names]

    if renamed((broker.id for broker in before.brokers), "broker") != [broker.id for broker in after.brokers]:
        return False
    if renamed((topic.name for topic in before.topics), "topic") != [topic.name for topic in after.topics]:
        return False
    members_before = [sorted(renamed(members, "broker")) for members in _member_lists(before)]
    if members_before != [sorted(members) for members in _member_lists(after)]:
        return False
    return (
        _plain(before) == _plain(after) and _formulas(before) == _formulas(after) and _has_same_sections(old, now, use)
    )


def _member_lists(topology: Topology) -> list[Sequence[str]]:
    """Return the names of the members in each cluster, group and scenario."""
    lists: list[Sequence[str]] = []
    for cluster in topology.clusters:
        lists.append([member.name for member in cluster.members])
    lists += (group.members for group in topology.groups)
    lists += (colour.failed_members for colour in topology.colours)
    return lists


def _plain(value: Any) -> Any:
    """Return a comparable form of a topology, without names and source locations."""
    match value:
        case Place():
            return None
        case FailureLimit():
            return value._replace(names=())
        case dict():
            return sorted((repr(_plain(key)), repr(_plain(member))) for key, member in value.items())
        case list() | tuple() | range():
            return [_plain(member) for member in value]
        case _ if is_dataclass(value):
            omitted = _NAMING_FIELDS.get(type(value), ())
            return [_plain(getattr(value, field.name)) for field in fields(value) if field.name not in omitted]
    return value


def _formulas(topology: Topology) -> list[Any]:
    """Return the specifications with names resolved to indices, and None for each invalid one."""
    from momlint.analysers.temporal.parse import parse

    names = names_of(topology)
    numbers = {topic.name: number for number, topic in enumerate(topology.topics)}

    def by_number(atom: Atom) -> Atom:
        if isinstance(atom, TopicMatches) and atom.filter in numbers:
            return VariableIn("topic", frozenset({numbers[atom.filter]}))
        return atom

    formulas: list[Any] = []
    for spec in topology.specs:
        try:
            formulas.append(fold(resolve(parse(spec.text, spec.logic), names).formula, by_number))
        except FormulaError:
            formulas.append(None)
    return formulas


def _has_same_sections(old: LoadedTopology, now: LoadedTopology, use: NameOccurrence) -> bool:
    """Return whether the client, site and simulation sections are unchanged, except those naming a renamed topic."""
    for before, after in zip(old.checked, now.checked, strict=True):
        if (before.model is None) != (after.model is None):
            return False
        if before.model is None or after.model is None:
            continue
        for section in ("pubsub", "sites", "delivery", *_SECTIONS_WITH_NAMES):
            old_section, new_section = getattr(before.model, section), getattr(after.model, section)
            if section in _SECTIONS_WITH_NAMES and use.kind == "topic":
                continue
            if _entries(old_section) != _entries(new_section):
                return False
    return True


def _entries(model: Any) -> Any:
    """Convert a section model to plain values, so that a stated default equals an omitted one."""
    if isinstance(model, dict):
        return {key: _entries(member) for key, member in model.items()}
    if isinstance(model, list | tuple):
        return [_entries(member) for member in model]
    if isinstance(model, BaseModel):
        return {key: _entries(member) for key, member in vars(model).items()}
    return model
