"""Applies the Ansible modules that write files, such as ``template``, ``copy`` and ``lineinfile``, to a simulated host.

Only the files that may belong to a broker are rendered and kept. A task with a `doubt` may or may not run, because its
condition depends on an unknown value. Such a task is reported if its change involves a broker link.

A file is a list of pieces, each of which remembers the template that produced it. An edit of a line keeps those
locations.
"""

from __future__ import annotations

import json
import os
import posixpath
import re
from collections.abc import Iterator

from momlint.base.clock import limited
from momlint.base.phrasing import phrase
from momlint.readers.formats.ansible.broker_files import (
    CONFIG,
    OTHER_PROGRAM,
    host_path,
    is_read,
    looks_like_config,
    not_evaluated,
    product_of,
    write_unknown,
)
from momlint.readers.formats.ansible.repository import VAULT
from momlint.readers.formats.ansible.tasks import Installed, LineEdit, ManagedHost, Task, undecided
from momlint.readers.formats.filesystem import below
from momlint.source.jinja.filters import to_bool
from momlint.source.jinja.parsing import OPTION_NAME, whole_file
from momlint.source.jinja.rendering import UNKNOWN_END, UNKNOWN_START, OutputPiece, Renderer
from momlint.source.jinja.unknown import unknown_name
from momlint.source.values import Invalid, Scalar, folder_of, join

MODULES = ("template", "copy", "file", "blockinfile", "lineinfile")

#: Settings that define links or decide what crosses them.
_LINKS = re.compile(
    r"(?im)^(?![ \t]*#).*?(?:\b(?:connection|address(?:es)?|topic|include\w*|routes|remotes|gateways|imports"
    r"|try_private)\b|bridges?\b|connector|shovel|federation|definitions|\w->\w)"
)
_DROP_IN = re.compile(r"/etc/[^/]+\.d/[^/]+")

_REGEX_SECONDS = 2


def apply(task: Task, host: ManagedHost) -> bool:
    """Apply a task to a host. Return whether it concerns a broker's file."""
    destination = task.argument("dest", "path", "name", "destfile")
    path = host_path(destination.value)
    if task.module == "file":
        return _file(task, host, path)
    if task.module not in ("template", "copy"):
        return _edit(task, host, path)
    if "content" in task.arguments:
        content = Installed(task.at, inline_content(task, "content"))
        if _has_unknown_name(task, destination, content.text):
            return True
        if _matters(task, path, content.text, host):
            return _install(task, host, path, content)
        host.ignored.add(path)
        return False
    return _copy_source(task, host, destination, path)


def _copy_source(task: Task, host: ManagedHost, destination: Scalar, path: str) -> bool:
    """Apply a ``copy`` or ``template`` task that has a ``src``. Return whether it concerns a broker's file."""
    name = task.argument("src")
    if to_bool(task.argument("remote_src").value):
        inside = posixpath.join(path, posixpath.basename(name.value))
        return write_unknown(task, host, inside if destination.value.endswith("/") else path)
    sources = sources_of(task, name.value, path, is_folder=destination.value.endswith(("/", ".d")))
    if not sources:
        is_unknown = unknown_name(destination.value) and _is_broker_folder(task, path)
        if not (is_unknown or product_of(path, "", task.repository.products) or is_read(path, host)):
            return write_unknown(task, host, path)
        unknown = unknown_name(name.value)
        missing = name.problem(phrase("config-source-missing"), "correct `src`")
        task.repository.report(undecided(name.with_value(unknown)) if unknown else missing)
        return True
    task.repository.copied.update(sources.values())
    matters = False
    for target, file in sources.items():
        # A destination without a suffix may be an existing folder.
        inside = posixpath.join(target, posixpath.basename(file))
        is_folder = _is_broker_folder(task, inside) or (
            not CONFIG.search(target) and is_read(inside, host) and "." not in posixpath.basename(target)
        )
        chosen = inside if is_folder else target
        text = task.repository.preview(file) if CONFIG.search(chosen) or unknown_name(destination.value) else ""
        if _matters(task, chosen, text, host):
            matters = _install(task, host, chosen, Installed(task.at, file_content(task, file)))
        else:
            host.ignored.add(chosen)
            matters |= _has_unknown_name(task, destination, text)
    return matters


