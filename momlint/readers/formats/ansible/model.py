"""The tasks of a playbook and their effects on a host."""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.ansible.repository import AnsibleRepository, UnreadVariables
from momlint.readers.formats.ansible.variables import TaskVariables
from momlint.readers.formats.containers import ApiRequest
from momlint.source.jinja.rendering import OutputPiece
from momlint.source.values import Scalar, Table, join

_CHECK_OUTPUT = "check the files that Ansible writes, or add an `ignore` entry if it cannot affect routing"


class Installed(NamedTuple):
    """A file on a host. `at` locates the task that writes it. An `appended` file may have other lines too."""

    at: Scalar
    pieces: list[OutputPiece]
    appended: bool = False

    @property
    def is_partial(self) -> bool:
        """Return whether the playbook only appends to the file."""
        return any(piece.template is self.at and piece.text == "\n" for piece in self.pieces[:1])

    @property
    def text(self) -> str:
        """Return the file's content."""
        return "".join(piece.text for piece in self.pieces)

    def has(self, lines: str) -> bool:
        """Return whether the file holds these whole lines."""
        return "\n{}\n".format(lines.strip("\n")) in f"\n{self.text}\n"


class LineEdit(NamedTuple):
    """A change to the lines that `pattern` selects. Without any, `line` goes next to the line that `anchor` selects."""

    path: str
    line: Installed
    pattern: str
    anchor: str
    gap: Problem
    #: The unknown value that decides whether or where it applies.
    doubt: str
    is_before: bool
    is_removal: bool
    is_first_match: bool
    has_backrefs: bool


@dataclass
class ManagedHost:
    """What playbooks leave on one machine. `addresses` are its lower-case names and IP addresses."""

    addresses: set[str] = field(default_factory=set)
    files: dict[str, Installed] = field(default_factory=dict)
    #: The gaps of the broker's files and folders whose content is unknown, by path.
    unknown: dict[str, Problem] = field(default_factory=dict)
    #: The files that playbooks write on this machine at any time, as an earlier pass found them.
    expected: dict[str, Installed] = field(default_factory=dict)
    #: The paths that tasks wrote and that seemed unrelated to a broker.
    ignored: set[str] = field(default_factory=set)
    #: The first and last piece that `blockinfile` added, by path and marker.
    blocks: dict[tuple[str, ...], list[OutputPiece]] = field(default_factory=dict)
    #: The API calls to each product.
    requests: dict[str, list[ApiRequest]] = field(default_factory=lambda: defaultdict(list))
    #: The edits, which also apply to a file that only another playbook installs.
    edits: tuple[LineEdit, ...] = ()
    #: The config files that systemd units start a broker with, each with its gap in case no task writes it.
    started: dict[str, Problem] = field(default_factory=dict)
    #: The settings files of clients, and the tasks that make the content of such a file uncertain.
    settings: dict[str, Installed] = field(default_factory=dict)
    uncertain: dict[str, Scalar] = field(default_factory=dict)

    def copy(self) -> ManagedHost:
        """Return a host that later tasks can change without changing this one."""
        requests = defaultdict(list, {kind: [*calls] for kind, calls in self.requests.items()})
        files, unknown, blocks = {**self.files}, {**self.unknown}, {**self.blocks}
        return ManagedHost(
            addresses={*self.addresses},
            files=files,
            unknown=unknown,
            expected=self.expected,
            ignored=set(),
            blocks=blocks,
            requests=requests,
            edits=self.edits,
            started={**self.started},
            settings={**self.settings},
            uncertain={**self.uncertain},
        )

    @property
    def is_configured(self) -> bool:
        """Return whether a task has written a file that may be a broker's, or called its API."""
        return bool(self.files or self.unknown or any(self.requests.values()))


class Task(NamedTuple):
    """One call of a module. `folders` are searched for its files. `doubt` is the unknown value that may skip it."""

    module: str
    at: Scalar
    arguments: Table
    variables: TaskVariables
    repository: AnsibleRepository
    folders: tuple[str, ...]
    doubt: Scalar | None

    def argument(self, *names: str, default: str = "") -> Scalar:
        """Return the first of these arguments that has a value, as text."""
        for name in names:
            value = self.arguments.get(name)
            if value is not None and (result := self.variables.evaluate(value)) is not None:
                return (value if isinstance(value, Scalar) else self.arguments.at[name]).with_value(str(result))
        return self.at.with_value(default)

    def paths(self, kind: str, name: str) -> list[str]:
        """Return the repository paths that a name may refer to. `kind` is a role's subfolder, such as ``files``."""
        return search_paths(self.at, self.folders, kind, name)

    def glob(self, kind: str, pattern: str) -> list[str]:
        """Return the files that match a pattern in the first folder that has any."""
        return matching_files(self.repository, self.paths(kind, pattern))


def search_paths(at: Scalar, folders: Sequence[str], kind: str, name: str) -> list[str]:
    """Return the paths in which Ansible looks for a file that the task `at` names, in order."""
    folders = [*folders[:-1], at.source.folder, folders[-1]]
    if os.path.isabs(name) and name.isprintable():
        return [join(folders[0], os.path.relpath(name, folders[0]))]
    return [join(join(folder, sub), name) for folder in folders for sub in (kind, "")]


def matching_files(repository: AnsibleRepository, patterns: Sequence[str]) -> list[str]:
    """Return the files of the first pattern that has any. Only the last part of a pattern may have wildcards."""
    return [*next(filter(None, map(repository.glob, patterns)), ())]


def unsupported(at: Scalar, help_: str = _CHECK_OUTPUT) -> UnreadVariables:
    """Return the gap of a keyword, option or setting that momlint does not evaluate."""
    return UnreadVariables(at.problem(phrase("ansible-not-evaluated", name=at.value), help_))


def unlisted(entry: Table, section: str) -> list[UnreadVariables]:
    """Return a gap for each key that the allow-list `section` does not accept."""
    return [unsupported(entry.at[key]) for key in allow_lists("ansible")[section].gaps(entry)]


def undecided(doubt: Scalar) -> Problem:
    """Return the problem that a task with broker links depends on the unknown value `doubt`."""
    name = doubt.value.partition(".")[0]
    help_ = f"set it in the inventory, or pass `--var {name}=VALUE`" if name.isidentifier() else _CHECK_OUTPUT
    return doubt.problem(phrase("task-depends-on", name=doubt.value), help_)
