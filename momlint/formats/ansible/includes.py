"""Finds the task and variable files that a play or task names."""

from __future__ import annotations

import re
from collections.abc import Sequence

from momlint.base.phrasing import phrase
from momlint.formats.ansible.model import Task
from momlint.formats.ansible.repository import holds_secrets, tables
from momlint.formats.ansible.task_syntax import FREE_FORM
from momlint.formats.ansible.variables import Fixed, Layer
from momlint.source.jinja.unknown import Unknown
from momlint.source.values import Scalar, Value


def candidates(task: Task, kind: str, name: str) -> list[str]:
    """Return the file with this name. If part of the name is unknown, return every file that fits."""
    return task.glob(kind, re.sub(r"\$\{[^}]*\}", "*", name))


def load_variables(task: Task, names: Sequence[Scalar]) -> Layer:
    """Return the variables of alternative files. A variable on which they differ is unknown."""
    files = [file for name in names for file in candidates(task, "vars", name.value)]
    values: dict[str, Value | Fixed] = {}
    for table in tables([task.repository.document(file) for file in files]):
        for name, value in table.items():
            before = values.setdefault(name, value)
            is_equal = isinstance(before, Scalar) and isinstance(value, Scalar) and before.value == value.value
            if before is not value and not is_equal:
                values[name] = Fixed(Unknown(name))
    return values


def report_missing(task: Task, names: Sequence[Scalar]) -> None:
    """Report a variable file if none of its alternatives exists, unless it holds only secrets."""
    if names and not any(holds_secrets(one.value) or candidates(task, "vars", one.value) for one in names):
        message = phrase("variable-file-missing")
        task.repository.report(names[0].problem(message, "add the file, or correct its path"))


def report_missing_include(task: Task) -> None:
    """Report an ``include_vars`` task whose file or folder does not exist."""
    folder = task.argument("dir")
    if not folder.value:
        report_missing(task, [task.argument("file", FREE_FORM)])
    elif not holds_secrets(folder.value) and not any(map(task.repository.children, task.paths("vars", folder.value))):
        message = phrase("variable-folder-missing")
        task.repository.report(folder.problem(message, "add the folder, or correct its path"))
