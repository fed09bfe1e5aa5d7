"""The tasks of a playbook and their effects on a host."""

from __future__ import annotations

import os
from collections import defaultdict
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.formats.ansible.repository import Repository
from momlint.formats.ansible.variables import Variables
from momlint.formats.containers import Request
from momlint.source.jinja.rendering import Piece
from momlint.source.values import Scalar, Table, folder_of, join


class Installed(NamedTuple):
    """A file on a host. `at` locates the task that writes it. An `appended` file may have other lines too."""

    at: Scalar
    pieces: list[Piece]
    appended: bool = False

    @property
    def text(self) -> str:
        """Return the file's content."""
        return "".join(piece.text for piece in self.pieces)


@dataclass
class Host:
    """What playbooks leave on one machine. `addresses` are its lower-case names and IP addresses."""

    addresses: set[str] = field(default_factory=set)
    files: dict[str, Installed] = field(default_factory=dict)
    #: The API calls to each product.
    requests: dict[str, list[Request]] = field(default_factory=lambda: defaultdict(list))

    @property
    def request_count(self) -> int:
        """Return the number of API calls."""
        return sum(map(len, self.requests.values()))


class Task(NamedTuple):
    """One call of a module. `folders` are searched for its files. `doubt` is the unknown value that may skip it."""

    module: str
    at: Scalar
    arguments: Table
    variables: Variables
    repository: Repository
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
        folders = [*self.folders[:-1], self.at.source.folder, self.folders[-1]]
        if os.path.isabs(name) and name.isprintable():
            return [join(folders[0], os.path.relpath(name, folders[0]))]
        return [join(join(folder, sub), name) for folder in folders for sub in (kind, "")]

    def glob(self, kind: str, pattern: str) -> list[str]:
        """Return the files that match a pattern in the first folder that has any."""
        for path in self.paths(kind, pattern):
            names = filter(os.path.isfile, self.repository.children(folder_of(path)))
            if found := [one for one in names if fnmatchcase(os.path.basename(one), os.path.basename(path))]:
                return found
        return []


def undecided(doubt: Scalar) -> Problem:
    """Return the problem that a task with broker links depends on the unknown value `doubt`."""
    name = doubt.value.partition(".")[0]
    help_ = f"set it in the inventory, or pass `--var {name}=VALUE`" if name.isidentifier() else "use a plain variable"
    return doubt.problem(phrase("task-depends-on", name=doubt.value), help_)