def _has_unknown_name(task: Task, destination: Scalar, text: str) -> bool:
    """Report a broker's config that is written to a file whose name is unknown."""
    unknown = unknown_name(destination.value) if destination.value.endswith("}") else None
    if not unknown or not looks_like_config("", text, task.repository.products):
        return False
    task.repository.report(undecided(destination.with_value(unknown)))
    return True


def _file(task: Task, host: ManagedHost, path: str) -> bool:
    """Apply the ``file`` module, which may link or remove files. Return whether it concerns a broker's file."""
    state = task.argument("state").value
    if state in ("link", "hard"):
        # A link from or to the folder of an installation only renames it.
        return bool(CONFIG.search(path) or is_read(path, host)) and write_unknown(task, host, path)
    removed = [known for known in (*host.files, *host.unknown) if below(known, path) is not None]
    if not removed or not (state == "absent" or unknown_name(state)):
        return False
    doubt = task.doubt
    if not doubt and (name := unknown_name(state)):
        doubt = task.at.with_value(name)
    if doubt:
        if any(_LINKS.search(host.files[known].text) for known in removed if known in host.files):
            task.repository.report(undecided(doubt))
        return True
    for known in removed:
        host.files.pop(known, None)
        host.unknown.pop(known, None)
    return True


def _is_broker_folder(task: Task, path: str) -> bool:
    folder = posixpath.dirname(path).removesuffix("/conf.d").removesuffix("/config")
    return task.repository.broker_word.fullmatch(posixpath.basename(folder)) is not None


def _matters(task: Task, path: str, text: str, host: ManagedHost) -> bool:
    """Return whether a file may belong to a broker."""
    if is_read(path, host):
        return True
    if CONFIG.search(path) and not OTHER_PROGRAM.search(path):
        # A folder such as /etc/logrotate.d names its program. Its files are named after what that program handles.
        named = posixpath.dirname(path) if _DROP_IN.fullmatch(path) else path
        if task.repository.broker_word.search(named) or looks_like_config(path, text, task.repository.products):
            return True
    return False


def sources_of(task: Task, name: str, path: str, *, is_folder: bool) -> dict[str, str]:
    """Return the repository file for each path on the host."""
    if not name:
        return {}
    paths = task.paths("templates" if task.module == "template" else "files", name)
    if file := task.repository.first(paths):
        return {posixpath.join(path, posixpath.basename(file)) if is_folder else path: file}
    for folder in paths:
        if files := task.repository.walk(folder):
            return {
                join(join(path, posixpath.basename(name)), os.path.relpath(source, folder)): source for source in files
            }
    return {}


def file_content(task: Task, file: str) -> list[OutputPiece]:
    """Return what a task installs from a repository file: its text for ``copy``, or the rendered ``template``."""
    repository = task.repository
    text = whole_file(repository.source(file))
    repository.installed.add(file)
    if text.value.startswith(VAULT):
        raise Invalid(text._replace(end=0), phrase("encrypted"))
    if task.module == "copy":
        return [OutputPiece(text.value, text, 0, len(text.value), literal=True)]

    def load(name: str) -> Scalar | None:
        found = repository.first([*task.paths("templates", name), join(folder_of(file), name)])
        repository.installed.update(filter(None, [found]))
        return whole_file(repository.source(found)) if found else None

    values = {name: task.argument(name).value for name in task.arguments if re.fullmatch(OPTION_NAME, name)}
    options = tuple(
        (name, to_bool(text) if name.endswith("_blocks") else text) for name, text in values.items() if text
    )
    renderer = Renderer(task.variables.sandbox, load, options, task.variables.definitions)
    return renderer.render(text, task.variables.__getitem__)


