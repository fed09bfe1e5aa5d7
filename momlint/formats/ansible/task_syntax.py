"""Reads the module, arguments and loop of a task."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping
from itertools import product
from typing import Any

from momlint.formats.ansible.model import Task
from momlint.formats.ansible.repository import tables
from momlint.source.jinja.filters import flatten
from momlint.source.jinja.rendering import Renderer
from momlint.source.jinja.unknown import Unknown, unknown_name
from momlint.source.values import Scalar, Table

#: The name of the argument without a key, as in ``include_tasks: FILE``.
FREE_FORM = "_raw_params"

#: The largest number of file names that one ``with_first_found`` tries.
MAX_CANDIDATES = 1_000
#: An unknown fact in the last part of a path.
_FACT = re.compile(r"\$\{ansible_[^}]*\}(?!.*/)")
_WORD = re.compile(r"""(?:(\w+)=)?((?:\{\{.{0,999}?\}\}|"[^"]*"|'[^']*'|\S)++)""")
#: The Jinja expression that lists the items of each kind of loop.
_LOOPS = {
    "loop": "terms",
    "with_list": "terms",
    "with_items": "[terms] if terms is string or terms is mapping else terms | flatten(1)",
    "with_flattened": "terms | flatten",
    "with_dict": "terms | combine | dict2items",
    "with_indexed_items": "range(terms | length) | zip(terms)",
    "with_nested": "terms[0] | product(terms[1]) if terms | length == 2 else none",
    "with_subelements": "terms[0] | subelements(terms[1])",
}


def arguments_of(entry: Table, key: str) -> Table:
    """Return the arguments of the module under `key`, which may be written as ``name=value`` words."""
    arguments, value = Table(), entry[key]
    for table in tables([entry.get("args"), value]):
        for name, item in table.items():
            arguments.put(table.at[name], item)
    if isinstance(value, Scalar):
        for name, text in _WORD.findall(value.value):
            unquoted = text[1:-1] if text[0] == text[-1] and text[0] in "\"'" else text
            arguments.put(value.with_value(name or FREE_FORM), value.with_value(unquoted))
    return arguments


def loop_items(entry: Table, key: str, task: Task) -> list[Any] | Unknown:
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
    return items if isinstance(items, list) else Unknown(unknown_name(items) or "the items of a loop")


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
        found = [os.path.abspath(one) for one in task.glob(kind, _FACT.sub("*", name))]
        files += found
        if found and (match := _FACT.search(name)):
            fact = match[0]
        elif found:
            break
    if not fact:
        return files[:1]
    folders = {os.path.dirname(one) for one in files}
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
    return [part for one in flatten([value]) for part in (re.split(separators, one) if isinstance(one, str) else [one])]
