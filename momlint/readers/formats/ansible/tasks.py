"""Describes the tasks of a playbook, and the host that they change.

`call_of` reads the module and the arguments of a `Task`, and `loop_items` reads its loop. A `ManagedHost` collects the
effects of the tasks.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import product
from typing import Any, NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.ansible.repository import AnsibleRepository, UnreadVariables, tables
from momlint.readers.formats.ansible.variables import TaskVariables
from momlint.readers.formats.containers import ApiRequest
from momlint.source.jinja.filters import flatten
from momlint.source.jinja.rendering import OutputPiece, Renderer
from momlint.source.jinja.unknown import UnknownTemplateValue, unknown_name
from momlint.source.values import Scalar, Table, Value, as_list, join, walk

#: The name of the argument without a key, as in ``include_tasks: FILE``.
FREE_FORM = "_raw_params"
COMMANDS = ("command", "shell", "raw", "script")
TASK_INCLUDES = ("include", "include_tasks", "import_tasks")
ROLE_INCLUDES = ("include_role", "import_role")
#: The keys of a play that hold tasks, in the order in which Ansible loads them.
SECTIONS = ("handlers", "pre_tasks", "post_tasks", "tasks")

#: The largest number of file names that one ``with_first_found`` tries.
MAX_CANDIDATES = 1_000
_PATH = re.compile(f"dest|path|file|dir|folder|target|output|conf|cmd|command|arg[sv]|{FREE_FORM}")
#: An unknown fact in the last part of a path.
_FACT = re.compile(r"\$\{ansible_[^}]*\}(?!.*/)")
#: One argument in the short form of a task, such as ``dest={{ dir }}/a.conf``. The groups are the optional name and the
#: value. Only quotes and Jinja tags may contain spaces.
_WORD = re.compile(r"""(?:(\w+)=)?((?:\{\{.{0,999}?\}\}|"[^"]*"|'[^']*'|\S)++)""")
#: The Jinja expression that lists the items of each kind of loop.
_LOOPS = {
    "loop": "terms",
    "with_list": "terms",
    "with_items": "[terms] if terms is string or terms is mapping else terms | flatten(1)",
    "with_flattened": "terms | flatten",
    "with_dict": "([terms] | flatten(1)) | map('dict2items') | flatten(1)",
    "with_indexed_items": "range(terms | flatten(1) | length) | zip(terms | flatten(1)) | map('list')",
    "with_nested": "terms[0] | product(terms[1]) | map('flatten', 1) if terms | length == 2 else none",
    "with_subelements": "terms[0] | subelements(terms[1])",
}

_CHECK_OUTPUT = "check the files that Ansible writes, or add an `ignore` entry if it cannot affect routing"


class TaskCall(NamedTuple):
    """The module of a task, which `at` locates. `unlisted` are the other keys that are not task keywords."""

    module: str
    at: Scalar
    arguments: Table
    unlisted: list[Scalar]


def module_name(written: str) -> str:
    """Return the short name of a module. A namesake of a modelled built-in module keeps its collection."""
    collection, _, name = written.rpartition(".")
    is_other = collection not in ("", "ansible.builtin", "ansible.legacy")
    return written if is_other and allow_lists("ansible")["module"].find(name) == "modelled" else name


def call_of(entry: Table) -> TaskCall:
    """Return the module and arguments of a task. Arguments may be written as ``name=value`` words."""
    lists = allow_lists("ansible")
    keys = [key for key in entry if key in ("action", "local_action") or lists["task"].find(key) is None]
    keys.sort(key=lambda key: lists["module"].find(module_name(key)) is None and not key.endswith("action"))
    if not keys:
        return TaskCall("", next(iter(entry.at.values())), Table(), [])
    name, value = keys[0], entry[keys[0]]
    arguments = Table((table.at[key], table[key]) for table in tables([entry.get("args"), value]) for key in table)
    if isinstance(template := entry.get("args"), Scalar):
        arguments.put(template.with_value("args"), template)
    if name in ("action", "local_action"):
        value = arguments.pop("module", value)
        if isinstance(value, Scalar):
            name, *rest = value.value.split(None, 1) or [""]
            value = value.with_value("".join(rest))
        else:
            name, value = "", None
    if isinstance(value, Scalar) and module_name(name) in COMMANDS:
        arguments.put(value.with_value(FREE_FORM), value)
    elif isinstance(value, Scalar):
        for option, text in _WORD.findall(value.value):
            unquoted = text[1:-1] if text[0] == text[-1] and text[0] in "\"'" else text
            arguments.put(value.with_value(option or FREE_FORM), value.with_value(unquoted.replace("\\n", "\n")))
    return TaskCall(module_name(name), entry.at[keys[0]], arguments, [entry.at[key] for key in keys[1:]])