def inline_content(task: Task, name: str) -> list[OutputPiece]:
    """Return the rendered text of the argument `name`. A list or mapping becomes JSON."""
    written = task.arguments.get(name)
    value = task.variables.evaluate(written)
    if isinstance(value, dict | list):
        return [OutputPiece(json.dumps(value, default=str, skipkeys=True), task.arguments.at[name], 0, len(name))]
    renderer = Renderer(task.variables.sandbox, definitions=task.variables.definitions)
    return renderer.render(written, task.variables.__getitem__) if isinstance(written, Scalar) else []


def _install(task: Task, host: ManagedHost, path: str, file: Installed) -> bool:
    """Write a file to a host, unless ``force: no`` keeps an existing one. Always return True."""
    before = host.files.get(path)
    if task.doubt and any(_LINKS.search(version.text) for version in (file, before) if version):
        task.repository.report(undecided(task.doubt))
        if before or ".d/" in path:
            return True  # The broker also runs without this change, so a fault in it is not certain.
    force = task.argument("force", default="yes")
    if before and (unknown := unknown_name(force.value)):
        task.repository.report(undecided(force.with_value(unknown)))
    if not before or to_bool(force.value):
        host.files[path] = file
        if not task.doubt and task.module in ("template", "copy") and to_bool(force.value):
            host.unknown.pop(path, None)
    return True


def _edit(task: Task, host: ManagedHost, path: str) -> bool:
    """Apply ``blockinfile`` or ``lineinfile``. Report an edit that could change a link, unless it only appends."""
    if not is_read(path, host) and not product_of(path, "", task.repository.products):
        host.ignored.add(path)
        return False
    before = host.files.get(path, Installed(task.at, [], appended=True))
    name = next((option for option in ("block", "content", "line", "value") if option in task.arguments), "")
    added = Installed(task.at, inline_content(task, name))
    pattern = task.argument("regexp", "regex").value or re.escape(task.argument("search_string").value)
    position = pattern or task.argument("insertbefore", "insertafter", default="EOF").value
    state = task.argument("state", default="present").value
    if task.module == "blockinfile" and position == "EOF" and state in ("present", "absent"):
        _replace_block(task, host, path, before, added.pieces if state == "present" else [])
    elif position == "EOF" and state == "present":
        if not before.has(added.text):
            pieces = [*before.pieces, OutputPiece("\n", task.at, 0, 0), *added.pieces]
            _install(task, host, path, before._replace(pieces=pieces))
    elif (
        (task.module, state) == ("blockinfile", "absent")
        or _LINKS.search(f"{position}\n{added.text}")
        or _may_match_link(pattern, host.expected.get(path, before), before)
    ):
        task.repository.report(not_evaluated(task))
    else:
        anchor = task.argument("insertbefore", "insertafter", default="EOF").value
        is_before = bool(task.argument("insertbefore").value)
        doubt = task.doubt.value if task.doubt else unknown_name(position + state) or ""
        edit = LineEdit(
            path=path,
            line=added,
            pattern=pattern,
            anchor=anchor,
            gap=not_evaluated(task),
            doubt=doubt,
            is_before=is_before,
            is_removal=state == "absent",
            is_first_match=to_bool(task.argument("firstmatch").value),
            has_backrefs=to_bool(task.argument("backrefs").value),
        )
        host.edits += (edit,)
        if path in host.files:
            apply_line_edit(edit, host)
    return True


def _replace_block(task: Task, host: ManagedHost, path: str, before: Installed, block: list[OutputPiece]) -> None:
    """Replace the block that has the task's marker, or append `block` if the file has none."""
    key = path, *(task.argument(option).value for option in ("marker", "marker_begin", "marker_end"))
    # Two pieces mark the ends of the block. A later task with the same marker finds them by identity.
    old_markers = host.blocks.get(key, [])
    new_markers = [OutputPiece("\n", task.at, 0, 0), OutputPiece("", task.at, 0, 0)]
    positions = [index for index, piece in enumerate(before.pieces) if any(piece is marker for marker in old_markers)]
    start = positions[0] if positions else len(before.pieces)
    end = positions[-1] + 1 if positions else start
    pieces = [*before.pieces[:start], new_markers[0], *block, new_markers[1], *before.pieces[end:]]
    _install(task, host, path, before._replace(pieces=pieces))
    if not task.doubt or not old_markers:
        host.blocks[key] = new_markers


