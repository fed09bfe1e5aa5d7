"""Find the field of a form whose value has made a topology invalid.

The loader decides what is valid, so a form refuses the same values as ``momlint check``, with the same message. Only a
new error in a line that the edit has written counts. An error elsewhere may be a step on the way to a valid design.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final

from momlint.base.phrasing import reason_of
from momlint.base.rule_files import traits_of
from momlint.findings import Severity
from momlint.model.facts.syntaxes import SYNTAXES, Syntax, misplaced_wildcard
from momlint.model.topology.covering import is_impossible
from momlint.model.topology.spellings import SCENARIO_KEYS
from momlint.source.yaml_nodes import MappingNode, Node, SequenceNode
from momlint.tools.studio.merging import hunks
from momlint.tools.studio.request_values import InvalidField

if TYPE_CHECKING:
    from momlint.findings import Position
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topology

#: The reasons of errors that a later edit of another entry resolves. Refusing them would dictate the order of edits.
_UNFINISHED: Final = frozenset(
    {"idle-key", "tolerate-no-sites", "member-lacks-label", "members-differ", "cluster-lacks-role"}
)
#: The fields that are not named after their key.
_FIELD_OF_KEY: Final = {"id": "name", "between": "to", "topics": "filters", "backlog": "max_age"}


def require_valid_values(
    before: LoadedTopology, after: LoadedTopology, old: Mapping[str, bytes], new: Mapping[str, bytes]
) -> None:
    """Raise `InvalidField` for the first invalid value that an edit has written. `new` has the edited files."""
    known = {(problem.code, problem.message) for problem in before.problems}
    documents = {source.file: document for source, document in after.documents}
    for problem in after.problems:
        file = problem.file or after.source.file
        traits = traits_of(problem.code)
        is_about_value = traits.leaves_setting_unread or traits.reports_undeclared_name
        is_error = is_about_value and problem.severity in (None, Severity.ERROR)
        if not is_error or reason_of(problem.message) in _UNFINISHED:
            continue
        if (problem.code, problem.message) in known or file not in new:
            continue
        # From the new lines to the old ones, a hunk covers the lines that the edit has written.
        written = hunks(new[file].splitlines(), old[file].splitlines())
        is_written = any(hunk.start < problem.span.start.line <= hunk.end for hunk in written)
        if is_written and (field := _field_at(_path_to(documents[file].root, problem.span.start))):
            raise InvalidField(field, "; ".join(filter(None, (problem.message, problem.help))))
    assert before.topology is not None
    assert after.topology is not None
    earlier = {text for _, text, _ in _topic_texts(before.topology)}
    for field, text, syntax in _topic_texts(after.topology):
        if text not in earlier and (is_impossible(text, SYNTAXES[syntax]) or misplaced_wildcard(text, syntax)):
            raise InvalidField(field, f"`{text}` is not a valid topic or filter in the syntax `{syntax}`")


def _topic_texts(topology: Topology) -> Iterator[tuple[str, str, Syntax]]:
    """Yield the topics and filters of a bridged topology, each with its field and syntax. The loader accepts any."""
    if topology.protocol != "relay":
        return
    for topic in topology.topics:
        yield "name", topic.filter, topology.syntax
    for link in topology.links:
        for index, entry in enumerate(link.filters or ()):
            yield f"filters.{index}.filter", entry.filter, entry.syntax or topology.syntax
    for interest in (*(topology.subscriptions or ()), *(topology.publications or ())):
        yield "filter", interest.filter, topology.syntax


def _path_to(node: Node | None, position: Position) -> list[str | int]:
    """Return the keys and indices that lead to the innermost entry at a position."""
    if isinstance(node, MappingNode):
        for entry in node.entries:
            if entry.span.start <= position < entry.span.end:
                return [entry.key.text, *_path_to(entry.value, position)]
    if isinstance(node, SequenceNode):
        for index, item in enumerate(node.items):
            if item.span.start <= position < item.span.end:
                return [index, *_path_to(item, position)]
    return []


def _field_at(path: Sequence[str | int]) -> str:
    """Return the name of the field that writes the value at a path, or an empty string."""
    match path:
        case ["failures", "tolerate", *keys] | ["topics", _, "tolerate", *keys]:
            return next((key for key in keys if isinstance(key, str)), "tolerate")
        case ["failures", "takeover", _, *keys]:
            return "targets" if keys else "name"
        case ["failures", section, _, *keys] | [section, _, *keys] if section in (*SCENARIO_KEYS, "groups"):
            return "failed" if keys else "name"
        case ["links", _, "topics", int(index), *keys]:
            return f"filters.{index}.{keys[0] if keys else 'filter'}"
        case ["links", _, "backlog", *_, "max_messages" | "max_age" as key] | ["routing", key]:
            return str(key)
        case [_, _, str(key), *_]:
            return _FIELD_OF_KEY.get(key, key)
        case ["brokers" | "topics", _]:
            return "name"
    return ""
