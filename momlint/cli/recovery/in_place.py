"""Writes a plan into the text of its topology file.

Only ``recovery``, ``planned`` and the scenarios that ``plan`` has added change. A comment in the tables stays with its
route, or else moves to its broker or to the start of the tables.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from momlint.base.errors import UsageError
from momlint.base.name_patterns import VARIABLE
from momlint.cli.recovery.sections import PlanSections
from momlint.model.topology.spellings import WRITTEN_SCENARIO_PATHS, scenario_key
from momlint.source import Document, MappingNode, read_source
from momlint.source.comments import Comments
from momlint.source.editing import put_section
from momlint.source.nodes import MappingEntry, ScalarNode, SequenceNode
from momlint.source.patching import Patches, Unpatchable
from momlint.source.regions import DocumentRegion


def with_plan(data: bytes, document: Document, number: int, plan: PlanSections) -> bytes:
    """Return a file's content with a plan in its `document`, which has the index `number`. Raise `UsageError`."""
    try:
        patches = Patches(data)
    except Unpatchable as error:
        raise UsageError("only UTF-8 files can be changed in place") from error
    try:
        if _convert_to_block(patches, document):
            data = patches.made()
            patches, document = Patches(data), read_source(data, "plan.yaml").documents[number]
        _put_plan(patches, document, plan)
        return patches.made()
    except Unpatchable as error:
        raise UsageError(f"the plan cannot be written: {error}") from error


def _convert_to_block(patches: Patches, document: Document) -> bool:
    """Give ``failures`` one entry on each line, and at least one entry. Return whether that needs an edit."""
    assert isinstance(document.root, MappingNode)
    failures = document.root.get("failures")
    entries = failures.value.entries if failures and isinstance(failures.value, MappingNode) else []
    if failures and (failures.via or failures.alias is not None or any(entry.via for entry in entries)):
        raise UsageError("`failures` comes from an anchor or a merge key; write it out first")
    if failures and entries and not _is_flow(patches, failures):
        return False
    lines = ["failures:"]
    if failures is not None:
        inside = {line for entry in entries for line in _lines_of(entry)[:-1]}
        comments = _comments(patches, document, failures)
        lines += (f"  {comment.strip()}" for line, comment in comments.items() if line not in inside)
        patches.put(patches.range(failures.span)[1], _line_end(patches, failures), "")
    for entry in entries:
        start, end = patches.range(entry.span)
        lines += (f"  {line}" for line in patches.text.text[start:end].splitlines())
    put_section(patches, document, "failures", "\n".join(lines if entries else [*lines, "  recovery: {}"]))
    return True


def _is_flow(patches: Patches, entry: MappingEntry) -> bool:
    """Return whether the value of an entry, a mapping with at least one key, is in braces."""
    assert isinstance(entry.value, MappingNode)
    start, first_key = (patches.place_of(node)[0] for node in (entry.value, entry.value.entries[0].key))
    return "{" in patches.text.text[start:first_key]


def _put_plan(patches: Patches, document: Document, plan: PlanSections) -> None:
    failures = document.find(("failures",))
    assert isinstance(failures, MappingNode)
    path = next((path for path in WRITTEN_SCENARIO_PATHS if document.find(path) is not None), None)
    path = path or ("failures", scenario_key(plan.topology))
    scenarios = document.find(path)
    replacements: dict[tuple[str, ...], list[str]] = {
        ("failures", "recovery"): plan.recovery(),
        ("failures", "planned"): plan.record(),
    }
    if isinstance(scenarios, MappingNode) and scenarios.children:
        kept = {colour.name for colour in plan.colours if colour.place is not None} | {"<<"}
        keys = scenarios.children[::2]
        names = {at: key.text for at, key in enumerate(keys) if isinstance(key, ScalarNode)}
        # A key with a variable stands for scenarios of other names, which `plan` never removes.
        removed = [at for at, name in names.items() if name not in kept and not VARIABLE.search(name)]
        patches.change_items(scenarios, removed, {len(keys) - 1: plan.added_colours()})
    else:
        replacements = {path: [f"{path[-1]}:", *(f"  {entry}" for entry in plan.added_colours())], **replacements}
    appended = []
    for (*parent_path, key), lines in replacements.items():
        parent = document.find(tuple(parent_path))
        assert isinstance(parent, MappingNode)
        if (entry := parent.get(key)) is None:
            appended += lines
        else:
            _replace_entry(patches, document, entry, lines)
    if appended:
        patches.change_items(failures, (), {len(failures.entries) - 1: appended})


