"""The state of a shell during evaluation, and the record of the programs that it calls.

`Disk` holds the files that exist before the script starts. `mark_command` and `mark_text` mark the pieces of the script
that end up in a credential.
"""

from __future__ import annotations

import os
import posixpath
import re
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings.masking.text import find_secrets
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.filesystem import ContainerFiles, below, container_path, listing
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.scripts.shell.strings import (
    MARKER,
    MAX_CHARACTERS,
    UNKNOWN,
    UNSET,
    Str,
    StringPiece,
    visible,
)
from momlint.readers.formats.scripts.shell.syntax import ShellStatement, Status
from momlint.source.credentials import mark_value, mark_written
from momlint.source.decoding import Text, decode
from momlint.source.values import Invalid, PackagingFile, folder_of, join

#: The work that one evaluation may do. A statement, a word and a processed line each take about one step.
MAX_STEPS = 200_000
#: Only the values of these variables are worth scanning for credentials.
_CREDENTIAL_NAME = re.compile("pass|pw|secret|token|key|cookie", re.IGNORECASE)

#: The files of another container or machine have paths that start with this prefix and its name.
REMOTE = "/@"
#: The first line of an image's file of which only some lines are known.
ABRIDGED = "# (abridged)\n"

#: The rest of a word from its first character that would need quotes.
_NEEDS_QUOTES = re.compile(r"""[\s"'`;&|].*""", re.DOTALL)
#: Loops and functions repeat their commands.
_secrets_in = lru_cache(maxsize=1024)(find_secrets)


class Variable(NamedTuple):
    """A variable's elements by index or key. A string is element ``0``. `partial` marks unknown further elements."""

    items: Mapping[str, Str]
    exported: bool = False
    associative: bool = False
    partial: bool = False
    numeric: bool = False
    readonly: bool = False


class CommandTarget(NamedTuple):
    """The container or machine on which a command runs. All fields are empty for the script's own machine."""

    container: str = ""
    host: str = ""
    namespace: str = ""
    context: str = ""
    #: The other options and variables that select the machine.
    selection: str = ""
    compose_name: str = ""
    compose_path: str = ""


class ShellState(NamedTuple):
    """An immutable snapshot of a shell. `files` holds the written files by absolute path, and None for removed ones.

    `arguments` is None if they are unknown. `closed` is true if the environment has no other variables.
    """

    variables: Mapping[str, Variable]
    folder: str
    files: Mapping[str, Str | None] = {}
    arguments: Sequence[Str] | None = None
    #: The definitions that each function may have, each with its script.
    functions: Mapping[str, tuple[tuple[ShellStatement, Str], ...]] = {}
    target: CommandTarget = CommandTarget()
    closed: bool = False
    #: The modelled shell options that are on, and the code of the traps.
    options: frozenset[str] = frozenset()
    traps: tuple[Str, ...] = ()
    #: Whether unknown code may have set any variable.
    is_overridden: bool = False
    #: The guard of all calls after a construct that is not modelled.
    unmodelled: BranchGuard | None = None
    #: The numeric user id, or empty if it is unknown.
    user: str = ""
    #: The folders that ``pushd`` has saved.
    pushed: tuple[str, ...] = ()

    def path(self, name: str) -> str:
        """Return the absolute path of a file name."""
        remote = self.target.container or self.target.host
        return (REMOTE + remote if remote else "") + container_path(self.folder, name)

    def read(self, name: str, disk: Disk) -> Str | None:
        """Return a file's content, or None if it is unknown."""
        path = self.path(name)
        return self.files[path] if path in self.files else disk.read(path)

    def environment(self) -> dict[str, Str]:
        """Return the exported variables."""
        return {
            name: variable.items["0"]
            for name, variable in self.variables.items()
            if variable.exported and "0" in variable.items
        }

    def selection(self) -> str:
        """Return the values of the variables that select where a program sends its calls."""
        names = allow_lists("shell")["targets"]
        return "".join(value.text for name, value in self.environment().items() if names.find(name))


@dataclass(eq=False)
class BranchGuard:
    """One outcome of an undecidable condition. `evidence` holds the commands and values that the condition used.

    A guard is `settled` if every other outcome makes the script fail or wait. The guard of a `construct` that is not
    modelled has no condition.
    """

    at: Str
    evidence: str
    settled: bool = False
    construct: str = ""


class ProgramCall(NamedTuple):
    """A call of a program that the evaluator does not model."""

    words: Sequence[Str]
    stdin: Str | None
    state: ShellState
    guards: Sequence[BranchGuard]
    #: The last command that may have changed where a name leads.
    switch: str = ""

    @property
    def program(self) -> str:
        """Return the program's name without its folder."""
        return posixpath.basename(self.words[0].value)

    @property
    def line(self) -> str:
        """Return the words as one line, without quotes."""
        return " ".join(word.text for word in self.words)