def expanded(call: TaskCall, variable: str, items: Value) -> Iterator[TaskCall]:
    """Yield the call for each item of a literal list of names, or else the call as it is."""
    names = [item.value for item in as_list(items) if isinstance(item, Scalar) and "{" not in item.value]
    if not isinstance(items, list) or len(names) < len(items):
        yield call
        return
    for name in names:
        arguments, use = Table(), rf"\{{\{{ *{re.escape(variable)} *\}}\}}"
        for key, value in call.arguments.items():
            arguments[key] = (
                value.with_value(name.join(re.split(use, value.value))) if isinstance(value, Scalar) else value
            )
        yield call._replace(arguments=arguments)


def path_arguments(arguments: Table) -> list[str]:
    """Return the arguments of an unlisted module that may name a file which it changes."""
    inputs = ("src", "url", "repo", "creates", "removes", "volumes")
    return [
        name
        for name, value in arguments.items()
        if name not in inputs and (_PATH.search(name) or any("/" in text.value for _, text in walk(value)))
    ]


def loop_key(entry: Table) -> str | None:
    """Return the keyword of a task's loop."""
    return next((key for key in entry if key == "loop" or key.startswith("with_")), None)


def loop_items(entry: Table, key: str, task: Task) -> list[Any] | UnknownTemplateValue:
    """Return the items of the loop under `key`."""
    terms = task.variables.evaluate(entry[key])
    items: Any = None
    if key in _LOOPS:
        items = Renderer(task.variables.sandbox).value(task.at.with_value(f"{{{{ {_LOOPS[key]} }}}}"), lambda _: terms)
    elif key == "with_first_found":
        items = _first_found(terms, task)
    elif key == "with_fileglob":
        names = flatten([terms])
        if all(isinstance(name, str) and not unknown_name(name) for name in names):
            items = [os.path.abspath(file) for name in names for file in task.glob("files", name)]
    return items if isinstance(items, list) else UnknownTemplateValue(unknown_name(items) or "the items of a loop")


def _first_found(terms: Any, task: Task) -> list[str] | None:
    """Return a list of the first candidate that exists, or None if it is unknown.

    If a fact chooses between the files of one folder, the item is that folder with an unknown file name.
    """
    kind = {"template": "templates", "include_vars": "vars"}.get(task.module, "files")
    files: list[str] = []
    fact = ""
    for number, name in enumerate(_candidates(terms)):
        if number >= MAX_CANDIDATES or not isinstance(name, str) or unknown_name(_FACT.sub("*", name)):
            return None
        found = [os.path.abspath(file) for file in task.glob(kind, _FACT.sub("*", name))]
        files += found
        if found and (match := _FACT.search(name)):
            fact = match[0]
        elif found:
            break
    if not fact:
        return files[:1]
    folders = {os.path.dirname(file) for file in files}
    return [os.path.join(folders.pop(), fact)] if len(folders) == 1 else None


def _candidates(terms: Any) -> Iterator[Any]:
    """Yield the names that ``first_found`` tries. A term is a name, or a dictionary of ``files`` and ``paths``."""
    for term in flatten([terms]):
        if not isinstance(term, Mapping):
            yield term
            continue
        for path, name in product(
            _split(term.get("paths", []), "[,:;]") or [""], _split(term.get("files", []), "[,;]")
        ):
            yield os.path.join(path, name) if isinstance(path, str) and isinstance(name, str) else None


def _split(value: Any, separators: str) -> list[Any]:
    parts: list[Any] = []
    for entry in flatten([value]):
        if isinstance(entry, str):
            parts += re.split(separators, entry)
        else:
            parts.append(entry)
    return parts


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