def _replace_entry(patches: Patches, document: Document, entry: MappingEntry, lines: Sequence[str]) -> None:
    if comments := _comments(patches, document, entry):
        own_lines = {line for line in comments if patches.text.line(line).lstrip().startswith("#")}
        lines = [*_with_comments(lines, entry, comments, own_lines)]
    separator = patches.line_break + " " * entry.key.start_column
    patches.put(patches.place_of(entry.key)[0], _line_end(patches, entry), separator.join(lines))


def _with_comments(
    lines: Sequence[str], old: MappingEntry, comments: dict[int, str], own_lines: set[int]
) -> Iterator[str]:
    """Yield the new lines of an entry with the comments of the `old` one. `own_lines` hold only a comment."""
    root = read_source("\n".join(lines).encode(), "plan.yaml").documents[0].root
    assert isinstance(root, MappingNode)
    new_line_of = {subject: line for line, subject in _subjects(root.entries[0]).items()}
    subjects = _subjects(old)
    above: dict[int, list[str]] = {}
    beside: dict[int, str] = {}
    for line, comment in comments.items():
        if line in own_lines:
            subject = next((subject for start, subject in subjects.items() if start > line), ())
        else:
            subject = next(subject for start, subject in reversed(subjects.items()) if start <= line)
        target = new_line_of.get(subject, new_line_of.get(subject[:1], 0))
        if line in own_lines or subject not in new_line_of or target in beside:
            above.setdefault(target, []).append(comment.strip())
        else:
            beside[target] = comment
    for number, text in enumerate(lines):
        margin = text.removesuffix(text.lstrip())
        yield from (margin + comment for comment in above.get(number, ()))
        yield text + beside.get(number, "")


def _subjects(tables: MappingEntry) -> dict[int, tuple[str, ...]]:
    """Return what starts on each line of some tables: a broker, or its route with the destination and next hop."""
    subjects: dict[int, tuple[str, ...]] = {tables.key.start_line: ()}
    brokers = tables.value.entries if isinstance(tables.value, MappingNode) else []
    for broker in brokers:
        subjects.setdefault(broker.key.start_line, (broker.key.text,))
        routes = broker.value.items if isinstance(broker.value, SequenceNode) else []
        for route in routes:
            if isinstance(route, MappingNode):
                ends = (route.get("to"), route.get("via"))
                names = (end.value.text for end in ends if end and isinstance(end.value, ScalarNode))
                subjects.setdefault(route.start_line, (broker.key.text, *names))
    return subjects


def _comments(patches: Patches, document: Document, entry: MappingEntry) -> dict[int, str]:
    """Return the comments on the lines of an entry, with the spaces before them, by their 0-based line."""
    lines = _lines_of(entry)
    finder = Comments(patches.text, [DocumentRegion(0, document.root, sure_until=(lines.stop, 0))])
    comments = {}
    for line in lines:
        if (column := finder.column(line)) is not None:
            text = patches.text.line(line)
            comments[line] = text.removeprefix(text[:column].rstrip())
    return comments


def _lines_of(entry: MappingEntry) -> range:
    return range(entry.key.start_line, entry.span.end.line)


def _line_end(patches: Patches, entry: MappingEntry) -> int:
    """Return the offset at which the last line of an entry ends."""
    line = _lines_of(entry)[-1]
    return patches.index(line, len(patches.text.line(line)))