class Jump(Exception):
    """Leaves a scope. `kind` is ``exit``, ``return``, or ``break`` or ``continue`` followed by the loop's depth."""

    def __init__(self, kind: str, status: Status = True) -> None:
        super().__init__(kind)
        self.kind = kind
        self.status = status


class BranchOutcome(NamedTuple):
    """The result of one branch of an undecidable condition."""

    guard: BranchGuard
    state: ShellState
    status: Status
    jump: Jump | None


class Shell(ABC):
    """What expansions and built-in commands can use of the interpreter."""

    def __init__(self, state: ShellState, disk: Disk, at: Str, given: Mapping[str, str]) -> None:
        #: The values from the command line. They replace unknown values.
        self.given = given
        self.state = state
        self.disk = disk
        self.products = disk.products
        #: The text that is being evaluated, and the start of the current statement.
        self.script = self.at = at
        self.status: Status = True
        #: The exit code if `status` is false, and the last `exit` command that reported an error.
        self.code = 1
        self.abort: Str | None = None
        self.stdin: Str | None = None
        self.stdout: list[Str] = []
        self.calls: list[ProgramCall] = []
        #: The calls that are made only if an assumption is wrong, and the places that are being searched for them.
        self.unlikely: list[ProgramCall] = []
        self.exploring: set[object] = set()
        #: The number of programs that were assumed to succeed, and whether `status` depends on one.
        self.assumptions = 0
        self.is_assumed = False
        self.switch = ""
        #: The numbers of command substitutions and of writes to standard error.
        self.substitutions = self.error_writes = 0
        #: The expanded calls and tests, from which guards take their evidence.
        self.trace: list[str] = []
        #: The calls that produced each variable with an unknown value.
        self.producers: dict[str, str] = {}
        self.scripts: list[Str] = []
        self.guards: list[BranchGuard] = []
        #: The jumps that may have happened, each with the guard of the statements that it would skip.
        self.pending: list[tuple[BranchOutcome, BranchGuard]] = []
        #: For each running function, the variables that its local variables hide.
        self.frames: list[dict[str, Variable | None]] = []
        #: The paths of files that were appended to, but whose earlier content is not in the repository.
        self.extended = set(disk.extended)
        #: The variables and commands that have switched a config fragment on or off.
        self.switches: set[str] = set()
        #: The folders of the instances that were created, each with its generator.
        self.instances = {
            path.removesuffix(generator.config): generator
            for path, content in state.files.items()
            if content and (generator := self.products.generator_of(content.value))
        }
        #: The paths of the files whose content depends on an undecidable condition.
        self.conditional_files: set[str] = set()
        #: The last command that wrote each file.
        self.writers: dict[str, Str] = {}
        #: Whether an option or a switch variable kept its default, and whether to treat those as unknown instead.
        self.used_defaults = self.ignores_defaults = False
        self.in_condition = False
        #: Whether the status of the current command is used, so that ``set -e`` ignores it.
        self.is_tested = False
        self.loop_depth = 0
        self._steps = 0

    @abstractmethod
    def run(self, statement: ShellStatement) -> Status:
        """Evaluate a statement of the current script."""

    @abstractmethod
    def evaluate(self, script: Str) -> Status:
        """Evaluate text in this shell."""

    @abstractmethod
    def invoke(self, words: Sequence[Str]) -> Status:
        """Evaluate an expanded command that is not a function."""

    @abstractmethod
    def call_function(self, words: Sequence[Str]) -> Status:
        """Evaluate an expanded call of a function."""

    @abstractmethod
    def subshell(self, action: Callable[[], Status]) -> Status:
        """Evaluate `action` in a child process, which can change only files."""

    def capture(self, action: Callable[[], Status]) -> Str:
        """Return the output of `action` in a child process, and set `status`."""
        outer, at, self.stdout = self.stdout, self.at, []
        self.status = self.subshell(action)
        output, self.stdout, self.at = at.join(self.stdout), outer, at
        return output

    def spend(self, steps: int = 1, text: Str | None = None) -> None:
        """Count work, including the work of copying `text`. Raise `Invalid` at the limit."""
        self._steps += steps + (len(text.value) // 200 + len(text.pieces) // 50 if text else 0)
        if self._steps > MAX_STEPS:
            raise Invalid(self.at.scalar(), phrase("script-step-limit", limit=MAX_STEPS))

    def skip(self, construct: str) -> None:
        """Skip a construct that is not modelled. All later conditions, calls and files become uncertain."""
        if construct and not self.state.unmodelled:
            self.state = self.state._replace(unmodelled=BranchGuard(self.at, "", construct=construct))

    def override(self) -> None:
        """Apply unknown code, which may set any variable. The script's own paths and `given` values stay."""
        variables = dict(self.state.variables)
        for name, variable in variables.items():
            is_own_path = self.disk.search and (value := self.get(name)) and below(value.value, self.disk.search[-1])
            if not (variable.readonly or name in self.given or name in ("0", "BASH", "IFS") or is_own_path):
                is_array = variable.partial or bool(variable.items.keys() - {"0"})
                variables[name] = variable._replace(items={"0": self.at.unknown(name)}, partial=is_array)
        self.spend(len(variables) // 10)
        self.state = self.state._replace(variables=variables, closed=False, is_overridden=True)
        self.switch = "".join(self.trace[-1:])

    def active_guards(self) -> list[BranchGuard]:
        """Return the guards of the current command."""
        return [*filter(None, [self.state.unmodelled]), *self.guards, *(guard for _, guard in self.pending)]

    def get(self, name: str) -> Str | None:
        """Return a variable's value, or None if it is not set."""
        variable = self.state.variables.get(name)
        return variable.items.get("0") if variable else None

    def missing(self, name: str, at: Str) -> Str:
        """Return the stand-in for a variable that is not set."""
        return at.unknown(name, UNSET if self.state.closed else UNKNOWN)

    def define(self, name: str, variable: Variable | None) -> None:
        """Replace or remove a variable."""
        variables = {**self.state.variables, name: variable or Variable({})}
        if variable is None:
            del variables[name]
        self.spend((len(variables) + len(variable.items if variable else ())) // 50)
        self.state = self.state._replace(variables=variables)

    def assign(self, name: str, value: Str, key: str = "0", *, export: bool = False) -> None:
        """Set a variable or one of its elements."""
        if _CREDENTIAL_NAME.search(name):
            mark_text(value, self.scripts, name)
        old = self.state.variables.get(name, Variable({}))
        if not re.fullmatch(r"\w+", name):
            return self.override()
        if old.readonly or allow_lists("shell")["special-names"].find(name):
            self.skip(f"{name}=")
        exported = export or old.exported or "allexport" in self.state.options
        return self.define(name, old._replace(items={**old.items, key: value}, exported=exported))

    def unknown_output(self) -> Str:
        """Return text about which nothing is known."""
        return self.at.with_value("").doubted(self.at)

    def read(self, name: str) -> Str:
        """Return the content of a file, or of standard input for ``-``. Unknown content has a `doubt`."""
        if name == "/dev/null":
            return self.at.with_value("")
        content = self.stdin if name in ("-", "/dev/stdin") else self.state.read(name, self.disk)
        self.spend(1, content)
        return content or self.unknown_output()

    def is_partial(self, name: str) -> bool:
        """Return whether a file of the image has more lines than the known ones."""
        text = self.read(name).value
        return (
            self.state.path(name) in self.extended or ABRIDGED in text or self.products.generator_of(text) is not None
        )

    def write(self, name: str, content: Str | None, *, append: bool = False) -> None:
        """Write a file, or remove it if `content` is None."""
        if name.startswith(("/dev/", "/proc/")) and not name.startswith("/dev/shm/"):
            return
        path = self.state.path(name)
        self.writers[path] = self.at
        if content and len(content.pieces) > 1:
            mark_text(content, self.scripts)
        if content and content.known and not self.state.read(name, self.disk):
            # A marker file: the commands under its test run the first time.
            test = re.compile(f"test (?:! )?-[ef] {re.escape(visible(name))}")
            for guard in self.active_guards():
                guard.settled |= test.fullmatch(guard.evidence) is not None
        if content and self.state.unmodelled:
            content = content.doubted(self.state.unmodelled.at)
        if append and content:
            if old := self.state.read(name, self.disk):
                content = old.join([old, content])
            elif path not in self.state.files:
                self.extended.add(path)
        self.spend(1 + len(self.state.files) // 50, content)
        self.state = self.state._replace(files={**self.state.files, path: content})

    def names(self, folder: str) -> list[str]:
        """Return the sorted names in a folder."""
        path, files = self.state.path(folder), self.state.files
        names = self.disk.names(self.disk.locate(path))
        names.update(rest.partition("/")[0] for file in files if (rest := below(file, path)))
        self.spend(1 + len(names))
        return sorted(name for name in names if files.get(posixpath.join(path, name), True))


class Disk:
    """Reads the repository's files by absolute path. `texts` collects them by name.

    `search` lists the folders from which a user may start the script. The first one is assumed, and a missing file is
    looked up in the others. A remote file matches the longest tail of its path in these folders.
    """

    def __init__(self, files: ContainerFiles, products: Products, search: Sequence[str] = ()) -> None:
        self.files = files
        self.products = products
        self.texts: dict[str, Text] = {}
        self.search = search
        self.image = ""
        #: The image's own files, and the paths of its unseen files to which an earlier command has appended.
        self.stock: dict[str, Str] = {}
        self.extended: set[str] = set()
        #: The mount paths of the volumes that have only the files that evaluated commands have written.
        self.listed: Sequence[str] = ()
        self._contents: dict[str, Str | None] = {}

    def locate(self, path: str) -> str:
        """Return the path under which a file or folder exists, or else `path`."""
        return next(
            (candidate for candidate in self._candidates(path) if self.has(candidate) or self.names(candidate)), path
        )

    def has(self, path: str) -> bool:
        """Return whether the repository provides a file at exactly this path."""
        return path.isprintable() and self.files.find(path) is not None

    def read(self, path: str) -> Str | None:
        """Return a file's content, or None if it is missing, unreadable or too large."""
        if path not in self._contents:
            self._contents[path] = self.stock.get(path) or self._load(self.locate(path))
        return self._contents[path]

    def names(self, folder: str) -> set[str]:
        """Return the names of the files and folders that the repository provides in a folder."""
        names: set[str] = set()
        if not folder.isprintable():
            return names
        for mount in self.files.mounts:
            if mount.name and (inner := below(mount.target, folder)):
                names.add(inner.partition("/")[0])
            elif mount.name and (rest := below(folder, mount.target)) is not None:
                name = join(mount.name, rest)
                if os.path.isdir(name) and self.files.access.has(name):
                    names.update(*listing(name))
        return names

    def is_opaque(self, path: str) -> bool:
        """Return whether a path is on a mount with unknown content."""
        return any(mount.unknown and below(path, mount.target) is not None for mount in self.files.mounts)

    def lacks(self, path: str) -> bool:
        """Return whether a file that the repository does not provide is known to be absent."""
        if self.image and re.fullmatch(self.products.images.state_files, path):
            return True
        mount = next((mount for mount in self.files.mounts if below(path, mount.target) is not None), None)
        return mount is not None and mount.target in self.listed

    def _candidates(self, path: str) -> Iterator[str]:
        yield path
        if path.startswith(REMOTE):
            parts = path.split("/")[2:][-8:]
            yield from (posixpath.join(folder, *parts[start:]) for start in range(len(parts)) for folder in self.search)
        elif self.search and (rest := below(path, self.search[0])):
            yield from (posixpath.join(folder, rest) for folder in self.search[1:])

    def _load(self, path: str) -> Str | None:
        found = self.files.find(path) if path.isprintable() else None
        if found is None:
            return None
        if content := found[0].content:
            return Str.of(content)
        try:
            name, data = self.files.read("", path)
        except (OSError, ValueError):
            return None  # The content is unknown, which is reported where it affects routing.
        if len(data) > MAX_CHARACTERS:
            return None
        text = self.texts.setdefault(name, decode(data)[0])
        return Str([StringPiece(text.text, PackagingFile(name, text, folder_of(name)), 0, len(text.text))])


def mark_command(words: Sequence[Str], scripts: Sequence[Str]) -> None:
    """Mark the credentials in an expanded command: the values of its options, and those inside one word."""
    line = " ".join(_NEEDS_QUOTES.sub(lambda rest: "x" * len(rest[0]), word.value) for word in words)
    secrets, offset = _secrets_in(line), 0
    for word in words:
        length = len(word.value)
        inside = [(start - offset, min(end - offset, length)) for start, end in secrets if 0 <= start - offset < length]
        _mark(word, [*inside, *_secrets_in(word.value)], scripts)
        offset += length + 1


def mark_text(text: Str, scripts: Sequence[Str], name: str = "") -> None:
    """Mark the credentials in a written text, or in the value of the variable `name`."""
    prefix = f"{name}=" if name else ""
    secrets = find_secrets(prefix + text.value)
    _mark(text, [(start - len(prefix), end - len(prefix)) for start, end in secrets if start >= len(prefix)], scripts)


def _mark(text: Str, secrets: Iterable[tuple[int, int]], scripts: Sequence[Str]) -> None:
    for start, end in secrets:
        for piece in text.cut(start, end).pieces:
            if not MARKER.search(piece.text) and not mark_written(
                piece.text, piece.source.text, piece.start, piece.end
            ):
                texts = {piece.source.text, *(script.pieces[0].source.text for script in scripts)}
                mark_value(piece.text, texts)
                mark_value(piece.text.partition(":")[2], texts)