def _may_match_link(pattern: str, *files: Installed) -> bool:
    """Return whether a pattern may select a line that defines a link. Only a literal setting name rules that out."""
    lines = [line for file in files for line in file.text.splitlines() if _LINKS.search(line)]
    words = [] if "|" in pattern else re.findall(r"\w{3,}(?![?*{])", re.sub(r"\\.|\[.*?\]|\(.*\)", " ", pattern))
    return bool(pattern) and any(unknown_name(pattern) or all(word in line for word in words) for line in lines)


def apply_line_edit(edit: LineEdit, host: ManagedHost) -> None:
    """Change a file of a host, or record the edit's gap if the result is unknown."""
    file = host.files[edit.path]
    try:
        # The list tells a timeout (None) from an unknown result ([None]).
        changed = limited(_REGEX_SECONDS, lambda: [_changed(edit, file)])
    except (re.error, OverflowError, RecursionError):
        changed = None
    if changed and changed[0] is not None:
        host.files[edit.path] = file._replace(pieces=changed[0])
    else:
        host.unknown[edit.path] = edit.gap


def _changed(edit: LineEdit, file: Installed) -> list[OutputPiece] | None:
    """Return the pieces of a file after an edit, or None if the result is unknown."""
    # The first line break of a partial file stands for its unknown start.
    first = int(file.is_partial)
    lines = [*re.compile(r".*\n|.+").finditer(file.text, first)]
    pieces, added, newline = file.pieces, edit.line.pieces, OutputPiece("\n", edit.line.at, 0, 0)

    def matching(pattern: str) -> list[tuple[int, int]]:
        found = [line for line in lines if pattern and re.search(pattern, line[0], re.ASCII)]
        return [(line.start(), line.start() + len(line[0].rstrip("\n"))) for line in found]

    selected = matching(edit.pattern)
    chosen = 0 if edit.is_first_match else -1
    if edit.doubt:
        # The product's reader decides whether the settings in an unknown block can affect routing.
        touched = "".join(f"{text}\n" for text in (*(file.text[start:end] for start, end in selected), edit.line.text))
        block = f"\n{UNKNOWN_START}{edit.doubt} %}}\n{touched}{UNKNOWN_END}\n"
        return [*pieces, newline._replace(text=block)] if touched.strip() else pieces
    if edit.is_removal:
        if not edit.pattern:
            selected = matching(rf"^{re.escape(edit.line.text)}\r?$")
        for start, end in reversed(selected):
            pieces = [*_spliced(pieces, start, end, [])]
        return pieces
    if selected:
        if edit.has_backrefs and "\\" in edit.line.text:
            return None
        return [*_spliced(pieces, *selected[chosen], added)]
    if edit.has_backrefs or file.has(edit.line.text):
        return pieces
    if edit.anchor == "BOF":
        return [*_spliced(pieces, first, first, [*added, newline])]
    if edit.anchor == "EOF" or not (anchors := matching(edit.anchor)):
        return [*pieces, newline, *added]
    start, end = anchors[chosen]
    if edit.is_before:
        return [*_spliced(pieces, start, start, [*added, newline])]
    return [*_spliced(pieces, end, end, [newline, *added])]


def _spliced(pieces: list[OutputPiece], start: int, end: int, new: list[OutputPiece]) -> Iterator[OutputPiece]:
    """Yield the pieces with `new` in place of a range of their text. A piece outside the range keeps its identity."""
    offset = 0
    for piece in pieces:
        low, high = max(start - offset, 0), max(end - offset, 0)
        offset += len(piece.text)
        if offset <= start:
            yield piece
            continue
        if low:
            yield piece._replace(text=piece.text[:low], end=piece.start + low if piece.literal else piece.end)
        yield from new
        new = []
        if not high or not piece.text:
            yield piece
        elif high < len(piece.text):
            yield piece._replace(text=piece.text[high:], start=piece.start + high if piece.literal else piece.start)
    yield from new
