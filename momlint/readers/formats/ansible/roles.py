"""Represents a use of an Ansible role, and finds the task and variable files that a play, role or task names.

Variables are ordered as Ansible orders them. A *layer* is one source of variables, and later layers win. A *public*
role shows its variables to the whole play.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property

from momlint.base.phrasing import phrase
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.ansible.repository import AnsibleRepository, UnreadVariables, holds_secrets, tables
from momlint.readers.formats.ansible.tasks import FREE_FORM, Task
from momlint.readers.formats.ansible.variables import EvaluatedValue, Layer
from momlint.source.jinja.unknown import UnknownTemplateValue, unknown_name
from momlint.source.values import Scalar, Table, Value, as_list, join, walk

#: The folders of a role whose main file an include can replace, as in ``tasks_from``.
PARTS = ("tasks", "handlers", "vars", "defaults")


@dataclass(eq=False)
class AnsibleRole:
    """One use of a role. `entry` has its keywords, and `files` names the file of each part that is not ``main``."""

    name: Scalar
    folder: str
    entry: Table
    files: dict[str, str]
    meta: Table
    defaults: Sequence[Layer]
    variables: Sequence[Layer]
    dependencies: Sequence[AnsibleRole]
    #: The names and entries of the dependencies that are not in the repository.
    missing: Sequence[tuple[Scalar, Table]]
    is_included: bool
    allows_duplicates: bool

    @cached_property
    def parameters(self) -> dict[str, Value]:
        """Return the keys of the entry that are not keywords."""
        return {name: value for name, value in self.entry.items() if not allow_lists("ansible")["role"].find(name)}

    @cached_property
    def identity(self) -> tuple[object, ...]:
        """Return what two uses must share to count as one."""
        values = [*((name, self.entry.get(name)) for name in ("when", "tags", "vars")), *self.parameters.items()]
        contents = frozenset((name, frozenset(plain(value))) for name, value in values)
        return self.name.value, self.folder, contents, *sorted(self.files.items()), self.is_included

    @cached_property
    def needed(self) -> list[AnsibleRole]:
        """Return all dependencies, in the order in which they run."""
        return [role for direct in self.dependencies for role in (*direct.needed, direct)]

    @cached_property
    def needed_defaults(self) -> list[Layer]:
        """Return the defaults of the dependencies."""
        return [layer for role in self.needed for layer in role.defaults]

    @cached_property
    def exported(self) -> list[Layer]:
        """Return the variables that the role and its dependencies show to the rest of the play."""
        distinct = {role.identity: role for role in self.needed}.values()
        layers = [*(layer for role in distinct for layer in role.exported), *self.variables]
        # Keep only the last occurrence of each layer.
        return list({id(layer): layer for layer in reversed(layers)}.values())[::-1]


def role_entries(entries: Value) -> Iterator[tuple[Scalar, Table]]:
    """Yield the name and the keywords of each entry of ``roles`` or ``dependencies``."""
    for entry in as_list(entries):
        name = entry.get("role") or entry.get("name") if isinstance(entry, Table) else entry
        if isinstance(name, Scalar):
            yield name, entry if isinstance(entry, Table) else Table()


def role_meta(repository: AnsibleRepository, folder: str) -> Table:
    """Return the content of a role's ``meta/main.yml``."""
    return next(
        (layer for layer in repository.variables(join(folder, "meta/main")) if isinstance(layer, Table)), Table()
    )


def default_layers(public: Sequence[AnsibleRole], chain: Sequence[AnsibleRole]) -> list[Layer]:
    """Return the role defaults of a task, lowest first. `chain` leads from the outermost role to the task's own."""
    layers = [layer for role in public for layer in (*role.needed_defaults, *role.defaults)]
    return [
        *layers,
        *(chain[-1].needed_defaults if chain else ()),
        *(layer for role in chain for layer in role.defaults),
    ]


def variable_layers(public: Sequence[AnsibleRole], chain: Sequence[AnsibleRole]) -> list[Layer]:
    """Return the role variables of a task, lowest first."""
    layers = [layer for role in public for layer in role.exported]
    layers += [layer for role in chain for layer in (*tables(role.entry.get("vars")), *role.variables)]
    return [*layers, *chain[-1].exported, *tables(chain[-1].entry.get("vars"))] if chain else layers


def candidate_files(task: Task, kind: str, name: str) -> list[str]:
    """Return the file with this name. If part of the name is unknown, return every file that fits."""
    return task.glob(kind, re.sub(r"\$\{[^}]*\}", "*", name))


def load_variables(task: Task, names: Sequence[Scalar]) -> list[Layer]:
    """Return the variables of the first file that exists. A variable is unknown if the possible files differ on it."""
    files: list[str] = []
    for name in names:
        found = candidate_files(task, "vars", name.value)
        files += found
        if found and not unknown_name(name.value):
            break
    if not files and names and not any(holds_secrets(name.value) for name in names):
        problem = names[0].problem(phrase("variable-file-missing"), "add the file, or correct its path")
        return [task.repository.missing_variables(join(names[0].source.folder, names[0].value), problem)]
    layers = [layer for file in files for layer in task.repository.variable_file(file)]
    if len(files) == 1:
        return [*layers]
    values: dict[str, Value | EvaluatedValue] = {}
    for table in (layer for layer in layers if isinstance(layer, Table)):
        for key, value in table.items():
            before = values.setdefault(key, value)
            if isinstance(before, EvaluatedValue) or plain(before) != plain(value):
                values[key] = EvaluatedValue(UnknownTemplateValue(key))
    return [values, *(layer for layer in layers if isinstance(layer, UnreadVariables))]


def included_variables(task: Task) -> list[Layer]:
    """Return the variables that an ``include_vars`` task sets."""
    folder = task.argument("dir")
    layers: list[Layer]
    if not folder.value:
        layers = load_variables(task, [task.argument("file", FREE_FORM)])
    elif path := next(filter(task.repository.children, task.paths("vars", folder.value)), None):
        layers = [*task.repository.variables(path)]
    else:
        problem = folder.problem(phrase("variable-folder-missing"), "add the folder, or correct its path")
        layers = [] if holds_secrets(folder.value) else [UnreadVariables(problem)]
    hidden = [layer for layer in layers if isinstance(layer, UnreadVariables)]
    values = {key: value for layer in layers if not isinstance(layer, UnreadVariables) for key, value in layer.items()}
    if name := task.argument("name").value:
        table = Table()
        table.update({key: value for key, value in values.items() if not isinstance(value, EvaluatedValue)})
        values = {name: table if len(table) == len(values) else EvaluatedValue(UnknownTemplateValue(name))}
        hidden = [UnreadVariables(layer.problem, [name]) for layer in hidden]
    if task.doubt:
        values = {key: EvaluatedValue(UnknownTemplateValue(key)) for key in values}
    return [values, *hidden]


def plain(value: Value) -> tuple[object, ...]:
    """Return the content of a value without its locations."""
    return tuple((path, scalar.value) for path, scalar in walk(value))
