"""Finds the task and variable files that a play or task names."""

from __future__ import annotations

import re
from collections.abc import Sequence

from momlint.base.phrasing import phrase
from momlint.readers.formats.ansible.model import Task
from momlint.readers.formats.ansible.repository import UnreadVariables, holds_secrets
from momlint.readers.formats.ansible.task_syntax import FREE_FORM
from momlint.readers.formats.ansible.variables import EvaluatedValue, Layer
from momlint.source.jinja.unknown import UnknownTemplateValue, unknown_name
from momlint.source.values import Scalar, Table, Value, join, walk


def candidates(task: Task, kind: str, name: str) -> list[str]:
    """Return the file with this name. If part of the name is unknown, return every file that fits."""
    return task.glob(kind, re.sub(r"\$\{[^}]*\}", "*", name))


def load_variables(task: Task, names: Sequence[Scalar]) -> list[Layer]:
    """Return the variables of the first file that exists. A variable is unknown if the possible files differ on it."""
    files: list[str] = []
    for name in names:
        found = candidates(task, "vars", name.value)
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
